/** The rules of an outbox that hold with one instance, on both logs. */
import { afterEach, expect, test, vi } from 'vitest'
import { LogError } from '#storage/log'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { OpenedMachine } from '../../../src/libraries/embedded-log/machine/state-machine.ts'
import type { OutboxOptions, StoredTransaction } from '../../../src/libraries/store/contracts.ts'
import { add, answerOf, embedded, onBothLogs } from '../store-world.fixture.ts'
import type { Tables, Tx } from '../store-world.fixture.ts'
import {
  bookedIn,
  failing,
  hanging,
  Receiver,
  send,
  SENDS_ONLY,
  waitingIn,
} from './outbox.fixture.ts'
import type { MailOptions } from './outbox.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

/** Each commit of transactions is handed to `instead`, until the mocks are restored. */
function onCommits(instead: (commit: () => Promise<unknown>) => Promise<unknown>): void {
  for (const machine of [OpenedMachine, ReplicatedMachine]) {
    const prototype = machine.prototype as OpenedMachine
    // oxlint-disable-next-line unbound-method -- it is called with `this` below
    const { commit } = prototype
    vi.spyOn(prototype, 'commit').mockImplementation(function (
      this: OpenedMachine,
      change,
      options,
    ) {
      const original = () => commit.call(this, change, options)
      return 'transactions' in (change as object) ? instead(original) : original()
    })
  }
}

const noSpace = (mayBeStored = false): LogError =>
  new LogError('NO_SPACE', 'full', undefined, mayBeStored)
const many = (count: number): string => 'x'.repeat(count)

