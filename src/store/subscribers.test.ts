/** The subscribers and projections of a store, on both logs. */
import { expect, test } from 'vitest'
import type { StoredTransaction } from '../embedded/index.ts'
import { add, answerOf, embedded, onBothLogs, replicated } from './store-world.fixture.ts'
import type { Tables, TestStore } from './store-world.fixture.ts'

type Delivered = StoredTransaction<Tables>

const positionOf = (store: TestStore): string => store.read((view) => view.position)
const valuesOf = (all: Delivered[]): unknown[] => all.map(({ writes }) => writes[0]?.value)
const addAll = (store: TestStore, count: number) =>
  Promise.all(Array.from({ length: count }, () => store.transact(add('a', 1))))

/** Trims all that nobody holds, with records that reach no subscriber. */
async function trim(store: TestStore): Promise<void> {
  for (let round = 0; round < 2; round++) {
    await store.transact(() => null, { id: `trim ${store.log.end}`, request: null })
    await store.snapshot()
  }
}

onBothLogs((run) => {
  test(
    'gives a new subscriber the later writes and events, and none twice after a clean close',
    run(async ({ open, world, events }) => {
      const got: Delivered[] = []
      const subscribers = { bank: (it: Delivered) => got.push(it) }
      const before = await open()
      await before.transact(add('old', 1))
      await before.close()
      const store = await open({ subscribers })
      const previous = positionOf(store)
      await answerOf(
        store.transact((tx) => [tx.emit('never'), tx.refuse('no')], { id: 'x', request: null }),
      )
      await store.transact((tx) => {
        for (const value of [1, 2]) tx.emit(add('a', value)(tx))
        tx.delete('cents', 'old')
        tx.set('things', 'b', null)
      })
      const position = positionOf(store)
      await store.close()
      expect(got).toHaveLength(1)
      await open({ subscribers })
      await world.sleep(100)
      const id = expect.stringMatching(/^[0-9a-f]{32}$/) as string
      const writes = [
        { table: 'cents', key: 'a', value: 3 },
        { table: 'cents', key: 'old', value: undefined },
        { table: 'things', key: 'b', value: null },
      ]
      expect(got).toEqual([
        {
          writes,
          events: [
            { id, value: 1 },
            { id, value: 3 },
          ],
          position,
          previous,
        },
      ])
      expect(new Set(got[0]?.events.map((it) => it.id)).size).toBe(2)
      expect(events()).toEqual([])
    }),
  )

  test(
    'retries and reports a failing subscriber, which holds the log until it is removed',
    run(async ({ open, world, events }) => {
      const got: Delivered[] = []
      let limit = 1
      const bank = async (it: Delivered) =>
        got.length < limit ? got.push(it) : Promise.reject(Object.create(null))
      const store = await open({ subscribers: { bank } })
      const { end } = store.log
      await addAll(store, 4)
      await world.sleep(1200)
      await trim(store)
      expect(await answerOf(store.erase({ waitMs: 0 }))).toBe('BUSY')
      limit = 3
      await world.sleep(2000)
      expect(valuesOf(got)).toEqual([1, 2, 3])
      expect(new Set(events())).toEqual(new Set(['log.subscriber.failed']))
      expect(await store.subscribers()).toMatchObject([
        { name: 'bank', offset: end, isLost: false },
      ])
      expect(await store.removeSubscriber('bank')).toBe(true)
      await trim(store)
      expect(store.log.start).toBeGreaterThan(end)
      expect(await answerOf(store.transact((tx) => tx.emit(1)))).toBe('INVALID')
    }),
  )

  test(
    'keeps the events of a subscriber that was renamed, and warns',
    run(async ({ open, world, events }) => {
      const got: Delivered[] = []
      const bank = (it: Delivered) => got.push(it)
      await (await open({ subscribers: { bank } })).close()
      const script = await open()
      await script.transact((tx) => tx.emit(1))
      await trim(script)
      await script.close()
      const renamed = await open({ subscribers: { payouts() {} } })
      expect(await answerOf(renamed.removeSubscriber('bank'))).toBe('BUSY')
      await renamed.close()
      const store = await open({ subscribers: { bank } })
      await world.sleep(100)
      expect(await store.removeSubscriber('bank')).toBe(true)
      expect(got).toMatchObject([{ events: [{ value: 1 }] }])
      expect(events()).toEqual(['log.subscriber.missing'])
    }),
  )

  test(
    'gives new event ids to another request that takes an expired id',
    run(async ({ open, world }) => {
      const ids = new Set<unknown>()
      const bank = (it: Delivered) => ids.add(it.events[0]?.id)
      const store = await open({ keepIdsMs: 1000, subscribers: { bank } })
      for (const request of [1, 2]) {
        await store.transact((tx) => tx.emit('pay'), { id: 'x', request })
        await world.sleep(2000)
      }
      expect(ids.size).toBe(2)
    }),
  )

  test(
    'lets a projection go on from each position, also when only its own record is trimmed',
    run(async ({ open, world }) => {
      const store = await open()
      const follow = async (after: string): Promise<Delivered[]> => {
        const got: Delivered[] = []
        const subscription = await store.subscribe('report', (it) => got.push(it), { after })
        expect(await answerOf(store.subscribe('report', () => 1, { after }))).toBe('BUSY')
        await world.sleep(100)
        await subscription.close()
        return got
      }
      const first = positionOf(store)
      await addAll(store, 2)
      await addAll(store, 2)
      const all = await follow(first)
      expect(valuesOf(all)).toEqual([1, 2, 3, 4])
      for (const [index, { position }] of all.entries())
        expect(await follow(position)).toEqual(all.slice(index + 1))
      await trim(store)
      await addAll(store, 1)
      expect(await answerOf(follow(all[2]?.position ?? ''))).toBe('OUT_OF_RANGE')
      expect(valuesOf(await follow(all[3]?.position ?? ''))).toEqual([5])
      expect(await answerOf(follow(undefined as never))).toBe('OUT_OF_RANGE')
      expect(await answerOf(follow(first.slice(0, 32)))).toBe('INVALID')
    }),
  )

  test(
    'refuses a position of another history, and holds the log while the projection begins again',
    run(async ({ open }) => {
      const [store, lost] = [await open(), await open({}, 'lost')]
      await addAll(lost, 1)
      const subscribe = (after: string) => store.subscribe('report', () => 1, { after })
      // The position lies beyond the end, at it, and before it.
      for (let round = 0; round < 3; round++) {
        expect(await answerOf(subscribe(positionOf(lost)))).toBe('OUT_OF_RANGE')
        await addAll(store, 1)
      }
      const position = positionOf(store)
      await addAll(store, 1)
      await trim(store)
      await expect(subscribe(position)).resolves.toBeDefined()
    }),
  )

  test(
    'follows the position of a projection whose answer was lost, or whose database went back',
    run(async ({ open, world, events }) => {
      const store = await open()
      const first = positionOf(store)
      const rows: Delivered[] = []
      const after = () => rows.at(-1)?.position ?? first
      const apply = (it: Delivered): void => {
        if (it.previous !== after()) throw new Error('moved')
        if (rows.push(it) === 1) throw new Error('no answer')
      }
      await store.subscribe('report', apply, { after })
      await addAll(store, 3)
      await world.sleep(1500)
      expect([valuesOf(rows), events()]).toEqual([[1, 2, 3], []])
      rows.length = 1
      await addAll(store, 1)
      await world.sleep(500)
      expect([valuesOf(rows), events()]).toEqual([[1, 2, 3, 4], ['log.subscriber.failed']])
    }),
  )

  test(
    'reports what an erasure by force has taken from a subscriber',
    run(async ({ open, world, events }) => {
      const got: Delivered[] = []
      const subscribers = { bank: (it: Delivered) => got.push(it) }
      await (await open({ subscribers })).close()
      const script = await open()
      await addAll(script, 1)
      await script.erase({ force: true, waitMs: 0 })
      await script.close()
      await addAll(await open({ subscribers }), 1)
      await world.sleep(500)
      expect([valuesOf(got), events()]).toEqual([[2], ['log.reader.lost', 'log.reader.lost']])
    }),
  )
})

