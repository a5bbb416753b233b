/** The console's calls about schemas, through its port and its thread, with an outside registry. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { TestClient } from '../harness/client.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { once } from '../harness/once.ts'
import { freePorts } from '../harness/processes.ts'
import { startRegistry } from '../harness/registry.ts'
import type { Registry } from '../harness/registry.ts'
import { ask, errorsIn, grant } from '../harness/permissions/requests.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'

const MANY = Array.from({ length: 10_000 }, (_, index) => `many-${index}-value`)
const ORDERS = ['orders-eu-value', 'orders-shop.Order', 'orders-value']
const ANSWERS = {
  '/subjects': [...MANY, ...ORDERS, 'secret-value'],
  '/config': { compatibilityLevel: 'FULL' },
  '/config/orders-value': { compatibilityLevel: 'NONE' },
  '/subjects/orders-value/versions': [1, 3],
  '/subjects/orders-value/versions?deleted=true': [1, 2, 3],
  '/subjects/orders-value/versions/latest': {
    subject: 'orders-value',
    version: 3,
    id: 7,
    schema: '"int"',
  },
  '/subjects/orders-value/versions/3/referencedby': [8, 9],
  '/schemas/ids/8/versions': [{ subject: 'secret-value', version: 1 }],
  '/schemas/ids/9/versions': [{ subject: 'orders-eu-value', version: 2 }],
}
let outside: Registry
beforeAll(async () => {
  outside = await startRegistry(ANSWERS)
})
const [httpPort = 0, registryPort = 0] = await freePorts(2)
const origin = `http://127.0.0.1:${httpPort}`
const stops: Array<() => Promise<void>> = []
afterAll(() => Promise.all(stops.map((stop) => stop())))

/** The node has a registry of its own too. Its console's user may not describe the topic `secret`. */
const start = once(async () => {
  const node = await startInProcess({
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'http.listener': `127.0.0.1:${httpPort}`,
    'schema.registry.listener': `127.0.0.1:${registryPort}`,
    'console.schema.registry.url': outside.url,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  })
  const client = new TestClient(`127.0.0.1:${node.port('PLAINTEXT')}`)
  stops.push(() => client.close().then(() => node.stop()))
  const creations = [{ ...grant('other', 'DESCRIBE TOPIC'), resourceName: 'secret' }]
  expect(errorsIn(await ask(await client.any(), 'CreateAcls', { creations }))).toEqual([])
  await vi.waitFor(() => expect(client.topic('secret')).rejects.toThrow(/AUTHORIZATION/), WAIT_MS)
})

async function call(path: string, query: object): Promise<unknown> {
  await start()
  const headers = { Origin: origin, 'Content-Type': 'application/json' }
  const body = JSON.stringify({ search: '', limit: 50, ...query })
  return (await fetch(`${origin}/console/${path}`, { method: 'POST', headers, body })).json()
}

test('a list costs requests only for the rows that it shows', { tags: 'ci' }, async () => {
  const before = outside.requests.length
  expect(await call('messages/subjects', { search: 'MANY' })).toMatchObject({ total: 10_000 })
  expect(outside.requests.length - before).toBe(2 + 3 * 50)
})

test("a topic's subjects have their own level, or the registry's", { tags: 'ci' }, async () => {
  const latest = { version: 3, id: 7, type: 'AVRO' }
  expect(await call('messages/subjects', { topic: 'orders' })).toEqual({
    total: 2,
    rows: [
      { subject: 'orders-shop.Order', versions: null, latest: null, level: 'FULL' },
      { subject: 'orders-value', versions: 2, latest, level: 'NONE' },
    ],
  })
  expect(await call('messages/subject', { subject: 'orders-value' })).toMatchObject({
    versions: [{ isDeleted: false }, { version: 2, isDeleted: true }, { isDeleted: false }],
  })
})

test('the subjects of a hidden topic stay hidden', { tags: 'ci' }, async () => {
  expect(await call('messages/subjects', { search: 'secret' })).toEqual({ rows: [], total: 0 })
  expect(await call('messages/referrers', { subject: 'orders-value', version: 3 })).toEqual({
    rows: [{ subject: 'orders-eu-value', version: 2 }],
    leftOut: 1,
  })
  for (const name of ['subject', 'subjectVersion', 'referrers']) {
    expect(await call(`messages/${name}`, { subject: 'secret-value', version: 1 })).toEqual({
      error: expect.stringContaining("needs DESCRIBE on the topic 'secret'"),
    })
  }
})

test('whoever may not see messages learns only where a registry is', { tags: 'ci' }, async () => {
  expect(await call('ask/subjects', {})).toEqual({ error: expect.stringContaining('Cannot find') })
  expect(await call('ask/registryBrokers', {})).toEqual({
    rows: [{ nodeId: 1, host: '127.0.0.1', httpListener: `127.0.0.1:${httpPort}` }],
    unknown: [],
  })
})