onBothLogs((run) => {
  test(
    'hands out a message once it is durable, and deletes it with what done writes',
    run(async ({ open, world, events }) => {
      const receiver = new Receiver(({ value }) => value.length)
      const store = await open(
        receiver.options({
          done: (tx, length, { id }) => tx.set('things', id, length),
        }),
      )
      onCommits(async (commit) => {
        vi.restoreAllMocks()
        await world.sleep(1000)
        expect(receiver.calls).toEqual([])
        return commit()
      })
      const [id = ''] = await send(store, ['abc'])
      expect(waitingIn(store)).toBe('abc')
      await world.sleep(100)
      expect(receiver.calls).toMatchObject([{ id, value: 'abc', attempt: 1 }])
      expect([waitingIn(store), store.read((view) => view.list('things'))]).toEqual([
        '',
        [{ key: id, value: 3 }],
      ])
      expect([store.stats().rowCount, events()]).toEqual([1, []])
    }),
  )

  test(
    'sends nothing for a transaction that refuses, throws, is not stored, or is a repeat',
    run(async ({ open, world }) => {
      const receiver = new Receiver()
      const store = await open(receiver.options())
      const sendThen = (value: string, end: (tx: Tx) => unknown, options = {}) =>
        answerOf(
          store.transact((tx) => {
            tx.send('mails', value)
            end(tx)
          }, options),
        )
      const once = { id: 'r1', request: null }
      await Promise.all([
        sendThen('a', (tx) => tx.refuse('no')),
        sendThen('b', failing),
        sendThen('c', () => {}, once),
        sendThen('c', () => {}, once),
      ])
      onCommits(() => Promise.reject(noSpace()))
      expect(await sendThen('d', () => {})).toBe('NO_SPACE')
      vi.restoreAllMocks()
      await world.sleep(1000)
      expect([receiver.values, bookedIn(store)]).toEqual(['c', 'c'])
    }),
  )

  test(
    'gives each message its own id, so two outboxes both book all sales',
    run(async ({ open, world }) => {
      const seen = new Set<string>()
      const book = (account: string) => ({
        handle: ({ id }: { id: string }) => seen.size < seen.add(id).size,
        done: (tx: Tx, isNew: unknown) => add(account, Number(isNew))(tx),
      })
      const store = await open({ outboxes: { mails: book('a'), letters: book('b') } })
      const sell = (tx: Tx) =>
        ['mails', 'mails', 'letters', 'letters'].map((it) => tx.send(it as 'mails', 'sale'))
      await Promise.all(
        Array.from({ length: 25 }, (_, index) =>
          store.transact(sell, index % 2 === 0 ? {} : { id: `${index}`, request: null }),
        ),
      )
      await world.sleep(1000)
      expect(bookedIn(store)).toBe('a'.repeat(50) + 'b'.repeat(50))
    }),
  )

  test(
    'keeps the order, and starts the next message before the last one is deleted',
    run(async ({ open, world }) => {
      const waiting: string[] = []
      const done: string[] = []
      const receiver = new Receiver(({ value, attempt }) => {
        waiting.push(waitingIn(store))
        return value === 'c' && attempt < 3 ? failing() : undefined
      })
      const store = await open(receiver.options({ done: (_, __, { value }) => done.push(value) }))
      await send(store, 'abcd')
      await world.sleep(1000)
      expect([receiver.values, done.join(''), waiting[1]]).toEqual(['abcccd', 'abcd', 'abcd'])
    }),
  )

  test(
    'gives ascending sequences, also when the outbox was empty and the clock has gone back',
    run(async ({ open, world, io }) => {
      const receiver = new Receiver()
      for (const wallMs of [2e12, 1e12, 0, 1e13, 2e12]) {
        vi.spyOn(io.clock, 'wallMs').mockReturnValue(wallMs)
        await using store = await open(receiver.options())
        await send(store, 'ab')
        await world.until(() => waitingIn(store) === '')
      }
      const steps = [0, 1, 2, 3, 4, 5].map((it) => 2e15 + it)
      expect(receiver.calls.map((it) => it.sequence)).toEqual([
        ...steps,
        ...[0, 1, 2, 3].map((it) => 2 ** 52 + it),
      ])
    }),
  )

  test(
    'retries a message that fails or times out, with growing pauses, while the others go on',
    run(async ({ open, world, events }) => {
      const receiver = new Receiver(({ value, attempt }) => {
        if (value === 'a' && attempt <= 3) return attempt === 2 ? hanging() : failing()
        return world.sleep(10)
      })
      const store = await open(receiver.options({ concurrency: 2, timeoutMs: 500 }))
      await send(store, 'abcd')
      await world.sleep(1100)
      expect([waitingIn(store), bookedIn(store)]).toEqual(['a', 'bcd'])
      await world.sleep(300)
      const attempts = receiver.calls.filter(({ value }) => value === 'a')
      expect(attempts.map(({ attempt, signal }) => [attempt, signal.aborted])).toEqual([
        [1, false],
        [2, true],
        [3, false],
        [4, false],
      ])
      expect([bookedIn(store), events()]).toEqual(['abcd', Array(3).fill('log.outbox.failed')])
    }),
  )

  test(
    'does not take a return after the signal for success',
    run(async ({ open, world }) => {
      const receiver = new Receiver(
        ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)),
      )
      const store = await open(receiver.options({ timeoutMs: 100 }))
      await send(store, 'a')
      await world.sleep(1000)
      await store.close()
      await using again = await open(SENDS_ONLY)
      expect([receiver.calls.length > 1, waitingIn(again), bookedIn(again)]).toEqual([
        true,
        'a',
        '',
      ])
    }),
  )

  test(
    'runs no more handlers than its concurrency, and leaves half of them to new messages',
    run(async ({ open, world }) => {
      const receiver = new Receiver(({ value, attempt }) =>
        value === 'a' ? undefined : attempt === 1 ? failing() : hanging(),
      )
      const store = await open(receiver.options({ concurrency: 4, timeoutMs: 1000 }))
      await send(store, many(40))
      await world.sleep(500)
      expect(receiver.calls.length).toBe(44)
      await send(store, 'a')
      await world.sleep(800)
      expect(bookedIn(store)).toBe('a')
    }),
  )

  test.each([
    ['throws', failing],
    ['refuses', (tx: Tx) => tx.refuse('no')],
    ['returns an Error', () => new Error('no')],
    ['returns a promise', () => Promise.resolve()],
    ['writes what JSON cannot keep', (tx: Tx) => tx.set('things', 'a', NaN)],
  ])('retries only a done that %s, and lets no later one pass it', (_, fail) =>
    run(async ({ open, world, events }) => {
      const receiver = new Receiver()
      let isBroken = true
      const done = (tx: Tx, __: unknown, { value }: { value: string }) => {
        add(value, 1)(tx)
        return isBroken && value === 'b' ? fail(tx) : undefined
      }
      const store = await open(receiver.options({ done }))
      await send(store, 'abc')
      await world.sleep(1000)
      await send(store, 'd')
      await world.sleep(10_000)
      expect([receiver.values, waitingIn(store), bookedIn(store)]).toEqual(['abc', 'bcd', 'a'])
      expect(new Set(events())).toEqual(new Set(['log.outbox.unfinished']))
      isBroken = false
      await world.until(() => waitingIn(store) === '')
      expect([receiver.values, bookedIn(store)]).toEqual(['abcd', 'abcd'])
    })(),
  )

  test(
    'goes on beside a done that fails, if its concurrency allows',
    run(async ({ open, world }) => {
      const receiver = new Receiver()
      const store = await open(
        receiver.options({
          concurrency: 2,
          done: (tx, _, { value }) => (value === 'a' ? failing() : add(value, 1)(tx)),
        }),
      )
      for (const letter of 'abc') await send(store, letter).then(() => world.sleep(500))
      expect([receiver.values, waitingIn(store), bookedIn(store)]).toEqual(['abc', 'a', 'bc'])
    }),
  )

  test(
    'stops handing out on a full disk, and repeats nothing afterwards',
    run(async ({ open, world, events }) => {
      const receiver = new Receiver()
      const store = await open(receiver.options({ concurrency: 5 }))
      await send(store, many(1500))
      onCommits(() => Promise.reject(noSpace()))
      await world.sleep(1000)
      expect(receiver.calls.length).toBeLessThanOrEqual(1005)
      // Results that fail together share a report.
      expect(events().join()).toMatch(/^(log.outbox.unfinished,?){4,8}$/)
      vi.restoreAllMocks()
      await world.until(() => waitingIn(store) === '')
      expect([receiver.calls.length, bookedIn(store).length]).toEqual([1500, 1500])
    }),
  )

  test(
    'books once if the commit of done fails and is stored',
    run(async ({ open, world, events }) => {
      const receiver = new Receiver()
      const store = await open(receiver.options())
      await send(store, 'a')
      onCommits(async (commit) => {
        vi.restoreAllMocks()
        await commit()
        throw noSpace(true)
      })
      await world.sleep(1000)
      expect([receiver.values, bookedIn(store)]).toEqual(['a', 'a'])
      // The instance has seen its record count, which outweighs the commit's error.
      expect(events()).toEqual([])
      await send(store, 'b')
      onCommits((commit) => {
        vi.restoreAllMocks()
        void world.sleep(10).then(commit)
        throw noSpace(true)
      })
      await world.sleep(1000)
      expect([receiver.values, bookedIn(store)]).toEqual(['ab', 'ab'])
      expect(events()).toEqual(['log.outbox.unfinished', 'log.outbox.orphaned'])
      expect(world.events.at(-1)?.message).toContain('Probably the attempt that seemed to fail')
    }),
  )

  test(
    'starts no new message while a thousand wait for a retry',
    run(async ({ open, world }) => {
      const receiver = new Receiver(failing)
      const store = await open(receiver.options({ concurrency: 2 }))
      await send(store, many(1100))
      await world.sleep(90)
      expect(receiver.calls.length).toBeOneOf([1000, 1001])
    }),
  )

  test(
    'lets done exceed sizeBytesMax, so that a full store drains',
    run(async ({ open, world }) => {
      const receiver = new Receiver(() => world.sleep(100))
      const store = await open({
        sizeBytesMax: 600,
        ...receiver.options({ done: (tx, _, { id }) => tx.set('things', id, many(1000)) }),
      })
      await send(store, 'abc')
      expect(await answerOf(send(store, 'd'))).toBe('STORE_FULL')
      await world.sleep(1000)
      expect([waitingIn(store), store.stats().rowCount]).toEqual(['', 3])
    }),
  )

  test(
    'discards a message, and reports a result that comes afterwards',
    run(async ({ open, world, events }) => {
      const receiver = new Receiver(({ value }) => (value === 'a' ? failing() : world.sleep(1000)))
      const store = await open(receiver.options())
      const [a = '', b = '', c = ''] = await send(store, 'abcd')
      await world.sleep(50)
      expect(await Promise.all([c, a, a].map((id) => store.discard('mails', id)))).toEqual([
        true,
        true,
        false,
      ])
      await world.sleep(20)
      expect([receiver.values, await store.discard('mails', b)]).toEqual(['ab', true])
      await world.sleep(3000)
      expect([receiver.values, bookedIn(store)]).toEqual(['abd', 'd'])
      expect(events()).toEqual(['log.outbox.failed', 'log.outbox.orphaned'])
      expect(world.events.at(-1)?.message).toContain(b)
    }),
  )

  for (const concurrency of [1, 3]) {
    test(
      `frees the places of ${concurrency} failed results as soon as their messages are gone`,
      run(async ({ open, world }) => {
        const receiver = new Receiver()
        let failureCount = 0
        const done = (): void => {
          if (receiver.values.endsWith('z')) return
          failureCount += 1
          failing()
        }
        const store = await open(receiver.options({ concurrency, done }))
        const ids = await send(store, 'abc'.slice(0, concurrency))
        // By then, many seconds lie between two attempts.
        await world.sleep(60_000)
        const countBefore = failureCount
        await world.until(() => failureCount > countBefore)
        await Promise.all(ids.map((id) => store.discard('mails', id)))
        await send(store, 'z')
        await world.sleep(200)
        expect([receiver.values.at(-1), waitingIn(store)]).toEqual(['z', ''])
      }),
    )
  }

  test(
    'keeps what waits through an erasure, and repeats nothing that runs or was handled',
    run(async ({ open, world, events }) => {
      const receiver = new Receiver(() => world.sleep(1000))
      const store = await open(receiver.options())
      await store.transact((tx) => Array.from('abcd', (it) => tx.send('mails', it)), {
        id: 'r1',
        request: null,
      })
      await world.sleep(1500)
      await store.erase({ dropAnswers: true })
      await store.close()
      await using again = await open(receiver.options())
      expect(waitingIn(again)).toMatch(/^c?d$/)
      await world.until(() => waitingIn(again) === '')
      expect([receiver.values, bookedIn(again), events()]).toEqual(['abcd', 'abcd', []])
    }),
  )

  test(
    'waits 5 s at close for running handlers, which may still transact, and aborts the rest',
    run(async ({ open, world, io, events }) => {
      const receiver = new Receiver(({ value }) =>
        value === 'a' ? hanging() : world.sleep(4000).then(() => store.transact(add('z', 1))),
      )
      const store = await open(receiver.options({ concurrency: 2 }))
      await send(store, 'abc')
      await world.sleep(100)
      const startMs = io.clock.monotonicMs()
      await store.close()
      expect(Math.floor((io.clock.monotonicMs() - startMs) / 1000)).toBe(5)
      expect(receiver.calls.map(({ signal }) => signal.aborted)).toEqual([true, false])
      await using again = await open(SENDS_ONLY)
      expect([waitingIn(again), bookedIn(again), events()]).toEqual([
        'ac',
        'bz',
        ['log.outbox.aborted'],
      ])
    }),
  )

  test(
    'reports a message that has waited for a minute, also without its outbox',
    run(async ({ open, world, events }) => {
      const sender = await open(SENDS_ONLY)
      const [id = ''] = await send(sender, 'a')
      await sender.close()
      await open()
      await world.sleep(59_000)
      expect(events()).toEqual([])
      await world.sleep(62_000)
      expect(events()).toEqual(['log.outbox.overdue', 'log.outbox.overdue'])
      expect(world.events.at(-1)?.message).toMatch(new RegExp(`${id}.*'mails'.*no handler`))
    }),
  )

  test(
    'reports an outbox that falls behind, but not one that is never empty and keeps up',
    run(async ({ open, world, events }) => {
      const store = await open(new Receiver(() => world.sleep(5000)).options())
      await send(store, 'aa')
      for (let count = 0; count < 20; count++) await send(store, 'a').then(() => world.sleep(5000))
      expect(events()).toEqual([])
      await send(store, many(20))
      await world.sleep(71_000)
      expect(events()).toEqual(['log.outbox.overdue'])
    }),
  )

  test(
    'keeps up with 64 callers',
    run(async ({ open }) => {
      const store = await open(new Receiver().options())
      const call = async () => {
        for (let count = 0; count < 20; count++) await send(store, 'a')
      }
      await Promise.all(Array.from({ length: 64 }, call))
      expect(waitingIn(store).length).toBeLessThanOrEqual(4 * 64)
    }),
  )

  test(
    'refuses a table with rows as an outbox, and an outbox with messages as a table',
    run(async ({ open }) => {
      const asTable = { tables: ['mails'] as const }
      const first = await open({ ...SENDS_ONLY, tables: ['things'] })
      const [id] = await first.transact((tx) => [
        tx.send('mails', 'a'),
        tx.set('things', 'a', 1) ?? '',
      ])
      await first.close()
      await expect(open({ tables: [], outboxes: { things: {} } })).rejects.toThrow(
        'is a table with rows',
      )
      await expect(open(asTable)).rejects.toThrow('is an outbox in which messages wait')
      const second = await open(SENDS_ONLY)
      await second.discard('mails', id)
      await second.close()
      await open(asTable)
    }),
  )

  test(
    'lists and counts with readOnly, and shows subscribers no message',
    run(async ({ open, world }) => {
      const seen: StoredTransaction<Tables>[] = []
      const store = await open({ ...SENDS_ONLY, subscribers: { cache: (it) => seen.push(it) } })
      const [, id] = await send(store, 'ab')
      await world.sleep(100)
      expect(seen).toMatchObject([{ writes: [], position: store.read((view) => view.position) }])
      const reader = await open({ ...SENDS_ONLY, readOnly: true })
      expect(
        reader.read((view) => [
          view.count('mails'),
          view.list('mails', { reverse: true, limit: 1 }),
        ]),
      ).toEqual([2, [{ key: expect.any(String), id, sequence: expect.any(Number), value: 'b' }]])
      expect(() => reader.discard('mails', id ?? '')).toThrow('readOnly')
    }),
  )
})