test(
  'a store reports a subscriber that hangs, closes without it, and delivers again',
  embedded(async ({ open, world, events }) => {
    const signals: AbortSignal[] = []
    for (let round = 0; round < 2; round++) {
      const store = await open({
        subscribers: { bank: (_, { signal }) => new Promise(() => void signals.push(signal)) },
      })
      if (round === 0) await addAll(store, 1)
      await world.sleep(61_000)
      await store.close()
    }
    expect(signals.map((it) => it.aborted)).toEqual([true, true])
    expect(events()).toEqual(['log.subscriber.slow', 'log.subscriber.slow'])
  }),
)

test(
  'each instance that declares a subscriber gets the events of one that has opened before',
  replicated(async ({ open, world, events }) => {
    const writer = await open()
    const got: Delivered[] = []
    for (const readOnly of [true, false])
      await open({ readOnly, subscribers: { bank: (it) => got.push(it) } })
    await writer.transact((tx) => tx.emit(1))
    await world.sleep(100)
    expect(got).toEqual([got[1], got[0]])
    await writer.removeSubscriber('bank', { force: true })
    await world.sleep(2500)
    await addAll(writer, 1)
    await world.sleep(100)
    expect([got.length, ...events()]).toEqual([
      2,
      'log.subscriber.removed',
      'log.subscriber.removed',
    ])
  }),
)

test(
  'an instance that falls behind leaves out only what another has handled',
  replicated(async ({ open, world, events }) => {
    const got: Delivered[] = []
    const gate = Promise.withResolvers<void>()
    const store = await open({ subscribers: { bank() {} } })
    await open({ subscribers: { bank: (it) => gate.promise.then(() => got.push(it)) } })
    for (let round = 0; round < 2; round++) {
      await addAll(store, 1)
      await world.sleep(1500)
    }
    await trim(store)
    await addAll(store, 1)
    gate.resolve()
    await world.sleep(500)
    expect([valuesOf(got), events()]).toEqual([[1, 3], ['log.subscriber.overtaken']])
  }),
)

test(
  'a subscriber whose log has become unusable is reported, and ends no process',
  embedded(async ({ open, world, events }) => {
    const bank = (): Promise<void> => store.log.close().then(() => Promise.reject(new Error('no')))
    const store = await open({ subscribers: { bank } })
    await addAll(store, 1)
    await world.sleep(2000)
    await store.close()
    expect(new Set(events())).toEqual(new Set(['log.subscriber.failed']))
  }),
)
