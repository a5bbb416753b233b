import { expect, it } from 'vitest'
import { DEDUP_KEYS_MAX, SCHEDULES_MAX } from './machine.ts'
import type { JobRef } from './machine.ts'
import type { CommandType } from './row-machine.ts'
import type { RowState } from './rows.ts'
import { VERSION_1 } from './version-1.ts'

const { apply, initial: initialState, stateFormat } = VERSION_1
const DAY_MS = 86_400_000

function commit(state: RowState, type: CommandType, fields: object) {
  return apply(state, { type, ...fields }, 0)
}

function jobWith(id: string, token: number, fromMs = 0): JobRef {
  return { id, dueMs: 0, claim: { key: id, token, fromMs, untilMs: fromMs + DAY_MS } }
}

function take(state: RowState, nowMs: number, ...jobs: JobRef[]): unknown {
  return commit(state, 'start', { jobs, positions: [], nowMs })
}

it('a job id stops deduplicating a day after its job has started, and never while the job waits', () => {
  const state = initialState()
  commit(state, 'claim', { jobs: [jobWith('started', 1), jobWith('waits', 1)] })
  take(state, 0, jobWith('started', 1))
  take(state, 9 * DAY_MS)
  expect([...state.dedupEntries.keys()]).toEqual(['waits'])
  // The writer of this duplicate has crashed before it could record its claim.
  expect(take(state, 9 * DAY_MS, jobWith('waits', 2), jobWith('waits', 1))).toEqual(['drop', 'run'])
  take(state, 11 * DAY_MS)
  expect([state.dedupEntries.size, state.discards.size]).toEqual([0, 0])
})

it('a job is still retried after its id was reused by a later job', () => {
  const state = initialState()
  const [first, later] = [jobWith('a', 1), jobWith('a', 2, DAY_MS)]
  expect(take(state, DAY_MS, first, later, first, jobWith('a', 3, DAY_MS + 1))).toEqual([
    'run',
    'run',
    'run',
    'drop',
  ])
})

it('a job counts as cancelled if a worker dropped it between beginCancel and endCancel', () => {
  const state = initialState()
  const [dropped, spared] = [[jobWith('a', 1)], [jobWith('b', 1)]]
  commit(state, 'beginCancel', { jobs: [...dropped, ...spared], nowMs: 0 })
  // Its id is free at once, in case the caller has died.
  expect(take(state, 0, ...dropped, jobWith('a', 2))).toEqual(['drop', 'run'])
  const end = (jobs: JobRef[]) =>
    commit(state, 'endCancel', { jobs, duplicates: [], isWaiting: false })
  expect([end(dropped), end(spared), take(state, 0, ...spared)]).toEqual([true, false, ['run']])
})

it('a snapshot of the shared state decodes to the same state', () => {
  const state = initialState()
  const jobs = Array.from({ length: 2_500 }, (_, index) => jobWith(`ü\n${index % 2_000}`, index))
  commit(state, 'claim', { jobs })
  commit(state, 'register', { members: ['m'], positions: [['t-0', 7]] })
  commit(state, 'setPaused', { isPaused: true })
  commit(state, 'lockDeadLetters', { owner: 'me', version: null })
  const timing = { cron: null, timeZone: null, everyMs: 1_000 }
  commit(state, 'setSchedule', { name: '__proto__', timing, value: 'e30=', nextDueMs: 1 })
  expect(stateFormat.decode(Buffer.concat(stateFormat.encode(state)))).toStrictEqual(state)
})

it('the shared state evicts the oldest job ids when there are too many', { tags: 'ci' }, () => {
  const state = initialState()
  for (let index = 0; index <= DEDUP_KEYS_MAX; index++) {
    commit(state, 'claim', { jobs: [jobWith(String(index), 1)] })
  }
  expect(state.dedupEntries.size + state.evictedCount).toBe(DEDUP_KEYS_MAX + 1)
  expect([state.dedupEntries.has('0'), state.dedupEntries.has(String(DEDUP_KEYS_MAX))]).toEqual([
    false,
    true,
  ])
})

