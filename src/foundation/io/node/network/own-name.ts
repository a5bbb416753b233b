import { lookup, lookupService } from 'node:dns/promises'
import { hostname } from 'node:os'
import { networkError } from '../errors.ts'

const dns = { lookup, lookupService }
type NameService = typeof dns

/**
 * The name under which others find this machine: the reverse lookup of its address, or the address
 * itself if that name does not resolve back to it
 * (`InetAddress.getLocalHost().getCanonicalHostName()` in Java, which Apache Kafka's ListenerInfo
 * uses).
 *
 * Rejects with {@link NetworkError} when the machine's own name has no address.
 */
export async function ownName(own = hostname(), names: NameService = dns): Promise<string> {
  const address = await addressOf(own, names)
  try {
    const { hostname: name } = await names.lookupService(address, 0)
    const back = await names.lookup(name, { all: true })
    return back.some((found) => found.address === address) ? name : address
  } catch {
    return address
  }
}

async function addressOf(own: string, names: NameService): Promise<string> {
  try {
    const { address } = await names.lookup(own, { order: 'ipv4first' })
    return address
  } catch (error) {
    throw networkError(`find the address of this machine's own name ${own}`, error)
  }
}
