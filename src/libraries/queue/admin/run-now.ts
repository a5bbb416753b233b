/**
 * Implements `runNow`, which ends the delay of jobs. Only the mover (worker/delay-mover.ts) that
 * consumes a job's delay level may take the job out of that level. So `runNow` asks that mover, and
 * the job never has two waiting records. A level is read in order, so the jobs ahead of the
 * requested job leave the level too, and are written to a level for the rest of their delay.
 */
import { partitionName, present, slices } from '#foundation/base'
import { within } from '#foundation/io'
import { withRetries } from '#client'
import type { ClusterClient } from '#client'
import { checkTopicPermissions, findGroup } from '#client/admin'
import { QueueError } from '../errors.ts'
import { isEmptied } from '../state/emptying.ts'
import { discardKey } from '../state/machine.ts'
import { isDiscarded, rowOfJob } from '../state/rows.ts'
import { DUE_NOW_MAX } from '../state/shared-state.ts'
import type { SharedState } from '../state/shared-state.ts'
import { findBacklogs, readJobs } from '../storage/backlog.ts'
import { formatPlace } from '../storage/job-record.ts'
import type { JobRecord, JobLocation } from '../storage/job-record.ts'
import { JobStore } from '../storage/job-store.ts'
import { readSizeLimits } from '../storage/setup.ts'
import { moveDelayedJobs } from '../worker/delay-mover.ts'
import { runWithRestarts } from '../worker/loop-backoff.ts'
import { findUnacquiredRanges } from './cancel.ts'

/** A job may change its level before the mover has seen the request. Then it is sought again. */
const ROUNDS_MAX = 6
/** Longer than a dead worker keeps its levels on Apache Kafka. */
const STALL_MS = 60_000
const POLL_MS = { min: 25, max: 500 }

export interface JobChoice {
  readonly id: string
  /** That of the job's claim, or null for a job without a claim. Undefined: every job with the id. */
  readonly token: number | null | undefined
}

export function isChosen(job: JobRecord, { id, token }: JobChoice): boolean {
  return job.id === id && (token === undefined || token === (job.claim?.token ?? null))
}

interface OwnMover {
  readonly stop: AbortController
  readonly stopped: Promise<unknown>
}

export class EarlyRun {
  readonly #client: ClusterClient
  readonly #shared: SharedState
  readonly #hasCustomClock: boolean
  /** Runs only if the queue has no worker. */
  #mover: OwnMover | null = null
  #moverError: QueueError | null = null

  constructor(client: ClusterClient, shared: SharedState, hasCustomClock: boolean) {
    this.#client = client
    this.#shared = shared
    this.#hasCustomClock = hasCustomClock
  }

