/**
 * Listens on every address that a host has. `localhost` is 127.0.0.1 and ::1 on most machines, in
 * the order of the hosts file: clients that try only one of them (Java's,
 * ClientUtils.filterPreferredAddresses in Apache Kafka) must not meet a closed port at the other.
 */
import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import type { AddressInfo, Server } from 'node:net'
import { isLoopback } from '../../network.ts'

export interface Bound {
  /** The first address that was bound. */
  readonly host: string
  /** The same for all addresses. */
  readonly port: number
  /** All of them are loopback addresses. */
  readonly isLocal: boolean
  /** One for each address. */
  readonly servers: readonly Server[]
}

/** How many ports to try: one that is free at one address may be taken at another. */
const ATTEMPTS_MAX = 20
/**
 * The hosts file names the address, but this machine does not have it: IPv6 is switched off. Deno
 * says EINVAL for that.
 */
const NOT_HERE = new Set(['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EINVAL'])

/**
 * Rejects with the error of the kernel or the resolver, and then leaves nothing open.
 *
 * @param port 0 picks a port that is free at all addresses
 * @param find resolves a host to its addresses
 */
export async function bindAll(
  host: string,
  port: number,
  make: () => Server,
  find = addressesOf,
): Promise<Bound> {
  const addresses = [...new Set(await find(host))]
  for (let attempt = 1; ; attempt++) {
    try {
      return await bindEach(addresses, port, make)
    } catch (error) {
      const isTaken = codeOf(error) === 'EADDRINUSE'
      if (port !== 0 || !isTaken || attempt === ATTEMPTS_MAX) throw error
    }
  }
}

/** An empty host stands for all interfaces, which the kernel binds by itself. */
async function addressesOf(host: string): Promise<string[]> {
  if (host === '' || isIP(host) !== 0) return [host]
  const found = await lookup(host, { all: true, order: 'ipv4first' })
  return found.map(({ address }) => address)
}

async function bindEach(
  addresses: readonly string[],
  port: number,
  make: () => Server,
): Promise<Bound> {
  const servers: Server[] = []
  let first: AddressInfo | null = null
  let isLocal = true
  let missing: unknown = null
  for (const address of addresses) {
    const server = make()
    try {
      await bind(server, address, first?.port ?? port)
    } catch (error) {
      missing = error
      if (NOT_HERE.has(codeOf(error))) continue
      for (const opened of servers) opened.close()
      throw error
    }
    servers.push(server)
    first ??= server.address() as AddressInfo
    isLocal &&= isLoopback(address)
  }
  if (first === null) throw missing
  return { host: first.address, port: first.port, isLocal, servers }
}

function bind(server: Server, host: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    // In a worker of node:cluster, the primary would otherwise own the port and share it out.
    server.listen({ host, port, exclusive: true }, () => {
      server.off('error', reject)
      resolve()
    })
  })
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? ''
}