const handle = (): void => {}

test.each<[object, string]>([
  [{ outboxes: ['mails'] }, 'outboxes needs an object'],
  [{ outboxes: { 'a:b': {} } }, 'the name of an outbox needs'],
  [{ outboxes: { cents: {} } }, 'Leave it out of tables'],
  [{ outboxes: { mails: handle } }, 'must be an object, not Function'],
  [{ outboxes: { mails: { handler: handle } } }, "it has no option 'handler'"],
  [{ outboxes: { mails: { handle: undefined } } }, 'handle is undefined'],
  [{ outboxes: { mails: { *handle() {} } } }, 'handle is a generator'],
  [{ outboxes: Promise.resolve({}) }, 'outboxes needs an object'],
  [{ outboxes: { mails: Promise.resolve({ handle }) } }, 'must be an object, not Promise'],
  [{ outboxes: { mails: undefined } }, 'must be an object'],
  [{ outboxes: { mails: { concurrency: 2 } } }, 'handle is undefined'],
  [{ outboxes: { mails: { handle, done: async () => {} } } }, 'must be synchronous'],
  [{ outboxes: { mails: { handle, concurrency: 0 } } }, 'concurrency is 0'],
  [{ outboxes: { mails: { handle, timeoutMs: '5' } } }, 'timeoutMs is string'],
  [{ outboxes: { mails: { handle } }, readOnly: true }, 'with readOnly it cannot delete'],
])('an opening refuses %j', (options, message) =>
  embedded(({ open }) => expect(open(options)).rejects.toThrow(message))(),
)

