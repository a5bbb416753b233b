/**
 * Inspects and administers one queue, for the library, the CLI and the console. Reading creates no
 * topic. Every method may throw QueueError or an error of the Kafka client.
 *
 * The queue's "shared state" is a replicated state machine on a topic (state/machine.ts). It holds
 * the pause flag, the schedules, the cancellations and the deduplication keys.
 */
import { assert } from '#foundation/base'
import { nullOnError, withRetries } from '#client'
import type { ClusterClient } from '#client'
import type { HistoryEntry, JobStatus, Timing as TimingOptions } from '../api.ts'
import {
  checkArgument,
  checkOptions,
  invalidArgumentError,
  SCHEDULE_NAME,
  SCHEDULE_TIMING_OPTIONS,
} from '../arguments.ts'
import { QueueError } from '../errors.ts'
import { SerialBatcher } from '../state/batcher.ts'
import { isEmptied } from '../state/emptying.ts'
import { SCHEDULES_MAX } from '../state/machine.ts'
import type { JobRef, Timing } from '../state/machine.ts'
import { entryWithoutRow, findWithoutRow } from '../state/migration.ts'
import { awaitsLastRun, isDiscarded, mayLackRow, rowOfId, rowOfJob } from '../state/rows.ts'
import type { RowState } from '../state/rows.ts'
import { SharedState } from '../state/shared-state.ts'
import { dueTimeAfter } from '../state/timing.ts'
import { countBacklog, readJobs } from '../storage/backlog.ts'
import type { Backlog, JobState, StoredJob } from '../storage/backlog.ts'
import { countDeadLetters, readDeadLetters } from '../storage/dead-letters.ts'
import { JobHistory } from '../storage/history.ts'
import { hasGeneratedForm, isGeneratedId, newScheduledJob } from '../storage/job-record.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { JobStore } from '../storage/job-store.ts'
import type { QueueLayout } from '../storage/layout.ts'
import { readSizeLimits } from '../storage/setup.ts'
import { cancelAll, checkMayCancelAll, countUnstarted } from './cancel-all.ts'
import { awaitWorkerRegistration, Canceller, findUnacquiredRanges, needsScan } from './cancel.ts'
import { countJobs, withoutMarked } from './counts.ts'
import { searchList } from './find-job.ts'
import type { FoundJobs } from './find-job.ts'
import { checkQueueExists } from './queues.ts'
import { EarlyRun, isChosen } from './run-now.ts'
import type { JobChoice } from './run-now.ts'

interface CancelledBatch {
  readonly cancelled: Set<string>
  /** For the other ids. */
  readonly failure: Error | null
}

/** A field is null if it could not be read. Cancelled jobs and duplicates are not counted. */
export interface QueueStatus {
  /** The number of jobs that are waiting for a worker or running. */
  readonly waiting: number | null
  /** The number of jobs that are not due yet, including those in backoff before a retry. */
  readonly delayed: number | null
  readonly dead: number | null
  readonly isPaused: boolean | null
  readonly scheduleCount: number | null
}

export type ScheduleEntry = Timing & {
  readonly name: string
  readonly value: Buffer
  readonly overlap: boolean
  readonly nextDueMs: number | null
  readonly lastDueMs: number | null
}

/**
 * The size limit of a schedule's job value. It is low because every worker keeps all schedules in
 * memory.
 */
const SCHEDULE_BYTES_MAX = 16 * 1024

export class QueueAdmin {
  readonly #client: ClusterClient
  readonly #layout: QueueLayout
  readonly #sharedState: SharedState
  readonly #history: JobHistory
  readonly #savesMemory: boolean
  /** Apart, so that a job with a row does not start while a scan looks for another. */
  readonly #cancellations: Record<'byRow' | 'byScan', SerialBatcher<string, CancelledBatch>>
  readonly #emptyings: SerialBatcher<null, number>
  readonly #earlyRuns: SerialBatcher<JobChoice, JobRecord[]>

