/** The transactions, ids and limits of a store, on both logs. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { runInThisContext } from 'node:vm'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import { LogError, TransactionError } from '#libraries/embedded-log'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { OpenedMachine } from '../../src/libraries/embedded-log/machine/state-machine.ts'
import { Reader } from '../../src/libraries/replicated-log/partition/reader.ts'
import { StoreState } from '../../src/libraries/store/state.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import { add, answerOf, centsOf, embedded, onBothLogs, replicated } from './store-world.fixture.ts'
import type { TestStore, Tx } from './store-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

const MIB = 1024 * 1024
const look = (name: string) => (tx: Tx) => tx.get('cents', name) ?? 0

/** Replaces the next commit of any machine. */
function onNextCommit(instead: (commit: () => Promise<unknown>) => Promise<unknown>): void {
  for (const { prototype } of [OpenedMachine, ReplicatedMachine]) {
    vi.spyOn(prototype as OpenedMachine, 'commit').mockImplementation(function (
      this: OpenedMachine,
      change,
      options,
    ) {
      vi.restoreAllMocks()
      return instead(() => this.commit(change, options))
    })
  }
}

const cycle: unknown[] = []
cycle.push(cycle)
const NO_JSON = [
  NaN,
  Infinity,
  1n,
  new Date(0),
  new Map(),
  Buffer.of(1),
  [undefined],
  { a: () => 1 },
  { a: Promise.resolve() },
  Symbol('s'),
  cycle,
  Object.assign([], { toJSON: () => 1 }),
]

function callUntyped(target: object, method: string, args: readonly unknown[]): unknown {
  return Reflect.apply(Reflect.get(target, method) as () => unknown, target, args)
}

const MISTAKES: Array<(tx: Tx, store: TestStore) => unknown> = [
  (tx) => tx.get('cent' as never, 'a'),
  (tx) => tx.set('cent' as never, 'a', 1 as never),
  (tx) => tx.list('cent' as never),
  (tx) => tx.get('cents', 1 as never),
  (tx) => tx.delete('cents', undefined as never),
  (tx) => tx.set('things', 'a', undefined),
  ...[{ ttl: 5 }, 5].map((ttl) => (tx: Tx) => callUntyped(tx, 'set', ['cents', 'a', 2, ttl])),
  (tx) => callUntyped(tx, 'get', ['cents', 'a', { orElse: 0 }]),
  (tx) => callUntyped(tx, 'delete', ['cents', 'a', { ifValue: 0 }]),
  (tx) => tx.count('cents', { start: 'a' } as never),
  (tx) => tx.refuse({} as never),
  (_, store) => store.read(() => 1),
  (_, store) => void store.transact(add('a', 1)),
  ...['a', { from: 'a' }, { limit: -1 }, { limit: '2' }, { prefix: 1 }, { reverse: 1 }].map(
    (options) => (tx: Tx) => tx.list('cents', options as never),
  ),
  ...NO_JSON.map((value) => (tx: Tx) => tx.set('things', 'a', value)),
]

