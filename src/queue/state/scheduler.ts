/**
 * Adds the jobs of a queue's schedules. Every worker runs a scheduler.
 *
 * A worker reserves a due time, writes its job, and then advances the schedule. If it dies in
 * between, another writes the job again. Both jobs have the same deduplication key, so only one
 * runs.
 */
import { Wakeup } from '../../io/index.ts'
import { newDedupClaim, newJob } from '../storage/job-record.ts'
import { LeaderClocks } from '../worker/leader-clocks.ts'
import { RetryTracker } from '../worker/retries.ts'
import type { WorkerContext } from '../worker/retries.ts'
import { refOf } from './machine.ts'
import type { StoredSchedule } from './machine.ts'
import type { SharedState } from './shared-state.ts'
import { dueTimeAfter, latestDueTime } from './timing.ts'

/** How long a worker waits before it takes over a due time that another has reserved. */
const TAKEOVER_MS = 5_000
/** The longest sleep between two reads of the clock, which may jump. */
const ROUND_MS = 1_000
/** How often it reads the brokers' clock while nothing is due. */
const CLOCK_SYNC_INTERVAL_MS = 600_000

export class Scheduler {
  readonly #context: WorkerContext
  readonly #shared: SharedState
  readonly #retries: RetryTracker
  readonly #wakeup: Wakeup
  /** By name: schedules that this worker skips until `endMs`, unless their version changes. */
  readonly #waits = new Map<string, { readonly version: number; readonly endMs: number }>()
  #seenVersion: number | undefined
  /** Null if the application has set the option `now`. */
  #clocks: LeaderClocks | null
  #reading = { aheadMs: 0, readMs: -Infinity }

  constructor(context: WorkerContext, shared: SharedState, hasOwnClock: boolean) {
    this.#clocks = hasOwnClock ? null : new LeaderClocks(context.store)
    this.#context = context
    this.#shared = shared
    this.#retries = new RetryTracker(
      context,
      `add a scheduled job to queue '${shared.layout.name}'`,
    )
    this.#wakeup = new Wakeup(shared.client.io.clock)
  }

  /** Runs until the queue closes, or throws. It sets no timer while there are no schedules. */
  async run(): Promise<void> {
    const { stopping } = this.#context
    const { listeners } = this.#shared
    const onChange = (): void => {
      if (this.#shared.current?.schedulesVersion !== this.#seenVersion) this.#wakeup.wake()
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
    const state = this.#shared.current
    this.#seenVersion = state?.schedulesVersion
    for (const [name, { version }] of this.#waits) {
      if (state?.schedules.get(name)?.version !== version) this.#waits.delete(name)
    }
    if (state === null || state.isPaused || state.schedules.size === 0) return Infinity
    let firstMs = Infinity
    for (const it of state.schedules.values()) firstMs = Math.min(firstMs, it.nextDueMs ?? Infinity)
    const nowMs = await this.#nowMs(firstMs)
    const adding: Array<Promise<void>> = []
    let sleepMs = ROUND_MS
    for (const [name, schedule] of state.schedules) {
      const dueMs = schedule.nextDueMs ?? Infinity
      if (dueMs > nowMs) sleepMs = Math.min(sleepMs, dueMs - nowMs)
      else if (this.#mayAddJob(name, schedule)) adding.push(this.#add(name, schedule, dueMs, nowMs))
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
    const { client, layout } = this.#shared
    const estimate = (): number => client.io.clock.wallMs() + this.#reading.aheadMs
    if (this.#clocks === null) return estimate()
    const isOld = client.nowMs() - this.#reading.readMs > CLOCK_SYNC_INTERVAL_MS
    if (this.#clocks.hasLocalClockJumped) this.#clocks = new LeaderClocks(this.#context.store)
    else if (!isOld && estimate() < dueMs) return estimate()
    const { partitions } = await client.topic(layout.delayed)
    const withLeader = partitions.filter(({ leaderId }) => leaderId >= 0)
    // Use the leader of the lowest delay level, from which the probe record is removed soonest.
    const [lowest] = withLeader.sort((one, other) => one.partitionIndex - other.partitionIndex)
    const aheadMs = (await this.#clocks.aheadMs(lowest?.leaderId ?? -1)) ?? 0
    this.#reading = { aheadMs, readMs: client.nowMs() }
    return estimate()
  }

  #mayAddJob(name: string, { isReserved, version }: StoredSchedule): boolean {
    if (isReserved && !this.#waits.has(name)) this.#wait(name, version, TAKEOVER_MS)
    return (this.#waits.get(name)?.endMs ?? -Infinity) <= this.#shared.client.nowMs()
  }

  #wait(name: string, version: number, waitMs: number): void {
    this.#waits.set(name, { version, endMs: this.#shared.client.nowMs() + waitMs })
  }

  /** Never rejects, so that one schedule cannot hold up the others. */
  async #add(
    name: string,
    schedule: StoredSchedule,
    firstMs: number,
    nowMs: number,
  ): Promise<void> {
    const { store, stopping } = this.#context
    const { timing, timingVersion, version, isReserved, value } = schedule
    try {
      // Keep a reserved due time, because its job may be stored already. Else skip to the latest.
      const dueMs = isReserved ? firstMs : latestDueTime(timing, firstMs, nowMs)
      const nextDueMs = dueTimeAfter(timing, dueMs)
      if (!(await this.#shared.commitIfOpen('reserveDueTime', { name, version, dueMs }))) return
      const id = `${name}@${new Date(dueMs).toISOString()}`
      const claim = newDedupClaim(store.client.io.entropy, `schedule ${id}`, dueMs)
      const job = { ...newJob(id, Buffer.from(value, 'base64')), claim }
      await store.requeue(job)
      const passed = { name, timingVersion, job: refOf(job), dueMs, nextDueMs }
      await this.#shared.commitIfOpen('passDueTime', passed)
    } catch (error) {
      if (!stopping.aborted) this.#wait(name, version, this.#retries.onFailure(error))
    }
  }
}