it(
  'with too many entries, those of dropped jobs go first, and a cancelled job that waits stays',
  { tags: 'ci' },
  () => {
    const state = initialState()
    const jobs = [jobWith('cancelled', 1)]
    commit(state, 'beginCancel', { jobs, nowMs: 0 })
    commit(state, 'endCancel', { jobs, duplicates: [], isWaiting: true })
    const dropped = { status: 'dropped', dueMs: 0, forgetMs: 9 * DAY_MS } as const
    for (let index = 0; index <= DEDUP_KEYS_MAX; index++) state.discards.set(String(index), dropped)
    take(state, DAY_MS)
    expect([state.discards.size, state.discards.has('1'), state.discards.has('2')]).toEqual([
      DEDUP_KEYS_MAX,
      false,
      true,
    ])
    expect(take(state, DAY_MS, ...jobs)).toEqual(['drop'])
  },
)

it('a paused queue starts no job, and a repeated beginCancel does not reopen a cancellation', () => {
  const state = initialState()
  const jobs = [jobWith('a', 1)]
  commit(state, 'setPaused', { isPaused: true })
  expect(take(state, 0, ...jobs)).toEqual(['requeue'])
  commit(state, 'setPaused', { isPaused: false })
  for (const isWaiting of [true, false]) {
    commit(state, 'beginCancel', { jobs, nowMs: 0 })
    expect(commit(state, 'endCancel', { jobs, duplicates: [], isWaiting })).toBe(true)
  }
  expect(take(state, 0, ...jobs)).toEqual(['drop'])
})

it('the due time of a cancelled job stays taken, unlike a custom id', () => {
  const state = initialState()
  const dueTime = (token: number): JobRef => ({ ...jobWith('schedule s@0', token), id: 's@0' })
  const jobs = [dueTime(1), jobWith('own', 1)]
  commit(state, 'claim', { jobs })
  commit(state, 'beginCancel', { jobs, nowMs: 0 })
  commit(state, 'endCancel', { jobs, duplicates: [], isWaiting: true })
  expect(take(state, 0, dueTime(2), jobWith('own', 2))).toEqual(['drop', 'run'])
})

it('only its owner renews or frees the lock of the dead letters', () => {
  const state = initialState()
  const lock = (owner: string) => commit(state, 'lockDeadLetters', { owner, version: null })
  const renew = (owner: string) => commit(state, 'renewDeadLetterLock', { owner })
  expect([lock('a'), renew('b'), renew('a')]).toEqual([true, false, true])
  commit(state, 'unlockDeadLetters', { owner: 'b' })
  expect(lock('b')).toBe(false)
  commit(state, 'unlockDeadLetters', { owner: 'a' })
  expect([renew('a'), lock('b')]).toEqual([false, true])
})

it('a late worker does not advance a schedule that has moved on, or has a new timing', () => {
  const state = initialState()
  const timing = { cron: null, timeZone: null, everyMs: 1_000 }
  commit(state, 'setSchedule', { name: 's', timing, value: '', nextDueMs: 1_000 })
  const pass = (timingVersion: number, dueMs: number) => {
    const [job, nextDueMs] = [jobWith(`s@${dueMs}`, 1), dueMs + 1_000]
    commit(state, 'advanceSchedule', { name: 's', timingVersion, job, dueMs, nextDueMs })
    return state.schedules.get('s')?.nextDueMs
  }
  expect([pass(-1, 1_000), pass(0, 1_000), pass(0, 2_000), pass(0, 1_000)]).toEqual([
    1_000, 2_000, 3_000, 3_000,
  ])
})

it('schedules and members are bounded, and an unknown command stops the state', () => {
  const state = initialState()
  const timing = { cron: null, timeZone: null, everyMs: 1_000 }
  const set = (name: string) =>
    commit(state, 'setSchedule', { name, timing, value: '', nextDueMs: 1 })
  for (let index = 1; index < SCHEDULES_MAX; index++) set(String(index))
  expect([set('last'), set('one more'), set('1')]).toEqual([true, false, true])
  const members = Array.from({ length: 2_001 }, (_, index) => String(index))
  commit(state, 'register', { members, positions: [] })
  expect([...state.members]).toEqual(members.slice(1))
  expect(() => apply(state, { type: 'record' }, 0)).toThrow('version 1 has no command')
})