onBothLogs((run) => {
  test(
    'runs concurrent transactions in order, and keeps nothing of one that throws or refuses',
    run(async ({ open, events }) => {
      const store = await open()
      const throws = (tx: Tx) => {
        add('a', 100)(tx)
        throw new Error('a bug')
      }
      const calls = [add('a', 5), throws, add('a', -6), add('a', -2), look('a')].map((work) =>
        answerOf(store.transact(work)),
      )
      await store.close()
      expect(await Promise.all(calls)).toEqual([5, 'a bug', 'REFUSED', 3, 3])
      expect(await answerOf(store.transact(add('a', 1)))).toBe('CLOSED')
      expect(centsOf(await open({ create: false }), 'a')).toBe(3)
      expect(events()).toEqual([])
    }),
  )

  test(
    'shares no value with the program',
    run(async ({ open }) => {
      const store = await open()
      const value = { list: [{ n: 1 }] }
      const result = await store.transact((tx) => {
        tx.set('things', 'a', value)
        value.list.push({ n: 2 })
        return value
      })
      const found = store.read((view) => view.get('things', 'a')) as typeof value
      expect(found).toEqual({ list: [{ n: 1 }] })
      found.list.length = 0
      result.list.length = 0
      expect([store.read((view) => view.get('things', 'a')), value.list.length]).toEqual([
        { list: [{ n: 1 }] },
        2,
      ])
    }),
  )

  test(
    'stores a value that was changed and set, also in sloppy mode',
    run(async ({ open }) => {
      const store = await open({ outboxes: { mails: {} } })
      await store.transact((tx) => tx.set('things', 'ada', { cents: 100 }))
      // As in CommonJS, where an assignment to a frozen object does nothing.
      const pay = runInThisContext(`(tx) => {
        const account = tx.get('things', 'ada')
        if (account.cents < 60) return tx.refuse('insufficient funds')
        account.cents -= 60
        tx.set('things', 'ada', account)
        tx.send('mails', 'pay 60')
      }`) as (tx: Tx) => void
      const answers = await Promise.all([1, 2, 3].map(() => answerOf(store.transact(pay))))
      expect(answers).toEqual([undefined, 'REFUSED', 'REFUSED'])
      expect(store.read((it) => [it.get('things', 'ada'), it.count('mails')])).toEqual([
        { cents: 40 },
        1,
      ])
    }),
  )

  test(
    'stores nothing of a function that starts async callbacks, and runs the others of its batch again',
    run(async ({ open }) => {
      const store = await open()
      const errors: unknown[] = []
      const addLater = async (tx: Tx) => add('b', 1)(await Promise.resolve(tx))
      const forEachAsync = (before: string[]) => (tx: Tx) => {
        for (const name of before) add(name, 100)(tx)
        Promise.resolve()
          .then(() => addLater(tx))
          .catch((error: unknown) => errors.push(error))
      }
      const works = [add('a', 1), forEachAsync(['a']), add('a', 1)]
      const answers = await Promise.all(works.map((it) => answerOf(store.transact<unknown>(it))))
      expect([...answers, await answerOf(store.transact(forEachAsync([])))]).toEqual([
        1,
        'INVALID',
        2,
        'INVALID',
      ])
      expect(store.read((view) => view.list('cents'))).toEqual([{ key: 'a', value: 2 }])
      expect(errors).toMatchObject([{ code: 'INVALID' }, { code: 'INVALID' }])
    }),
  )

  test(
    'refuses a function that loops with an async callback, before any of it has run',
    run(async ({ open, world }) => {
      const payAll = (tx: Tx) => {
        add('a', 100)(tx)
        // oxlint-disable-next-line no-misused-promises -- the mistake under test
        Array.of('b', 'c').forEach(async (name) => {
          if (name !== 'b') {
            await world.sleep(10)
          }
          add(name, 1)(tx)
        })
      }
      await expect(open({ outboxes: { mails: { done: payAll } } })).rejects.toThrow(
        /forEach\(async/,
      )
      const store = await open()
      await expect(store.transact(payAll)).rejects.toThrow(/forEach\(async/)
      expect(centsOf(store, 'a')).toBe(undefined)
      const log = async (line: string) => world.sleep(line.length)
      const logging = (tx: Tx) => {
        Array.of('b', 'c').forEach((name) => void log(name))
        return add('a', 1)(tx)
      }
      expect(await store.transact(logging)).toBe(1)
    }),
  )

  test(
    'refuses an erasure that does not say what becomes of the answers',
    run(async ({ open }) => {
      const store = await open()
      const pay = () => answerOf(store.transact(add('a', 1), { id: 'x', request: null }))
      await pay()
      for (const options of [
        undefined,
        {},
        { force: true },
        { dropAnswers: undefined },
        { dropAnswers: 1 },
      ])
        await expect(store.erase(options as never)).rejects.toThrow('it needs dropAnswers')
      await store.erase({ dropAnswers: false })
      expect(await pay()).toBe(1)
    }),
  )

  test(
    'refuses an unknown option in each call',
    run(async ({ open }) => {
      const store = await open()
      const unknown = { timeout: 5 } as never
      const calls = [
        () => store.sync(unknown),
        () => store.snapshot(unknown),
        () => store.erase(Object.assign({ dropAnswers: false }, unknown)),
        () => store.removeSubscriber('bank', unknown),
        () => store.subscribe('db', () => {}, unknown),
        () => callUntyped(store, 'read', [() => 1, unknown]),
        () => open({ outboxes: { mails: unknown } }, 'other'),
      ]
      for (const call of calls)
        await expect(Promise.resolve().then<unknown>(call)).rejects.toThrow("no option 'timeout'")
      expect(await answerOf(store.removeSubscriber('bank', { force: 'yes' as never }))).toBe(
        'INVALID',
      )
    }),
  )

  test(
    'refuses each mistake with nothing stored, also if the function catches it',
    run(async ({ open }) => {
      const store = await open()
      const { end } = store.log
      const works = MISTAKES.flatMap((mistake) =>
        [() => 'went on', (tx: Tx) => tx.refuse('no')].map((then) => (tx: Tx) => {
          add('a', 1)(tx)
          expect(() => mistake(tx, store)).toThrow(LogError)
          return then(tx)
        }),
      )
      const late = (tx: Tx) => Promise.resolve(add('a', 1)(tx)).then(() => add('a', 1)(tx))
      const options = [
        { id: undefined, request: null },
        { id: '', request: null },
        { id: 7, request: null },
        ...['ada/undefined', [], ['ada', undefined], ['ada', '']].map((id) => ({ id, request: 1 })),
        { id: 'x' },
        { request: 1 },
        { id: 'x', request: undefined },
        { id: 'x', request: new Map() },
        { key: 'x' },
        'x',
        { signal: 1 },
      ]
      const calls = [
        ...[...works, late, async () => 1, null as never, ...NO_JSON.map((it) => () => it)].map(
          (work) => store.transact<unknown>(work, { id: 'x', request: null }),
        ),
        ...options.map((it) => store.transact(add('a', 1), it as never)),
      ]
      expect(await Promise.all(calls.map(answerOf))).toEqual(calls.map(() => 'INVALID'))
      const kept: Tx[] = []
      await store.transact((tx) => kept.push(tx))
      expect(() => kept[0]?.set('cents', 'a', 1)).toThrow('its function has returned')
      expect(() => store.read((view) => view).get('cents', 'a')).toThrow(
        'its function has returned',
      )
      expect(store.log.end).toBe(end)
      expect(await store.transact(add('a', 1), { id: 'x', request: null })).toBe(1)
    }),
  )

  test(
    'repeats the first answer of an id: in its batch, after a replay, and from a snapshot',
    run(async ({ open }) => {
      let store = await open()
      const ask = () =>
        Promise.all(
          [
            store
              .transact(add('a', -1), { id: 'refused', request: null })
              .catch((error: unknown) => error instanceof TransactionError && error.message),
            store.transact(add('a', 5), { id: 'paid', request: { x: 1, y: [{ p: 1, q: 2 }] } }),
            store.transact(add('a', 5), { id: 'paid', request: { y: [{ q: 2, p: 1 }], x: 1 } }),
            store.transact(add('a', 5), { id: 'paid', request: { x: '1', y: [{ p: 1, q: 2 }] } }),
            store.transact(add('a', 5), { id: 'paid', request: null }),
            store.transact((tx) => void add('a', 1)(tx), { id: 'nothing', request: null }),
            store.transact((tx) => add('a', 1)(tx) && null, { id: 'null', request: null }),
          ].map(answerOf),
        )
      for (let round = 0; round < 3; round++) {
        expect(await ask()).toEqual([
          'insufficient funds',
          5,
          5,
          'ID_REUSED',
          'ID_REUSED',
          undefined,
          null,
        ])
        if (round === 1) await store.snapshot()
        await store.close()
        store = await open()
      }
      await store.erase({ dropAnswers: true })
      await store.close()
      store = await open()
      expect(await answerOf(store.transact(add('a', 5), { id: 'null', request: null }))).toBe(
        'ANSWER_ERASED?',
      )
      expect(centsOf(store, 'a')).toBe(7)
    }),
  )

  test(
    'keeps the parts of an id apart',
    run(async ({ open }) => {
      const store = await open()
      const ids = [['a', 'b,c'], ['a,b', 'c'], '["a","b,c"]', ['a', 'b,c']]
      const calls = ids.map((id) => store.transact(add('a', 1), { id, request: null }))
      expect(await Promise.all(calls)).toEqual([1, 2, 3, 1])
    }),
  )

  test.each([false, true])(
    'gives no answer that rests on a failed commit (stored: %s)',
    (isStored) =>
      run(async ({ open }) => {
        const store = await open()
        await store.transact(add('b', 2), { id: 'old', request: null })
        let shown: unknown = 'not asked'
        onNextCommit(async (commit) => {
          shown = centsOf(store, 'a')
          if (isStored) await commit()
          throw new LogError('NO_SPACE', 'no', undefined, isStored)
        })
        const pay = vi.fn(add('a', 5))
        const answers = await Promise.all(
          [
            store.transact(pay, { id: 'x', request: null }),
            store.transact(pay, { id: 'x', request: null }),
            store.transact(look('a')),
            store.transact((tx) => tx.list('cents').length),
            store.transact(pay, { id: 'old', request: null }),
          ].map(answerOf),
        )
        // The instance has seen its record count, which outweighs the commit's error.
        expect(answers).toEqual(isStored ? [5, 5, 5, 2, 2] : ['NO_SPACE', 'NO_SPACE', 0, 1, 2])
        expect([shown, pay.mock.calls.length]).toEqual([undefined, 1])
        expect(await store.transact(pay, { id: 'x', request: null })).toBe(5)
      })(),
  )

  test(
    'says whether an aborted transaction may be stored',
    run(async ({ open }) => {
      const store = await open()
      const [early, late] = [new AbortController(), new AbortController()]
      const calls = [early, late].map(({ signal }, index) =>
        answerOf(store.transact(add('a', 10 ** index), { signal })),
      )
      early.abort()
      onNextCommit((commit) => {
        late.abort()
        return commit()
      })
      expect(await Promise.all(calls)).toEqual(['ABORTED', 'ABORTED?'])
      expect(await store.transact(look('a'))).toBe(10)
    }),
  )

  test(
    'runs each function in the async context of its caller',
    run(async ({ open }) => {
      const store = await open()
      const user = new AsyncLocalStorage<string>()
      const calls = ['ada', 'bob'].map((name) =>
        user.run(name, () => store.transact(() => user.getStore())),
      )
      expect(await Promise.all(calls)).toEqual(['ada', 'bob'])
    }),
  )

  test(
    'lets a transaction that is too large fail alone',
    run(async ({ open }) => {
      const store = await open()
      const large = (size: number) => (tx: Tx) => tx.set('things', 'a', 'é'.repeat(size / 2))
      // So does a log that takes less than a batch.
      onNextCommit(() => Promise.reject(new LogError('TOO_LARGE', 'no')))
      const works = [add('a', 1), large(MIB), large(MIB - 100), add('a', 1)]
      expect(await Promise.all(works.map((it) => answerOf(store.transact<unknown>(it))))).toEqual([
        1,
        'TOO_LARGE',
        undefined,
        2,
      ])
    }),
  )

  test(
    'refuses growth when it is full, while updates, deletes, repeats and expiry work',
    run(async ({ open, world, events }) => {
      // Each has a row of 66 bytes, and an id of 46.
      const store = await open({ sizeBytesMax: 2 * 112, keepIdsMs: 2000 })
      const create = (id: string) => answerOf(store.transact(add(id, 1), { id, request: null }))
      expect(await Promise.all(['a', 'b', 'c', 'a'].map(create))).toEqual([1, 1, 'STORE_FULL', 1])
      expect(store.stats()).toEqual({ sizeBytes: 224, sizeBytesMax: 224, rowCount: 2, idCount: 2 })
      await store.transact((tx) => tx.delete('cents', 'b'), { id: 'delete', request: null })
      expect(await store.transact(add('a', 1))).toBe(2)
      await world.sleep(3000)
      expect(store.stats()).toMatchObject({ sizeBytes: 66, idCount: 0 })
      const { end } = store.log
      await world.sleep(1000)
      expect(store.log.end).toBe(end)
      expect(await create('c')).toBe(1)
      expect(events()).toEqual(['log.store.filling'])
    }),
  )

  test(
    'gives the memory of deleted rows back, although no further write comes',
    { tags: 'ci' },
    run(async ({ open, world }) => {
      const apply = vi.spyOn(StoreState.prototype, 'apply')
      const store = await open({ snapshotBytes: Infinity })
      const keys = Array.from({ length: 30 }, (_, index) => String(index))
      for (const key of keys)
        await store.transact((tx) => tx.set('things', key, 'x'.repeat(900_000)))
      await store.transact((tx) => keys.slice(0, 15).forEach((key) => tx.delete('things', key)))
      await world.sleep(100)
      const { memory, sizeBytes } = apply.mock.contexts.at(-1) as StoreState
      apply.mockRestore()
      expect(memory.sizeBytes).toBeLessThan(1.5 * sizeBytes)
    }),
  )

  test(
    'keeps an id for its time, despite a long rest before it, a wrong date, and a lower keepIdsMs',
    run(async ({ open, world, io }) => {
      const first = await open({ keepIdsMs: 5000 })
      await first.transact(add('b', 1))
      await world.sleep(6000)
      await first.transact(add('a', 1), { id: 'x', request: null })
      await first.close()
      const second = await open({ keepIdsMs: 1000 })
      const wallMs = io.clock.wallMs.bind(io.clock)
      vi.spyOn(io.clock, 'wallMs').mockImplementation(() => wallMs() + 1e10)
      await world.sleep(4500)
      expect(await second.transact(add('a', 1), { id: 'x', request: null })).toBe(1)
      await world.sleep(1500)
      expect(await second.transact(add('a', 1), { id: 'x', request: null })).toBe(2)
    }),
  )

  test(
    'refuses wrong options and a missing store, and warns of a renamed table',
    run(async ({ open, openMachine, events }) => {
      const wrong = [
        { tables: 'cents' },
        { tables: ['"'] },
        { keepIdsMs: '5000' },
        { keepIdsMs: 7 },
        { sizeBytesMax: NaN },
        { create: 'false' },
        { subscribers: [() => 1] },
        { subscribers: { bank: undefined } },
        { subscribers: { 'a b': () => 1 } },
      ]
      for (const it of wrong) expect(await answerOf(open(it as never))).toBe('INVALID')
      for (let round = 0; round < 2; round++) {
        for (const it of [{ create: false }, { readOnly: true }])
          expect(await answerOf(open(it))).toBe('NOT_FOUND')
        await (await openMachine()).close()
      }
      const store = await open()
      await store.transact(add('a', 1))
      await store.close()
      await open({ tables: ['things'] })
      expect(events()).toEqual(['log.store.undeclared'])
    }),
  )

  test.each([{}, { version: 2, previous: LIST }])(
    'leaves the log of a machine alone (%#)',
    (options) =>
      run(async ({ open, openMachine }) => {
        for (const count of [1, 2, 3]) {
          const machine = await openMachine(options)
          expect(await machine.commit('a')).toBe(count)
          if (count === 2) await machine.snapshot()
          await machine.close()
          expect(await answerOf(open())).toBe('UNSUITABLE')
        }
      })(),
  )

  test(
    'is refused by a machine, and followed with readOnly',
    run(async ({ open, openMachine }) => {
      await (await open()).close()
      expect(await answerOf(openMachine())).toBe('UNSUITABLE')
      const [store, follower] = [await open(), await open({ readOnly: true })]
      await store.transact(add('a', 1))
      await follower.sync()
      expect(centsOf(follower, 'a')).toBe(1)
      expect(() => follower.transact(add('a', 1))).toThrow('readOnly')
    }),
  )
})

describe('the instances of a replicated store', () => {
  test(
    'create it once, lose no update, and take turns',
    replicated(async ({ open, events }) => {
      const stores = await Promise.all([1, 2, 3, 4].map(() => open()))
      const seen: number[] = []
      const counts = await Promise.all(
        stores.map(async (store) => {
          let count = 0
          for (; seen.length < 80; count++) seen.push(await store.transact(add('a', 1)))
          return count
        }),
      )
      expect(seen.toSorted((a, b) => a - b)).toEqual(seen.map((_, index) => index + 1))
      expect(Math.min(...counts)).toBeGreaterThanOrEqual(seen.length / 5)
      // A turn takes one record.
      expect(stores[0]?.log.end).toBeLessThan(1.3 * seen.length)
      expect(
        await Promise.all(stores.map((it) => it.transact(add('b', 1), { id: 'x', request: null }))),
      ).toEqual([1, 1, 1, 1])
      expect(events()).toEqual([])
    }),
  )

  test(
    'do not wait for one that has nothing more to store',
    replicated(async ({ open, io }) => {
      const stores = [await open(), await open(), await open()]
      const waitsMs: number[] = []
      await Promise.all(
        stores.map(async (store, index) => {
          for (let count = 0; count < 4 * (index + 1); count++) {
            const startMs = io.clock.monotonicMs()
            await store.transact(add('a', 1))
            waitsMs.push(io.clock.monotonicMs() - startMs)
          }
        }),
      )
      // In simulated time. After so long, an instance is dropped from the line.
      expect(Math.max(...waitsMs)).toBeLessThan(200)
    }),
  )

  test(
    'apply a request once if its commit arrives after its repeat',
    replicated(async ({ open }) => {
      const [one, other] = [await open(), await open()]
      const delayed: Array<() => Promise<unknown>> = []
      onNextCommit((commit) => {
        delayed.push(commit)
        return Promise.reject(new LogError('UNAVAILABLE', 'no answer', undefined, true))
      })
      expect(await answerOf(one.transact(add('a', 1), { id: 'x', request: null }))).toBe(
        'UNAVAILABLE?',
      )
      expect(await other.transact(add('a', 1), { id: 'x', request: null })).toBe(1)
      expect(await Promise.all(delayed.map((it) => answerOf(it())))).toEqual(['CONFLICT'])
    }),
  )

  test(
    'do not answer from a stale state',
    replicated(async ({ open, world }) => {
      const one = await open()
      const other = await open()
      // oxlint-disable-next-line unbound-method -- it is called with `this` below
      const { wait } = Reader.prototype
      const delays = new Map<Reader, number>()
      vi.spyOn(Reader.prototype, 'wait').mockImplementation(async function (this: Reader) {
        if (!delays.has(this)) delays.set(this, delays.size * 300)
        const batches = await wait.call(this)
        await world.sleep(delays.get(this) ?? 0)
        return batches
      })
      for (const [writer, reader] of [
        [one, other],
        [other, one],
        [one, other],
      ] as const) {
        const sum = await writer.transact(add('a', 1))
        expect(await reader.transact(look('a'))).toBe(sum)
      }
    }),
  )

  test(
    'repeat a durable answer in an outage, and end all other calls',
    replicated(async ({ open, world }) => {
      const store = await open()
      await store.transact(add('a', 1), { id: 'x', request: null })
      world.node(1).kill()
      await world.sleep(100)
      const others = [add('a', 1), look('a'), look('b')].map((it) => answerOf(store.transact(it)))
      await world.sleep(100)
      expect(
        await Promise.race([store.transact(add('a', 1), { id: 'x', request: null }), ...others]),
      ).toBe(1)
      expect(await Promise.all(others)).toEqual(['UNAVAILABLE', 'UNAVAILABLE', 'UNAVAILABLE'])
    }),
  )

  test(
    'open and write with no more requests than a machine with a reader',
    replicated(async ({ open, openMachine }) => {
      const send = vi.spyOn(NodeConnection.prototype, 'send')
      const counts = { store: 0, machine: 0 }
      // After the write, the subscriber fetches it.
      const countUntilWrite = (): number =>
        send.mock.calls.findLastIndex(([, , draft]) => (draft as { batch?: Buffer }).batch) + 1
      for (let round = 0; round < 2; round++) {
        send.mockClear()
        const store = await open({ subscribers: { bank() {} } }, 'store')
        await store.transact(add('a', 1))
        counts.store = countUntilWrite()
        await store.close()
        send.mockClear()
        const machine = await openMachine({ version: 2 })
        await machine.commit('a')
        counts.machine = countUntilWrite()
        await machine.openReader('bank')
        await machine.close()
      }
      expect(counts.store).toBeGreaterThan(0)
      expect(counts.store).toBeLessThanOrEqual(counts.machine)
    }),
  )
})

type Account = { cents: number; log?: unknown }
const accountOf = (tx: Tx, name = 'ada') => tx.get('things', name) as Account
const put = (tx: Tx, account: Account, name = 'ada') => tx.set('things', name, account)
function take(account: Account, cents = 10): Account {
  account.cents -= cents
  return account
}

test.for<[string, (tx: Tx) => unknown, unknown]>([
  ['sets a spread of it', (tx) => put(tx, { ...take(accountOf(tx)) }), 90],
  ['gets and sets it twice', (tx) => [1, 2].forEach(() => put(tx, take(accountOf(tx)))), 80],
  [
    'sets it after each change',
    (tx) => [accountOf(tx)].forEach((it) => [1, 2].forEach(() => put(tx, take(it)))),
    80,
  ],
  [
    'keeps an unchanged copy',
    (tx) => [take(accountOf(tx)), accountOf(tx)].slice(0, 1).forEach((it) => put(tx, it)),
    90,
  ],
  [
    'moves it to another key',
    (tx) => [put(tx, take(accountOf(tx)), 'bob'), tx.delete('things', 'ada')].length,
    undefined,
  ],
  [
    'has it from list, and sets it',
    (tx) => tx.list('things').forEach((it) => put(tx, take(it.value as Account))),
    90,
  ],
  ['refuses', (tx) => take(accountOf(tx)) && tx.refuse('no'), 'REFUSED'],
  ['does not set it', (tx) => take(accountOf(tx)), 'INVALID'],
  [
    'has it from list, and does not set it',
    (tx) => take(tx.list('things')[0]?.value as Account),
    'INVALID',
  ],
  ['does so after set', (tx) => [accountOf(tx)].map((it) => (put(tx, it), take(it))), 'INVALID'],
  ['sets only another row', (tx) => put(tx, take(accountOf(tx)), 'bob'), 'INVALID'],
  ['sets another copy', (tx) => take(accountOf(tx)) && put(tx, accountOf(tx)), 'INVALID'],
  ['gives it a bigint', (tx) => void (accountOf(tx).log = 1n), 'INVALID'],
  [
    'overwrites it with a second copy, as in a transfer to the same account',
    (tx) =>
      [accountOf(tx), accountOf(tx)].forEach((it, index) => put(tx, take(it, index ? -10 : 10))),
    'INVALID',
  ],
])('a transaction changes a value and %s', ([, work, outcome]) =>
  embedded(async ({ open }) => {
    const store = await open()
    await store.transact((tx) => put(tx, { cents: 100 }))
    const error = await answerOf(
      store.transact((tx) => {
        add('paid', 1)(tx)
        work(tx)
      }),
    )
    const cents = store.read((view) => (view.get('things', 'ada') as Account | undefined)?.cents)
    expect([error, cents, centsOf(store, 'paid')]).toEqual(
      typeof outcome === 'string' ? [outcome, 100, undefined] : [undefined, outcome, 1],
    )
  })(),
)

test(
  'a count or a reversed list that has seen writes of its batch is not answered if they fail',
  embedded(async ({ open }) => {
    const store = await open()
    onNextCommit(() => Promise.reject(new LogError('NO_SPACE', 'no', undefined, false)))
    const calls = [
      store.transact(add('a', 1)),
      store.transact((tx) => tx.count('cents')),
      store.transact((tx) => tx.count('cents', { prefix: 'a' })),
      store.transact((tx) => tx.list('cents', { reverse: true }).length),
    ]
    expect(await Promise.all(calls.map(answerOf))).toEqual(['NO_SPACE', 0, 0, 0])
  }),
)
