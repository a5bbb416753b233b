/** Parses IP addresses, and formats them as Java does: `0:0:0:0:0:0:0:1` where Node writes `::1`. */

const IPV4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/
const IPV6_CHARACTERS = /^[\da-f:.]+$/i
const IPV6_GROUPS = 8

/** Returns 4 or 16 bytes, or null if the text is no IP address. A zone (`%eth0`) is ignored. */
export function addressBytes(text: string): Buffer | null {
  if (IPV4.test(text)) return Buffer.from(text.split('.').map(Number))
  const [address = ''] = text.split('%')
  const url = `http://[${address}]`
  if (!IPV6_CHARACTERS.test(address) || !URL.canParse(url)) return null
  // The URL parser leaves only hexadecimal groups and at most one `::`.
  const [head = [], tail = []] = new URL(url).hostname
    .slice(1, -1)
    .split('::')
    .map((half) => half.split(':'))
  const zeros = Array.from({ length: IPV6_GROUPS - head.length - tail.length }, () => '')
  const groups = [...head, ...zeros, ...tail].map((group) => group.padStart(4, '0'))
  return Buffer.from(groups.join(''), 'hex')
}

/** Formats 4 or 16 bytes as Java does. */
export function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.')
  const groups = Array.from({ length: IPV6_GROUPS }, (_, i) => bytes.readUInt16BE(2 * i))
  return groups.map((group) => group.toString(16)).join(':')
}

/** One spelling for each address, so that addresses can be compared. Null if it is no address. */
export function canonicalAddress(text: string): string | null {
  const bytes = addressBytes(text)
  return bytes && addressText(bytes)
}

const MAPPED_PREFIX = Buffer.from('00000000000000000000ffff', 'hex')

/** Whether the bytes are an IPv4 address in the form of IPv6, such as `::ffff:10.0.0.1`. */
export function isMappedIpv4(bytes: Buffer): boolean {
  return bytes.subarray(0, MAPPED_PREFIX.length).equals(MAPPED_PREFIX)
}
