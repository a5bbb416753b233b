/** The state machine on a simulated disk. `sim/embedded` adds crashes and faults at every step. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { afterEach, describe, expect, expectTypeOf, test, vi } from 'vitest'
import { World } from '#foundation/simulated'
import { openLog, openStateMachine } from '../index.ts'
import type { LogEvent, StateMachine, StateMachineOptions } from '../index.ts'
import type { OpenedLog } from '../log.ts'

interface List {
  items: unknown[]
}
type Options = Partial<StateMachineOptions<List, unknown, number>>

afterEach(() => void vi.restoreAllMocks())

/** A list that each change joins, on a machine of its own. */
function lists() {
  const world = new World({ seed: 1 })
  const machine = world.machine('a', { disk: { mayStopLoops: true } })
  const { io } = machine.process('program')
  const events: LogEvent[] = []
  const open = (options: Options = {}): Promise<StateMachine<List, unknown, number>> =>
    world.settle(
      openStateMachine('/d', {
        initial: (): List => ({ items: [] }),
        apply: ({ items }, change) => items.push(change),
        io,
        onEvent: (event) => void events.push(event),
        ...options,
      }),
    )
  const settle = <T>(work: Promise<T>): Promise<T> => world.settle(work)
  return { world, volume: machine.volume, io, events, open, settle }
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)

test('a state machine loses no change of ten callers that take snapshots meanwhile', async () => {
  const { open, settle } = lists()
  const list = await open()
  const caller = async (who: number): Promise<void> => {
    for (const turn of upTo(3)) {
      const length = await list.commit(`${who}.${turn}`)
      expect(list.state.items[length - 1]).toBe(`${who}.${turn}`)
      if (length % 5 === 0) await list.snapshot()
    }
  }
  await settle(Promise.all(upTo(10).map(caller)))
  await settle(list.close())
  const again = await open()
  expect([again.appliedEnd, again.state]).toEqual([30, list.state])
  expect(again.log.start).toBeGreaterThan(0)
})

test('a state machine applies a change only when it is durable, and as it was at the call', async () => {
  const { open, settle } = lists()
  const list = await open()
  const change = { amount: 1, note: undefined }
  const committed = list.commit(change)
  change.amount = 2
  expect([list.state.items, list.appliedEnd]).toEqual([[], 0])
  expect(await settle(committed)).toBe(1)
  expect(list.state.items).toStrictEqual([{ amount: 1 }])
})

test('a state machine applies all changes of a flush before any of their callers goes on', async () => {
  const { open, settle } = lists()
  const list = await open()
  const large = 'x'.repeat(10_000)
  const seen = upTo(5).map(async () => [await list.commit(large), list.appliedEnd])
  expect(await settle(Promise.all(seen))).toEqual(upTo(5).map((index) => [index + 1, 5]))
})

test('a state machine parses each change once, while the disk flushes it', async () => {
  const { open, settle } = lists()
  const parse = vi.spyOn(JSON, 'parse')
  const parsedCount = () => parse.mock.calls.filter(([text]) => text === '"a"').length
  const list = await open({ apply: parsedCount })
  const commits = upTo(3).map(() => list.commit('a'))
  expect(parsedCount()).toBe(0)
  expect(await settle(Promise.all(commits))).toEqual([3, 3, 3])
})

test('apply runs in the asynchronous context of its commit, also when commits share a flush', async () => {
  const { open, settle } = lists()
  const request = new AsyncLocalStorage<string>()
  const list = await open({
    apply: ({ items }, change) => items.push([change, request.getStore()]),
  })
  await settle(Promise.all(['a', 'b'].map((id) => request.run(id, () => list.commit(id)))))
  expect(list.state.items.join(' ')).toBe('a,a b,b')
})

test('the types of a state machine are inferred from its options', async () => {
  const { io, settle } = lists()
  const opening = openStateMachine('/d', {
    version: 1,
    initial: () => new Map<string, number>(),
    apply: (counts, word: string) => counts.set(word, (counts.get(word) ?? 0) + 1).size,
    changeFormat: { encode: (word) => word, decode: String },
    stateFormat: {
      encode: (counts) => JSON.stringify([...counts]),
      decode: (bytes) => new Map(JSON.parse(String(bytes)) as [string, number][]),
    },
    io,
  })
  const words = await settle(opening)
  expectTypeOf(words).toEqualTypeOf<StateMachine<Map<string, number>, string, number, string>>()
  await settle(words.commit('a'))
  expect(words.state.get('a')).toBe(1)
})

