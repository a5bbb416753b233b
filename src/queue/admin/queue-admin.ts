/**
 * Inspects and administers one queue, for the library, the CLI and the console. Reading creates no
 * topic. Every method throws QueueError and the client's errors.
 */
import { findGroup } from '../../client/admin/index.ts'
import { orMissing } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import type { Timing as TimingOptions } from '../api.ts'
import {
  checkArgument,
  checkOptions,
  invalid,
  SCHEDULE_NAME,
  TIMING_OPTIONS,
} from '../arguments.ts'
import { QueueError } from '../errors.ts'
import { isDiscarded, refOf, SCHEDULES_MAX } from '../state/machine.ts'
import type { JobRef, QueueState, Timing } from '../state/machine.ts'
import { SharedState } from '../state/shared-state.ts'
import { dueTimeAfter } from '../state/timing.ts'
import { countBacklog, findBacklogs, readJobs } from '../storage/backlog.ts'
import type { Backlog, JobState, StoredJob } from '../storage/backlog.ts'
import { countDeadLetters } from '../storage/dead-letters.ts'
import type { Layout } from '../storage/layout.ts'
import { checkQueueExists } from './queues.ts'

/** A null value is unknown. Cancelled jobs and duplicates are not counted. */
export interface QueueStatus {
  /** Those that wait for a worker, or run. */
  readonly waiting: number | null
  /** Those that wait for their time, or for their next attempt. */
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

/** Every worker keeps all schedules in memory. */
const SCHEDULE_BYTES_MAX = 16 * 1024
/** How long to wait for all workers to enrol (state/gate.ts). Longer than the session timeout. */
const ENROLLING_MS = 60_000
const ENROLLING_POLL_MS = 250
/** How long a worker may take to commit a delayed job's offset after it has moved the job. */
const MOVING_MS = 1_000

export class QueueAdmin {
  readonly #client: ClusterClient
  readonly #layout: Layout
  readonly #shared: SharedState

  /** Sends nothing. Once it has loaded the queue's shared state, it follows that until {@link close}. */
  constructor(client: ClusterClient, layout: Layout, shared = new SharedState(client, layout)) {
    this.#client = client
    this.#layout = layout
    this.#shared = shared
  }

  /**
   * @param onMissing called with the reason why a value is unknown. Without it, that error is
   * thrown
   */
  async status(onMissing?: (error: Error) => void): Promise<QueueStatus> {
    const [client, layout] = [this.#client, this.#layout]
    const [waiting, delayed, dead, isKnown] = await Promise.all([
      orMissing(countBacklog(client, layout, 'waiting'), onMissing),
      orMissing(countBacklog(client, layout, 'delayed'), onMissing),
      orMissing(countDeadLetters(client, layout), onMissing),
      this.#shared.refresh().catch((error: Error) => {
        if (onMissing === undefined) throw error
        onMissing(error)
        return false
      }),
    ])
    const state = this.#shared.current
    return {
      ...withoutDiscards(state, waiting, delayed, client.io.clock.wallMs()),
      dead: dead?.count ?? null,
      isPaused: isKnown ? (state?.isPaused ?? false) : null,
      scheduleCount: isKnown ? (state?.schedules.size ?? 0) : null,
    }
  }