  /**
   * Returns the chosen jobs that were delayed. Refresh the state first. Throws QueueError and the
   * client's errors.
   */
  async run(choices: readonly JobChoice[]): Promise<JobRecord[]> {
    const byId = Map.groupBy(choices, ({ id }) => id)
    const jobs = await this.#findDelayed(
      (job) => byId.get(job.id)?.some((choice) => isChosen(job, choice)) ?? false,
    )
    const sought = new Set(jobs.map(attemptKeyOf))
    try {
      for (let [round, left] = [0, jobs]; left.length > 0; round++) {
        if (round === ROUNDS_MAX) {
          const reason = `the worker that moves it keeps its delay. Upgrade all workers to this release`
          throw this.#error(reason)
        }
        for (const some of slices(left, DUE_NOW_MAX / 2)) await this.#move(some)
        left = await this.#findDelayed((job) => sought.has(attemptKeyOf(job)))
      }
    } finally {
      this.#mover?.stop.abort()
      if (this.#mover !== null)
        await within(this.#client.io.clock, this.#client.timeoutMs, this.#mover.stopped)
    }
    // The mover records this too, but does not wait for it.
    await this.#recordMoved(jobs.filter((job) => this.#mayRun(job)))
    return jobs
  }

  /** Without their contents, and in the order of each level. */
  async #findDelayed(isSought: (job: JobRecord) => boolean): Promise<JobRecord[]> {
    const [client, shared] = [this.#client, this.#shared]
    const ranges = await withRetries(client, () =>
      findUnacquiredRanges(client, shared, 'delayed', false),
    )
    const found: JobRecord[] = []
    for await (const page of readJobs(client, ranges)) {
      for (const { job } of page)
        if (isSought(job)) found.push({ ...job, key: null, value: null, headers: [] })
    }
    return found.filter((job) => this.#mayRun(job))
  }

  /** A record stays in its level until the mover commits its offset, and its job may have run by then. */
  #mayRun(job: JobRecord): boolean {
    const state = this.#shared.current
    if (state === null) return true
    const row = rowOfJob(state, job)?.row
    if (row !== undefined && (row.status !== 'waiting' || row.attempts > job.attempts)) return false
    return !isDiscarded(state, job) && !isEmptied(state, job)
  }

  /** Resolves when these records have left their levels. */
  async #move(jobs: readonly JobRecord[]): Promise<void> {
    const [client, shared] = [this.#client, this.#shared]
    let left = jobs.map(({ place }) => present(place, 'A stored job has a place'))
    let progress = { passedCount: -1, atMs: 0 }
    for (let pauseMs = POLL_MS.min; ; pauseMs = Math.min(2 * pauseMs, POLL_MS.max)) {
      await this.#startMoverIfNone()
      // Ask each time, because a worker that starts from a snapshot has missed the last request.
      await shared.commit('requestEarlyMoves', {
        earlyMoves: Object.fromEntries(left.map((it) => [it.partition, it.offset + 1])),
        dueNow: left.map(formatPlace),
      })
      await client.sleep(pauseMs)
      const levels = await withRetries(client, () => findBacklogs(client, shared.layout, 'delayed'))
      const isInLevel = ({ partition, offset }: JobLocation): boolean =>
        levels.some(
          (it) =>
            partitionName(it.topicUuid, it.partition) === partition &&
            it.from <= offset &&
            offset < it.to,
        )
      left = left.filter(isInLevel)
      if (left.length === 0) return
      if (this.#moverError !== null) throw this.#moverError
      const passedCount = levels
        .filter((it) =>
          left.some((at) => at.partition === partitionName(it.topicUuid, it.partition)),
        )
        .reduce((sum, { from }) => sum + from, 0)
      if (passedCount !== progress.passedCount) progress = { passedCount, atMs: client.nowMs() }
      if (client.nowMs() - progress.atMs > STALL_MS) {
        const reason = `no worker has moved it for ${STALL_MS} ms. One may lack the permissions on the shared state`
        throw this.#error(reason)
      }
    }
  }

  async #startMoverIfNone(): Promise<void> {
    if (this.#mover !== null) return
    const [client, shared] = [this.#client, this.#shared]
    const { layout } = shared
    const group = await withRetries(client, () => findGroup(client, layout.delayed))
    if (group !== null && group.members.length > 0) return
    const action = `move the delayed jobs of queue '${layout.name}', which has no worker`
    const limits = await withRetries(client, async () => {
      await checkTopicPermissions(
        client,
        action,
        [layout.name, layout.delayed],
        ['WRITE', 'DELETE'],
      )
      return readSizeLimits(client, layout)
    })
    const stop = new AbortController()
    const recordings: Array<Promise<unknown>> = []
    const context = {
      store: new JobStore(shared.client, layout, limits),
      shared,
      stopping: stop.signal,
      report: (error: QueueError): void => {
        if (error.code === 'NOT_ALLOWED') this.#moverError = error
      },
      // If this fails, a job's start corrects its row.
      onDue: (jobs: readonly JobRecord[]) =>
        void recordings.push(Promise.allSettled([this.#recordMoved(jobs)])),
    }
    const moving = runWithRestarts(context, action, () =>
      moveDelayedJobs(context, this.#hasCustomClock),
    )
    this.#mover = { stop, stopped: moving.then(() => Promise.all(recordings)) }
  }

  #recordMoved(jobs: readonly JobRecord[]): Promise<unknown> {
    return Promise.all(jobs.map((job) => this.#shared.record({ ...job, dueMs: 0 }, 'moved')))
  }

  #error(reason: string): QueueError {
    const { name } = this.#shared.layout
    return new QueueError('UNAVAILABLE', `Cannot run a job of queue '${name}' now: ${reason}`)
  }
}

/** A job that has failed since waits for its next attempt, and that delay is not meant. */
function attemptKeyOf(job: JobRecord): string {
  return `${job.attempts} ${discardKey(job)}`
}
