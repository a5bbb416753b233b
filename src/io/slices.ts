import type { Clock } from './clock.ts'

/** Time budget per turn of the event loop. */
const SLICE_MS = 5

/**
 * Runs many small tasks in order, spread over several turns so that they do not block the event
 * loop. Use it when nobody awaits the single tasks, such as updates to the thousands of partitions
 * of a topic.
 */
export class Slices {
  readonly #clock: Clock
  /** The pending tasks begin at index {@link #done}. */
  #queue: Array<() => void> = []
  #done = 0
  #endMs = 0
  #isOpen = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Calls `work` now if there is time, or later. It must not throw. */
  do(work: () => void): void {
    if (!this.#isOpen) this.#open()
    if (this.#queue.length === 0 && this.#mayGoOn()) work()
    else this.#queue.push(work)
  }

  /** Runs all pending tasks now. */
  finish(): void {
    while (this.#queue.length > 0) this.#doNext()
  }

  #mayGoOn(): boolean {
    return this.#clock.monotonicMs() < this.#endMs
  }

  #open(): void {
    this.#isOpen = true
    this.#endMs = this.#clock.monotonicMs() + SLICE_MS
    this.#clock.soon(() => {
      this.#isOpen = false
      if (this.#queue.length === 0) return
      this.#open()
      // Run at least one task, so that a jumping clock cannot stop all progress.
      do this.#doNext()
      while (this.#queue.length > 0 && this.#mayGoOn())
    })
  }

  #doNext(): void {
    const work = this.#queue[this.#done++] as () => void
    if (this.#done === this.#queue.length) {
      this.#queue = []
      this.#done = 0
    }
    work()
  }
}