test.each<[string, (tx: Tx) => unknown, string]>([
  ['get', (tx) => tx.get('mails', 'a'), 'it is an outbox'],
  ['set', (tx) => tx.set('mails' as 'things', 'a', 1), 'it is an outbox'],
  ['delete', (tx) => tx.delete('mails' as 'things', 'a'), 'it is an outbox'],
  ['its stored table', (tx) => tx.delete('outbox:mails' as 'things', 'a'), 'the option tables has'],
  ['an id as after', (tx) => tx.list('mails', { after: tx.send('mails', 'a') }), 'not the id'],
  ['an id as prefix', (tx) => tx.count('mails', { prefix: tx.send('mails', 'a') }), 'not the id'],
  [
    'a part without an id',
    (tx) => ['a', 'b'].map((it) => tx.send('mails', it, { part: 'p' })),
    'no id',
  ],
  ['a missing part', (tx) => tx.send('mails', 'a', { part: undefined as never }), 'is undefined'],
  ['a missing key', (tx) => tx.send('mails', 'a', { key: undefined as never }), 'key is undefined'],
  ['a missing time', (tx) => tx.send('mails', 'a', { at: undefined as never }), 'at is undefined'],
  ['an invalid date', (tx) => tx.send('mails', 'a', { at: new Date('soon') }), 'at is NaN'],
  ['a duration as its time', (tx) => tx.send('mails', 'a', { at: 60_000 }), 'in the year 1970'],
  ['a time in seconds', (tx) => tx.send('mails', 'a', { at: new Date(1.8e9) }), 'in the year 1970'],
  ['a time in microseconds', (tx) => tx.send('mails', 'a', { at: 1.8e15 }), 'in the year 59009'],
  ['headers in a Map', (tx) => tx.send('mails', 'a', { headers: new Map() as never }), 'an object'],
  ['a clear', (tx) => tx.clear('mails' as 'things'), 'it is an outbox'],
  ['a send to a table', (tx) => tx.send('things', 'a'), 'the option outboxes has mails'],
  ['a message that is no JSON', (tx) => tx.send('mails', undefined as never), 'JSON cannot keep'],
  [
    'a delay',
    (tx) => tx.send(...(['mails', 'a', { delay: 1 }] as unknown as ['mails', 'a'])),
    "it has no option 'delay'",
  ],
])('a transaction with an outbox refuses %s', (_, work, message) =>
  embedded(async ({ open }) => {
    const store = await open(SENDS_ONLY)
    await expect(store.transact(work)).rejects.toThrow(message)
  })(),
)

