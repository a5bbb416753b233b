/**
 * The replicated state machine that all clients of a queue share, for deduplication, cancellation,
 * pausing, schedules and the dead-letter lock. It is deterministic: every client applies the same
 * commands in the same order. ../README.md says how the features use them.
 * This file has the commands that need no row, and row-machine.ts adds the rest. Logs hold these
 * commands, so their effects must not change. stored.ts has their stored form.
 */
import { crc32c, present } from '#foundation/base'
import type { DedupClaim, JobRecord } from '../storage/job-record.ts'
import { Positions } from './stored.ts'
import type { Position } from './stored.ts'

/**
 * Identifies a job. A job is written as a new record (a copy) at each retry or move. All its copies
 * have the same id and `claim`, which is a deduplication key with a time window.
 */
export type JobRef = Pick<JobRecord, 'id' | 'claim' | 'dueMs'>

/** Includes a CRC of the value, because another producer may reuse the id for a new job. */
type FinishedJob = JobRef & { readonly valueCrc: number }

/** What a worker does with a delivered job. `requeue` does not run it. */
export type Verdict = 'run' | 'drop' | 'requeue'

/** A worker's request to start these jobs. Its result has a verdict for each. */
export interface StartCommand<Job = JobRef> {
  readonly jobs: readonly Job[]
  /** How far the worker has acquired records. */
  readonly positions: readonly Position[]
  readonly nowMs: number
}

export type Timing =
  | { readonly cron: string; readonly timeZone: string; readonly everyMs: null }
  | { readonly cron: null; readonly timeZone: null; readonly everyMs: number }

/**
 * An entry of the deduplication table: the first job with a key. Later jobs with that key within
 * its time window are duplicates.
 */
export interface DedupEntry extends Omit<DedupClaim, 'key'> {
  /**
   * When this entry expires. Null until the job has started, because a duplicate may wait in the
   * queue as long as the job itself.
   */
  forgetMs: number | null
}

/** A job that must not start, because it is cancelled or a duplicate. */
interface DiscardedJob {
  /**
   * - `cancelling`: the caller of `cancel` has yet to find out whether the job has started.
   * - `waiting`: the job is still in a topic.
   * - `dropped`: a worker has received and skipped it.
   */
  readonly status: 'cancelling' | 'waiting' | 'dropped'
  readonly dueMs: number
  /** When this entry expires. If null, the entry is kept until a worker has dropped the job. */
  readonly forgetMs: number | null
}

export interface StoredSchedule {
  readonly timing: Timing
  /** In base64. */
  value: string
  /** Null if the timing has no more due times. */
  nextDueMs: number | null
  lastDueMs: number | null
  /** True once a worker has reserved the right to add the job for `nextDueMs`. */
  isReserved: boolean
  /** The log offset of the command that set `timing`. */
  readonly timingVersion: number
  /** The log offset of the last change to `nextDueMs` or `isReserved`. */
  version: number
  /** Version 1 stores neither. */
  overlap?: boolean
  lastRunId?: string
}

export interface QueueState {
  /** The deduplication table: the first job for each deduplication key, by that key. */
  readonly dedupEntries: Map<string, DedupEntry>
  /** The jobs that must not start, by {@link discardKey} or {@link finishedKey}. */
  readonly discards: Map<string, DiscardedJob>
  readonly positions: Positions
  readonly schedules: Map<string, StoredSchedule>
  /** The share group members that have acknowledged `checksAllJobs` with `register`, oldest first. */
  readonly members: Set<string>
  /**
   * If true, workers must request permission (commit a `start` command) before starting any job, not
   * only a deduplicated one. Set by the first pause or cancellation, and never reset.
   */
  checksAllJobs: boolean
  isPaused: boolean
  /** The offset of the last change to a schedule or to `isPaused`. */
  schedulesVersion: number
  /**
   * The dead-letter lock: the client that is retrying or deleting dead letters, and the offset of
   * the lock's last renewal.
   */
  deadLetterLock: { readonly owner: string; readonly version: number } | null
  /** When expired entries were last removed from `dedupEntries` and `discards`. */
  sweptMs: number
  /** How many keys were evicted early, because there were too many. */
  evictedCount: number
}

