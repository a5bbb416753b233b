import { afterEach, describe, expect, test, vi } from 'vitest'
import { partitionOfKey } from '#client/producer'
import { TransactionalProducer } from '#client/transactional'
import { ClusterTopics } from '../../../src/libraries/replicated-log/topics/cluster-topics.ts'
import { replicated } from '../store-world.fixture.ts'
import { addTopic, committed, published, storedErrors } from '../topics.fixture.ts'
import { hanging, openOn, send, SENDS_ONLY, waitingIn } from './outbox.fixture.ts'

const PUBLISHES = { outboxes: { mails: { topic: 'out' } } }
// oxlint-disable-next-line unbound-method -- they are called with `this` below
const [{ transact }, { openWriter }] = [TransactionalProducer.prototype, ClusterTopics.prototype]

afterEach(() => void vi.restoreAllMocks())

/** The next Kafka transaction is committed, and its instance never hears of that. */
function loseNextAnswer(): void {
  vi.spyOn(TransactionalProducer.prototype, 'transact').mockImplementationOnce(function (
    this: TransactionalProducer,
    ...all
  ) {
    return transact.apply(this, all).then(hanging)
  })
}

test(
  "a record has the message's key, headers, id and value, in the partition of its key",
  replicated(async (place) => {
    await addTopic(place, 'out', 3)
    const store = await place.open(PUBLISHES)
    const bytes = Buffer.from([0xff, 0, 1])
    const ids = await store.transact((tx) => [
      tx.send('mails', { n: 1 } as never, { key: bytes, headers: { a: 'é', b: bytes, c: null } }),
      tx.send('mails', bytes as never, { key: bytes }),
      tx.send('mails', null as never, { key: bytes }),
    ])
    await place.world.sleep(3000)
    const idOf = (index: number) => ({ key: 'hw.id', value: Buffer.from(ids[index]!) })
    const headers = [
      { key: 'a', value: Buffer.from('é') },
      { key: 'b', value: bytes },
      { key: 'c', value: null },
    ]
    expect(await committed(place, 'out', partitionOfKey(bytes, 3))).toMatchObject([
      { key: bytes, value: Buffer.from('{"n":1}'), headers: [...headers, idOf(0)] },
      { value: bytes, headers: [idOf(1)] },
      { value: null },
    ])
    expect([waitingIn(store), place.events()]).toEqual(['', []])
  }),
)

test(
  'messages without a key avoid the partitions that have no leader',
  replicated(async (place) => {
    await addTopic(place, 'out', 8)
    vi.spyOn(TransactionalProducer.prototype, 'transact').mockImplementation(function (
      this: TransactionalProducer,
      { topic, codec },
      ...rest
    ) {
      const partitions = topic.partitions.map((it) =>
        it.partitionIndex === 5 ? it : { ...it, leaderId: -1 },
      )
      return transact.call(this, { topic: { ...topic, partitions }, codec }, ...rest)
    })
    const store = await place.open(PUBLISHES)
    for (const letter of 'abc') {
      await send(store, letter)
      await place.world.sleep(1000)
    }
    expect([(await committed(place, 'out', 5)).length, place.events()]).toEqual([3, []])
  }),
)

test(
  'messages without a key get past a partition 0 that fails every write',
  replicated(async (place) => {
    await addTopic(place, 'out', 8)
    vi.spyOn(TransactionalProducer.prototype, 'transact').mockImplementation(function (
      this: TransactionalProducer,
      { topic, codec },
      ...rest
    ) {
      const partitions = topic.partitions.map((it) =>
        it.partitionIndex === 0 ? { ...it, leaderId: 99 } : it,
      )
      return transact.call(this, { topic: { ...topic, partitions }, codec }, ...rest)
    })
    const store = await place.open(PUBLISHES)
    await send(store, 'a')
    await place.world.sleep(120_000)
    expect(waitingIn(store)).toBe('')
  }),
)

test.each(['other', 'other.meta'])(
  "nothing is published to '%s', which belongs to another store",
  (topic) =>
    replicated(async (place) => {
      const other = await place.open({}, 'other')
      const store = await place.open({ outboxes: { mails: { topic } } })
      await send(store, 'a')
      await place.world.sleep(3000)
      await other.transact((tx) => tx.set('things', 'a', 1))
      expect([waitingIn(store), await storedErrors(store)]).toEqual([
        'a',
        { 'outbox:mails': expect.stringContaining("the replicated log 'other'") as string },
      ])
    })(),
)

test(
  'an inbox and a handler get headers by name, in the form that send takes',
  replicated(async (place) => {
    await addTopic(place, 'out')
    let handled: object | undefined
    const store = await place.open({
      inboxes: {
        out(tx, record) {
          const { 'hw.id': _id, ...headers } = record.headers
          tx.send('letters', 'b', { headers })
        },
      },
      outboxes: {
        mails: { topic: 'out' },
        letters: { handle: ({ headers }) => void (handled = headers) },
      },
    })
    const [a, b] = [Buffer.from('a'), Buffer.from([0xff])]
    const headers = { type: a, none: null, via: [a, null, b], ['__proto__']: b }
    await store.transact((tx) => tx.send('mails', 'a', { headers }))
    await place.world.sleep(3000)
    expect(Object.entries(handled ?? {})).toEqual(Object.entries(headers))
  }),
)

