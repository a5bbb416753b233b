import { expect, it } from 'vitest'
import type { JobRef } from './machine.ts'
import { apply, initialRowState, SNAPSHOT_FORMAT } from './row-machine.ts'
import type { CommandFields, CommandType, JobEvent } from './row-machine.ts'
import { DAY_MS, rowOfId } from './rows.ts'
import { VERSION_1 } from './version-1.ts'

const HOLDS = 2 ** 31

function jobWith(id: string, token: number, day = 0, key = id): JobRef {
  return { id, dueMs: 0, claim: { key, token, fromMs: day * DAY_MS, untilMs: (day + 1) * DAY_MS } }
}

function newMachine() {
  const state = initialRowState()
  const commit = <Type extends CommandType>(type: Type, fields: CommandFields<Type>) =>
    apply(state, { type, ...fields }, 0)
  return {
    state,
    commit,
    take: (day: number, jobs: JobRef[], delivery = 1) =>
      commit('start', {
        jobs: jobs.map((it) => ({ ...it, delivery })),
        positions: [],
        nowMs: day * DAY_MS,
      }),
    record: (event: JobEvent['event'], jobs: JobRef[], day = 0) =>
      commit('record', {
        jobs: jobs.map((it) => ({ ...it, event, delivery: 1 })),
        nowMs: day * DAY_MS,
      }),
    statusOf: (id: string) => rowOfId(state, id)?.row.status,
  }
}

it('an id is taken while its job waits, unless the job has a window of its own or has started', () => {
  const { commit, take } = newMachine()
  const jobs = [jobWith('a', HOLDS), jobWith('a', 2, 3), jobWith('b', 1), jobWith('b', 2, 3)]
  commit('claim', { jobs })
  expect(take(7, [...jobs, jobWith('a', 3, 7)])).toEqual(['run', 'drop', 'run', 'run', 'run'])
})

it('late changes of a stalled program neither make a running job wait nor revive one that is done', () => {
  const { commit, take, record, statusOf } = newMachine()
  const jobs = [jobWith('a', 1)]
  take(0, jobs, 2)
  for (const event of ['released', 'moved'] as const) record(event, jobs)
  expect(commit('cancel', { jobs: [{ key: 'a', token: 1 }], nowMs: 0 })).toBe(false)
  for (const event of ['done', 'dead', 'stored'] as const) record(event, jobs)
  expect([take(0, jobs), statusOf('a')]).toEqual([['drop'], 'done'])
})

it('the delayed job of a failed add does not take the place of a cancelled one', () => {
  const { commit, take, record } = newMachine()
  commit('claim', { jobs: [jobWith('a', 2)] })
  commit('cancel', { jobs: [{ key: 'a', token: 2 }], nowMs: 1 })
  record('moved', [jobWith('a', 1)], 3)
  expect(take(3, [jobWith('a', 1)])).toEqual(['drop'])
})

it('rows outlast a snapshot and the removal of others, and those of vanished jobs are forgotten', () => {
  const { state, commit, take, record, statusOf } = newMachine()
  const jobs = Array.from({ length: 2_500 }, (_, index) => jobWith(`ü\n\n${index}`, index))
  commit('claim', { jobs })
  record(
    'done',
    jobs.filter((_, index) => index % 3 > 0),
  )
  take(2, [])
  const copy = SNAPSHOT_FORMAT.decode(Buffer.concat(SNAPSHOT_FORMAT.encode(state)))
  for (const it of [state, copy]) {
    expect(jobs.map(({ id }) => rowOfId(it, id)?.row.token)).toEqual(
      jobs.map((_, index) => (index % 3 > 0 ? undefined : index)),
    )
  }
  commit('claim', { jobs: [{ ...jobWith('later', 1), dueMs: 9 * DAY_MS }] })
  commit('forgetOverdue', { nowMs: 2 * DAY_MS })
  expect([state.rows.size, statusOf('later')]).toEqual([1, 'waiting'])
})

