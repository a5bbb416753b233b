/**
 * Creates, finds and removes rows. A row is the shared state's entry for a job with a claim, and
 * says whether the job waits, runs or has ended. Stored commands are replayed by these rules, so a
 * change of their effect needs a new version of the shared state.
 *
 * The newest job with a deduplication key is the key's *holder*, and its row is stored under that
 * key. The rows of duplicates and of earlier jobs are stored under the key and the job's token. So
 * whether a job is a duplicate is decided once, however many copies of the job are seen.
 */
import { assert } from '#foundation/base'
import { holdsIdWhileWaiting, isGeneratedId } from '../storage/job-record.ts'
import type { DedupClaim } from '../storage/job-record.ts'
import * as common from './machine.ts'
import type { JobRef, QueueState, StoredSchedule } from './machine.ts'
import { hashOfKey } from './row-table.ts'
import type { Row, RowKind, RowTable } from './row-table.ts'

/** `dedupEntries` and `discards` remain for plain jobs, dead letters, and the jobs of version 1. */
export interface RowState extends QueueState {
  /** Version 1 has no row (version-1.ts). */
  readonly version: 1 | 2
  readonly rows: RowTable
  rowsSweptMs: number
  /** A job may wait without a row: up to Highwater 0.7, a full table evicted those of unfinished jobs. */
  hasForgottenJobs: boolean
}

/** A job, and how often it has failed. Those who add a job leave that out. */
export type SeenJob = JobRef & { readonly attempts?: number }

interface FoundRow {
  readonly key: string
  readonly isHolder: boolean
  readonly row: Row
}

export const DAY_MS = 86_400_000
const SWEEP_INTERVAL_MS = 3_600_000
const SCHEDULE_PREFIX = 'schedule '

/** For the rows of jobs that are over. Each class has its own limit, so that none pushes out another. */
const LIMITS: ReadonlyArray<readonly [rowsMax: number, matches: (kind: RowKind) => boolean]> = [
  [common.DEDUP_KEYS_MAX, (it) => isOver(it) && it.isOwn],
  [250_000, (it) => isOver(it) && !it.isOwn],
]

export function isOpen({ status }: RowKind): boolean {
  return status === 'waiting' || status === 'running'
}

export function mustNotRun({ status }: RowKind): boolean {
  return status === 'cancelled' || status === 'duplicate'
}

/** No record of the job is left for a worker. */
export function isOver(kind: RowKind): boolean {
  return !isOpen(kind) && kind.place === 'none'
}

/** The row of the newest job with this id. */
export function rowOfId(state: RowState, id: string): FoundRow | null {
  return holderOf(state, id) ?? holderOf(state, SCHEDULE_PREFIX + id)
}

export function rowOfJob(state: RowState, { id, claim }: JobRef): FoundRow | null {
  return claim && rowOfToken(state, isRetriedLetter(id, claim) ? id : claim.key, claim.token)
}

export function rowOfToken(state: RowState, key: string, token: number): FoundRow | null {
  const holder = holderOf(state, key)
  if (holder?.row.token === token) return holder
  const row = state.rows.hasOnlyOwnRows ? null : state.rows.get(`${token} ${key}`)
  return row && { key, isHolder: false, row }
}

export function holderOf({ rows }: RowState, key: string): FoundRow | null {
  const row = rows.get(` ${key}`)
  return row && { key, isHolder: true, row }
}

export function hashOfHolder(key: string): number {
  return hashOfKey(` ${key}`)
}

/** True if a worker will drop the job. */
export function isDiscarded(state: Readonly<RowState>, job: JobRef): boolean {
  const found = rowOfJob(state, job)
  return found === null ? common.isDiscarded(state, job) : mustNotRun(found.row)
}

/**
 * True if the job has started under version 1, which records no ends, and nothing is known of it since.
 * A new row for it might wait for ever. The command `record` would make one, so its callers ask first.
 */
export function mayHaveEndedWithoutRow(state: Readonly<RowState>, job: JobRef): boolean {
  if ((common.dedupEntryOf(state, job)?.forgetMs ?? null) === null) return false
  return rowOfJob(state, job) === null && !state.discards.has(common.discardKey(job))
}

/** True while a schedule with `overlap: false` must add no job. */
export function awaitsLastRun(state: Readonly<RowState>, schedule: StoredSchedule): boolean {
  const { overlap, lastRunId } = schedule
  if (overlap !== false || lastRunId === undefined) return false
  const found = rowOfId(state, lastRunId)
  return found !== null && isOpen(found.row)
}

/** Returns the job's row, and makes it if it is new. Null for a plain job, and one in `discards`. */
export function admit(state: RowState, job: SeenJob, isDuplicate = false): FoundRow | null {
  const { id, claim } = job
  if (claim === null) return null
  const known = rowOfJob(state, job)
  if (known !== null) return known
  const isLetter = isRetriedLetter(id, claim)
  if (isLetter) common.claim(state, job)
  if (state.discards.size > 0 && state.discards.has(common.discardKey(job))) return null
  const row = newRow(job, claim)
  if (isLetter) return admitLetter(state, id, row)

  const { key } = claim
  const holder = holderOf(state, key)?.row ?? null
  const isScheduled = key !== id && key === SCHEDULE_PREFIX + id
  const schedule = isScheduled ? state.schedules.get(id.slice(0, id.lastIndexOf('@'))) : undefined
  if (common.dedupEntryOf(state, job) !== null) state.dedupEntries.delete(key)
  else if (
    isDuplicate ||
    common.isDuplicate(state, job) ||
    (holder !== null && excludes(holder, row)) ||
    (schedule !== undefined && row.attempts === 0 && awaitsLastRun(state, schedule))
  ) {
    return store(state, key, false, { ...row, status: 'duplicate' })
  }
  if (schedule !== undefined) schedule.lastRunId = id
  const isNewest = holder === null || holder.untilMs === 0 || row.fromMs >= holder.fromMs
  return insert(state, key, holder, row, isNewest)
}