/** The limit on tracked deduplication keys. That many take about 200 MB in each worker. */
export const DEDUP_KEYS_MAX = 1_000_000
export const SCHEDULES_MAX = 10_000
/**
 * The limit on `members`. A share group has at most 1,000 members, and one that is evicted from the
 * set commits `register` again.
 */
const MEMBERS_MAX = 2_000
const SWEEP_INTERVAL_MS = 600_000
/** A crash may have duplicated a discarded job, so its entry is kept after one copy was dropped. */
const DISCARD_RETENTION_MS = 86_400_000

export function initialState(): QueueState {
  return {
    dedupEntries: new Map(),
    discards: new Map(),
    positions: new Positions(),
    schedules: new Map(),
    members: new Set(),
    checksAllJobs: false,
    isPaused: false,
    schedulesVersion: -1,
    deadLetterLock: null,
    sweptMs: 0,
    evictedCount: 0,
  }
}

/**
 * The state machine's commands, by type. Each must tolerate being applied twice, because a
 * caller retries a commit whose response was lost.
 */
export const COMMANDS = {
  /**
   * Marks a job as finished whose handler succeeded after its acquisition lock had expired, so that
   * other workers drop the redelivered copies.
   */
  finish(state: QueueState, { job, nowMs }: { job: FinishedJob; nowMs: number }): void {
    const forgetMs = nowMs + DISCARD_RETENTION_MS
    state.discards.set(finishedKey(job), { status: 'dropped', dueMs: 0, forgetMs })
    removeExpiredEntries(state, nowMs)
  },

  /** Makes workers request permission for every job: see {@link QueueState.checksAllJobs}. */
  checkAllJobs(state: QueueState): void {
    state.checksAllJobs = true
  },

  /**
   * Records that these share group members commit `start` before every job from now on. `positions`
   * covers the jobs that they started without doing so.
   */
  register(
    state: QueueState,
    { members, positions }: { members: readonly string[]; positions: readonly Position[] },
  ) {
    state.positions.advance(positions)
    for (const member of members) state.members.add(member)
    for (const member of state.members) {
      if (state.members.size <= MEMBERS_MAX) break
      state.members.delete(member)
    }
  },

  advance(state: QueueState, { positions }: { positions: readonly Position[] }): void {
    state.positions.advance(positions)
  },

  /** These two are messages to other programs, and leave the state as it is. */
  publishSummary(_state: QueueState, _command: { summary: object }): void {},
  requestEarlyMoves(
    _state: QueueState,
    _command: { earlyMoves: object; dueNow?: string[] },
  ): void {},

  setPaused(state: QueueState, { isPaused }: { isPaused: boolean }, offset: number): void {
    state.isPaused = isPaused
    state.checksAllJobs ||= isPaused
    state.schedulesVersion = offset
  },

  /** Phase one of a cancellation: prevents the job's copies from starting. */
  beginCancel(state: QueueState, { jobs, nowMs }: { jobs: readonly JobRef[]; nowMs: number }) {
    for (const job of jobs) {
      if (state.discards.has(discardKey(job))) continue
      const forgetMs = nowMs + DISCARD_RETENTION_MS
      state.discards.set(discardKey(job), { status: 'cancelling', dueMs: job.dueMs, forgetMs })
    }
  },

  /**
   * Phase two of a cancellation. `isWaiting` is true if the caller found that no copy has started.
   * Returns whether the job is cancelled. If so, its duplicates are too, so that none runs instead.
   */
  endCancel(
    state: QueueState,
    command: { jobs: readonly JobRef[]; duplicates: readonly JobRef[]; isWaiting: boolean },
  ): boolean {
    const { jobs, duplicates, isWaiting } = command
    const statuses = jobs.map((job) => state.discards.get(discardKey(job))?.status)
    const isCancelled = statuses.some((it) => (it === 'cancelling' ? isWaiting : it !== undefined))
    if (isCancelled) for (const job of [...jobs, ...duplicates]) cancel(state, job)
    else for (const job of jobs) state.discards.delete(discardKey(job))
    return isCancelled
  },

  /**
   * Returns false if there are too many schedules. An unchanged timing keeps its next due time,
   * even a missed one.
   */
  setSchedule(
    state: QueueState,
    command: { name: string; timing: Timing; value: string; nextDueMs: number },
    offset: number,
  ): boolean {
    const { name, timing, value, nextDueMs } = command
    const existing = state.schedules.get(name)
    if (existing === undefined && state.schedules.size >= SCHEDULES_MAX) return false
    if (existing !== undefined && isSameTiming(existing.timing, timing)) {
      existing.value = value
      return true
    }
    const lastDueMs = existing?.lastDueMs ?? null
    const versions = { timingVersion: offset, version: offset }
    state.schedules.set(name, {
      timing,
      value,
      nextDueMs,
      lastDueMs,
      isReserved: false,
      ...versions,
    })
    state.schedulesVersion = offset
    return true
  },

  removeSchedule(state: QueueState, { name }: { name: string }, offset: number): boolean {
    state.schedulesVersion = offset
    return state.schedules.delete(name)
  },

  /**
   * A compare-and-set on `version`. Returns true to the one worker that may add the job for this
   * due time.
   */
  reserveDueTime(
    state: QueueState,
    { name, version, dueMs }: { name: string; version: number; dueMs: number },
    offset: number,
  ): boolean {
    const schedule = state.schedules.get(name)
    if (schedule?.version !== version || state.isPaused) return false
    schedule.nextDueMs = dueMs
    schedule.isReserved = true
    schedule.version = state.schedulesVersion = offset
    return true
  },

  /** Advances a schedule to its next due time, after the job for `dueMs` has been written. */
  advanceSchedule(
    state: QueueState,
    command: {
      name: string
      timingVersion: number
      job: JobRef
      dueMs: number
      nextDueMs: number | null
    },
    offset: number,
  ): void {
    const { name, timingVersion, dueMs, nextDueMs } = command
    const schedule = state.schedules.get(name)
    if (schedule?.timingVersion !== timingVersion || schedule.nextDueMs !== dueMs) return
    schedule.lastDueMs = dueMs
    schedule.nextDueMs = nextDueMs
    schedule.isReserved = false
    schedule.version = state.schedulesVersion = offset
  },

  /**
   * Tries to acquire the dead-letter lock, and returns true on success. `command.version` is the
   * version of an expired lock to take over, or null.
   */
  lockDeadLetters(
    state: QueueState,
    command: { owner: string; version: number | null },
    offset: number,
  ) {
    const { deadLetterLock: lock } = state
    const isFree = lock === null || lock.owner === command.owner || lock.version === command.version
    if (isFree) state.deadLetterLock = { owner: command.owner, version: offset }
    return isFree
  },

  renewDeadLetterLock(state: QueueState, { owner }: { owner: string }, offset: number): boolean {
    if (state.deadLetterLock?.owner !== owner) return false
    state.deadLetterLock = { owner, version: offset }
    return true
  },

  unlockDeadLetters(state: QueueState, { owner }: { owner: string }): void {
    if (state.deadLetterLock?.owner === owner) state.deadLetterLock = null
  },
}

