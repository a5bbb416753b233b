/** The subscribers and projections of a store, on both logs. */
import { expect, onTestFinished, test, vi } from 'vitest'
import type { StoredTransaction } from '#libraries/embedded-log'
import { Retention } from '#libraries/state-machine'
import { hashesOf } from '../../src/libraries/store/format.ts'
import { add, answerOf, embedded, onBothLogs, replicated } from './store-world.fixture.ts'
import type { StoreSetup, Tables, TestStore } from './store-world.fixture.ts'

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
    'gives a new subscriber the later writes, and none twice after a clean close',
    run(async ({ open, world, events }) => {
      const got: Delivered[] = []
      const subscribers = { bank: (it: Delivered) => got.push(it) }
      const before = await open()
      await before.transact(add('old', 1))
      await before.close()
      const store = await open({ subscribers })
      const previous = positionOf(store)
      await answerOf(
        store.transact((tx) => [add('never', 1)(tx), tx.refuse('no')], { id: 'x', request: null }),
      )
      await store.transact((tx) => {
        for (const value of [1, 2]) add('a', value)(tx)
        tx.delete('cents', 'old')
        tx.set('things', 'b', null)
      })
      const position = positionOf(store)
      await store.close()
      expect(got).toHaveLength(1)
      await open({ subscribers })
      await world.sleep(100)
      const writes = [
        { table: 'cents', key: 'a', value: 3 },
        { table: 'cents', key: 'old', value: undefined },
        { table: 'things', key: 'b', value: null },
      ]
      expect(got).toEqual([{ writes, events: [], position, previous }])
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
      expect(await answerOf(store.erase({ dropAnswers: false, waitMs: 0 }))).toBe('BUSY')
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
    }),
  )

  test(
    'keeps the stored events of a subscriber that was renamed, and warns',
    run(async ({ open, storeEarlier, world, events }) => {
      const got: Delivered[] = []
      const bank = (it: Delivered) => got.push(it)
      await (await open({ subscribers: { bank } })).close()
      await storeEarlier({ version: 'second', transactions: [{ events: [1] }] })
      const script = await open()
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
    'delivers stored events, each with an id of its own',
    run(async ({ open, storeEarlier }) => {
      const got: Delivered[] = []
      const subscribers = { bank: (it: Delivered) => got.push(it) }
      await (await open({ subscribers })).close()
      const transactions = ['x', 'y'].map((it) => ({ ...hashesOf(it, null), events: [1, 2] }))
      await storeEarlier({ version: 'second', transactions: [...transactions, { events: [3] }] })
      await (await open({ subscribers })).close()
      const all = got.flatMap((it) => it.events)
      expect(all.map(({ value }) => value)).toEqual([1, 2, 1, 2, 3])
      expect(new Set(all.map(({ id }) => /^[0-9a-f]{32}$/.exec(id)?.[0])).size).toBe(5)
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
      await script.erase({ dropAnswers: false, force: true, waitMs: 0 })
      await script.close()
      await addAll(await open({ subscribers }), 1)
      await world.sleep(500)
      expect([valuesOf(got), events()]).toEqual([[2], ['log.reader.lost', 'log.reader.lost']])
    }),
  )

  test(
    'drops no answer that a subscriber in the middle of a retry still needs',
    run(async ({ open, world }) => {
      let isDown = true
      const answers: unknown[] = []
      const bank = async ({ writes }: Delivered) => {
        for (const { key: id } of writes.filter(({ table }) => table === 'things')) {
          const answer = await answerOf(store.transact(add('booked', 1), { id, request: null }))
          if (isDown) throw new Error('The bank is down')
          answers.push(answer)
        }
      }
      const store = await open({ subscribers: { bank } })
      await store.transact((tx) => tx.set('things', 'order', 1), { id: 'sale', request: null })
      await world.sleep(50)
      const erasure = store.erase({ dropAnswers: true })
      await world.sleep(1000)
      isDown = false
      await erasure
      const repeat = store.transact(() => 1, { id: 'sale', request: null })
      expect([answers, await answerOf(repeat)]).toEqual([[1], 'ANSWER_ERASED?'])
    }),
  )

  test.for(['absent', 'stuck'])(
    'keeps the answers, and gives up an erasure, for a subscriber that is %s',
    (kind) =>
      run(async ({ open, world }) => {
        const subscribers = { bank: () => new Promise(() => {}) }
        await (await open({ subscribers })).close()
        const store = await open(kind === 'stuck' ? { subscribers } : {})
        const pay = () => answerOf(store.transact(add('a', 1), { id: 'x', request: null }))
        await pay()
        expect(await answerOf(store.erase({ dropAnswers: true }))).toBe('BUSY')
        expect(await answerOf(store.erase({ dropAnswers: true, waitMs: NaN }))).toBe('INVALID')
        const stop = new AbortController()
        const options = { dropAnswers: true, force: true, waitMs: 1000 }
        const aborted = answerOf(store.erase({ ...options, signal: stop.signal }))
        await world.sleep(500)
        stop.abort()
        await world.sleep(2000)
        expect([await aborted, await pay()]).toEqual(['ABORTED', 1])
        await store.erase(options)
        expect(await pay()).toBe('ANSWER_ERASED?')
        await store.transact(add('a', 1))
        const endless = answerOf(store.erase({ dropAnswers: true, waitMs: Infinity }))
        await store.close()
        expect(await endless).toBe('CLOSED')
      })(),
  )

  test(
    'goes on in the middle of a record after a clean close',
    run(async ({ open, world }) => {
      const got: Delivered[] = []
      const bank = async (it: Delivered, { signal }: { signal: AbortSignal }) => {
        await world.sleep(700)
        // The transaction whose handler a close has given up comes again.
        if (!signal.aborted) got.push(it)
      }
      const first = await open({ subscribers: { bank } })
      const { end } = first.log
      await addAll(first, 20)
      expect(first.log.end).toBe(end + 1)
      await first.close()
      expect(got.length).toBeLessThan(10)
      for (let round = 0; round < 2; round++) await (await open({ subscribers: { bank } })).close()
      expect(valuesOf(got)).toEqual(Array.from({ length: 20 }, (_, index) => index + 1))
    }),
  )

  test(
    'leaves out nothing if the stored position is in a record that a restore has lost',
    run(async ({ open, world }) => {
      const got: Delivered[] = []
      // It stores the progress of a subscriber that has handled a part of another writer's record.
      const advance = Reflect.get(Retention.prototype, 'advance')
      const spy = vi.spyOn(Retention.prototype, 'advance').mockImplementation(function (
        this: Retention,
        it,
      ) {
        return advance.call(this, {
          ...it,
          handledLast: `${it.handledLast?.slice(0, -16)}${'f'.repeat(16)}`,
        })
      })
      onTestFinished(() => spy.mockRestore())
      const bank = (it: Delivered) =>
        got.length < 2 ? got.push(it) : Promise.reject(new Error('no'))
      const store = await open({ subscribers: { bank } })
      await addAll(store, 3)
      await world.sleep(50)
      await store.close()
      expect(spy).toHaveBeenCalled()
      spy.mockRestore()
      await (await open({ subscribers: { bank: (it) => got.push(it) } })).close()
      expect(valuesOf(got)).toEqual([1, 2, 1, 2, 3])
    }),
  )

  test(
    'reports a subscriber that is a minute behind, once until it has caught up',
    run(async ({ open, world }) => {
      const behind = () =>
        world.events.filter((it) => it.event === 'log.subscriber.behind').map((it) => it.message)
      await (await open({ subscribers: { absent() {} } })).close()
      const store = await open({ subscribers: { slow: () => world.sleep(1000), fast() {} } })
      await world.sleep(100_000)
      expect(behind()).toEqual([])
      await addAll(store, 100)
      await world.sleep(59_000)
      expect(behind()).toEqual([])
      await world.sleep(60_000)
      expect(behind()).toEqual(["'absent'", "'slow'"].map((it) => expect.stringContaining(it)))
      await addAll(store, 100)
      await world.sleep(75_000)
      expect(behind().slice(2)).toEqual([expect.stringContaining("'slow'")])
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
  'each instance that declares a subscriber gets the writes of one that has opened before',
  replicated(async ({ open, world, events }) => {
    const writer = await open()
    const got: Delivered[] = []
    for (const readOnly of [true, false])
      await open({ readOnly, subscribers: { bank: (it) => got.push(it) } })
    await addAll(writer, 1)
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

/** The subscriber of a second instance hangs until the log has lost a transaction that it needs. */
async function overtaken({ open, world }: StoreSetup, options = {}) {
  const got: Delivered[] = []
  const gate = Promise.withResolvers<void>()
  const store = await open({ subscribers: { bank() {} } })
  const bank = (it: Delivered) => gate.promise.then(() => got.push(it))
  const slow = await open({ subscribers: { bank }, ...options })
  for (let round = 0; round < 2; round++) {
    await addAll(store, 1)
    await world.sleep(1500)
  }
  await trim(store)
  await addAll(store, 1)
  gate.resolve()
  await world.sleep(2000)
  return { slow, values: valuesOf(got) }
}

test(
  'an instance stops when its subscriber has missed transactions, so that it serves no stale cache',
  replicated(async (place) => {
    const { slow, values } = await overtaken(place)
    expect([values, place.events()]).toEqual([[1], ['log.subscriber.overtaken']])
    expect(() => slow.read(() => 0)).toThrow(/'bank'.*onOvertaken/)
    expect(await answerOf(slow.transact(() => 0))).toBe('FAILED')
    await slow.close()
  }),
)

test(
  'with onOvertaken, an instance that falls behind leaves out what another has handled',
  replicated(async (place) => {
    const names: string[] = []
    const onOvertaken = async (name: string) => {
      if (names.push(name) === 1) throw new Error('the cache is away')
    }
    const { slow, values } = await overtaken(place, { onOvertaken })
    expect([values, names, await slow.transact(() => 0)]).toEqual([[1, 3], ['bank', 'bank'], 0])
    expect(place.events()).toEqual(['log.subscriber.failed', 'log.subscriber.overtaken'])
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