test(
  'discard refuses an unknown outbox, a key in place of an id, and a closed store',
  embedded(async ({ open }) => {
    const store = await open(SENDS_ONLY)
    const [id = ''] = await send(store, 'a')
    const key = store.read((view) => view.list('mails')[0]?.key ?? '')
    const answers = [
      store.discard('letters', id),
      store.discard('mails', key),
      store.discard('mails', ''),
      store.close().then(() => store.discard('mails', id)),
    ]
    expect(await Promise.all(answers.map(answerOf))).toEqual([
      'INVALID',
      'INVALID',
      'INVALID',
      'CLOSED',
    ])
  }),
)

test(
  'list pages through an outbox by the keys that it gives',
  embedded(async ({ open }) => {
    const store = await open(SENDS_ONLY)
    await send(store, 'abc')
    const after = store.read((view) => view.list('mails', { after: '' })[0]?.key)
    expect(store.read((view) => view.list('mails', { after }))).toMatchObject([
      { value: 'b' },
      { value: 'c' },
    ])
  }),
)

test(
  'a request that is applied again gives each part its id, whatever else it sends now',
  embedded(async ({ open, world }) => {
    const store = await open({ ...SENDS_ONLY, keepIdsMs: 1000 })
    const apply = (work: (tx: Tx) => string[]) => store.transact(work, { id: 'r1', request: null })
    const [charge, ada] = await apply((tx) => [
      tx.send('mails', 'charge at 10:00'),
      tx.send('mails', 'hi', { part: 'ada' }),
    ])
    await world.until(() => store.stats().idCount === 0)
    const again = await apply((tx) => [
      tx.send('mails', 'fee', { part: '0' }),
      tx.send('mails', 'hi', { part: 'bob' }),
      tx.send('mails', 'hi', { part: 'ada' }),
      tx.send('mails', 'charge at 10:05'),
    ])
    expect([again.slice(2), new Set(again).size]).toEqual([[ada, charge], 4])
    const twice = (tx: Tx) => ['a', 'b'].map((it) => tx.send('mails', it, { part: 'p' }))
    await expect(store.transact(twice, { id: 'r2', request: null })).rejects.toThrow('already')
  }),
)