type CommandType = keyof typeof COMMANDS
export type CommandFields<Type extends CommandType> = Parameters<(typeof COMMANDS)[Type]>[1]

/** Strips the job's key, value and headers. */
export function toJobRef({ id, claim, dueMs }: JobRef): JobRef {
  return { id, claim, dueMs }
}

/** True if the job is cancelled or a duplicate, so that a worker will drop it. */
export function isDiscarded(state: Readonly<QueueState>, job: JobRef): boolean {
  const status = state.discards.get(discardKey(job))?.status
  return status === 'waiting' || status === 'dropped' || isDuplicate(state, job)
}

export function toFinishedJobRef(job: JobRecord): FinishedJob {
  return { ...toJobRef(job), valueCrc: job.value === null ? -1 : crc32c(job.value) }
}

export function isFinished(state: Readonly<QueueState>, job: JobRecord): boolean {
  return state.discards.has(finishedKey(toFinishedJobRef(job)))
}

/**
 * The key of a finished job in `discards`. It includes the value's CRC, because {@link discardKey}
 * alone would also match a later job for which another producer reuses the id.
 */
function finishedKey(job: FinishedJob): string {
  return `finished ${job.valueCrc} ${discardKey(job)}`
}

export function discardKey({ id, claim }: JobRef): string {
  return `${claim?.token ?? ''} ${id}`
}

