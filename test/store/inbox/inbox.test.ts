import { afterEach, describe, expect, test, vi } from 'vitest'
import { addPartitions, deleteRecordsAt, deleteTopics } from '#client/admin'
import { TransactionalProducer } from '#client/transactional'
import { ClusterTopics } from '../../../src/libraries/replicated-log/topics/cluster-topics.ts'
import type { InboxRecord } from '../../../src/libraries/store/contracts.ts'
import { StoreContents } from '../../../src/libraries/store/description/contents.ts'
import { openOn, SENDS_ONLY } from '../outbox/outbox.fixture.ts'
import { loadedState, recordsIn } from '../rows.fixture.ts'
import { add, answerOf, embedded, onApacheKafka, replicated } from '../store-world.fixture.ts'
import type { StoreSetup, TestStore, Tx } from '../store-world.fixture.ts'
import { addTopic, committed, produce, seekOf, storedErrors } from '../topics.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

/** Appends each value to its partition's row, so that a row shows order, gaps and repeats. */
function append(tx: Tx, { partition, value }: InboxRecord): void {
  const key = String(partition)
  tx.set('things', key, `${(tx.get('things', key) as string | undefined) ?? ''}${String(value)}`)
}
const APPENDS = { inboxes: { in: append } }

function appliedIn(store: TestStore): string {
  return store.read((view) => view.list('things').map(({ value }) => value)).join('|')
}

async function openWith(
  place: StoreSetup,
  letters: string,
  options: Parameters<StoreSetup['open']>[0] = APPENDS,
) {
  await addTopic(place, 'in')
  await produce(place, 'in', letters)
  const store = await place.open(options)
  await place.world.sleep(1000)
  return store
}

test.each([
  ['Highwater', replicated],
  ['Apache Kafka', onApacheKafka],
])('three instances on %s count from topic to topic once, while they are killed', (_, run) =>
  run(async (place) => {
    await addTopic(place, 'in', 2)
    await addTopic(place, 'out')
    const options = {
      inboxes: { in: (tx: Tx) => void tx.send('mails', String(add('all', 1)(tx)), { key: 'k' }) },
      outboxes: { mails: { topic: 'out' } },
    }
    const instances = []
    for (const name of 'abc') instances.push(await openOn(place, name, options))
    for (let round = 0; round < 12; round++) {
      await produce(place, 'in', 'xyz', round % 2)
      await place.world.sleep(round * 3)
      instances[round % 3]!.process.kill()
      instances[round % 3] = await openOn(place, `m-${round}`, options)
      await place.world.sleep(4000 * (round % 3))
    }
    await place.world.sleep(20_000)
    const values = (await committed(place, 'out')).map(({ value }) => String(value))
    expect(values).toEqual(Array.from({ length: 36 }, (_it, index) => `"${index + 1}"`))
  })(),
)

test(
  'an inbox finds new partitions, takes many records in one transaction, and writes nothing while idle',
  replicated(async (place) => {
    const store = await openWith(place, 'a'.repeat(500))
    expect((await recordsIn(store)).length).toBeLessThan(6)
    await addPartitions(place.world.client(), [{ name: 'in', count: 2 }])
    await place.world.sleep(500)
    await produce(place, 'in', 'bc', 1)
    await place.world.sleep(12_000)
    const { end } = store.log
    await place.world.sleep(30_000)
    expect([appliedIn(store), store.log.end, place.events()]).toEqual([
      `${'a'.repeat(500)}|bc`,
      end,
      [],
    ])
  }),
)

test.each<[string, (tx: Tx) => unknown]>([
  ['throws', () => JSON.parse('{')],
  ['refuses', (tx) => tx.refuse('no')],
  ['returns a promise', () => Promise.resolve()],
  [
    'uses its tx late',
    (tx) =>
      void Promise.resolve()
        .then(() => add('a', 1)(tx))
        .catch(() => {}),
  ],
  ['writes too much', (tx) => tx.set('things', 'big', 'x'.repeat(2 ** 20))],
])(
  'a record whose function %s is named, and outside the order holds up only its partition',
  (_, fail) =>
    replicated(async (place) => {
      await addTopic(place, 'in', 2)
      await produce(place, 'in', 'ab!c')
      await produce(place, 'in', 'xy', 1)
      let isBroken = true
      const apply = (tx: Tx, record: InboxRecord): unknown => {
        append(tx, record)
        return isBroken && String(record.value) === '!' ? fail(tx) : undefined
      }
      const store = await place.open({ inboxes: { in: { apply, ordered: false } } })
      await place.world.sleep(2000)
      expect([appliedIn(store), new Set(place.events()), await storedErrors(store)]).toEqual([
        'ab|xy',
        new Set(['log.inbox.failed']),
        { 'inbox:in:0': expect.stringContaining('offset 2 of partition 0') as string },
      ])
      isBroken = false
      await place.world.sleep(5000)
      expect([appliedIn(store), await storedErrors(store)]).toEqual(['ab!c|xy', {}])
    })(),
)