test(
  'done gets a copy of the result as handle has returned it',
  embedded(async ({ open, world }) => {
    const shared = { letter: '' }
    const results: unknown[] = []
    const receiver = new Receiver(({ value }) => Object.assign(shared, { letter: value }))
    await send(await open(receiver.options({ done: (_, result) => results.push(result) })), 'ab')
    await world.sleep(100)
    expect(results).toEqual([{ letter: 'a' }, { letter: 'b' }])
  }),
)

test.each<[string, () => unknown, MailOptions, string]>([
  ['a function', () => handle, { done: undefined }, 'it is a function'],
  ['a generator', () => (function* () {})(), { done: undefined }, 'it is a generator'],
  ['promises', () => [Promise.resolve()], { done: undefined }, 'Use Promise.all'],
  ['no JSON for done', () => ({ at: new Date(0) }), {}, 'JSON cannot keep'],
])('a message stays, and is not handled again, if handle returns %s', (_, answer, more, problem) =>
  embedded(async ({ open, world }) => {
    const receiver = new Receiver(answer)
    const store = await open(receiver.options(more))
    await send(store, 'a')
    await world.sleep(1000)
    expect([receiver.values, waitingIn(store)]).toEqual(['a', 'a'])
    expect(world.events.at(-1)).toMatchObject({
      event: 'log.outbox.unfinished',
      message: expect.stringContaining(problem),
    })
    // The way back: once it is discarded, the next message has its turn.
    await store.discard('mails', store.read((view) => view.list('mails'))[0]?.id ?? '')
    await send(store, 'b')
    await world.sleep(60_000)
    expect(receiver.values).toBe('ab')
  })(),
)

