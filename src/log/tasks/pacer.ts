import type { Clock } from '../../io/index.ts'

/** Lets work in the background have its bytes at a rate, one piece after the other. */
export class Pacer {
  readonly #clock: Clock
  readonly #bytesPerSecond: () => number
  /** Monotonic clock when the next piece may begin. */
  #dueMs = 0
  #wake: (() => void) | null = null
  #stopped = false

  constructor(clock: Clock, bytesPerSecond: () => number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
  }

  /**
   * Resolves when the turn of the next piece has come; false: the work is to end. Only one may
   * wait.
   */
  async next(sizeBytes: number): Promise<boolean> {
    const nowMs = this.#clock.monotonicMs()
    const waitMs = this.#dueMs - nowMs
    this.#dueMs = Math.max(this.#dueMs, nowMs) + (sizeBytes * 1000) / this.#bytesPerSecond()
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
