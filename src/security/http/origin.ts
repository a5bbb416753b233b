/** Recognizes requests that another web site makes a browser send. */
import { isLoopback } from '../../io/index.ts'

export interface HostRules {
  /** The address that the HTTP port is bound to. */
  readonly boundHost: string
  /** The host names in this node's configuration. */
  readonly ownNames: readonly string[]
}

/**
 * A foreign site can point its own name at our address (DNS rebinding), so names must be known.
 * The port is not checked, because an SSH tunnel changes it.
 */
export function whyForeignHost({ boundHost, ownNames }: HostRules, url: URL): string | null {
  const host = url.hostname.replaceAll(/^\[|\]$/g, '')
  // The URL parser has checked the host: it accepts these forms only for valid IP addresses.
  const isAddress = host.includes(':') || /^\d+(\.\d+){3}$/.test(host)
  const isOwn = isAddress
    ? isLoopback(host) || !isLoopback(boundHost)
    : host === 'localhost' || ownNames.some((name) => name.toLowerCase() === host)
  if (isOwn) return null
  return `the Host header is '${url.host}', wanted an address or a configured name of this node (see http.allowed.hosts)`
}

/** Only a request that changes nothing may come without an Origin header. */
export function whyForeignOrigin({ headers, method }: Request, url: URL): string | null {
  const origin = headers.get('origin')
  const isRead = method === 'GET' || method === 'HEAD'
  if (origin === null ? isRead : origin.replace(/^https?:\/\//, '') === url.host) return null
  return `the Origin header is ${origin ?? 'missing'}, wanted ${url.origin}`
}
