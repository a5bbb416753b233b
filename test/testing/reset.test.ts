/** `reset()` beside connected clients. */
import { expect, onTestFinished, test } from 'vitest'
import { TestClient } from '../harness/client.ts'
import { client, cluster, connected, PATIENT, reader, seller } from './clusters.fixture.ts'

const ORDERS = [{ topic: 'orders' }]

test(
  'a consumer and an idempotent producer go on after a reset, from offset 0',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster({ topics: { orders: { partitions: 3 } } })
    const sell = await seller(kafka, { idempotent: true })
    const { seen } = await reader(client(kafka), 'billing', ['orders', 'extra'])
    const billing = kafka.group('billing')
    await billing.stable()
    for (const values of [['1'], ['2', '3', '4', '5'], ['6']]) {
      for (const value of values) await sell(value)
      await kafka.topic('extra').seed(['x'])
      await billing.caughtUp()
      expect(seen.splice(0).sort()).toEqual([...values, 'x'])
      expect(await kafka.topic('extra').records()).toMatchObject([{ offset: 0 }])
      await kafka.reset()
      await kafka.createTopics(['extra'])
      expect(await kafka.topic('orders').values()).toEqual([])
      expect(await billing.offsets()).toEqual([])
    }
  },
)

test('a consumer that gets its partition anew after a reset skips nothing', async () => {
  const kafka = await cluster({ brokers: 1 })
  const { seen } = await reader(client(kafka), 'billing')
  await kafka.group('billing').stable()
  await kafka.reset()
  const admin = await connected(client(kafka).admin())
  expect(await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] })).toMatchObject([
    { partitions: [{ offset: '-1' }] },
  ])

  const held = kafka.answer('SyncGroup', {}, { delayMs: PATIENT.timeout })
  kafka.answer('Heartbeat', {}, 'REBALANCE_IN_PROGRESS')
  await expect.poll(() => kafka.requests({ api: 'SyncGroup' }), PATIENT).not.toEqual([])
  await kafka.topic('orders').seed(['tea'])
  held.end()
  await expect.poll(() => seen, PATIENT).toEqual(['tea'])
})

test('a reset waits for each of the groups that share a client id', { tags: 'ci' }, async () => {
  const kafka = await cluster({ brokers: 1 })
  await reader(client(kafka), 'billing')
  const { consumer } = await reader(client(kafka), 'mail')
  await kafka.group('mail').stable()
  consumer.pause(ORDERS)
  let isDone = false
  const resetting = kafka.reset().then(() => (isDone = true))
  // The heartbeats of kafkajs follow real time, so these give a hasty reset the time to end.
  const beats = (): number => kafka.requests({ api: 'Heartbeat', group: 'billing' }).length
  const before = beats()
  await expect.poll(beats, PATIENT).toBeGreaterThan(before + 5)
  expect(isDone).toBe(false)
  consumer.resume(ORDERS)
  await resetting
})

test('a client that keeps asking for a topic does not create it during a reset', async () => {
  const kafka = await cluster({ brokers: 1, topics: { orders: { partitions: 2 } } })
  const asker = new TestClient(kafka.bootstrap)
  onTestFinished(() => asker.close())
  const done = new AbortController()
  const ask = async (): Promise<void> => {
    while (!done.signal.aborted)
      expect((await asker.topic('orders', true)).partitions).toHaveLength(2)
  }
  await Promise.all([ask(), kafka.reset().finally(() => done.abort())])
})
