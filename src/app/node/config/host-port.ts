import type { HostPort } from '#broker/quorum'

/** `host:port`, with an IPv6 address in brackets. */
export function showAddress({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
