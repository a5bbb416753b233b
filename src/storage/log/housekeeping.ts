/**
 * Scheduled tasks on all logs: crash recovery of the logs that nobody has opened yet, retention,
 * and producer id expiration.
 */
import { partitionName } from '#foundation/base'
import { nextTurn } from '#foundation/io'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import type { StoredLog } from './dirs/stored-log.ts'
import { LogError, SILENTLY_SKIPPED_CODES } from './errors.ts'
import { applyRetention } from './maintenance.ts'
import { RetentionClock } from './retention-clock.ts'

/**
 * After an unclean shutdown, the logs that are in use are recovered at once. The other logs are
 * recovered after this delay, when startup is over.
 */
const RECOVERY_DELAY_MS = 2000
/** As Kafka's `log.initial.task.delay.ms`. */
const FIRST_RETENTION_DELAY_MS = 30_000
/**
 * Retention processes the logs in at most this many groups. Deleting segments rewrites a checkpoint
 * with an entry for every log, and the logs of a group share that write. One write for each log
 * would make the work grow with the square of their number.
 */
const RETENTION_GROUPS_MAX = 256

export interface HousekeepingOptions {
  readonly logs: () => Iterable<StoredLog>
  readonly retentionCheckIntervalMs: number
  readonly producerExpirationMs: () => number
  readonly afterRetention?: () => void
}

export class Housekeeping {
  readonly retentionClock: RetentionClock
  readonly #clock: Clock
  readonly #telemetry: Telemetry
  readonly #options: HousekeepingOptions
  readonly #timers = new Set<Timer>()
  #runningTask: Promise<void> = Promise.resolve()
  #isStopped = false

  constructor(
    deps: { readonly clock: Clock; readonly telemetry: Telemetry },
    options: HousekeepingOptions,
  ) {
    this.#clock = deps.clock
    this.#telemetry = deps.telemetry
    this.#options = options
    this.retentionClock = new RetentionClock(deps.clock)
  }

  start(needsRecovery: boolean): void {
    if (needsRecovery)
      this.#schedule(RECOVERY_DELAY_MS, () => this.#forEachLog(1, (log) => log.open()))
    const { retentionCheckIntervalMs } = this.#options
    this.#schedule(Math.min(FIRST_RETENTION_DELAY_MS, retentionCheckIntervalMs), () =>
      this.#runRetention(),
    )
  }

  /** Cancels the scheduled tasks. Resolves when the running task has finished. */
  async stop(): Promise<void> {
    this.#isStopped = true
    for (const timer of this.#timers) timer.cancel()
    await this.#runningTask
  }

  async #runRetention(): Promise<void> {
    const { retentionCheckIntervalMs, producerExpirationMs } = this.#options
    const expiryCutoffMs = this.#clock.monotonicMs() - producerExpirationMs()
    const groupSize = Math.ceil([...this.#options.logs()].length / RETENTION_GROUPS_MAX)
    await this.#forEachLog(groupSize, async (stored) => {
      const log = await stored.open()
      log.expireProducers(expiryCutoffMs)
      const { nowMs, clockJumpMs } = this.retentionClock.now()
      const count = await applyRetention(log, nowMs, clockJumpMs)
      if (count === 0) return
      const message = `${partitionName(log)}: retention removed ${count} segments; the log starts at ${log.logStart}`
      this.#telemetry.log('info', 'log.retention', message)
    })
    this.#options.afterRetention?.()
    this.#schedule(retentionCheckIntervalMs, () => this.#runRetention())
  }

  /** Works on `groupSize` logs at a time, and yields to the event loop in between. */
  async #forEachLog(groupSize: number, work: (log: StoredLog) => Promise<unknown>): Promise<void> {
    const group: Promise<unknown>[] = []
    for (const log of this.#options.logs()) {
      if (this.#isStopped) break
      group.push(work(log).catch((error: unknown) => this.#logFailure(error)))
      if (group.length < groupSize) continue
      await Promise.all(group.splice(0))
      await nextTurn(this.#clock)
    }
    await Promise.all(group)
  }

  #logFailure(error: unknown): void {
    if (!(error instanceof LogError)) throw error
    if (SILENTLY_SKIPPED_CODES.has(error.code)) return
    this.#telemetry.log('warn', 'log.housekeeping.failed', error.message, { code: error.code })
  }

  #schedule(delayMs: number, work: () => Promise<void>): void {
    if (this.#isStopped) return
    const timer = this.#clock.after(delayMs, () => {
      this.#timers.delete(timer)
      this.#runningTask = this.#runningTask.then(work)
    })
    this.#timers.add(timer)
  }
}
