/**
 * Adds the jobs of a queue's schedules. Every worker runs a scheduler.
 *
 * Schedules are kept in the queue's shared state, a replicated state machine (machine.ts). A worker
 * reserves a schedule's due time there, writes the job, and then advances the schedule. If the
 * worker dies in between, another worker writes the job again. Both jobs have the same
 * deduplication key, so only one runs.
 */
import { Wakeup } from '#foundation/io'
import { newScheduledJob } from '../storage/job-record.ts'
import { LeaderClocks } from '../worker/leader-clocks.ts'
import { RetryTracker } from '../worker/loop-backoff.ts'
import type { WorkerContext } from '../worker/loop-backoff.ts'
import { toJobRef } from './machine.ts'
import type { StoredSchedule } from './machine.ts'
import { awaitsLastRun } from './rows.ts'
import type { RowState } from './rows.ts'
import type { SharedState } from './shared-state.ts'
import { dueTimeAfter, latestDueTime } from './timing.ts'

/** How long a worker waits before it takes over a due time that another has reserved. */
const TAKEOVER_MS = 5_000
/** The longest sleep between two reads of the clock, which may jump. */
const SLEEP_MS_MAX = 1_000
/** How often the scheduler reads the brokers' clock while nothing is due. */
const CLOCK_SYNC_INTERVAL_MS = 600_000

/** True if a worker must add the schedule's job now, unless the queue is paused. */
export function isDue(state: Readonly<RowState>, schedule: StoredSchedule, nowMs: number): boolean {
  if ((schedule.nextDueMs ?? Infinity) > nowMs) return false
  return schedule.isReserved || !awaitsLastRun(state, schedule)
}

export class Scheduler {
  readonly #context: WorkerContext
  readonly #sharedState: SharedState
  readonly #retries: RetryTracker
  readonly #wakeup: Wakeup
  /** By name: schedules that this worker skips until `endMs`, unless their version changes. */
  readonly #backoffs = new Map<string, { readonly version: number; readonly endMs: number }>()
  /** The state's `schedulesVersion` when the schedules were last checked. */
  #seenVersion: number | undefined
  /** Null if the application supplies its own clock with the option `now`. */
  #leaderClocks: LeaderClocks | null
  /** How far the broker's clock is ahead of the local one, and when that was measured. */
  #clockSkew = { aheadMs: 0, measuredAtMs: -Infinity }