export function update(state: RowState, found: FoundRow, change: Partial<Row>): void {
  const { key, isHolder, row: before } = found
  const row = { ...before, ...change }
  assert(isOpen(before) || !isOpen(row), 'A job that has ended never waits or runs again')
  assert(!mustNotRun(before) || mustNotRun(row), 'A cancelled job or a duplicate stays one')
  assert(
    row.status !== 'cancelled' || before.status === 'waiting' || before.status === 'cancelled',
    'Only a job that waits is cancelled',
  )
  store(state, key, isHolder, row)
  const holder = !isHolder && isOpen(before) && !isOpen(row) ? holderOf(state, key)?.row : null
  if (holder?.otherCount) store(state, key, true, { ...holder, otherCount: holder.otherCount - 1 })
}

/** Removes the rows whose jobs and time windows have been over for a day. */
export function sweep(state: RowState, nowMs: number): void {
  if (nowMs - state.rowsSweptMs < SWEEP_INTERVAL_MS) return
  state.rowsSweptMs = nowMs
  state.rows.rewrite((row) => {
    const isExpired =
      Math.max(row.changedMs, row.dueMs, row.isOwn ? row.untilMs : 0) + DAY_MS <= nowMs
    return isExpired && isOver(row) && row.otherCount === 0 ? null : row
  })
}

/**
 * Call it before a command, and the returned function after it. That evicts rows that deduplicate
 * nothing, until a class that is too large is a twentieth below its limit. Other rows stay, so a class
 * can remain too large. It is then searched again only with each sweep.
 */
export function watchLimits(state: RowState): () => void {
  const { rows, rowsSweptMs } = state
  const excessOf = ([rowsMax, matches]: (typeof LIMITS)[number]): number =>
    rows.size <= rowsMax ? 0 : rows.count(matches) - rowsMax
  const wasTooLarge = LIMITS.map((limit) => excessOf(limit) > 0)
  return () => {
    for (const [at, limit] of LIMITS.entries()) {
      if (excessOf(limit) <= 0 || (wasTooLarge[at] && state.rowsSweptMs === rowsSweptMs)) continue
      const [rowsMax, matches] = limit
      let excess = excessOf(limit) + rowsMax / 20
      rows.rewrite((row) => {
        const isNeeded = row.otherCount > 0 || (row.isOwn && row.untilMs > state.sweptMs)
        if (excess === 0 || isNeeded || !matches(row)) return row
        excess -= 1
        return null
      })
    }
  }
}

/** True if the id's row may not be that of its only job, so that `cancel` must scan. */
export function mayLackRow(state: Readonly<RowState>, id: string): boolean {
  const { dedupEntries, hasForgottenJobs } = state
  if (dedupEntries.has(id) || dedupEntries.has(SCHEDULE_PREFIX + id)) return true
  const found = rowOfId(state, id)
  if (found === null) return hasForgottenJobs || isGeneratedId(id)
  return found.row.otherCount > 0 || (!found.row.isOwn && isGeneratedId(id))
}

export function placeOf({ dueMs }: JobRef): Row['place'] {
  return dueMs > 0 ? 'delayed' : 'waiting'
}

export function isRetriedLetter(id: string, { key }: DedupClaim): boolean {
  return key !== id && key.startsWith('letter ')
}

function excludes(holder: Row, { fromMs, untilMs, attempts }: Row): boolean {
  const isHeld = holder.holdsId && holder.status === 'waiting' && attempts === 0
  return (isHeld || fromMs < holder.untilMs) && holder.fromMs < untilMs
}

/** A retried dead letter takes over the row of its id, with its time window. */
function admitLetter(state: RowState, id: string, row: Row): FoundRow {
  const holder = holderOf(state, id)?.row ?? null
  const { fromMs = 0, untilMs = 0, holdsId = false, isOwn = false } = holder ?? {}
  const isNewest = holder === null || !isOpen(holder)
  return insert(state, id, holder, { ...row, fromMs, untilMs, holdsId, isOwn }, isNewest)
}

function insert(
  state: RowState,
  key: string,
  holder: Row | null,
  row: Row,
  isNewest: boolean,
): FoundRow {
  if (holder === null) return store(state, key, true, row)
  const [newest, other] = isNewest ? [row, holder] : [holder, row]
  const otherCount = holder.otherCount + Number(isOpen(other))
  const asHolder = store(state, key, true, { ...newest, otherCount })
  const asOther = store(state, key, false, other)
  return isNewest ? asHolder : asOther
}

function store({ rows }: RowState, key: string, isHolder: boolean, given: Row): FoundRow {
  const row = isHolder ? given : { ...given, isOwn: false, otherCount: 0 }
  assert(!isHolder || row.status !== 'duplicate', 'A duplicate never holds an id')
  assert(
    mustNotRun(row) || (row.status === 'waiting') === (row.place !== 'none'),
    'A job is in a list exactly while it waits',
  )
  rows.set(`${isHolder ? '' : row.token} ${key}`, row)
  return { key, isHolder, row }
}

function newRow(job: SeenJob, claim: DedupClaim): Row {
  const { key, token, fromMs, untilMs } = claim
  const isOwn = key === job.id
  return {
    status: 'waiting',
    place: placeOf(job),
    isOwn,
    token,
    fromMs,
    untilMs,
    holdsId: holdsIdWhileWaiting(claim),
    freesId: isOwn,
    dueMs: job.dueMs,
    changedMs: fromMs,
    attempts: job.attempts ?? 0,
    delivery: 0,
    otherCount: 0,
  }
}
