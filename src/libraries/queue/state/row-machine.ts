/**
 * Applies the commands of a queue's shared state (a replicated state machine) that read or change
 * rows. Each job with a deduplication key (a claim) has one row, which holds its status (rows.ts).
 * The other commands are in machine.ts.
 */
import { present } from '#foundation/base'
import * as common from './machine.ts'
import type { CommandFields as CommonFields, JobRef, StartCommand, Verdict } from './machine.ts'
import { RowTable } from './row-table.ts'
import type { Row } from './row-table.ts'
import {
  admit,
  DAY_MS,
  holderOf,
  isOver,
  isRetriedLetter,
  mustNotRun,
  placeOf,
  rowOfToken,
  sweep,
  update,
  watchLimits,
} from './rows.ts'
import type { RowState, SeenJob } from './rows.ts'
import { snapshotFormatOf } from './stored.ts'

export type StartingJob = SeenJob & Pick<Row, 'delivery'>

/**
 * - `stored`: a record of the job lies in the list that its `dueMs` tells.
 * - `moved`: the same, because its delay has ended.
 * - `released`: the delivery has ended, and a copy is about to be written.
 * - `done`, `dead`: the job has ended so.
 * - `removed`: the record of a job that must not run has left its list.
 */
export type JobEvent = SeenJob & {
  readonly event: 'stored' | 'moved' | 'released' | 'done' | 'dead' | 'removed'
  readonly delivery?: number | undefined
}

/** Far longer than any `add` takes, and than clocks differ. */
const ABANDONED_MS = 3 * 3_600_000

const COMMANDS = {
  ...common.COMMANDS,

  /** Records the claims of jobs that have been written. */
  claim(state: RowState, { jobs }: { jobs: readonly JobRef[] }): void {
    for (const job of jobs) {
      // A job that has started under version 1 may be done, so a late claim must not make it wait.
      if ((common.dedupEntryOf(state, job)?.forgetMs ?? null) === null) admit(state, job)
    }
  },

  start(state: RowState, command: StartCommand<StartingJob>): Verdict[] {
    const { jobs, positions, nowMs } = command
    if (state.isPaused) return jobs.map(() => 'requeue')
    const verdicts = jobs.map((job) => startJob(state, job, nowMs))
    state.positions.advance(positions)
    common.removeExpiredEntries(state, nowMs)
    sweep(state, nowMs)
    return verdicts
  },

  record(state: RowState, { jobs, nowMs }: { jobs: readonly JobEvent[]; nowMs: number }): void {
    for (const job of jobs) {
      if (job.event === 'released') release(state, job, nowMs)
      else if (job.event === 'stored' || job.event === 'moved') locate(state, job, nowMs)
      else end(state, job, job.event === 'done' ? 'done' : 'dead', nowMs)
    }
  },

  /** Cancels those of the jobs that wait. Returns false if none does. */
  cancel(
    state: RowState,
    { jobs, nowMs }: { jobs: ReadonlyArray<{ key: string; token: number }>; nowMs: number },
  ): boolean {
    let isCancelled = false
    for (const { key, token } of jobs) {
      const found = rowOfToken(state, key, token)
      if (found?.row.status !== 'waiting') continue
      const untilMs = found.row.freesId ? 0 : found.row.untilMs
      update(state, found, { status: 'cancelled', untilMs, changedMs: nowMs })
      isCancelled = true
    }
    return isCancelled
  },

  /** A worker has found no due record in the topics. So the overdue jobs have left by another way. */
  forgetOverdue(state: RowState, { nowMs }: { nowMs: number }): void {
    state.rows.rewrite((row) => {
      if (!isOverdue(row, nowMs)) return row
      return mustNotRun(row) ? { ...row, place: 'none', changedMs: nowMs } : null
    })
  },

  /** Workers register at once, and again when they have to check all jobs. */
  register(state: RowState, command: CommonFields<'register'> & { checksAllJobs: boolean }): void {
    if (command.checksAllJobs === state.checksAllJobs) common.COMMANDS.register(state, command)
  },

  /** As `register`, it has no effect if its writer has not seen that workers check all jobs. */
  advance(state: RowState, command: CommonFields<'advance'> & { checksAllJobs: boolean }): void {
    if (command.checksAllJobs === state.checksAllJobs) common.COMMANDS.advance(state, command)
  },

  setSchedule(
    state: RowState,
    command: CommonFields<'setSchedule'> & { overlap: boolean },
    offset: number,
  ): boolean {
    const { lastRunId } = state.schedules.get(command.name) ?? {}
    if (!common.COMMANDS.setSchedule(state, command, offset)) return false
    const schedule = present(state.schedules.get(command.name), 'The schedule has just been set')
    schedule.overlap = command.overlap
    if (lastRunId !== undefined) schedule.lastRunId = lastRunId
    return true
  },

  advanceSchedule(state: RowState, command: CommonFields<'advanceSchedule'>, offset: number): void {
    COMMANDS.claim(state, { jobs: [command.job] })
    common.COMMANDS.advanceSchedule(state, command, offset)
  },
}