test.each([-1, 0, 2])(
  'a holder that dies after its commit repeats nothing (discarded: %i)',
  (index) =>
    replicated(async (place) => {
      await addTopic(place, 'out')
      loseNextAnswer()
      const holder = await openOn(place, 'holder', PUBLISHES)
      const ids = await send(holder.store, 'abc')
      await place.world.sleep(3000)
      holder.process.kill()
      const sender = await place.open(SENDS_ONLY)
      if (index >= 0) expect(await sender.discard('mails', ids[index]!)).toBe(true)
      await send(sender, 'd')
      const store = await place.open(PUBLISHES)
      await place.world.sleep(10_000)
      expect([await published(place), waitingIn(store)]).toEqual(['abcd', ''])
    })(),
)

describe('an outbox to a topic', { tags: 'ci' }, () => {
  test(
    'publishes a batch again whose holder has died before its commit',
    replicated(async (place) => {
      await addTopic(place, 'out')
      vi.spyOn(TransactionalProducer.prototype, 'transact').mockImplementationOnce(function (
        this: TransactionalProducer,
        target,
        records,
        mark,
      ) {
        return transact.call(this, target, records, mark, hanging())
      })
      const holder = await openOn(place, 'holder', PUBLISHES)
      await send(holder.store, 'abc')
      await place.world.sleep(3000)
      holder.process.kill()
      await place.open(PUBLISHES)
      await place.world.sleep(10_000)
      expect(await published(place)).toBe('abc')
    }),
  )

  test(
    'repeats nothing if a holder that was fenced wakes up between a commit and its deletion',
    replicated(async (place) => {
      const { world } = place
      await addTopic(place, 'out')
      const wakes = Promise.withResolvers<void>()
      vi.spyOn(ClusterTopics.prototype, 'openWriter').mockImplementationOnce(async function (
        this: ClusterTopics,
        ...all
      ) {
        const writer = await openWriter.apply(this, all)
        await wakes.promise
        // Kafka would refuse it, but only after the store has had time to name its batch.
        return { ...writer, publish: (_records, _mark, named) => named.then(hanging) }
      })
      const late = await openOn(place, 'late', PUBLISHES)
      await send(late.store, 'ab')
      await world.sleep(3000)
      late.process.freeze()
      loseNextAnswer()
      const next = await openOn(place, 'next', PUBLISHES)
      await world.sleep(11_000)
      next.process.kill()
      expect(await published(place)).toBe('ab')
      late.process.thaw()
      wakes.resolve()
      await world.sleep(500)
      late.process.kill()
      const store = await place.open(PUBLISHES)
      await world.sleep(10_000)
      expect([await published(place), waitingIn(store)]).toEqual(['ab', ''])
    }),
  )

  test(
    'loses nothing to the mark of a history that the store does not have',
    replicated(async (place) => {
      await addTopic(place, 'out')
      const store = await place.open(PUBLISHES)
      await send(store, 'a')
      await place.world.sleep(3000)
      await store.close()
      const client = place.world.client()
      const other = await TransactionalProducer.open(client, 'log:outbox:mails')
      const target = { topic: await client.topic('out'), codec: 'uncompressed' } as const
      const mark = { topic: 'log', partition: 0, metadata: 'f'.repeat(32) }
      await other.transact(
        target,
        [{ key: null, value: Buffer.from('"x"') }],
        mark,
        Promise.resolve(),
      )
      await send(await place.open(PUBLISHES), 'bc')
      await place.world.sleep(3000)
      expect(await published(place)).toBe('axbc')
    }),
  )

  test(
    'names the message that the topic refuses, and goes on when that is discarded',
    replicated(async (place) => {
      await addTopic(place, 'out', 1, { 'max.message.bytes': '2000' })
      const store = await place.open(PUBLISHES)
      const [, , id = ''] = await send(store, ['a', 'b', 'x'.repeat(3000), 'c'])
      await place.world.sleep(10_000)
      expect([await published(place), await storedErrors(store)]).toEqual([
        'ab',
        { 'outbox:mails': expect.stringMatching(`${id}.*MESSAGE_TOO_LARGE`) as string },
      ])
      await store.discard('mails', id)
      await place.world.sleep(1000)
      expect([await published(place), await storedErrors(store)]).toEqual(['abc', {}])
    }),
  )

  test(
    'publishes more than a batch holds in order, through a restart of the broker',
    replicated(async (place) => {
      await addTopic(place, 'out')
      const values = Array.from('abcdef', (it) => it.repeat(400_000))
      const sender = await place.open(SENDS_ONLY)
      for (const value of values) await send(sender, [value])
      const store = await place.open(PUBLISHES)
      await place.world.until(() => store.read((view) => view.count('mails')) < 6)
      await place.world.start(1)
      await place.world.sleep(20_000)
      expect((await published(place)) === values.join('')).toBe(true)
    }),
  )
})
