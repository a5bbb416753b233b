/**
 * Measures the latency of one log dir with probes. One probe runs at a time, and a probe is never
 * abandoned.
 */
import { nextTurn } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { LogDirStatus } from '#storage/log'
import { DiskHealth } from '#broker/liveness'
import type { DiskSample, FailureDetector } from '#broker/liveness'

/** A probe takes up to this many turns of the event loop on any disk, with a check of the lock. */
const PROBE_TURNS = 6

export class DiskProbe {
  readonly dir: LogDirStatus
  readonly health: DiskHealth
  /** Resolves when no probe runs. */
  idle: Promise<void> = Promise.resolve()
  readonly #clock: Clock
  readonly #detector: FailureDetector
  #startedMs: number | null = null
  #lastMs: number | null = null
  #turnsStartedMs: number | null = null
  #turnsMs = 0

  constructor(dir: LogDirStatus, clock: Clock, detector: FailureDetector) {
    this.dir = dir
    this.health = new DiskHealth(detector.timing.timeoutMs)
    this.#clock = clock
    this.#detector = detector
  }

  /** True if the disk must be watched. It costs no disk call. */
  get isSuspect(): boolean {
    const { waits, failure } = this.dir
    if (failure !== null) return false
    return (
      this.health.needsPeers || DiskHealth.isSuspect(waits.oldestWaitMs(), waits.recentFlushMs())
    )
  }

  start(): void {
    if (this.#turnsStartedMs === null) void this.#timeTurns()
    if (this.#startedMs !== null) return
    this.#startedMs = this.#clock.monotonicMs()
    this.idle = this.dir.probe().then((hasWorked) => {
      this.#lastMs = hasWorked ? this.#waitMs : null
      this.#startedMs = null
    })
  }

  /** Call it after a time without probes, in which the disk may have changed. */
  forget(): void {
    this.#lastMs = null
  }

  sample(): DiskSample {
    return {
      atMs: this.#clock.monotonicMs(),
      oldestWaitMs: this.dir.waits.oldestWaitMs(),
      probeWaitMs: this.#waitMs,
      probeMs: this.#lastMs,
      loopMs: Math.max(this.#turnsMs, this.#elapsedMs(this.#turnsStartedMs)),
      timeoutMultiplier: this.#detector.timeoutMultiplier,
    }
  }

  get #waitMs(): number {
    return this.#elapsedMs(this.#startedMs)
  }

  async #timeTurns(): Promise<void> {
    this.#turnsStartedMs = this.#clock.monotonicMs()
    for (let turn = 0; turn < PROBE_TURNS; turn++) await nextTurn(this.#clock)
    this.#turnsMs = this.#elapsedMs(this.#turnsStartedMs)
    this.#turnsStartedMs = null
  }

  #elapsedMs(startedMs: number | null): number {
    return startedMs === null ? 0 : this.#detector.elapsedExcludingPausesMs(startedMs)
  }
}