describe('an inbox', { tags: 'ci' }, () => {
  test(
    'splits records that are too large together, and reports nothing',
    replicated(async (place) => {
      const apply = (tx: Tx, { offset }: InboxRecord) =>
        tx.set('things', `${offset}`, 'x'.repeat(offset % 2 ? 900_000 : 400_000))
      const store = await openWith(place, 'abcd', { inboxes: { in: apply } })
      expect([store.read((view) => view.count('things')), place.events()]).toEqual([4, []])
    }),
  )

  test(
    'waits behind an open transaction without spinning, and passes over it when it is aborted',
    replicated(async (place) => {
      const store = await openWith(place, 'a')
      const client = place.world.client()
      const producer = await TransactionalProducer.open(client, 'other')
      const target = { topic: await client.topic('in'), codec: 'uncompressed' } as const
      const decision = Promise.withResolvers<void>()
      const mark = { topic: 'in', partition: 0, metadata: '' }
      const ended = producer.transact(
        target,
        [{ key: null, value: Buffer.from('!') }],
        mark,
        decision.promise,
      )
      const fetch = vi.spyOn(ClusterTopics.prototype, 'fetch')
      await place.world.sleep(10_000)
      expect(fetch.mock.calls.length).toBeLessThan(30)
      decision.reject(new Error('aborted'))
      await answerOf(ended)
      await place.world.sleep(3000)
      // The position is behind the marker, so retention may take all of it.
      await deleteRecordsAt(await client.any(), [{ topic: 'in', partition: 0, newStart: 3 }], 1000)
      await store.close()
      await produce(place, 'in', 'b')
      const again = await place.open(APPENDS)
      await place.world.sleep(1000)
      expect([appliedIn(again), place.events()]).toEqual(['ab', []])
    }),
  )

  test.each<[string, (place: StoreSetup) => Promise<unknown>, string]>([
    [
      'the topic was created again',
      async (place) => {
        await deleteTopics(place.world.client(), [{ name: 'in' }])
        await addTopic(place, 'in')
        await produce(place, 'in', 'xyz')
      },
      'abxyz',
    ],
    [
      'unread records were deleted',
      async (place) => {
        await produce(place, 'in', 'xyz')
        const cut = { topic: 'in', partition: 0, newStart: 3 }
        await deleteRecordsAt(await place.world.client().any(), [cut], 1000)
      },
      'abyz',
    ],
  ])('stops if %s, until a program without it seeks', (_, harm, expected) =>
    replicated(async (place) => {
      await (await openWith(place, 'ab')).close()
      await harm(place)
      const store = await place.open(APPENDS)
      await place.world.sleep(3000)
      expect([appliedIn(store), place.events(), await storedErrors(store)]).toEqual([
        'ab',
        ['log.inbox.stopped'],
        { 'inbox:in:0': expect.stringContaining("seek('in'") as string },
      ])
      await seekOf(await place.open({ tables: [] }))('in', { to: 'start', ids: 'same' })
      await place.world.sleep(2000)
      expect([appliedIn(store), await storedErrors(store)]).toEqual([expected, {}])
    })(),
  )

  test(
    'goes back to where a power cut has ended the log, although that has grown again',
    replicated(async (place) => {
      const { world } = place
      await addTopic(place, 'in', 1, { 'flush.before.ack': 'false' })
      const first = await place.open(APPENDS)
      await produce(place, 'in', 'ab')
      await world.sleep(1000)
      await first.close()
      world.node(1).machine.powerCut(0)
      world.node(1).machine.powerOn()
      await world.start(1)
      await produce(place, 'in', 'xyz')
      expect((await committed(place, 'in')).length).toBe(3)
      const store = await place.open(APPENDS)
      await world.sleep(3000)
      expect([appliedIn(store), place.events()]).toEqual(['abxyz', ['log.inbox.rewound']])
    }),
  )

  test.each(['end', 'an offset', 'a time', 'from'])(
    'notices a lost end before its first record, if %s has set its position',
    (way) =>
      replicated(async (place) => {
        const { world } = place
        await addTopic(place, 'in', 1, { 'flush.before.ack': 'false' })
        await produce(place, 'in', 'ab')
        await world.sleep(10)
        const time = new Date(place.io.clock.wallMs())
        const from = way === 'from' ? time : undefined
        const first = await place.open({ inboxes: { in: { apply() {}, from } } })
        await world.sleep(1000)
        await first.close()
        const to = { end: 'end' as const, 'an offset': 2, 'a time': time }[way]
        if (to) await seekOf(await place.open())('in', { to, partition: 0 })
        world.node(1).machine.powerCut(0)
        world.node(1).machine.powerOn()
        await world.start(1)
        await produce(place, 'in', 'xyz')
        const store = await place.open(APPENDS)
        await world.sleep(3000)
        expect([appliedIn(store), place.events()]).toEqual(['xyz', ['log.inbox.rewound']])
      })(),
  )

  test.each(['', 'ab'])(
    'goes on after a seek in a leader epoch without records, behind %j',
    (letters) =>
      replicated(async (place) => {
        const { world } = place
        const restart = async (): Promise<void> => {
          world.node(1).machine.powerCut()
          world.node(1).machine.powerOn()
          await world.start(1)
        }
        await (await openWith(place, letters)).close()
        await restart()
        await seekOf(await place.open())('in', { to: 'end' })
        await restart()
        await produce(place, 'in', 'x')
        const store = await place.open(APPENDS)
        await world.sleep(3000)
        expect([appliedIn(store), place.events()]).toEqual([`${letters}x`, []])
      })(),
  )

  test(
    'gives a record that comes again the same ids, and each record its own',
    replicated(async (place) => {
      const apply = (tx: Tx) => {
        tx.send('mails', 'a')
        tx.send('mails', 'b', { part: 'p' })
      }
      const store = await openWith(place, 'ab', { ...SENDS_ONLY, inboxes: { in: apply } })
      expect(await seekOf(store)('in', { to: 1, partition: 0, ids: 'same' })).toEqual([
        { partition: 0, offset: 1 },
      ])
      await place.world.sleep(2000)
      const ids = store.read((view) => view.list('mails').map(({ id }) => id))
      expect([ids.slice(4), new Set(ids).size]).toEqual([ids.slice(2, 4), 4])
    }),
  )

  test(
    'begins at the given time, and seek refuses what it cannot mean',
    replicated(async (place) => {
      await addTopic(place, 'in')
      await produce(place, 'in', 'ab')
      await place.world.sleep(1000)
      const from = place.io.clock.wallMs()
      await place.world.sleep(10)
      await produce(place, 'in', 'c')
      const store = await place.open({ inboxes: { in: { apply: append, from } } })
      await place.world.sleep(1000)
      const seek = seekOf(store)
      const seeks = [
        seek('other', { to: 'end' }),
        seek('in', { to: from }),
        seek('in', { to: 4, partition: 0 }),
        seek('in', { to: 'end', partition: 1 }),
        seek('in', { to: 'begin' as 'start' }),
      ]
      expect(new Set(await Promise.all(seeks.map(answerOf)))).toEqual(new Set(['INVALID']))
      expect(appliedIn(store)).toBe('c')
    }),
  )

  test(
    'takes no record before a time that has yet to come, and seek refuses such a time',
    replicated(async (place) => {
      const from = new Date(place.io.clock.wallMs() + 20_000)
      const store = await openWith(place, 'a', { inboxes: { in: { apply: append, from } } })
      await produce(place, 'in', 'b')
      await expect(seekOf(store)('in', { to: from })).rejects.toThrow('has not come yet')
      await place.world.sleep(20_000)
      await produce(place, 'in', 'c')
      await place.world.sleep(6000)
      expect([appliedIn(store), place.events()]).toEqual(['c', []])
    }),
  )

  test(
    'begins at the given time although its own clock is behind',
    replicated(async (place) => {
      const from = place.io.clock.wallMs()
      await addTopic(place, 'in')
      await produce(place, 'in', 'a')
      place.world.machine('slow').jumpWall(-3_600_000)
      const { store } = await openOn(place, 'slow', { inboxes: { in: { apply: append, from } } })
      await place.world.sleep(1000)
      expect(appliedIn(store)).toBe('a')
    }),
  )

  test(
    'seeks in one partition as soon as it is opened, and names what seek takes',
    replicated(async (place) => {
      await addTopic(place, 'in', 2)
      const seek = seekOf(await place.open(APPENDS))
      await expect(seek('in', { to: 0, partition: 1 })).resolves.toHaveLength(1)
      for (const to of ['earliest', '0', undefined])
        await expect(seek('in', { to: to as never })).rejects.toThrow('a Date, or an offset')
    }),
  )

  test(
    'names where to go on in a restored copy of its topic, and counts nothing again from there',
    replicated(async (place) => {
      await (await openWith(place, 'ab')).close()
      await deleteTopics(place.world.client(), [{ name: 'in' }])
      await place.world.sleep(1000)
      const store = await openWith(place, 'abc')
      await place.world.sleep(10_000)
      expect((await storedErrors(store))['inbox:in:0']).toMatch(/restored.*to: 2, partition: 0/)
      await seekOf(store)('in', { to: 2, partition: 0 })
      await place.world.sleep(6000)
      expect(appliedIn(store)).toBe('abc')
    }),
  )

  test(
    'is not shown after a seek to none, and goes on where it was if it comes back',
    replicated(async (place) => {
      const first = await openWith(place, 'ab')
      await expect(seekOf(first)('in', { to: 'none' })).rejects.toThrow('take it out of inboxes')
      await first.close()
      const store = await place.open()
      const shown = async () =>
        new StoreContents(await loadedState(store), 0, null).backlog().waits.map((it) => it.name)
      const seek = seekOf(store)
      await expect(seek('other', { to: 'none' })).rejects.toThrow('never read')
      await expect(seek('in', { to: 'none', partition: 0 })).rejects.toThrow('all partitions')
      expect([await shown(), await seek('in', { to: 'none' }), await shown()]).toEqual([
        ['in'],
        [],
        [],
      ])

      await place.open(APPENDS)
      await place.world.sleep(1000)
      expect(await shown()).toEqual(['in'])
      await seek('in', { to: 'none' })
      await produce(place, 'in', 'c')
      await place.world.sleep(10_000)
      expect([appliedIn(store), await shown()]).toEqual(['abc', ['in']])
    }),
  )

  test.each(['was deleted', 'never was there'])(
    'loses its error by a seek to none, if the topic %s',
    (fate) =>
      replicated(async (place) => {
        const isDeleted = fate === 'was deleted'
        const first = await (isDeleted ? openWith(place, 'a') : place.open(APPENDS))
        if (isDeleted) await deleteTopics(place.world.client(), [{ name: 'in' }])
        await place.world.sleep(20_000)
        await first.close()
        const store = await place.open()
        expect(await storedErrors(store)).toHaveProperty('inbox:in')
        await seekOf(store)('in', { to: 'none' })
        expect(await storedErrors(store)).toEqual({})
      })(),
  )

  test(
    'applies all records that fit into a store that is nearly full, and names the first that does not',
    replicated(async (place) => {
      const apply = (tx: Tx, { offset }: InboxRecord) =>
        tx.set('things', `${offset}`, 'x'.repeat(1000))
      const options = { inboxes: { in: apply }, sizeBytesMax: 20_000 }
      const store = await openWith(place, 'a'.repeat(30), options)
      const count = store.read((view) => view.count('things'))
      expect([count, await storedErrors(store)]).toEqual([
        18,
        { 'inbox:in:0': expect.stringContaining('offset 18 ') as string },
      ])
    }),
  )

  test(
    'waits while the store is full, and for a topic that is missing',
    replicated(async (place) => {
      const store = await place.open({ ...APPENDS, sizeBytesMax: 5000 })
      await store.transact((tx) => tx.set('things', 'z', 'x'.repeat(4000)))
      await place.world.sleep(5000)
      expect(await storedErrors(store)).toEqual({
        'inbox:in': expect.stringContaining('UNKNOWN_TOPIC') as string,
      })
      await addTopic(place, 'in')
      await produce(place, 'in', ['a'.repeat(2000), 'b'])
      await place.world.sleep(8000)
      expect(await storedErrors(store)).toEqual({
        'inbox:in:0': expect.stringContaining('sizeBytesMax') as string,
      })
      await store.transact((tx) => tx.delete('things', 'z'))
      await place.world.sleep(15_000)
      expect(appliedIn(store)).toBe(`${'a'.repeat(2000)}b`)
    }),
  )

  test.each<[object, string]>([
    [{ inboxes: { in: async () => {} } }, 'synchronous'],
    [{ inboxes: { in: { apply: append, form: 0 } } }, "no option 'form'"],
    [{ inboxes: { in: { apply: append, onFailure: async () => {} } } }, 'onFailure runs in'],
    [{ inboxes: { in: { apply: append, onFailure: 'skip' } } }, 'onFailure is string'],
    [{ inboxes: { in: { apply: append, ordered: 'no' } } }, 'ordered is string'],
    [{ inboxes: { log: append } }, 'its own topics'],
    [{ outboxes: { mails: { topic: 'log.meta' } } }, 'its own topics'],
    [{ outboxes: { mails: { topic: 'out', done() {} } } }, 'has no done'],
    [{ outboxes: { mails: { topic: undefined } } }, 'the name of a topic'],
    [{ outboxes: { mails: { handle: undefined, done() {} } } }, 'handle is undefined'],
    [{ ...APPENDS, readOnly: true }, 'readOnly'],
  ])('an opening refuses %j', (options, message) =>
    replicated(({ open }) => expect(open(options)).rejects.toThrow(message))(),
  )
})

test.each([APPENDS, { outboxes: { mails: { topic: 'out' } } }])(
  'an embedded store refuses %j',
  (options) =>
    embedded(({ open }) => expect(open(options)).rejects.toThrow('only a store on a cluster'))(),
)
