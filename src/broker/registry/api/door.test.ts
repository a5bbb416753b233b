import { expect, test } from 'vitest'
import { nodeIo } from '#foundation/io'
import { Door } from './door.ts'

const nobody = () => Promise.resolve(null)

/** As in a container, whose port the host may publish on loopback. */
const door = new Door(nodeIo({ telemetry: { write: () => {} } }), {
  boundHost: '0.0.0.0',
  ownNames: ['node.example'],
  users: { checkPassword: nobody, checkToken: nobody, principalOf: () => null },
  authorizer: null,
  isSecured: () => false,
  allowsAnonymous: false,
  failureDelayMs: 0,
})

function admit(headers: Record<string, string>): Promise<unknown> {
  return door.admit({
    method: 'POST',
    target: '/subjects/orders-value/versions',
    peer: { host: '192.0.2.9', isTls: false, certificate: null },
    header: (name) => headers[name] ?? null,
    readBody: nobody,
  })
}

test('beyond loopback a program may use any name of the node, but a web page only a known one', async () => {
  expect(await admit({ host: 'other.example' })).toBeNull()
  expect(await admit({ host: 'node.example', origin: 'http://node.example' })).toBeNull()
  await expect(admit({ host: 'other.example', origin: 'http://other.example' })).rejects.toThrow(
    'http.allowed.hosts',
  )
})

test('a page that has pointed its own name at the registry cannot read it either', async () => {
  const browser = { 'accept-language': 'en' }
  expect(await admit({ ...browser, host: 'node.example' })).toBeNull()
  await expect(admit({ ...browser, host: 'other.example' })).rejects.toThrow('http.allowed.hosts')
})
