import { get } from 'node:https'
import { expect, onTestFinished, test, vi } from 'vitest'
import { simulate, startCluster } from '#app/testing'
import type { TestCluster } from '#app/testing'
import { highwater } from '../harness/cli.ts'
import { client, cluster, connected, failureOf } from './clusters.fixture.ts'

function basic(login: string): Record<string, string> {
  return { authorization: `Basic ${Buffer.from(login).toString('base64')}` }
}

/** Each name gives another schema. Resolves with the id, or with the code of the error. */
async function register(kafka: TestCluster, name: string, login = ''): Promise<unknown> {
  const response = await fetch(`${kafka.schemaRegistryUrl}/subjects/${name}-value/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...(login && basic(login)) },
    body: JSON.stringify({ schema: JSON.stringify({ type: 'fixed', name, size: 1 }) }),
  })
  const { id, error_code } = (await response.json()) as Record<string, unknown>
  return id ?? error_code
}

test('one URL works whichever broker is lost, and on a new one', { tags: 'ci' }, async () => {
  const kafka = await cluster({ schemaRegistry: true })
  expect(await register(kafka, 'a')).toBe(1)
  let id = 1
  for (const fault of ['kill', 'stop'] as const) {
    const leader = kafka.leaderOf('_schemas')
    const [during] = await Promise.all([register(kafka, `during_${fault}`), leader[fault]()])
    expect([during, await register(kafka, fault)]).toEqual([++id, ++id])
    await leader.start()
  }

  const paused = kafka.leaderOf('_schemas').pause()
  const waiting = register(kafka, 'paused')
  await kafka.time.skip('5 s')
  expect(await waiting).toBe(++id)
  paused.end()
  await kafka.heal()

  await kafka.moveLeader('_schemas', { to: await kafka.addBroker() })
  expect(await register(kafka, 'added')).toBe(++id)
  const outage = await kafka.powerCut()
  expect(await register(kafka, 'dark')).toBe(503)
  await outage.end()
  expect([await register(kafka, 'a'), await register(kafka, 'z')]).toEqual([1, ++id])
})

test(
  'schemas outlast a reset and a skip, and nothing else shows the registry',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster({ schemaRegistry: true, brokers: 1 })
    const admin = await connected(client(kafka).admin())
    const topics = ['__consumer_offsets', '_schemas', 'orders']
    expect((await admin.listTopics()).sort()).toEqual(topics)
    await admin.disconnect()
    expect([await register(kafka, 'a'), await register(kafka, 'b')]).toEqual([1, 2])
    await kafka.reset()
    await kafka.time.skip('400 days')
    await (await kafka.broker(1).kill()).end()
    expect([await register(kafka, 'c'), await register(kafka, 'b')]).toEqual([3, 2])
    expect(kafka.requests()).toEqual([])
    expect(await kafka.close()).toEqual({ openConnections: [] })
    await expect(register(kafka, 'd')).rejects.toThrow('fetch failed')
  },
)

test('the doctor finds nothing wrong with the topic', { tags: 'ci' }, async () => {
  const kafka = await cluster({ schemaRegistry: true, http: true })
  await register(kafka, 'a')
  const http = kafka.brokers.map(({ httpUrl }) => new URL(httpUrl ?? '').host).join()
  const { stdout } = await highwater([
    'doctor',
    '--format=json',
    '-b',
    kafka.bootstrap,
    '--http',
    http,
  ])
  expect(JSON.parse(stdout)).toHaveProperty('findings')
  expect(stdout).not.toContain('_schemas')
})

test('logins and ACLs hold for subjects', async () => {
  const acls = [{ user: 'shop', topic: 'orders', allow: ['write'] }] as const
  const kafka = await cluster({ schemaRegistry: true, brokers: 1, acls })
  expect(await register(kafka, 'orders')).toBe(40101)
  expect(await register(kafka, 'orders', 'shop:shop-secret')).toBe(1)
  expect(await register(kafka, 'wages', 'shop:shop-secret')).toBe(40301)
  expect(await register(kafka, 'wages', 'admin:admin-secret')).toBe(2)
})

test(
  'with TLS it has the certificate of the brokers, also under fake timers',
  { tags: 'ci' },
  async () => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const kafka = await cluster({ schemaRegistry: true, brokers: 1, tls: true })
    const status = (): Promise<unknown> =>
      new Promise((resolve, reject) => {
        const url = `${kafka.schemaRegistryUrl}/subjects`
        get(url, { ca: kafka.ca ?? '' }, (it) => resolve(it.resume().statusCode)).on(
          'error',
          reject,
        )
      })
    expect(await status()).toBe(200)
    vi.advanceTimersByTime(60_000)
    expect(await status()).toBe(200)
  },
)

test('it is refused where it cannot have a port', async () => {
  const schemaRegistry = true
  const config = { 'schema.registry.listener': '127.0.0.1:0' }
  const failures = await Promise.all(
    [
      () => startCluster({ schemaRegistry, transport: 'memory' }),
      () => startCluster({ schemaRegistry, existing: '127.0.0.1:1' }),
      () => simulate({ seed: 1, ...({ schemaRegistry } as object) }, () => {}),
      () => startCluster({ config }),
    ].map(failureOf),
  )
  for (const { message } of failures) expect(message).toContain('schemaRegistry')
})
