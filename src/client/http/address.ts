/** Parses the addresses of the nodes' HTTP ports, and builds URLs from them. */
import { formatAddress, parseAddress } from '../address.ts'
import type { Address } from '../address.ts'

export interface HttpAddress extends Address {
  readonly isTls?: boolean
}

/** Reads `host:port,https://host:port`. Throws RangeError. */
export function parseHttpAddresses(text: string): HttpAddress[] {
  return text.split(',').map((part) => {
    const address = parseAddress(part.trim().replace(/^https?:\/\/(.*?)\/?$/i, '$1'))
    return /^\s*https:/i.test(part) ? { ...address, isTls: true } : address
  })
}

export function httpUrl(address: HttpAddress, path: string): string {
  return `${address.isTls ? 'https' : 'http'}://${formatAddress(address)}${path}`
}
