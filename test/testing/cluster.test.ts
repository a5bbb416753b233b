import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startCluster } from '#app/testing'
import { temporaryFolder } from '../harness/processes.ts'
import { client, cluster, connected, failureOf, reader, seller } from './clusters.fixture.ts'

test('a record reaches three replicas, whose files close() saves in dir', async () => {
  const kafka = await cluster({ dir: temporaryFolder('saved') })
  await (
    await seller(kafka)
  )('green tea')
  await kafka.close()
  const dir = String(kafka.dir)
  expect(readdirSync(dir)).toEqual(['broker-1', 'broker-2', 'broker-3', 'controller-101'])
  for (const id of [1, 2, 3]) {
    const segment = join(dir, `broker-${id}`, 'orders-0', `${'0'.repeat(20)}.log`)
    expect(readFileSync(segment).includes('green tea')).toBe(true)
  }
})

test('clusters in memory have the same addresses and do not meet', async () => {
  const [one, other] = await Promise.all([
    cluster({ transport: 'memory' }),
    cluster({ transport: 'memory', brokers: 1 }),
  ])
  const producer = await connected(client(one, { socketFactory: one.socketFactory }).producer())
  await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] })
  await producer.disconnect()
  expect(await one.topic('orders').values()).toEqual(['tea'])
  expect(await one.close()).toEqual({ openConnections: [] })
  expect(await other.topic('orders').values()).toEqual([])
})

test('close() names open connections and rejects the waits in progress', async () => {
  const kafka = await startCluster({
    brokers: 1,
    topics: ['orders'],
    existing: false,
    openConnections: 'throw',
  })
  await (
    await seller(kafka)
  )('tea')
  const waiting = failureOf(() => kafka.topic('orders').has(2))
  await expect(kafka.close()).rejects.toThrow("client 'shop' to broker 1, last request: Produce")
  expect((await waiting).code).toBe('CLOSED')
  await expect(kafka.topic('orders').values()).rejects.toThrow('it is closed')
})

test(
  'reset() ends the faults and leaves only the initial topics, empty',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster()
    const { consumer } = await reader(client(kafka), 'billing')
    await kafka.group('billing').stable()
    await kafka.topic('orders').seed(['tea'])
    await kafka.topic('extra').seed(['cake'])
    await kafka.group('billing').caughtUp()
    await consumer.disconnect()
    await kafka.broker(1).kill()
    kafka.broker(2).pause()
    kafka.cut('clients', 'brokers')
    await kafka.reset()
    expect(kafka.brokers.map(({ state }) => state)).toEqual(['running', 'running', 'running'])
    expect(kafka.requests({ api: 'JoinGroup' })).toEqual([])
    expect(await kafka.topic('orders').values()).toEqual([])
    const admin = await connected(client(kafka).admin())
    expect((await admin.listTopics()).sort()).toEqual(['__consumer_offsets', 'orders'])
    expect((await admin.listGroups()).groups).toEqual([])
  },
)

test('the configuration reaches the nodes, and HTTP survives a restart', async () => {
  const kafka = await cluster({ http: true, config: () => ({ 'num.partitions': 2 }) })
  const broker = kafka.leaderOf('orders', 1)
  const status = async (): Promise<number> => (await fetch(`${broker.httpUrl}/health/ready`)).status
  expect(await (await fetch(`${broker.httpUrl}/api/node`)).json()).toMatchObject({
    nodeId: broker.id,
  })
  await broker.kill()
  expect(await status()).toBe(503)
  await broker.start()
  expect(await status()).toBe(200)
})

test("the test's fake timers do not stop the cluster", async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const orders = (await cluster()).topic('orders')
  await Promise.all([orders.has(1), orders.seed(['tea'])])
  expect(await orders.values()).toEqual(['tea'])
})

test('a client that does not speak Kafka is disconnected, and the cluster goes on', async () => {
  const kafka = await cluster({ brokers: 1 })
  for (const bytes of [
    Buffer.from('GET / HTTP/1.1\r\n\r\n'),
    Buffer.from('0000000a00030001000000010000', 'hex'),
  ]) {
    const socket = connect(kafka.broker(1).port, '127.0.0.1').resume()
    socket.write(bytes)
    await once(socket, 'close')
  }
  expect(await kafka.topic('orders').values()).toEqual([])
})

test.each([
  [{ broker: 1 }, "no option 'broker'. Did you mean 'brokers'?"],
  [{ brokers: 0 }, 'found 0, wanted a whole number from 1 to 26'],
  [{ topics: 'orders' }, 'wanted an array of names'],
  [{ topics: { orders: { replicationFactor: 4 } } }, 'INVALID_REPLICATION_FACTOR'],
  [{ config: { listeners: 'PLAINTEXT://:1' } }, 'Cannot set listeners'],
  [{ config: { 'num.partitions': 'many' } }, 'num.partitions'],
])('the options %j are refused', async (options, message) => {
  await expect(cluster(options as never)).rejects.toThrow(message)
})

test('leaders are spread over the brokers, and the coordinator leads no partition 0', async () => {
  const names = ['a', 'b', 'c', 'd', 'e', 'f']
  const kafka = await cluster({ topics: names, config: { 'num.partitions': 3 } })
  expect(names.map((name) => kafka.leaderOf(name))).not.toContain(kafka.coordinatorOf('billing'))
  expect(new Set([0, 1, 2].map((partition) => kafka.leaderOf('a', partition))).size).toBe(3)
})

test('the port of a dead broker refuses connections until it starts again', async () => {
  const broker = (await cluster({ brokers: 1 })).broker(1)
  const dial = async (): Promise<void> => {
    const socket = connect(broker.port, broker.host)
    await once(socket, 'connect')
    socket.destroy()
  }
  await broker.kill()
  await expect(dial()).rejects.toThrow('ECONNREFUSED')
  await broker.start()
  await dial()
})
