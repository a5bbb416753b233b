/**
 * Measures the time since this instance has seen the store's time advance. That record was stored
 * before, and the next one is conditional, so no two instances count the same interval.
 */
import type { Clock } from '../io/index.ts'

export class Stopwatch {
  readonly #clock: Clock
  #monotonicMs = 0
  #wallMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
    this.restart()
  }

  /** Decides only when to write. */
  get runningMs(): number {
    return this.#clock.monotonicMs() - this.#monotonicMs
  }

  /** What both clocks confirm, so one that jumps can only delay an expiry. */
  get elapsedMs(): number {
    return Math.max(0, Math.floor(Math.min(this.runningMs, this.#clock.wallMs() - this.#wallMs)))
  }

  restart(): void {
    this.#monotonicMs = this.#clock.monotonicMs()
    this.#wallMs = this.#clock.wallMs()
  }
}
