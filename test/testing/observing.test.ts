import { expect, test } from 'vitest'
import { simulate } from '#app/testing'
import { client, cluster, failureOf, PATIENT, reader } from './clusters.fixture.ts'

test('seeded records come back as text, JSON or bytes', async () => {
  const orders = (await cluster({ topics: { orders: { partitions: 2 } } })).topic('orders')
  const timestampMs = Date.now() - 5
  await orders.seed([
    { key: 'Zürich', value: { n: 1 }, headers: { v: '2', none: null }, partition: 1, timestampMs },
    { key: 'gone', value: null, partition: 1 },
    Buffer.from([0xff]),
    '7',
  ])
  const [first] = await orders.records({ partition: 1 })
  expect(first).toEqual({
    partition: 1,
    offset: 0,
    timestampMs,
    key: 'Zürich',
    value: '{"n":1}',
    headers: { v: '2', none: null },
  })
  expect(await orders.values({ partition: 1, as: 'json' })).toEqual([{ n: 1 }, null, 7])
  expect(await orders.values({ partition: 0, as: 'buffer' })).toEqual([Buffer.from([0xff])])
  await expect(orders.values({ as: 'json' })).rejects.toThrow('offset 0 of partition 0')
  await expect(orders.values({ partition: 2 })).rejects.toThrow('from 0 to 1')
  await expect(orders.seed([{ n: 1 } as never])).rejects.toThrow(
    "no option 'n'. It takes key, value",
  )
})

test('records() reads more than one fetch can carry', { tags: 'ci' }, async () => {
  const orders = (await cluster({ brokers: 1 })).topic('orders')
  await orders.seed(Array.from({ length: 600 }, (_, index) => String(index).padEnd(10_000)))
  await orders.has(600)
  expect((await orders.values()).map(Number)).toEqual([...Array(600).keys()])
})

test(
  'after stable(), a consumer that starts at the end misses nothing',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster()
    kafka.answer('OffsetFetch', {}, { delayMs: 100 })
    const { seen } = await reader(client(kafka), 'billing')
    const billing = kafka.group('billing')
    expect(await billing.stable({ members: 1 })).toMatchObject([
      { clientId: 'shop', partitions: [{ topic: 'orders', partition: 0 }] },
    ])
    await kafka.topic('orders').seed(['tea', 'cake'])
    await billing.caughtUp()
    expect(seen).toEqual(['tea', 'cake'])
    expect(await billing.offsets()).toEqual([{ topic: 'orders', partition: 0, offset: 2 }])
    expect(kafka.requests({ api: 'SyncGroup', group: 'billing', clientId: 'shop' })).toMatchObject([
      { body: { generationId: 1 }, errors: [] },
    ])
    expect(kafka.requests({ api: 'Produce' })).toEqual([])
  },
)

test('a wait for a group names the group that clients asked for instead', async () => {
  const kafka = await cluster()
  await reader(client(kafka), 'biling')
  const { code, message } = await failureOf(() =>
    kafka.group('billing').stable({ members: 2, timeoutMs: 20 }),
  )
  expect(code).toBe('TIMED_OUT')
  expect(message).toContain("for group 'billing' to be stable with 2 members")
  expect(message).toMatch(/No client has asked for this group\.\n.*x 'biling'/)
})

test('a wait says what it wanted, what it found and what happened', async () => {
  await simulate({ seed: 1, topics: ['orders'] }, async ({ kafka }) => {
    await kafka.topic('orders').seed(['tea'])
    const { id } = kafka.leaderOf('orders')
    await kafka.broker(id).kill()
    const { message } = await failureOf(() => kafka.topic('orders').has(2, { timeoutMs: 500 }))
    expect(message).toContain("for topic 'orders' to have 2 records, but found 1 record\n")
    expect(message).toContain(`The test killed broker ${id}`)
    expect(message).toContain(`Broker ${kafka.leaderOf('orders').id} leads orders-0 now`)
    expect(message).toContain(`Faults now: broker ${id} is stopped.`)
  })
})

test('the expiry check spares a new group between the two JoinGroup requests of its member', async () => {
  const kafka = await cluster()
  const late = kafka.answer('JoinGroup', {}, { delayMs: 3_600_000 })
  const joining = reader(client(kafka), 'billing')
  const errors = (): unknown => kafka.requests({ api: 'JoinGroup' }).map((it) => it.errors)
  await expect.poll(errors, PATIENT).toEqual([null])
  await kafka.time.skip('1 s')
  late.end()
  await joining
  expect(errors()).toEqual([['MEMBER_ID_REQUIRED'], []])
})
