/** Parses and formats the `host:port` addresses of nodes, including lists of bootstrap servers. */

/** Where a node listens. */
export interface Address {
  readonly host: string
  readonly port: number
}

const PORT_DEFAULT = 9092

/** A listener's name before an address. HTTP's are left out: they name the wrong port. */
const SCHEME = /^(?!https?:)[\w.%-]+:\/\/(.*?)\/?$/is

/**
 * Reads `host:port,host:port`. The port defaults to 9092; IPv6 addresses need brackets. Like Kafka's
 * tools (`Utils.getHost`), it passes over a scheme such as `PLAINTEXT://`, which turns on neither
 * TLS nor SASL. Throws RangeError on anything else.
 */
export function parseBootstrap(text: string): Address[] {
  const parts = text.replace(/,\s*$/, '').split(',')
  // What stands before an @ is a password, and it may hold commas.
  if (text.includes('@')) {
    throw new RangeError(
      'Cannot read the bootstrap servers: they must have the form host:port, without a user or a password',
    )
  }
  return parts.map((part) => parseAddress(part.trim().replace(SCHEME, '$1')))
}

/** Reads one `host:port` without a scheme. Throws RangeError. */
export function parseAddress(text: string): Address {
  const match = /^(\[[^\]]+\]|[^:[\]\s@]+)(?::(\d+))?$/.exec(text)
  const port = Number(match?.[2] ?? PORT_DEFAULT)
  if (match?.[1] === undefined || port < 1 || port > 65_535) {
    throw new RangeError(
      `Cannot read the bootstrap server '${text}': it must have the form host:port`,
    )
  }
  return { host: match[1].replace(/^\[|\]$/g, ''), port }
}

/** The form that {@link parseBootstrap} reads. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