describe('the snapshots of a state machine', () => {
  test('are taken automatically, and more rarely as the state grows', async () => {
    const { open, settle } = lists()
    const list = await open({ snapshotBytes: 500, segmentBytes: 1024 })
    const saves = vi.spyOn(list.log as OpenedLog, 'saveSnapshotData')
    for (const number of upTo(200)) await settle(list.commit(`${number}`.padEnd(100)))
    await settle(list.close())
    const offsets = saves.mock.calls.map(([offset]) => offset)
    expect(offsets.length).toBeLessThan(12)
    const again = await open()
    expect([again.state, again.log.start]).toEqual([list.state, offsets.at(-2)])
  })

  test('become due by the changes of earlier runs too', async () => {
    const { open, settle } = lists()
    for (const number of upTo(6)) {
      const list = await open({ snapshotBytes: 300 })
      await settle(list.commit(number))
      await settle(list.close())
    }
    expect((await open()).log.stats().snapshotOffset).toBe(5)
  })

  test('share their work if they are requested at the same time', async () => {
    const { open, settle } = lists()
    const list = await open()
    const saves = vi.spyOn(list.log as OpenedLog, 'saveSnapshotData')
    await settle(Promise.all(upTo(100).map(() => list.snapshot())))
    expect(saves.mock.calls.length).toBeLessThanOrEqual(2)
  })

  test('never see half of a change, even if apply asks for one', async () => {
    const { open, settle } = lists()
    const apply = ({ items }: List, change: unknown): number => {
      items.push(change)
      void list.snapshot()
      return items.push(change)
    }
    const list = await open({ apply })
    await settle(list.commit('a'))
    await settle(list.close())
    expect((await open()).state.items).toEqual(['a', 'a'])
  })

  test('are reported and retried if they fail, and lose nothing', async () => {
    const { open, settle, volume, events, world } = lists()
    const list = await open({ snapshotBytes: 100 })
    const effect = { kind: 'fail', code: 'IO' } as const
    volume.inject({ operations: ['sync'], path: /snapshot-/, effect })
    for (const number of upTo(4)) {
      await settle(list.commit(number))
      await world.run({ forMs: 100 })
    }
    expect(events).toMatchObject([{ level: 'error', event: 'log.snapshot.failed' }])
    expect([list.log.stats().snapshotOffset, list.log.start]).toEqual([4, 0])
  })

  test('emit a process warning if JSON cannot hold the state and there is no listener', async () => {
    const { open, settle } = lists()
    const warnings = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const apply = ({ items }: List): number => items.push(new Set())
    const list = await open({ apply, snapshotBytes: 1, onEvent: undefined as never })
    await settle(list.commit('a'))
    await settle(list.close())
    expect(warnings.mock.calls[0]?.[0]).toMatch(/log grows.*JSON cannot hold the Set at items\.0/)
    expect((await open({ apply })).state.items).toEqual([new Set()])
  })
})

describe('an apply function', () => {
  const cause = new Error('a bug')
  const apply = ({ items }: List, change: unknown): number => {
    const length = items.push(change)
    if (change === 'b') throw cause
    return length
  }
  const FAILED = { code: 'FAILED', message: expect.stringMatching(/offset 1.*a bug/), cause }

  test('that throws fails the state machine, which neither shows nor stores the doubtful state', async () => {
    const { open, settle } = lists()
    const list = await open({ apply, snapshotBytes: 1 })
    const results = await settle(Promise.allSettled(['a', 'b', 'c'].map((it) => list.commit(it))))
    expect(results).toMatchObject([{ value: 1 }, { reason: FAILED }, { reason: FAILED }])
    expect(() => list.state).toThrow('a bug')
    await expect(list.commit('d')).rejects.toMatchObject(FAILED)
    await expect(list.snapshot()).rejects.toMatchObject(FAILED)
    await settle(list.close())

    // The same bug stops the replay, and frees the directory for a program without it.
    await expect(open({ apply })).rejects.toMatchObject(FAILED)
    expect((await open()).state.items).toEqual(['a', 'b', 'c'])
  })

  test('that returns a promise is rejected', async () => {
    const { open, settle } = lists()
    const list = await open({ apply: () => Promise.resolve(1) as never })
    await expect(settle(list.commit('a'))).rejects.toThrow('apply returned a promise')
  })
})

test('a change that a state machine refuses leaves no trace, and other changes succeed', async () => {
  const { open, settle, volume } = lists()
  const list = await open({ batchBytesMax: 200 })
  const effect = { kind: 'fail', code: 'NO_SPACE' } as const
  volume.inject({ operations: ['write'], path: /\.log$/, effect })
  await expect(settle(list.commit('no room'))).rejects.toMatchObject({ code: 'NO_SPACE' })
  const changes = ['a', 'x'.repeat(200), new Date(0), 'b']
  expect(await settle(Promise.allSettled(changes.map((it) => list.commit(it))))).toMatchObject([
    { value: 1 },
    { reason: { code: 'TOO_LARGE' } },
    { reason: { code: 'INVALID' } },
    { value: 2 },
  ])
  await settle(list.close())
  expect((await open()).state.items).toEqual(['a', 'b'])
})