  /** Waiting jobs come oldest first in each partition, and delayed ones roughly by their time. */
  async *jobs(jobState: JobState): AsyncGenerator<StoredJob> {
    await this.#shared.refresh()
    for await (const page of readJobs(this.#client, await this.#backlogs(jobState, false))) {
      yield* page.filter(({ job }) => !this.#isDiscarded(job))
    }
  }

  /** Resolves with true if the job was waiting or delayed, and will not start. */
  async cancel(id: string): Promise<boolean> {
    await this.#read()
    const found = await this.#findWaiting(id)
    const copies = found.filter(({ job }) => !this.#isDiscarded(job))
    if (copies.length === 0) return false
    const jobs = copies.map(({ job }) => refOf(job))
    const duplicates = found.filter((it) => !copies.includes(it)).map(({ job }) => refOf(job))
    if (!this.#shared.current?.asksForAll) await this.#shared.commit('askForAll', undefined)
    await this.#awaitWorkers(`cancel a job of queue '${this.#layout.name}'`)
    await this.#shared.commit('beginCancel', { jobs, nowMs: this.#client.io.clock.wallMs() })
    // No copy can start any more. What is left to find out is whether one has started meanwhile.
    const isWaiting = await this.#isStillWaiting(id, copies)
    return this.#shared.commit('endCancel', { jobs, duplicates, isWaiting })
  }

  /** When it resolves, no worker takes another job. */
  async pause(): Promise<void> {
    await checkQueueExists(this.#client, this.#layout)
    await this.#shared.commit('setPaused', { isPaused: true })
    await this.#awaitWorkers(`pause all workers of queue '${this.#layout.name}'`)
  }

  async resume(): Promise<void> {
    if (await this.isPaused()) await this.#shared.commit('setPaused', { isPaused: false })
  }

  async isPaused(): Promise<boolean> {
    return (await this.#read())?.isPaused ?? false
  }

  /** Sorted by name. */
  async schedules(): Promise<ScheduleEntry[]> {
    const all = Array.from((await this.#read())?.schedules ?? [], ([name, schedule]) => {
      const { timing, value, nextDueMs, lastDueMs } = schedule
      return { name, ...timing, value: Buffer.from(value, 'base64'), nextDueMs, lastDueMs }
    })
    return all.sort((one, other) => (one.name < other.name ? -1 : 1))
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
    if (await this.#shared.commit('setSchedule', schedule)) return
    throw new QueueError('TOO_LARGE', `Cannot ${action}: it has ${SCHEDULES_MAX} schedules already`)
  }

  /** Resolves with false if there is no such schedule. The jobs that it has added stay. */
  async removeSchedule(name: string): Promise<boolean> {
    if (!(await this.#read())?.schedules.has(name)) return false
    return this.#shared.commit('removeSchedule', { name })
  }

  /** Leaves the client open. */
  close(): Promise<void> {
    return this.#shared.close()
  }

  /** Null if the queue has no shared state. */
  async #read(): Promise<Readonly<QueueState> | null> {
    if (await this.#shared.refresh()) return this.#shared.current
    const { name, state } = this.#layout
    const message = `Cannot read the shared state of queue '${name}': that needs READ, WRITE, DELETE and DESCRIBE_CONFIGS on the topics '${state}' and '${state}.meta'`
    throw new QueueError('NOT_ALLOWED', message)
  }

  #isDiscarded(job: JobRef): boolean {
    const state = this.#shared.current
    return state !== null && isDiscarded(state, job)
  }

  /** The unconsumed ranges, without the offsets that workers have recorded as taken. */
  async #backlogs(jobState: JobState, isExact = true): Promise<Backlog[]> {
    const backlogs = await findBacklogs(this.#client, this.#layout, jobState, isExact)
    const state = this.#shared.current
    return backlogs.map((it) => ({
      ...it,
      from: Math.max(it.from, state?.takenEnds.get(it.partitionLabel) ?? 0),
    }))
  }

  /** Searches the delayed jobs first, so that a job which becomes due meanwhile is not missed. */
  async #findWaiting(id: string): Promise<StoredJob[]> {
    const delayed = await this.#find(id, await this.#backlogs('delayed'))
    return [...delayed, ...(await this.#find(id, await this.#backlogs('waiting')))]
  }

  async #isStillWaiting(id: string, copies: readonly StoredJob[]): Promise<boolean> {
    const hasCopy = ({ partitionLabel, from }: Backlog): boolean =>
      copies.some((it) => it.partitionLabel === partitionLabel && it.offset >= from)
    const [delayed, waiting] = [await this.#backlogs('delayed'), await this.#backlogs('waiting')]
    if (waiting.some(hasCopy)) return true
    // A delayed copy stays until the next copy is stored, and a worker may have taken that already.
    const taken = waiting.map((it) => ({ ...it, from: it.start, to: Math.min(it.from, it.to) }))
    if (delayed.some(hasCopy) && (await this.#find(id, taken)).length === 0) return true
    await this.#client.pause(MOVING_MS)
    const tokens = copies.map(({ job }) => job.claim?.token)
    return (await this.#findWaiting(id)).some(({ job }) => tokens.includes(job.claim?.token))
  }

  async #find(id: string, backlogs: readonly Backlog[]): Promise<StoredJob[]> {
    const found: StoredJob[] = []
    for await (const page of readJobs(this.#client, backlogs)) {
      found.push(...page.filter(({ job }) => job.id === id))
    }
    return found
  }

  /**
   * Resolves when each member of the share group checks the state before every job (state/gate.ts).
   */
  async #awaitWorkers(action: string): Promise<void> {
    const client = this.#client
    const { name, state } = this.#layout
    for (const endMs = client.nowMs() + ENROLLING_MS; ; await client.pause(ENROLLING_POLL_MS)) {
      const { members = [] } = (await findGroup(client, name)) ?? {}
      const [late] = members.filter((it) => !this.#shared.current?.members.has(it.memberId))
      if (late === undefined) return
      if (client.nowMs() < endMs) continue
      const message = `Cannot ${action}: the worker '${late.clientId}' at ${late.host} does not follow the queue's shared state. It may be of an earlier build, or lack the rights for the topics '${state}' and '${state}.meta'`
      throw new QueueError('UNAVAILABLE', message)
    }
  }
}

/** Subtracts cancelled jobs and duplicates, which stay in the topics until a worker drops them. */
function withoutDiscards(
  state: Readonly<QueueState> | null,
  waiting: number | null,
  delayed: number | null,
  nowMs: number,
): Pick<QueueStatus, 'waiting' | 'delayed'> {
  let [dueCount, laterCount] = [0, 0]
  for (const { status, dueMs } of state?.discards.values() ?? []) {
    if (status !== 'waiting') continue
    if (dueMs > nowMs) laterCount += 1
    else dueCount += 1
  }
  // While no worker runs, jobs that are already due remain in the topic of delayed jobs.
  const overdueCount = Math.max(0, dueCount - (waiting ?? Infinity))
  return {
    waiting: waiting === null ? null : waiting - dueCount + overdueCount,
    delayed: delayed === null ? null : Math.max(0, delayed - laterCount - overdueCount),
  }
}

function checkTiming(action: string, options: TimingOptions, nowMs: number) {
  checkOptions(action, options, TIMING_OPTIONS)
  const { cron, timeZone, everyMs } = options
  let timing: Timing
  if (cron !== undefined && everyMs === undefined) {
    timing = { cron, timeZone: timeZone ?? 'UTC', everyMs: null }
  } else if (everyMs !== undefined && cron === undefined && timeZone === undefined) {
    timing = { cron: null, timeZone: null, everyMs }
  } else throw invalid(`Cannot ${action}: wanted either cron, perhaps with timeZone, or everyMs`)
  let nextDueMs: number | null
  try {
    nextDueMs = dueTimeAfter(timing, nowMs)
  } catch (error) {
    throw invalid(`Cannot ${action} at '${cron}': ${(error as Error).message}`, error)
  }
  if (nextDueMs === null) throw invalid(`Cannot ${action} at '${cron}': that time never comes`)
  return { timing, nextDueMs }
}
