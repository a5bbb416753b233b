import { expect, onTestFinished, test } from 'vitest'
import { openQueue } from '#libraries/queue/package'
import { openLog, openStateMachine } from '#libraries/replicated-log/package'
import { client, cluster, connected, PATIENT, reader, seller } from './clusters.fixture.ts'

test('the next two Produce requests get the error, and write nothing', async () => {
  const kafka = await cluster()
  kafka.answer('Produce', { clientId: 'another' }, 'INVALID_RECORD')
  kafka.answer('Produce', { topic: 'orders', times: 2 }, 'NOT_ENOUGH_REPLICAS')
  await (
    await seller(kafka)
  )('tea')
  const errors = kafka.requests({ api: 'Produce' }).map((request) => request.errors)
  expect(errors).toEqual([['NOT_ENOUGH_REPLICAS'], ['NOT_ENOUGH_REPLICAS'], []])
  expect(await kafka.topic('orders').values()).toEqual(['tea'])
})

test('an error for one topic spares the other topics of the request', async () => {
  const kafka = await cluster({ brokers: 1, topics: ['orders', 'audit'] })
  const producer = await connected(client(kafka).producer())
  const topicMessages = ['orders', 'audit'].map((topic) => ({
    topic,
    messages: [{ value: 'tea' }],
  }))
  for (const api of ['Metadata', 'Produce']) {
    kafka.answer(api, { topic: 'orders' }, 'TOPIC_AUTHORIZATION_FAILED')
    await expect(producer.sendBatch({ topicMessages })).rejects.toThrow('Not authorized')
  }
  expect(await kafka.topic('orders').values()).toEqual([])
  expect(await kafka.topic('audit').values()).toEqual(['tea'])
})

test.each([
  [false, ['tea', 'tea']],
  [true, ['tea']],
])('a lost acknowledgement with idempotence %s leaves %j', async (idempotent, values) => {
  const kafka = await cluster()
  kafka.answer('Produce', {}, { disconnect: true })
  await (
    await seller(kafka, { idempotent })
  )('tea')
  expect(await kafka.topic('orders').values()).toEqual(values)
})

test("an answer for Produce reaches a replicated log's commits, and not its reads", async () => {
  const kafka = await cluster({ brokers: 1 })
  const log = await openLog('events', kafka.settingsFor('log'))
  onTestFinished(() => log.close())
  kafka.answer('Produce', { topic: 'orders' }, 'INVALID_RECORD')
  kafka.answer('Produce', { topic: 'events' }, 'TOPIC_AUTHORIZATION_FAILED')
  await log.sync()
  await expect(log.commit('refused')).rejects.toThrow('events')
  const commits = () =>
    kafka.requests({ topic: 'events' }).filter(({ api }) => api === 'AppendAtEnd')
  const before = commits().length
  kafka.answer('Produce', {}, 'NOT_ENOUGH_REPLICAS')
  await log.commit('retried')
  kafka.answer('Produce', {}, { disconnect: true })
  await log.commit('unconfirmed')
  const errors = commits()
    .slice(before)
    .map((it) => it.errors)
  expect(errors).toEqual(expect.arrayContaining([['NOT_ENOUGH_REPLICAS'], null]))
  expect(commits().map(({ body }) => body['batch'])).toEqual(commits().map(() => null))
  expect(await kafka.topic('events').values()).toEqual(['retried', 'unconfirmed'])
})

test(
  "a queue's shared state takes an answer for Produce only if that names its topic",
  { tags: 'ci' },
  async () => {
    const kafka = await cluster({ brokers: 1 })
    const mails = await openQueue('mails', { ...kafka.settingsFor('queue'), onError() {} })
    onTestFinished(() => mails.close())
    await mails.pause()
    kafka.answer('Produce', {}, 'TOPIC_AUTHORIZATION_FAILED')
    await mails.resume()
    await expect(mails.add('tea')).rejects.toThrow('mails')
    kafka.answer('Produce', { topic: 'mails.queue-state' }, 'TOPIC_AUTHORIZATION_FAILED')
    await expect(mails.pause()).rejects.toThrow('mails')
  },
)

test("a state machine's fingerprints and snapshots take an answer for Produce only if that names their topic", async () => {
  const kafka = await cluster({ brokers: 1 })
  const rules = { version: 1, initial: (): number[] => [], apply: (all: number[]) => all.push(1) }
  const open = () => openStateMachine('shop', { ...kafka.settingsFor('log'), ...rules })
  const [shop, other] = [await open(), await open()]
  onTestFinished(() => shop.close())
  await other.commit(1)
  kafka.answer('Produce', {}, 'TOPIC_AUTHORIZATION_FAILED')
  await other.close()
  await shop.snapshot()
  await expect(shop.commit(2)).rejects.toThrow('shop')
  await shop.commit(3)
  kafka.answer('Produce', { topic: 'shop.meta' }, 'TOPIC_AUTHORIZATION_FAILED')
  await expect(shop.snapshot()).rejects.toThrow('shop.meta')
})

test('a late response holds up those behind it, until the fault ends', async () => {
  const kafka = await cluster()
  const sell = await seller(kafka)
  await sell('tea')
  const late = kafka.answer('Produce', {}, { delayMs: 3_600_000 })
  const selling = Promise.all([sell('cake'), sell('jam')])
  await kafka.topic('orders').has(3)
  expect(kafka.requests({ api: 'Produce' }).map(({ errors }) => errors)).toEqual([[], null, null])
  late.end()
  await selling
})

test('a refused commit is not stored, and a refused heartbeat makes the consumer join again', async () => {
  const kafka = await cluster()
  const { consumer } = await reader(client(kafka), 'billing')
  await kafka.group('billing').stable()
  kafka.answer('OffsetCommit', { group: 'billing' }, 'OFFSET_METADATA_TOO_LARGE')
  await expect(
    consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '0' }]),
  ).rejects.toThrow('too large')
  expect(await kafka.group('billing').offsets()).toEqual([])
  kafka.answer('Heartbeat', {}, 'REBALANCE_IN_PROGRESS')
  await expect.poll(() => kafka.requests({ api: 'SyncGroup' }), PATIENT).toHaveLength(2)
})

test('a mistyped API, filter or error is refused', async () => {
  const kafka = await cluster({ brokers: 1 })
  expect(() => kafka.answer('produce', {}, 'INVALID_RECORD')).toThrow("found 'produce'")
  expect(() => kafka.answer('Produce', { count: 2 } as never, 'INVALID_RECORD')).toThrow(
    "no option 'count'",
  )
  expect(() => kafka.answer('Produce', {}, 'OOPS' as never)).toThrow("found 'OOPS'")
  expect(() => kafka.answer('ApiVersions', {}, 'INVALID_REQUEST')).toThrow("wanted 'Produce' or")
})
