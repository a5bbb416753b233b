/**
 * Inspects and administers one queue, for the library, the CLI and the console. Reading creates no
 * topic. Every method may throw QueueError or an error of the Kafka client.
 *
 * The queue's "shared state" is a replicated state machine on a topic (state/machine.ts). It holds
 * the pause flag, the schedules, the cancellations and the deduplication keys. A job has several
 * "copies" (records) if it was written again, for example when it became due and was promoted from
 * the topic of delayed jobs to the main topic.
 */
import { findGroup } from '../../client/admin/index.ts'
import { nullOnError, withRetries } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import type { Timing as TimingOptions } from '../api.ts'
import {
  checkArgument,
  checkOptions,
  invalidArgumentError,
  SCHEDULE_NAME,
  SCHEDULE_TIMING_OPTIONS,
} from '../arguments.ts'
import { QueueError } from '../errors.ts'
import { isDiscarded, toJobRef, SCHEDULES_MAX } from '../state/machine.ts'
import type { JobRef, QueueState, Timing } from '../state/machine.ts'
import { SharedState } from '../state/shared-state.ts'
import { dueTimeAfter } from '../state/timing.ts'
import { countBacklog, findBacklogs, readJobs } from '../storage/backlog.ts'
import type { Backlog, JobState, StoredJob } from '../storage/backlog.ts'
import { countDeadLetters } from '../storage/dead-letters.ts'
import type { QueueLayout } from '../storage/layout.ts'
import { checkQueueExists } from './queues.ts'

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
  readonly nextDueMs: number | null
  readonly lastDueMs: number | null
}

/**
 * The size limit of a schedule's job value. It is low because every worker keeps all schedules in
 * memory.
 */
const SCHEDULE_BYTES_MAX = 16 * 1024
/**
 * How long to wait until every worker has confirmed that it now checks the shared state before each
 * job (state/gate.ts). Longer than the session timeout, so that a dead worker leaves the group
 * first.
 */
const WORKER_REGISTRATION_TIMEOUT_MS = 60_000
const WORKER_REGISTRATION_POLL_MS = 250
/** How long a worker may take to commit a delayed job's offset after it has promoted the job. */
const PROMOTION_COMMIT_DELAY_MS = 1_000

export class QueueAdmin {
  readonly #client: ClusterClient
  readonly #layout: QueueLayout
  readonly #sharedState: SharedState

  /**
   * Sends no request. Once a method has loaded the shared state, that state is kept up to date
   * until {@link close}.
   */
  constructor(
    client: ClusterClient,
    layout: QueueLayout,
    sharedState = new SharedState(client, layout),
  ) {
    this.#client = client
    this.#layout = layout
    this.#sharedState = sharedState
  }