it('the row of a custom id stays for its whole window, and that of a due time only for a day', () => {
  const { take, record, statusOf } = newMachine()
  const forWeek = (id: string, key: string): JobRef => ({
    id,
    dueMs: 0,
    claim: { key, token: 1, fromMs: 0, untilMs: 7 * DAY_MS },
  })
  record('done', [forWeek('own', 'own'), forWeek('s@0', 'schedule s@0')])
  const statusesOn = (day: number) => {
    take(day, [])
    return ['own', 's@0'].map(statusOf)
  }
  expect(statusesOn(0.5)).toEqual(['done', 'done'])
  expect(statusesOn(6)).toEqual(['done', undefined])
  expect(take(6, [jobWith('own', 2, 6)])).toEqual(['drop'])
  expect(statusesOn(7.5)).toEqual(['done', undefined])
  expect(statusesOn(8)).toEqual([undefined, undefined])
})

it('due times beyond their limit push out only other due times', { tags: 'long' }, () => {
  const { state, record, statusOf } = newMachine()
  record('done', [jobWith('own', 1)])
  record(
    'done',
    Array.from({ length: 250_001 }, (_, at) => jobWith(`s@${at}`, 1, 0, `schedule s@${at}`)),
  )
  expect([...['own', 's@0', 's@250000'].map(statusOf), state.evictedCount]).toEqual([
    'done',
    undefined,
    'done',
    0,
  ])
})

it('above a million ids, each is kept for its window, and the others go', { tags: 'ci' }, () => {
  const { state, take, record } = newMachine()
  const jobs = Array.from({ length: 1_000_001 }, (_, at) => jobWith(`${at}`, 1))
  record('done', jobs)
  expect(take(0.5, [jobWith('0', 2, 0.5)])).toEqual(['drop'])
  take(1, [])
  expect(state.rows.size).toBe(950_001)
})

it('a job waits again after its own delivery has ended, and a cancelled one stays cancelled', () => {
  const { state, commit, take, record, statusOf } = newMachine()
  const jobs = [jobWith('a', 1)]
  take(0, jobs)
  record('released', jobs)
  expect(commit('cancel', { jobs: [{ key: 'a', token: 1 }], nowMs: 0 })).toBe(true)
  const placeAfter = (event: JobEvent['event']) => {
    record(event, jobs)
    return `${statusOf('a')} ${rowOfId(state, 'a')?.row.place}`
  }
  expect([placeAfter('done'), placeAfter('dead')]).toEqual(['cancelled waiting', 'cancelled none'])
})

it('the row of an id stays while an earlier job with that id is unfinished', () => {
  const { take, record, statusOf } = newMachine()
  const [earlier, later] = [jobWith('a', 1), jobWith('a', 2, 1)]
  take(1, [earlier, later])
  record('done', [later], 1)
  take(5, [])
  expect(statusOf('a')).toBe('done')
  record('done', [earlier], 5)
  take(7, [])
  expect(statusOf('a')).toBeUndefined()
})

it('a late claim does not make a job wait that has started before the upgrade', () => {
  const old = VERSION_1.initial()
  const [started, waiting] = [jobWith('started', 1), jobWith('waiting', 1)]
  const take = { type: 'start', jobs: [started], positions: [], nowMs: 0 } as const
  VERSION_1.apply(old, take, 0)
  const state = VERSION_1.migrate(old)
  const claim = { type: 'claim', jobs: [started, waiting] } as const
  apply(state, claim, 0)
  expect(['started', 'waiting'].map((id) => rowOfId(state, id)?.row.status)).toEqual([
    undefined,
    'waiting',
  ])
})

it('a registration from before the first pause does not count', () => {
  const { state, commit } = newMachine()
  commit('setPaused', { isPaused: true })
  for (const checksAllJobs of [false, true])
    commit('register', { members: [String(checksAllJobs)], positions: [], checksAllJobs })
  expect([...state.members]).toEqual(['true'])
})