export type CommandType = keyof typeof COMMANDS
export type CommandFields<Type extends CommandType> = Parameters<(typeof COMMANDS)[Type]>[1]
export type CommandResult<Type extends CommandType> = ReturnType<(typeof COMMANDS)[Type]>
export type QueueCommand = { readonly type: CommandType }

export function initialRowState(): RowState {
  const rows = { rows: new RowTable(), rowsSweptMs: 0, hasForgottenJobs: false }
  return { ...common.initialState(), version: 2, ...rows }
}

export const SNAPSHOT_FORMAT = snapshotFormatOf(2, initialRowState)

export function apply(state: RowState, command: QueueCommand, offset: number): unknown {
  const { checksAllJobs } = state
  const evict = watchLimits(state)
  const result = COMMANDS[command.type](state, command as never, offset)
  if (state.checksAllJobs !== checksAllJobs) state.members.clear()
  evict()
  return result
}

export function isOverdue(row: Row, nowMs: number): boolean {
  return !isOver(row) && Math.max(row.dueMs, row.changedMs) + DAY_MS < nowMs
}

function startJob(state: RowState, job: StartingJob, nowMs: number): Verdict {
  const found = admit(state, job)
  if (found === null) return common.decideVerdict(state, job, nowMs)
  const { row } = found
  // A `cancel` that has begun under version 1 leaves its entry in `discards`.
  const isInMaps =
    state.discards.has(common.discardKey(job)) ||
    (job.claim !== null && isRetriedLetter(job.id, job.claim))
  const isDropped = isInMaps && common.decideVerdict(state, job, nowMs) === 'drop'
  if (isDropped || mustNotRun(row)) {
    const untilMs = row.freesId ? 0 : row.untilMs
    const change = row.status === 'waiting' && ({ status: 'cancelled', untilMs } as const)
    update(state, found, { ...change, place: 'none', dueMs: nowMs })
    return 'drop'
  }
  // A crash has left a second copy. That of a dead letter may still succeed.
  if (isOver(row)) return row.status === 'done' ? 'drop' : 'run'
  // The window covers the delay, for a duplicate whose writer has crashed. The handler may use the id.
  const untilMs = Math.max(row.untilMs, row.holdsId ? Math.min(nowMs, row.dueMs) : 0)
  const { delivery, attempts = 0 } = job
  update(state, found, {
    status: 'running',
    place: 'none',
    untilMs,
    delivery,
    attempts,
    changedMs: nowMs,
  })
  return 'run'
}

function release(state: RowState, job: JobEvent, nowMs: number): void {
  const found = admit(state, job)
  // A worker that has lost its lock must not make a job wait that another one has started since.
  if (found === null || found.row.delivery !== job.delivery || isOver(found.row)) return
  const { dueMs, attempts = 0 } = job
  const change =
    !mustNotRun(found.row) && ({ status: 'waiting', attempts, changedMs: nowMs } as const)
  update(state, found, { ...change, place: placeOf(job), dueMs })
}

function end(state: RowState, job: JobEvent, status: 'done' | 'dead', nowMs: number): void {
  const found = admit(state, job)
  if (found === null || found.row.status === 'done' || found.row.status === status) return
  if (!mustNotRun(found.row)) {
    update(state, found, { status, place: 'none', attempts: job.attempts ?? 0, changedMs: nowMs })
  } else if (status === 'dead') {
    update(state, found, { place: 'none', dueMs: Math.max(nowMs, found.row.dueMs) })
  }
}

function locate(state: RowState, job: JobEvent, nowMs: number): void {
  const found = admit(state, job, job.event === 'moved' && isAbandoned(state, job, nowMs))
  if (job.dueMs > 0) return
  const key = common.discardKey(job)
  const discard = state.discards.get(key)
  if (discard !== undefined) state.discards.set(key, { ...discard, dueMs: 0 })
  // With more attempts, the job has run since, and is delayed again.
  if (found === null || found.row.place === 'none' || found.row.attempts > (job.attempts ?? 0))
    return
  // The claim of a retried dead letter has the time of its death.
  const isNews = found.row.place === 'delayed' || !found.row.freesId
  if (isNews)
    update(state, found, { place: 'waiting', ...(!mustNotRun(found.row) && { changedMs: nowMs }) })
}

/** True for the job of an `add` that never recorded its claim, if its id was cancelled long ago. */
function isAbandoned(state: RowState, { claim }: JobEvent, nowMs: number): boolean {
  const holder = claim && holderOf(state, claim.key)?.row
  if (claim === null || holder?.status !== 'cancelled') return false
  return claim.fromMs < holder.changedMs && holder.changedMs + ABANDONED_MS < nowMs
}