  /**
   * @param onError called for each field that cannot be read. That field is then null. Without this
   *   callback, the error is thrown
   */
  async status(onError?: (error: Error) => void): Promise<QueueStatus> {
    const [client, layout] = [this.#client, this.#layout]
    const [waiting, delayed, dead, isStateReadable] = await Promise.all([
      nullOnError(countBacklog(client, layout, 'waiting'), onError),
      nullOnError(countBacklog(client, layout, 'delayed'), onError),
      nullOnError(countDeadLetters(client, layout), onError),
      this.#refreshSharedState().catch((error: Error) => {
        if (onError === undefined) throw error
        onError(error)
        return false
      }),
    ])
    const state = this.#sharedState.current
    return {
      ...subtractDiscardedJobs(state, waiting, delayed, client.io.clock.wallMs()),
      dead: dead?.count ?? null,
      isPaused: isStateReadable ? (state?.isPaused ?? false) : null,
      scheduleCount: isStateReadable ? (state?.schedules.size ?? 0) : null,
    }
  }

  /**
   * Waiting jobs come oldest first in each partition, and delayed ones roughly in order of their
   * due time.
   */
  async *jobs(jobState: JobState): AsyncGenerator<StoredJob> {
    await this.#refreshSharedState()
    for await (const page of readJobs(
      this.#client,
      await this.#findUnacquiredRanges(jobState, false),
    )) {
      yield* page.filter(({ job }) => !this.#isDiscarded(job))
    }
  }

  /** Resolves with true if the job was waiting or delayed, and will not start. */
  async cancel(id: string): Promise<boolean> {
    await this.#readSharedState()
    const allCopies = await this.#findUnstartedCopies(id)
    const copies = allCopies.filter(({ job }) => !this.#isDiscarded(job))
    if (copies.length === 0) return false
    const jobs = copies.map(({ job }) => toJobRef(job))
    const duplicates = allCopies
      .filter((it) => !copies.includes(it))
      .map(({ job }) => toJobRef(job))
    // By default, workers check the shared state only before jobs with a deduplication key. The
    // command `askForAll` makes them check before every job, so they see the cancellation.
    const workersCheckEveryJob = this.#sharedState.current?.asksForAll
    if (!workersCheckEveryJob) await this.#sharedState.commit('askForAll', undefined)
    await this.#awaitWorkerRegistration(`cancel a job of queue '${this.#layout.name}'`)
    await this.#sharedState.commit('beginCancel', { jobs, nowMs: this.#client.io.clock.wallMs() })
    // From now on no worker starts a copy. Check whether one was started before that commit.
    const isWaiting = await this.#isStillWaiting(id, copies)
    return this.#sharedState.commit('endCancel', { jobs, duplicates, isWaiting })
  }

  /** Pauses the queue. Once the promise resolves, no worker starts another job. */
  async pause(): Promise<void> {
    await checkQueueExists(this.#client, this.#layout)
    await this.#sharedState.commit('setPaused', { isPaused: true })
    await this.#awaitWorkerRegistration(`pause all workers of queue '${this.#layout.name}'`)
  }

  async resume(): Promise<void> {
    if (await this.isPaused()) await this.#sharedState.commit('setPaused', { isPaused: false })
  }

  async isPaused(): Promise<boolean> {
    return (await this.#readSharedState())?.isPaused ?? false
  }

  /** Sorted by name. */
  async schedules(): Promise<ScheduleEntry[]> {
    const schedules = Array.from(
      (await this.#readSharedState())?.schedules ?? [],
      ([name, schedule]) => {
        const { timing, value, nextDueMs, lastDueMs } = schedule
        return { name, ...timing, value: Buffer.from(value, 'base64'), nextDueMs, lastDueMs }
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
    const schedule = { name, timing, nextDueMs, value: value.toString('base64') }
    if (await this.#sharedState.commit('setSchedule', schedule)) return
    throw new QueueError('TOO_LARGE', `Cannot ${action}: it has ${SCHEDULES_MAX} schedules already`)
  }

  /** Resolves with false if there is no such schedule. The jobs that it has added stay. */
  async removeSchedule(name: string): Promise<boolean> {
    if (!(await this.#readSharedState())?.schedules.has(name)) return false
    return this.#sharedState.commit('removeSchedule', { name })
  }

  /** Leaves the client open. */
  close(): Promise<void> {
    return this.#sharedState.close()
  }

  #refreshSharedState(): Promise<boolean> {
    return withRetries(this.#client, () => this.#sharedState.refresh())
  }

  /** Refreshes and returns the shared state; null if it has not been created yet. */
  async #readSharedState(): Promise<Readonly<QueueState> | null> {
    if (await this.#refreshSharedState()) return this.#sharedState.current
    const { name, state } = this.#layout
    const message = `Cannot read the shared state of queue '${name}': that needs READ, WRITE, DELETE and DESCRIBE_CONFIGS on the topics '${state}' and '${state}.meta'`
    throw new QueueError('NOT_ALLOWED', message)
  }

  #isDiscarded(job: JobRef): boolean {
    const state = this.#sharedState.current
    return state !== null && isDiscarded(state, job)
  }

  /**
   * The unconsumed offset range of each partition, without the jobs that workers have acquired.
   * `takenEnds` has, for each partition, the offset after the last acquired job.
   */
  async #findUnacquiredRanges(jobState: JobState, isExact = true): Promise<Backlog[]> {
    const backlogs = await findBacklogs(this.#client, this.#layout, jobState, isExact)
    const state = this.#sharedState.current
    return backlogs.map((it) => ({
      ...it,
      from: Math.max(it.from, state?.takenEnds.get(it.partitionLabel) ?? 0),
    }))
  }

  /** Searches the delayed jobs first, so that a job which becomes due meanwhile is not missed. */
  async #findUnstartedCopies(id: string): Promise<StoredJob[]> {
    const delayed = await this.#findCopies(id, await this.#findUnacquiredRanges('delayed'))
    return [
      ...delayed,
      ...(await this.#findCopies(id, await this.#findUnacquiredRanges('waiting'))),
    ]
  }

  async #isStillWaiting(id: string, copies: readonly StoredJob[]): Promise<boolean> {
    const hasCopy = ({ partitionLabel, from }: Backlog): boolean =>
      copies.some((it) => it.partitionLabel === partitionLabel && it.offset >= from)
    const [delayed, waiting] = [
      await this.#findUnacquiredRanges('delayed'),
      await this.#findUnacquiredRanges('waiting'),
    ]
    if (waiting.some(hasCopy)) return true
    // A delayed copy remains unconsumed until its promotion is complete, and a worker may already
    // have received the promoted copy. So search the delivered ranges for the job too.
    const deliveredRanges = waiting.map((it) => ({
      ...it,
      from: it.start,
      to: Math.min(it.from, it.to),
    }))
    if (delayed.some(hasCopy) && (await this.#findCopies(id, deliveredRanges)).length === 0)
      return true
    await this.#client.sleep(PROMOTION_COMMIT_DELAY_MS)
    // `claim` holds a job's deduplication key and a random token. The token is the same in all
    // copies of one job, but differs in a duplicate that was added separately.
    const dedupTokens = copies.map(({ job }) => job.claim?.token)
    return (await this.#findUnstartedCopies(id)).some(({ job }) =>
      dedupTokens.includes(job.claim?.token),
    )
  }

  async #findCopies(id: string, backlogs: readonly Backlog[]): Promise<StoredJob[]> {
    const allCopies: StoredJob[] = []
    for await (const page of readJobs(this.#client, backlogs)) {
      allCopies.push(...page.filter(({ job }) => job.id === id))
    }
    return allCopies
  }

  /**
   * Resolves when each member of the share group has confirmed that it now checks the shared state
   * before every job (state/gate.ts).
   */
  async #awaitWorkerRegistration(action: string): Promise<void> {
    const client = this.#client
    const { name, state } = this.#layout
    for (
      const deadlineMs = client.nowMs() + WORKER_REGISTRATION_TIMEOUT_MS;
      ;
      await client.sleep(WORKER_REGISTRATION_POLL_MS)
    ) {
      const { members = [] } = (await findGroup(client, name)) ?? {}
      const [unregistered] = members.filter(
        (it) => !this.#sharedState.current?.members.has(it.memberId),
      )
      if (unregistered === undefined) return
      if (client.nowMs() < deadlineMs) continue
      const message = `Cannot ${action}: the worker '${unregistered.clientId}' at ${unregistered.host} has not registered in the queue's shared state. It may run an older version, or lack ACLs for the topics '${state}' and '${state}.meta'`
      throw new QueueError('UNAVAILABLE', message)
    }
  }
}

/** Subtracts cancelled jobs and duplicates, which stay in the topics until a worker drops them. */
function subtractDiscardedJobs(
  state: Readonly<QueueState> | null,
  waiting: number | null,
  delayed: number | null,
  nowMs: number,
): Pick<QueueStatus, 'waiting' | 'delayed'> {
  let [dueCount, notDueCount] = [0, 0]
  for (const { status, dueMs } of state?.discards.values() ?? []) {
    if (status !== 'waiting') continue
    if (dueMs > nowMs) notDueCount += 1
    else dueCount += 1
  }
  // While no worker runs, jobs that are already due remain in the topic of delayed jobs.
  const overdueCount = Math.max(0, dueCount - (waiting ?? Infinity))
  return {
    waiting: waiting === null ? null : waiting - dueCount + overdueCount,
    delayed: delayed === null ? null : Math.max(0, delayed - notDueCount - overdueCount),
  }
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
