/** What changes a running cluster: new topics, leaders and brokers. */
import { expect, onTestFinished, test } from 'vitest'
import { unregisterBroker } from '#client/admin'
import { simulate } from '#app/testing'
import { TestClient } from '../harness/client.ts'
import {
  client,
  cluster,
  connected,
  failureOf,
  PATIENT,
  reader,
  seller,
} from './clusters.fixture.ts'

test('kafkajs subscribes to a topic that does not exist yet', async () => {
  const kafka = await cluster({ topics: [] })
  const consumer = await connected(client(kafka).consumer({ groupId: 'billing' }))
  await consumer.subscribe({ topics: ['new', 'newer'] })
  const [asked] = kafka.requests({ api: 'Metadata', topic: 'new' })
  expect(asked?.errors).toEqual([])
})

test('a fixed port can be used again, and a taken one is an error', async () => {
  const first = await cluster({ brokers: 1 })
  const { port } = first.broker(1)
  await expect(cluster({ brokers: 1, port })).rejects.toThrow(
    `port ${port} for broker 1: it is taken`,
  )
  await first.close()
  expect((await cluster({ brokers: 1, port })).bootstrap).toBe(`127.0.0.1:${port}`)
})

test(
  'clients follow a leader to a new broker, and outlive the removal of the coordinator',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster()
    const sell = await seller(kafka)
    const { seen } = await reader(client(kafka), 'billing')
    await kafka.group('billing').stable()
    await sell('tea')
    await kafka.group('billing').caughtUp()
    const old = kafka.leaderOf('orders')
    expect(await kafka.moveLeader('orders')).not.toBe(old)
    expect((await failureOf(() => kafka.removeBroker(old))).message).toContain(
      'Call addBroker() first',
    )

    const added = await kafka.addBroker()
    await kafka.moveLeader('orders', { to: added })
    expect(kafka.leaderOf('orders')).toMatchObject({ id: 4, rack: 'd' })
    await sell('cake')
    await kafka.group('billing').caughtUp()
    const leaving = kafka.coordinatorOf('billing')
    await kafka.removeBroker(leaving)
    expect(kafka.bootstrap).not.toContain(leaving.address)
    await expect(leaving.start()).rejects.toThrow('it was removed')
    await sell('jam')
    await expect.poll(() => seen, PATIENT).toEqual(['tea', 'cake', 'jam'])
  },
)

test('a move that cannot finish is taken back', async () => {
  const kafka = await cluster({ brokers: 2, topics: { orders: { replicationFactor: 1 } } })
  const leader = kafka.leaderOf('orders')
  await kafka.topic('orders').seed(['tea'])
  kafka.cut(leader, 'brokers')
  await expect(kafka.moveLeader('orders')).rejects.toThrow('do not catch up')
  await kafka.heal()
  expect(kafka.leaderOf('orders')).toBe(leader)
})

test('a leader moves only to a follower that is in sync', async () => {
  await simulate({ seed: 1, topics: ['orders'] }, async ({ kafka }) => {
    const to = kafka.coordinatorOf('billing')
    const cut = kafka.cut(to, 'brokers')
    await kafka.topic('orders').seed(['tea'])
    await expect(kafka.moveLeader('orders', { to })).rejects.toThrow('it is not in sync')
    await expect(kafka.moveLeader('orders', { partition: 1 })).rejects.toThrow('from 0 to 0')
    cut.end()
    await kafka.moveLeader('orders', { to })
    expect(kafka.leaderOf('orders')).toBe(to)
  })
})

test('changes that overlap run in turn', async () => {
  const kafka = await cluster({ brokers: 1 })
  await Promise.all([kafka.addBroker(), kafka.removeBroker(1), kafka.reset(), kafka.reset()])
  expect(kafka.leaderOf('orders').id).toBe(2)
  const admin = new TestClient(kafka.bootstrap)
  onTestFinished(() => admin.close())
  await expect(unregisterBroker(admin, 1)).rejects.toThrow('BROKER_ID_NOT_REGISTERED')
})

test('close() ends an addBroker() that is opening its port', async () => {
  const kafka = await cluster({ brokers: 1 })
  const adding = failureOf(() => kafka.addBroker())
  await Promise.resolve()
  await kafka.close()
  expect((await adding).code).toBe('CLOSED')
})

test('waitFor returns the record that matches, or shows the others', async () => {
  const orders = (await cluster({ brokers: 1 })).topic('orders')
  await orders.seed([{ key: 'a', value: { n: 1 } }])
  const waiting = orders.waitFor(async ({ value }) => (value as { n: number }).n === 2, {
    as: 'json',
  })
  await orders.seed([{ value: { n: 2 } }])
  expect(await waiting).toMatchObject({ offset: 1, value: { n: 2 } })
  await expect(orders.waitFor(() => expect.fail('oops'))).rejects.toThrow('oops')

  // In virtual time, so that the limit cannot end before the first read.
  const waited = simulate({ seed: 1, brokers: 1 }, async ({ kafka }) => {
    await kafka.topic('orders').seed(['1', '2', '3', '4', '5', { key: 'k', value: '6' }])
    await kafka.topic('orders').waitFor(() => false, { timeoutMs: 500 })
  })
  await expect(waited).rejects.toThrow(
    /only 6 other records; the last 5:.*offset 5: \{ key: 'k', value: '6'/s,
  )
})