  /**
   * Sends no request. Once a method has loaded the shared state, that state is kept up to date
   * until {@link close}.
   *
   * @param savesMemory lists and `get` read only a part of the state, which can take seconds each time
   * @param hasCustomClock true for a queue with the option `now`
   */
  constructor(
    client: ClusterClient,
    layout: QueueLayout,
    sharedState = new SharedState(client, layout),
    savesMemory = false,
    hasCustomClock = false,
  ) {
    this.#savesMemory = savesMemory
    this.#client = client
    this.#layout = layout
    this.#sharedState = sharedState
    this.#history = new JobHistory(client, layout)
    const cancel = (ids: readonly string[]) => this.#cancel(new Set(ids))
    this.#cancellations = {
      byRow: new SerialBatcher(client.io.clock, cancel),
      byScan: new SerialBatcher(client.io.clock, cancel),
    }
    this.#emptyings = new SerialBatcher(client.io.clock, async () => {
      await checkQueueExists(client, layout)
      await this.readSharedState()
      return cancelAll(client, sharedState)
    })
    this.#earlyRuns = new SerialBatcher(client.io.clock, async (choices) => {
      await this.readSharedState()
      return new EarlyRun(client, sharedState, hasCustomClock).run(choices)
    })
  }

  /**
   * @param onError called for each field that cannot be read. That field is then null. Without this
   *   callback, the error is thrown
   */
  async status(onError?: (error: Error) => void): Promise<QueueStatus> {
    const [client, layout] = [this.#client, this.#layout]
    const orNull = <T>(read: () => Promise<T>): Promise<T | null> =>
      withRetries(client, read).catch((error: Error) => {
        if (onError === undefined) throw error
        onError(error)
        return null
      })
    const [waiting, delayed, dead, summary] = await Promise.all([
      nullOnError(countBacklog(client, layout, 'waiting'), onError),
      nullOnError(countBacklog(client, layout, 'delayed'), onError),
      nullOnError(countDeadLetters(client, layout), onError),
      orNull(() => this.#sharedState.summary()),
    ])
    const shared = this.#sharedState
    const counts = await orNull(async () =>
      countJobs(client, shared, summary, {
        waiting: await withoutMarked(client, shared, summary, 'waiting', waiting),
        delayed: await withoutMarked(client, shared, summary, 'delayed', delayed),
      }),
    )
    return {
      ...(counts ?? { waiting: null, delayed: null }),
      dead: dead?.count ?? null,
      isPaused: summary?.isPaused ?? null,
      scheduleCount: summary?.scheduleCount ?? null,
    }
  }

  /**
   * Waiting jobs come oldest first in each partition, and delayed ones roughly in order of their
   * due time.
   */
  async *jobs(jobState: JobState): AsyncGenerator<StoredJob> {
    for (const partition of await this.jobsByPartition(jobState)) yield* partition
  }

  /** As {@link jobs}, for a caller that needs only the start of each partition. */
  async jobsByPartition(jobState: JobState): Promise<Array<AsyncGenerator<StoredJob>>> {
    const state = await this.#view()
    const ranges = await findUnacquiredRanges(
      this.#client,
      { layout: this.#layout, current: state },
      jobState,
      false,
    )
    return ranges.map((range) => this.#jobsIn(range, state))
  }

  async *#jobsIn(range: Backlog, known: Readonly<RowState> | null): AsyncGenerator<StoredJob> {
    for await (const page of readJobs(this.#client, [range])) {
      const state = this.#sharedState.current ?? known
      yield* page.filter(
        ({ job }) => state === null || !(isDiscarded(state, job) || isEmptied(state, job)),
      )
    }
  }

  /** Null if no job with this id has a row. Throws UNSUITABLE if the job may exist without one. */
  async get(id: string): Promise<JobStatus | null> {
    const read = async () => (await this.#view(id)) ?? (await this.readSharedState())
    const refusal = (reason: string) =>
      new QueueError(
        'UNSUITABLE',
        `Cannot get job ${id} of queue '${this.#layout.name}': ${reason}`,
      )
    let state = await read()
    if (state !== null && entryWithoutRow(state, id) !== null) {
      const stored = await findWithoutRow(this.#sharedState, state, id)
      // A worker may have given it a row during the search.
      state = await read()
      if (state !== null && entryWithoutRow(state, id) !== null) {
        if (stored !== null) return statusOf(stored)
        throw refusal("it has left the queue's lists in an earlier format, which records no more")
      }
    }
    const found = state && rowOfId(state, id)
    if (found === null && hasGeneratedForm(id))
      throw refusal(
        'the queue keeps no state for a generated id. Give the job an id of your own: add(value, { id })',
      )
    if (found === null) return null
    const { status, place, attempts, dueMs, changedMs: sinceMs } = found.row
    assert(status !== 'duplicate', 'A duplicate never holds an id')
    const isDelayed = status === 'waiting' && place === 'delayed'
    return {
      id,
      state: isDelayed ? 'delayed' : status,
      attempts,
      sinceMs,
      dueMs: isDelayed ? dueMs : null,
    }
  }

  /** Null if the queue keeps no history. */
  history(id: string, signal?: AbortSignal): Promise<HistoryEntry[] | null> {
    return withRetries(this.#client, () => this.#history.read(id, signal))
  }

  /** For people: the job's state, other jobs with its id, and the history. `notes` say what is missing. */
  async describeJob(id: string, signal?: AbortSignal) {
    const notes: string[] = []
    const history = await nullOnError(
      this.history(id, signal),
      ({ message }) => void notes.push(message),
    )
    if (history === null && notes.length === 0)
      notes.push('The queue keeps no history: see the option keepHistoryMs')
    const status = await this.get(id).catch((error: unknown) => {
      if (!(error instanceof QueueError) || error.code !== 'UNSUITABLE') throw error
      // A job with a generated id has no row, and is searched in the lists.
      if (!hasGeneratedForm(id)) notes.push(error.message)
      return null
    })
    const found: FoundJobs = { status, others: { waiting: 0, delayed: 0, dead: 0 } }
    await nullOnError(this.#searchLists(found, id, signal), (it) => void notes.push(it.message))
    return { ...found, history: history ?? [], notes }
  }

  async #searchLists(found: FoundJobs, id: string, signal?: AbortSignal): Promise<void> {
    const state = await this.#view(id)
    const sought = { id, token: (state && rowOfId(state, id))?.row.token }
    // This order finds a job that moves during the search.
    if (state === null ? isGeneratedId(id) : mayLackRow(state, id)) {
      for (const list of ['delayed', 'waiting'] as const)
        await searchList(found, sought, list, this.jobs(list), signal)
    }
    await searchList(found, sought, 'dead', readDeadLetters(this.#client, this.#layout), signal)
  }

  /** For a job whose claim is recorded. */
  async isDuplicate(job: JobRef): Promise<boolean> {
    await this.#sharedState.load()
    const state = this.#sharedState.current
    const found = state && rowOfJob(state, job)
    return found === null
      ? state !== null && isDiscarded(state, job)
      : found.row.status === 'duplicate'
  }

  /** Resolves with true if the job was waiting or delayed, and will not start. */
  async cancel(id: string): Promise<boolean> {
    const mayScan = needsScan(this.#sharedState, id)
    const { cancelled, failure } = await this.#cancellations[mayScan ? 'byScan' : 'byRow'].add(id)
    // Of several calls with one id, only the first has cancelled the job.
    if (cancelled.delete(id)) return true
    if (failure !== null) throw failure
    return false
  }

  /** As {@link cancel}, but of several jobs with this id only the one whose claim has this token. */
  async cancelOne(id: string, token: number | null): Promise<boolean> {
    const { cancelled, failure } = await this.#cancel(new Set([id]), token)
    if (failure !== null && !cancelled.has(id)) throw failure
    return cancelled.has(id)
  }

  async #cancel(ids: ReadonlySet<string>, token?: number | null): Promise<CancelledBatch> {
    await this.readSharedState()
    const canceller = new Canceller(this.#client, this.#sharedState, token)
    const failure = await canceller.cancel(ids).then(
      () => null,
      (error: Error) => error,
    )
    const { cancelled } = canceller
    const addToHistory = async (): Promise<void> => {
      if (cancelled.size === 0 || !(await this.#history.exists())) return
      await Promise.all(
        Array.from(cancelled, (id) => this.#history.write(id, { outcome: 'cancelled' })),
      )
    }
    // The jobs are cancelled, also if this caller may not write the history.
    await nullOnError(addToHistory(), () => {})
    return { cancelled, failure }
  }

  /** Resolves with true if the job was delayed, and is due now. See {@link JobChoice} for `token`. */
  async runNow(id: string, token?: number | null): Promise<boolean> {
    const choice = { id, token }
    return (await this.#earlyRuns.add(choice)).some((job) => isChosen(job, choice))
  }

  /** Cancels all waiting and delayed jobs, and resolves with their number. */
  cancelAll(): Promise<number> {
    return this.#emptyings.add(null)
  }

  /** Makes the checks of {@link cancelAll}, and counts what it would cancel. */
  async previewCancelAll(): Promise<number> {
    await this.readSharedState()
    await checkMayCancelAll(this.#client, this.#sharedState)
    return withRetries(this.#client, () => countUnstarted(this.#client, this.#sharedState))
  }

  /** Pauses the queue. Once the promise resolves, no worker starts another job. */
  async pause(): Promise<void> {
    await checkQueueExists(this.#client, this.#layout)
    await this.#sharedState.commit('setPaused', { isPaused: true })
    await awaitWorkerRegistration(
      this.#client,
      this.#sharedState,
      `pause all workers of queue '${this.#layout.name}'`,
    )
  }

  async resume(): Promise<void> {
    if (await this.isPaused()) await this.#sharedState.commit('setPaused', { isPaused: false })
  }

  async isPaused(): Promise<boolean> {
    return (await this.readSharedState())?.isPaused ?? false
  }

  /** Sorted by name. */
  async schedules(): Promise<ScheduleEntry[]> {
    const schedules = Array.from(
      ((await this.#view()) ?? (await this.readSharedState()))?.schedules ?? [],
      ([name, schedule]) => {
        const { timing, value, nextDueMs, lastDueMs, overlap = true } = schedule
        return {
          name,
          ...timing,
          overlap,
          value: Buffer.from(value, 'base64'),
          nextDueMs,
          lastDueMs,
        }
      },
    )
    return schedules.sort((one, other) => (one.name < other.name ? -1 : 1))
  }

  /** Creates the schedule, or changes it. */
  async schedule(name: string, options: TimingOptions, value: Buffer): Promise<void> {
    const action = `schedule jobs in queue '${this.#layout.name}'`
    checkArgument(action, 'name', name, SCHEDULE_NAME)
    const { timing, nextDueMs } = checkTiming(action, options, this.#client.io.clock.wallMs())
    if (value.length > SCHEDULE_BYTES_MAX) {
      const message = `Cannot ${action} with a value of ${value.length} bytes: allowed are ${SCHEDULE_BYTES_MAX}`
      throw new QueueError('TOO_LARGE', message)
    }
    await checkQueueExists(this.#client, this.#layout)
    const { overlap = true } = options
    if (!overlap) {
      await this.#sharedState.load()
      await this.#sharedState.needRows(`${action} without overlap`)
    }
    const schedule = { name, timing, overlap, nextDueMs, value: value.toString('base64') }
    if (await this.#sharedState.commit('setSchedule', schedule)) return
    throw new QueueError('TOO_LARGE', `Cannot ${action}: it has ${SCHEDULES_MAX} schedules already`)
  }

  /** Resolves with false if there is no such schedule. The jobs that it has added stay. */
  async removeSchedule(name: string): Promise<boolean> {
    if (!(await this.readSharedState())?.schedules.has(name)) return false
    return this.#sharedState.commit('removeSchedule', { name })
  }

  /** Adds a job of the schedule, and returns its id. Null if that would overlap with the last one. */
  async runSchedule(name: string): Promise<string | null> {
    const [client, layout] = [this.#client, this.#layout]
    const state = await this.readSharedState()
    const schedule = state?.schedules.get(name)
    if (state === null || schedule === undefined) {
      throw invalidArgumentError(
        `Cannot run schedule '${name}': queue '${layout.name}' has no such schedule`,
      )
    }
    if (awaitsLastRun(state, schedule)) return null
    const { entropy, clock } = client.io
    const job = newScheduledJob(
      entropy,
      name,
      clock.wallMs(),
      Buffer.from(schedule.value, 'base64'),
    )
    const limits = await withRetries(client, () => readSizeLimits(client, layout))
    await new JobStore(client, layout, limits).add(job)
    await this.#sharedState.recordDedupKey(job)
    // Otherwise a duplicate is one of the same millisecond, whose job has this id.
    return schedule.overlap === false && (await this.isDuplicate(job)) ? null : job.id
  }

  /** Leaves the client open. */
  close(): Promise<void> {
    return this.#sharedState.close()
  }

  /** Null if the state is hidden, and perhaps if there is none. */
  async #view(id?: string): Promise<Readonly<RowState> | null> {
    if (this.#savesMemory) return withRetries(this.#client, () => this.#sharedState.readPart(id))
    await this.#refreshSharedState()
    return this.#sharedState.current
  }

  #refreshSharedState(): Promise<boolean> {
    return withRetries(this.#client, () => this.#sharedState.refresh())
  }

  /** Refreshes and returns the shared state; null if it has not been created yet. */
  async readSharedState(): Promise<Readonly<RowState> | null> {
    if (await this.#refreshSharedState()) return this.#sharedState.current
    const { name, state } = this.#layout
    const message = `Cannot read the shared state of queue '${name}': that needs READ, WRITE, DELETE and DESCRIBE_CONFIGS on the topics '${state}' and '${state}.meta'`
    throw new QueueError('NOT_ALLOWED', message)
  }
}

function statusOf({ job: { id, attempts, dueMs }, timestampMs: sinceMs }: StoredJob): JobStatus {
  return { id, state: dueMs > 0 ? 'delayed' : 'waiting', attempts, sinceMs, dueMs: dueMs || null }
}

function checkTiming(action: string, options: TimingOptions, nowMs: number) {
  checkOptions(action, options, SCHEDULE_TIMING_OPTIONS)
  const { cron, timeZone, everyMs } = options
  let timing: Timing
  if (cron !== undefined && everyMs === undefined) {
    timing = { cron, timeZone: timeZone ?? 'UTC', everyMs: null }
  } else if (everyMs !== undefined && cron === undefined && timeZone === undefined) {
    timing = { cron: null, timeZone: null, everyMs }
  } else
    throw invalidArgumentError(
      `Cannot ${action}: expected either cron (with an optional timeZone) or everyMs`,
    )
  let nextDueMs: number | null
  try {
    nextDueMs = dueTimeAfter(timing, nowMs)
  } catch (error) {
    throw invalidArgumentError(`Cannot ${action} at '${cron}': ${(error as Error).message}`, error)
  }
  if (nextDueMs === null)
    throw invalidArgumentError(
      `Cannot ${action} at '${cron}': the cron expression matches no future time`,
    )
  return { timing, nextDueMs }
}