test.each<[unknown, string]>([
  [undefined, 'the undefined value'],
  [{ a: [1, Number.NaN] }, 'the number NaN at a.1'],
  [[undefined], 'the undefined value at 0'],
  [{ at: new Date(0) }, 'the Date at at'],
  [Buffer.of(1), 'the Buffer'],
  [{ run() {} }, 'the function value at run'],
  [Object.create({ inherited: 1 }), 'the object with an assigned prototype'],
])('the JSON format refuses %o, which would be decoded as something else', async (change, what) => {
  const list = await lists().open()
  await expect(list.commit(change)).rejects.toThrow(`JSON cannot hold ${what}`)
})

test('no snapshot splits an object that the state holds twice', async () => {
  const { open, settle } = lists()
  const apply = ({ items }: List, change: unknown): number =>
    change === 'finish' ? (items[0] as unknown[]).push('done') : items.push(change, { change })
  const list = await open({ apply })
  await settle(list.commit([]))
  await expect(settle(list.snapshot())).rejects.toMatchObject({
    code: 'INVALID',
    message: expect.stringContaining(
      'JSON cannot hold the second reference to an object at items.1.change',
    ),
  })
  await settle(list.commit('finish'))
  await settle(list.close())
  expect(list.state.items).toEqual([['done'], { change: ['done'] }])
  expect((await open({ apply })).state).toEqual(list.state)
})

test('an object that a change holds twice is two objects, live and in a replay', async () => {
  const { open, settle } = lists()
  const apply = ({ items }: List, change: unknown): number => {
    const [first, second] = change as [unknown[], unknown[]]
    first.push('changed')
    return items.push(first, second)
  }
  const list = await open({ apply })
  const twice: unknown[] = []
  await settle(list.commit([twice, twice]))
  await settle(list.close())
  expect(list.state.items).toEqual([['changed'], []])
  expect((await open({ apply })).state).toEqual(list.state)
})

test('closing a state machine finishes the work that has begun, and refuses the rest', async () => {
  const { open, settle } = lists()
  const list = await open({ snapshotBytes: 1 })
  const begun = [list.commit('a'), list.snapshot(), list.commit('b')]
  const closing = list.close()
  await expect(list.commit('c')).rejects.toMatchObject({ code: 'CLOSED' })
  await settle(closing)
  expect(await Promise.all(begun)).toEqual([1, undefined, 2])
  const again = await open()
  expect([again.state.items, again.log.recovery.clean]).toEqual([['a', 'b'], true])
})

test('a record that is appended directly to the log fails the state machine before a snapshot can hide it', async () => {
  const { open, settle } = lists()
  const list = await open({ snapshotBytes: 1 })
  list.log.append('"a"')
  await expect(settle(list.commit('b'))).rejects.toThrow('Only the state machine may change')
  await settle(list.close())
  expect((await open()).state.items).toEqual(['a', 'b'])
})

test('a state machine refuses a log that lacks its first changes, instead of starting from the initial state', async () => {
  const { open, settle, io } = lists()
  const log = await settle(openLog('/d', { io }))
  await settle(log.commitAll(['1', '2']))
  await settle(log.truncateBefore(1))
  await settle(log.close())
  await expect(open()).rejects.toMatchObject({ code: 'CORRUPT' })
})

test.each<[object, string]>([
  [{ apply: undefined }, 'apply is undefined, need a function'],
  [{ apply: async () => {} }, 'apply is async'],
  [{ initial: () => 0 }, 'the state is 0, need an object'],
  [{ initial: () => ({ users: new Map() }) }, 'stateFormat) in /d: JSON cannot hold the Map'],
  [{ version: 1, stateFormat: { encode: () => 1, decode: () => ({}) } }, 'encode returned number'],
  [{ changeFormat: JSON }, 'changeFormat needs the functions encode and decode'],
  [{ snapshotBytes: Number.NaN }, 'snapshotBytes is NaN'],
  [{ retentionMs: 1000 }, 'retentionMs would remove changes'],
])(
  'openStateMachine refuses the options %o before it writes anything',
  async (options, problem) => {
    const { open, io } = lists()
    const refusal = { code: 'INVALID', message: expect.stringContaining(problem) }
    await expect(open(options)).rejects.toMatchObject(refusal)
    expect(io.disk.exists('/d')).toBe(false)
  },
)
