/**
 * Measures how far this instance may advance the store's time, by which ids expire.
 *
 * It restarts when the instance applies a record that advances that time. The interval so begins after
 * that record was stored, and the next advance counts only if no other has come between. So no two
 * instances count the same interval.
 */
import type { Clock } from '#foundation/io'

export class Stopwatch {
  readonly #clock: Clock
  #monotonicMs = 0
  #wallMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
    this.restart()
  }

  /** By the monotonic clock alone. It decides when an advance is due, and is never stored. */
  get runningMs(): number {
    return this.#clock.monotonicMs() - this.#monotonicMs
  }

  /** The lesser of what the two clocks show, so a clock that jumps can only delay an expiry. */
  get elapsedMs(): number {
    return Math.max(0, Math.floor(Math.min(this.runningMs, this.#clock.wallMs() - this.#wallMs)))
  }

  restart(): void {
    this.#monotonicMs = this.#clock.monotonicMs()
    this.#wallMs = this.#clock.wallMs()
  }
}
