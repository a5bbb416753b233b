import { formatAddress, parseBootstrap } from '../address.ts'
import type { Address } from '../address.ts'

export interface HttpAddress extends Address {
  readonly isTls?: boolean
}

/** Reads `host:port,https://host:port`. Throws RangeError. */
export function parseHttpAddresses(text: string): HttpAddress[] {
  return text.split(',').flatMap((part) => {
    const isTls = part.trim().startsWith('https://')
    const addresses = parseBootstrap(part.replace(/^\s*https?:\/\//, ''))
    return addresses.map((address) => (isTls ? { ...address, isTls } : address))
  })
}

export function httpUrl(address: HttpAddress, path: string): string {
  return `${address.isTls ? 'https' : 'http'}://${formatAddress(address)}${path}`
}
