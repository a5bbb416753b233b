import { expect, test } from 'vitest'
import { client, cluster, connected, reader, seller } from './clusters.fixture.ts'

test(
  "retention follows skipped time, and a real client's later records are young",
  { tags: 'ci' },
  async () => {
    const kafka = await cluster()
    const sell = await seller(kafka)
    const orders = kafka.topic('orders')
    await sell('tea')
    await kafka.time.skip('6 days')
    expect(await orders.values()).toEqual(['tea'])
    await kafka.time.skip('2 days')
    expect(await orders.values()).toEqual([])
    await sell('cake')
    await kafka.time.skip('1 hour')
    expect(await orders.values()).toEqual(['cake'])
    await expect(kafka.time.skip('1 month')).rejects.toThrow("found '1 month'")
  },
)

test(
  'a skip that is shorter than the check interval applies retention too',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster({ topics: { orders: { config: { 'retention.ms': 90_000 } } } })
    await kafka.time.skip('1 hour')
    await kafka.topic('orders').seed(['tea'])
    await kafka.time.skip('2 minutes')
    expect(await kafka.topic('orders').values()).toEqual([])
  },
)

test(
  'a connected consumer keeps its session and offsets; those of an empty group expire',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster()
    const billing = kafka.group('billing')
    const { consumer } = await reader(client(kafka), 'billing')
    const members = await billing.stable()
    await kafka.topic('orders').seed(['tea'])
    await billing.caughtUp()
    // With a fault, the cluster runs for longer than the session. This one also blocks the consumer.
    const stuck = kafka.answer('Heartbeat', {}, { delayMs: 3_600_000 })
    await kafka.time.skip('8 days')
    stuck.end()
    expect(await billing.stable()).toEqual(members)
    await consumer.disconnect()
    await kafka.time.skip('6 days')
    expect(await billing.offsets()).toHaveLength(1)
    await kafka.time.skip('2 days')
    expect(await billing.offsets()).toEqual([])
  },
)

test('the session of a consumer that is cut off expires', { tags: 'ci' }, async () => {
  const kafka = await cluster()
  await reader(client(kafka), 'billing')
  await kafka.group('billing').stable()
  const cut = kafka.cut(kafka.coordinatorOf('billing'), 'clients')
  await kafka.time.skip('1 minute')
  expect(await kafka.group('billing').stable({ members: 0, timeoutMs: 15_000 })).toEqual([])
  cut.end()
  await kafka.group('billing').stable({ members: 1 })
})

test(
  'a transaction that stays open is aborted, which frees the records behind it',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster()
    const orders = kafka.topic('orders')
    const producer = await connected(
      client(kafka).producer({ transactionalId: 'shop', transactionTimeout: 600_000 }),
    )
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', messages: [{ value: 'tea' }] })
    await orders.seed(['cake'])
    await kafka.time.skip('5 minutes')
    expect(await orders.values()).toEqual([])
    await kafka.time.skip('6 minutes')
    expect(await orders.values()).toEqual(['cake'])
    expect(await orders.values({ isolation: 'read_uncommitted' })).toEqual(['tea', 'cake'])
  },
)

test(
  'compaction keeps the last value of each key, and drops a tombstone after a day',
  { tags: 'ci' },
  async () => {
    const config = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': 600_000 }
    const kafka = await cluster({ topics: { prices: { config } } })
    const prices = kafka.topic('prices')
    await prices.seed([
      { key: 'tea', value: 1 },
      { key: 'jam', value: 2 },
      { key: 'jam', value: null },
      { key: 'tea', value: 3 },
    ])
    await kafka.time.skip('11 minutes')
    expect(await prices.values()).toEqual([null, '3'])
    await prices.seed([
      { key: 'pie', value: null },
      { key: 'tea', value: 4 },
    ])
    await kafka.time.skip('2 days')
    expect(await prices.values()).toEqual(['4'])
  },
)