  constructor(context: WorkerContext, sharedState: SharedState, hasCustomClock: boolean) {
    this.#leaderClocks = hasCustomClock ? null : new LeaderClocks(context.store)
    this.#context = context
    this.#sharedState = sharedState
    this.#retries = new RetryTracker(
      context,
      `add a scheduled job to queue '${sharedState.layout.name}'`,
    )
    this.#wakeup = new Wakeup(sharedState.client.io.clock)
  }

  /** Runs until the queue closes, or throws. It sets no timer while there are no schedules. */
  async run(): Promise<void> {
    const { stopping } = this.#context
    const { listeners } = this.#sharedState
    const onChange = (): void => {
      if (this.#sharedState.current?.schedulesVersion !== this.#seenVersion) this.#wakeup.wake()
    }
    listeners.add(onChange)
    stopping.addEventListener('abort', this.#wakeup.wake)
    try {
      while (!stopping.aborted) await this.#wakeup.sleep(await this.#addDueJobs())
    } finally {
      listeners.delete(onChange)
      stopping.removeEventListener('abort', this.#wakeup.wake)
    }
  }

  /** Returns how long to sleep. */
  async #addDueJobs(): Promise<number> {
    const state = this.#sharedState.current
    this.#seenVersion = state?.schedulesVersion
    for (const [name, { version }] of this.#backoffs) {
      if (state?.schedules.get(name)?.version !== version) this.#backoffs.delete(name)
    }
    if (state === null || state.isPaused || state.schedules.size === 0) return Infinity
    let earliestDueMs = Infinity
    for (const it of state.schedules.values())
      earliestDueMs = Math.min(earliestDueMs, it.nextDueMs ?? Infinity)
    const nowMs = await this.#nowMs(earliestDueMs)
    const adding: Array<Promise<void>> = []
    let sleepMs = SLEEP_MS_MAX
    for (const [name, schedule] of state.schedules) {
      const dueMs = schedule.nextDueMs ?? Infinity
      if (dueMs > nowMs) sleepMs = Math.min(sleepMs, dueMs - nowMs)
      else if (isDue(state, schedule, nowMs) && this.#mayAddJob(name, schedule))
        adding.push(this.#addJob(name, schedule, dueMs, nowMs))
    }
    await Promise.all(adding)
    return adding.length > 0 ? 0 : sleepMs
  }

  /**
   * The time by a broker's clock. A worker whose own clock is ahead would add jobs early, and the
   * schedule would then fire no more until the real time has caught up.
   *
   * @param dueMs once it is reached, the broker's clock is checked again before a job is added
   */
  async #nowMs(dueMs: number): Promise<number> {
    const { client, layout } = this.#sharedState
    const estimate = (): number => client.io.clock.wallMs() + this.#clockSkew.aheadMs
    if (this.#leaderClocks === null) return estimate()
    const isSkewStale = client.nowMs() - this.#clockSkew.measuredAtMs > CLOCK_SYNC_INTERVAL_MS
    if (this.#leaderClocks.hasLocalClockJumped)
      this.#leaderClocks = new LeaderClocks(this.#context.store)
    else if (!isSkewStale && estimate() < dueMs) return estimate()
    const { partitions } = await client.topic(layout.delayed)
    const withLeader = partitions.filter(({ leaderId }) => leaderId >= 0)
    // Reading a broker's clock writes a probe record to the topic of delayed jobs. Use the leader
    // of the lowest partition, which holds its records for the shortest time.
    const [lowest] = withLeader.sort((one, other) => one.partitionIndex - other.partitionIndex)
    const aheadMs = (await this.#leaderClocks.measureSkewMs(lowest?.leaderId ?? -1)) ?? 0
    this.#clockSkew = { aheadMs, measuredAtMs: client.nowMs() }
    return estimate()
  }

  #mayAddJob(name: string, { isReserved, version }: StoredSchedule): boolean {
    if (isReserved && !this.#backoffs.has(name)) this.#backOff(name, version, TAKEOVER_MS)
    return (this.#backoffs.get(name)?.endMs ?? -Infinity) <= this.#sharedState.client.nowMs()
  }

  #backOff(name: string, version: number, waitMs: number): void {
    this.#backoffs.set(name, { version, endMs: this.#sharedState.client.nowMs() + waitMs })
  }

  /**
   * Adds the job of a due schedule. Never rejects, so that one schedule cannot hold up the others.
   */
  async #addJob(
    name: string,
    schedule: StoredSchedule,
    storedDueMs: number,
    nowMs: number,
  ): Promise<void> {
    const { store, stopping } = this.#context
    const { timing, timingVersion, version, isReserved, value } = schedule
    try {
      // Keep a reserved due time, because its job may be stored already. Otherwise skip missed due
      // times, and use the latest.
      const dueMs = isReserved ? storedDueMs : latestDueTime(timing, storedDueMs, nowMs)
      const nextDueMs = dueTimeAfter(timing, dueMs)
      if (
        !(await this.#sharedState.commitIfMachineOpen('reserveDueTime', { name, version, dueMs }))
      )
        return
      const job = newScheduledJob(
        store.client.io.entropy,
        name,
        dueMs,
        Buffer.from(value, 'base64'),
      )
      // `requeue` also enqueues a new job. If the job is too large, it writes a dead letter.
      await store.requeue(job)
      // The job is stored, so advance the schedule to its next due time (command `advanceSchedule`).
      const change = { name, timingVersion, job: toJobRef(job), dueMs, nextDueMs }
      await this.#sharedState.commitIfMachineOpen('advanceSchedule', change)
    } catch (error) {
      if (!stopping.aborted) this.#backOff(name, version, this.#retries.onFailure(error))
    }
  }
}
