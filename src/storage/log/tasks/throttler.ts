import type { Clock } from '#foundation/io'

/** Limits background work to a number of bytes per second. */
export class Throttler {
  readonly #clock: Clock
  readonly #bytesPerSecond: () => number
  /** When the next piece of work may begin (monotonic). */
  #nextAllowedAtMs = 0
  #wake: (() => void) | null = null
  #stopped = false

  constructor(clock: Clock, bytesPerSecond: () => number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
  }

  /**
   * Waits until `sizeBytes` may be processed. Resolves with false after {@link stop}. Calls must
   * not overlap.
   */
  async acquire(sizeBytes: number): Promise<boolean> {
    const nowMs = this.#clock.monotonicMs()
    const waitMs = this.#nextAllowedAtMs - nowMs
    this.#nextAllowedAtMs =
      Math.max(this.#nextAllowedAtMs, nowMs) + (sizeBytes * 1000) / this.#bytesPerSecond()
    if (waitMs > 0 && !this.#stopped) {
      await new Promise<void>((resolve) => {
        const timer = this.#clock.after(waitMs, resolve)
        this.#wake = () => {
          timer.cancel()
          resolve()
        }
      })
      this.#wake = null
    }
    return !this.#stopped
  }

  stop(): void {
    this.#stopped = true
    this.#wake?.()
  }
}
