/**
 * The background scrub (`log.scrub.*`). It slowly reads every log, to find bit rot in rarely read
 * data while another replica still has a good copy.
 */
import { partitionName } from '#foundation/base'
import { TimeSlice } from '#foundation/io'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import type { StoredLog } from '../dirs/stored-log.ts'
import { LogError, SILENTLY_SKIPPED_CODES } from '../errors.ts'
import { scrub } from '../maintenance.ts'
import { Throttler } from '../tasks/throttler.ts'

/**
 * The delay of the first pass over all logs, unless the interval is shorter. It keeps the scrub
 * from competing with the reads of a starting node.
 */
const FIRST_PASS_DELAY_MS = 10 * 60 * 1000

export interface ScrubOptions {
  readonly logs: () => Iterable<StoredLog>
  /**
   * `log.scrub.interval.ms`: the time from the start of one pass to the start of the next. -1
   * disables the scrub.
   */
  readonly intervalMs: number
  /** `log.scrub.bytes.per.second` */
  readonly bytesPerSecond: number
}

/** Totals since the process started. */
export interface ScrubStatus {
  readonly bytes: number
  /** How many wrong indexes were rebuilt. */
  readonly indexesRebuilt: number
  readonly passes: number
  /** The wall-clock time when the last pass ended; null until the first pass ends. */
  readonly lastPassMs: number | null
}

export class Scrubber {
  readonly #clock: Clock
  readonly #telemetry: Telemetry
  readonly #options: ScrubOptions
  readonly #throttler: Throttler
  #status: ScrubStatus = { bytes: 0, indexesRebuilt: 0, passes: 0, lastPassMs: null }
  #timer: Timer | null = null
  #runningPass: Promise<void> = Promise.resolve()
  #isStopped = false

  constructor(
    deps: { readonly clock: Clock; readonly telemetry: Telemetry },
    options: ScrubOptions,
  ) {
    this.#clock = deps.clock
    this.#telemetry = deps.telemetry
    this.#options = options
    this.#throttler = new Throttler(deps.clock, () => options.bytesPerSecond)
  }

  get status(): ScrubStatus {
    return this.#status
  }

  start(): void {
    const { intervalMs } = this.#options
    if (intervalMs > 0) this.#schedulePass(Math.min(FIRST_PASS_DELAY_MS, intervalMs))
  }

  /** Resolves when the running pass has stopped. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#throttler.stop()
    await this.#runningPass
  }

  #schedulePass(delayMs: number): void {
    if (this.#isStopped) return
    this.#timer = this.#clock.after(delayMs, () => {
      this.#runningPass = this.#runPass()
    })
  }

  async #runPass(): Promise<void> {
    const startedMs = this.#clock.monotonicMs()
    // Yield to the event loop explicitly: empty logs need no disk read, so a long series of them
    // would block it.
    const timeSlice = new TimeSlice(this.#clock, 'background')
    for (const log of this.#options.logs()) {
      if (timeSlice.isSpent()) await timeSlice.yield()
      if (this.#isStopped) return
      await this.#scrub(log)
    }
    const { passes } = this.#status
    this.#status = { ...this.#status, passes: passes + 1, lastPassMs: this.#clock.wallMs() }
    const tookMs = this.#clock.monotonicMs() - startedMs
    this.#schedulePass(Math.max(0, this.#options.intervalMs - tookMs))
  }

  async #scrub(storedLog: StoredLog): Promise<void> {
    try {
      const log = await storedLog.open()
      const problems = await scrub(log, (sizeBytes) => this.#throttleRead(sizeBytes))
      for (const problem of problems) {
        this.#telemetry.log('warn', 'log.rebuilt', `${partitionName(log)}: ${problem}`)
      }
      const { indexesRebuilt } = this.#status
      this.#status = { ...this.#status, indexesRebuilt: indexesRebuilt + problems.length }
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      // A deleted log needs no scrub, and the failure of a log dir has been logged already.
      if (SILENTLY_SKIPPED_CODES.has(error.code)) return
      this.#telemetry.log('warn', 'log.scrub.failed', error.message, { code: error.code })
    }
  }

  /** Waits until the rate limit allows the read. Rejects with LogError CLOSED after a shutdown. */
  async #throttleRead(sizeBytes: number): Promise<void> {
    if (!(await this.#throttler.acquire(sizeBytes))) {
      throw new LogError('CLOSED', 'Cannot continue the scrub: the logs are being closed')
    }
    this.#status = { ...this.#status, bytes: this.#status.bytes + sizeBytes }
  }
}
