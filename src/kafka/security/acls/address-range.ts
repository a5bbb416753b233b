/**
 * Parses and matches the ranges of IP addresses that an ACL may have as its host, in CIDR notation
 * (RFC 4632, RFC 4291 2.3).
 */
import { addressBytes, isMappedIpv4 } from '../ip-address.ts'

export interface AddressRange {
  /** 4 or 16 bytes. Only their first `prefixBits` count. */
  readonly bytes: Buffer
  readonly prefixBits: number
}

/**
 * Apache Kafka 4.4 also stores ranges with brackets, a sign or leading zeros. They must match here
 * too, or a DENY would let the client in.
 */
const IPV4_RANGE = /^(\d{1,3}(?:\.\d{1,3}){3})\/(\d{1,2})$/
const IPV6_RANGE = /^\[?([^/[\]]*:[^/[\]]*)\]?\/([+-]?\d+)$/
const LEADING_ZEROS = /\b0+(?=[\da-f])/gi

/** Whether the host is meant as a range, be it well formed or not. */
export function isRange(host: string): boolean {
  return host.includes('/')
}

/** Reads `10.0.0.0/8` or `2001:db8::/32`. Null if the text is no such range. */
export function parseRange(text: string): AddressRange | null {
  const [, address = '', length = ''] = IPV4_RANGE.exec(text) ?? IPV6_RANGE.exec(text) ?? []
  const bytes = addressBytes(address.replace(LEADING_ZEROS, ''))
  const prefixBits = Number(length)
  // An IPv4 client always has its IPv4 address, so a range of mapped addresses would hold nobody.
  if (bytes === null || isMappedIpv4(bytes)) return null
  return prefixBits >= 0 && prefixBits <= 8 * bytes.length ? { bytes, prefixBits } : null
}

/** Says what is wrong with a range. Null if it is well formed. */
export function rangeProblem(text: string): string | null {
  if (parseRange(text) !== null) return null
  return `found the host '${text}', wanted a range such as 10.0.0.0/8 or 2001:db8::/32, with IPv4 written as IPv4`
}

/** An IPv4 range holds no IPv6 address, and the other way round. */
export function rangeHolds({ bytes, prefixBits }: AddressRange, address: Buffer): boolean {
  if (address.length !== bytes.length) return false
  return bytes.every((byte, index) => {
    const freeBits = Math.min(8, Math.max(0, 8 * (index + 1) - prefixBits))
    return byte >> freeBits === address.readUInt8(index) >> freeBits
  })
}
