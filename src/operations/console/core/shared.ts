/**
 * Caches the result of a request to the cluster, so that all open pages share it. The longer the
 * request took, the longer its result is kept.
 */
import type { Clock } from '#foundation/io'

/** After work that took 1 ms, the console rests 4 ms. So a large cluster is asked less often. */
export const REST_FACTOR = 4
/** A time-out is no sign of a large cluster, so the rest has a limit. */
export const REST_MS_MAX = 5_000

const PATIENCE_MS = 100
const RECENT_MS = 15_000

/** An answer that all open pages share while it is fresh. */
export class Shared<T> {
  readonly #clock: Clock
  readonly #freshMs: number
  readonly #load: () => Promise<T>
  #entry: { readonly answer: Promise<T>; staleAtMs: number } | null = null
  #last: { readonly value: T; readonly atMs: number } | null = null

  constructor(clock: Clock, freshMs: number, load: () => Promise<T>) {
    this.#clock = clock
    this.#freshMs = freshMs
    this.#load = load
  }

  get(): Promise<T> {
    const startedMs = this.#clock.monotonicMs()
    if (this.#entry !== null && startedMs < this.#entry.staleAtMs) return this.#entry.answer
    const entry = { answer: this.#load(), staleAtMs: Infinity }
    const keep = (value: T): void => {
      const nowMs = this.#clock.monotonicMs()
      this.#last = { value, atMs: nowMs }
      const restMs = Math.min(REST_FACTOR * (nowMs - startedMs), REST_MS_MAX)
      entry.staleAtMs = nowMs + Math.max(this.#freshMs, restMs)
    }
    entry.answer.then(keep, () => (entry.staleAtMs = 0))
    this.#entry = entry
    return entry.answer
  }

  /** Like {@link get}, but if a new answer takes long, the previous one will do. */
  recent(): Promise<T> {
    const last = this.#last
    if (last === null || this.#clock.monotonicMs() - last.atMs > RECENT_MS) return this.get()
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(PATIENCE_MS, () => resolve(last.value))
      void this.get()
        .then(resolve, reject)
        .finally(() => timer.cancel())
    })
  }

  /** Makes the next caller ask again. */
  forget(): void {
    this.#entry = null
    this.#last = null
  }
}