test(
  'a returned Error or bad Response is a failure, and without done a result need not be JSON',
  embedded(async ({ open, world, events }) => {
    const receiver = new Receiver(
      ({ attempt }) =>
        [new Error('down'), new Response('', { status: 500 }), new Response('')][attempt - 1],
    )
    const store = await open(receiver.options({ done: undefined }))
    await send(store, 'a')
    await world.sleep(1000)
    expect([receiver.values, waitingIn(store), events()]).toEqual([
      'aaa',
      '',
      Array(2).fill('log.outbox.failed'),
    ])
  }),
)

test(
  'a program without done leaves a message whose sender has one, until it passes an empty done',
  embedded(async ({ open, world }) => {
    const sender = await open(new Receiver(failing).options())
    await send(sender, 'a')
    await sender.close()
    const receiver = new Receiver()
    const rolledBack = await open(receiver.options({ done: undefined }))
    await world.sleep(1000)
    expect([receiver.values, waitingIn(rolledBack)]).toEqual(['', 'a'])
    expect(world.events.at(-1)?.message).toContain('pass done() {}')
    await rolledBack.close()
    const last = await open(receiver.options({ done() {} }))
    await world.sleep(100)
    expect([receiver.values, waitingIn(last)]).toEqual(['a', ''])
  }),
)

test(
  'each run of done gets the message and the result as they were, whatever was changed in them',
  embedded(async ({ open, world }) => {
    type Count = { count: number }
    const seen: number[][] = []
    const mails: OutboxOptions<Tables, Count, Count> = {
      handle: ({ value }) => ({ count: (value.count += 10) }),
      done(_, result, { value }) {
        if (seen.push([result.count++, value.count++]) === 1) failing()
      },
    }
    await send(await open({ outboxes: { mails: mails as never } }), [{ count: 1 } as never])
    await world.sleep(1000)
    expect(seen).toEqual([
      [11, 1],
      [11, 1],
    ])
  }),
)

test(
  'a store with a new done opens on a full disk, and requires the done once it has room',
  embedded(async ({ open, world, events }) => {
    await (await open()).close()
    onCommits(() => Promise.reject(noSpace()))
    const store = await open(new Receiver().options())
    await world.sleep(3000)
    vi.restoreAllMocks()
    await world.sleep(1500)
    await store.close()
    expect(events()).toEqual(['log.outbox.unfinished'])
    const receiver = new Receiver()
    const rolledBack = await open(receiver.options({ done: undefined }))
    await send(rolledBack, 'a')
    await world.sleep(1000)
    expect([receiver.values, waitingIn(rolledBack), rolledBack.stats().rowCount]).toEqual([
      '',
      'a',
      1,
    ])
  }),
)