export function isDuplicate({ dedupEntries }: Readonly<QueueState>, { claim }: JobRef): boolean {
  const entry = claim === null ? undefined : dedupEntries.get(claim.key)
  if (claim === null || entry === undefined || entry.token === claim.token) return false
  return claim.fromMs < entry.untilMs && entry.fromMs < claim.untilMs
}

/**
 * Records a job's deduplication key, or marks the job as a duplicate if an earlier job has that key
 * and an overlapping time window. Idempotent, because both the producer and the workers record it.
 */
export function claim(state: QueueState, job: JobRef): void {
  if (job.claim === null || state.discards.has(discardKey(job))) return
  const { key, token, fromMs, untilMs } = job.claim
  if (isDuplicate(state, job)) {
    const forgetMs = Math.max(untilMs, job.dueMs) + DISCARD_RETENTION_MS
    state.discards.set(discardKey(job), { status: 'waiting', dueMs: job.dueMs, forgetMs })
  } else if (fromMs > (state.dedupEntries.get(key)?.fromMs ?? -Infinity)) {
    // Delete first, so that the map's insertion order stays oldest first.
    state.dedupEntries.delete(key)
    state.dedupEntries.set(key, { token, fromMs, untilMs, forgetMs: null })
    if (state.dedupEntries.size > DEDUP_KEYS_MAX) evictOldestDedupEntries(state)
  }
}

/** Decides whether a worker may start the job, and records the outcome. */
export function decideVerdict(state: QueueState, job: JobRef, nowMs: number): Verdict {
  claim(state, job)
  if (state.discards.has(discardKey(job))) {
    // Complete the cancellation, because the client may have died before it committed `endCancel`.
    cancel(state, job)
    const forgetMs = nowMs + DISCARD_RETENTION_MS
    state.discards.set(discardKey(job), { status: 'dropped', dueMs: 0, forgetMs })
    return 'drop'
  }
  const entry = dedupEntryOf(state, job)
  if (entry) entry.forgetMs ??= Math.max(nowMs, entry.fromMs) + entry.untilMs - entry.fromMs
  return 'run'
}

function cancel(state: QueueState, job: JobRef): void {
  if (state.discards.get(discardKey(job))?.status !== 'dropped') {
    state.discards.set(discardKey(job), { status: 'waiting', dueMs: job.dueMs, forgetMs: null })
  }
  const entry = dedupEntryOf(state, job)
  if (entry === null) return
  // A job id that the caller chose may be reused after a cancellation. The deduplication key of a
  // scheduled run or a retried dead letter stays in use.
  if (present(job.claim, 'A deduplicated job has a deduplication key').key === job.id)
    state.dedupEntries.delete(job.id)
  else entry.forgetMs ??= entry.untilMs + DISCARD_RETENTION_MS
}

/** The entry for the job's deduplication key, or null unless it belongs to this job. */
export function dedupEntryOf({ dedupEntries }: QueueState, { claim }: JobRef): DedupEntry | null {
  const entry = claim === null ? undefined : dedupEntries.get(claim.key)
  return entry !== undefined && entry.token === claim?.token ? entry : null
}

export function removeExpiredEntries(state: QueueState, nowMs: number): void {
  if (Math.abs(nowMs - state.sweptMs) < SWEEP_INTERVAL_MS) return
  state.sweptMs = nowMs
  for (const entries of [state.dedupEntries, state.discards]) {
    for (const [key, { forgetMs }] of entries) {
      if (forgetMs !== null && forgetMs <= nowMs) entries.delete(key)
    }
  }
  for (const [key, { status }] of state.discards) {
    if (state.discards.size <= DEDUP_KEYS_MAX) break
    if (status === 'dropped') state.discards.delete(key)
  }
}

/** Evicts 1 % at once, because iterating a Map from its start has to skip the deleted entries. */
function evictOldestDedupEntries(state: QueueState): void {
  for (const key of state.dedupEntries.keys()) {
    if (state.dedupEntries.size <= DEDUP_KEYS_MAX * 0.99) break
    state.dedupEntries.delete(key)
    state.evictedCount += 1
  }
}

function isSameTiming(one: Timing, other: Timing): boolean {
  return one.cron === other.cron && one.timeZone === other.timeZone && one.everyMs === other.everyMs
}
