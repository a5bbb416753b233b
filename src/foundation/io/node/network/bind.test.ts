import { createServer } from 'node:net'
import type { AddressInfo, Server } from 'node:net'
import { expect, test } from 'vitest'
import { bindAll } from './bind.ts'

/** A name service to which every name has these addresses. */
function leadTo(...addresses: string[]): () => Promise<string[]> {
  return () => Promise.resolve(addresses)
}

function addressesOf(servers: readonly Server[]): AddressInfo[] {
  return servers.map((server) => server.address() as AddressInfo)
}

function close(servers: readonly Server[]): void {
  for (const server of servers) server.close()
}

// Linux answers at all of 127.0.0.0/8.
test.skipIf(process.platform !== 'linux')('binds one port at every address of a name', async () => {
  const { host, port, isLocal, servers } = await bindAll(
    'localhost',
    0,
    createServer,
    leadTo('127.0.0.1', '127.0.0.2', '127.0.0.1'),
  )
  expect({ host, isLocal }).toEqual({ host: '127.0.0.1', isLocal: true })
  expect(addressesOf(servers)).toEqual([
    { address: '127.0.0.1', family: 'IPv4', port },
    { address: '127.0.0.2', family: 'IPv4', port },
  ])
  close(servers)
})

test.skipIf(process.platform !== 'linux')(
  'takes another port when the first is taken at one of the addresses',
  async () => {
    const taken: Server[] = []
    // In the first two attempts, the port is already taken at the second address.
    const make = (): Server => {
      const server = createServer()
      server.once('listening', () => {
        const { address, port } = server.address() as AddressInfo
        if (address !== '127.0.0.1' || taken.length === 2) return
        taken.push(createServer().listen(port, '127.0.0.2'))
      })
      return server
    }
    const { port, servers } = await bindAll('localhost', 0, make, leadTo('127.0.0.1', '127.0.0.2'))
    expect(taken).toHaveLength(2)
    expect(addressesOf(taken).map((other) => other.port)).not.toContain(port)
    expect(addressesOf(servers).map((own) => own.port)).toEqual([port, port])
    close([...servers, ...taken])
  },
)

test('skips an address that the machine does not have, unless it is the only one', async () => {
  // Of the range for documentation (RFC 5737).
  const { servers } = await bindAll('here', 0, createServer, leadTo('192.0.2.1', '127.0.0.1'))
  expect(addressesOf(servers).map(({ address }) => address)).toEqual(['127.0.0.1'])
  close(servers)
  await expect(bindAll('elsewhere', 0, createServer, leadTo('192.0.2.1'))).rejects.toMatchObject({
    code: 'EADDRNOTAVAIL',
  })
})

test.skipIf(process.platform !== 'linux')('leaves nothing open when it fails', async () => {
  const taken = createServer()
  await new Promise<void>((done) => taken.listen(0, '127.0.0.2', done))
  const { port } = taken.address() as AddressInfo
  await expect(
    bindAll('localhost', port, createServer, leadTo('127.0.0.1', '127.0.0.2')),
  ).rejects.toMatchObject({
    code: 'EADDRINUSE',
  })
  const { servers } = await bindAll('127.0.0.1', port, createServer)
  close([...servers, taken])
})
