/**
 * A histogram of durations. Its buckets are plain numbers, so recording a value allocates nothing.
 */

/** The bounds for the times of requests and the delays of the event loop. */
export const LATENCY_BUCKETS_MS: readonly number[] = [
  1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, 30_000,
]

export interface HistogramStats {
  readonly count: number
  readonly sumMs: number
  /** One for each bound, and one for all above the last; not cumulative. */
  readonly buckets: readonly number[]
}

export class Histogram implements HistogramStats {
  count = 0
  sumMs = 0
  readonly buckets: number[]
  readonly #boundsMs: readonly number[]

  /** @param boundsMs the upper bounds of the buckets, inclusive and ascending */
  constructor(boundsMs: readonly number[]) {
    this.#boundsMs = boundsMs
    this.buckets = Array.from({ length: boundsMs.length + 1 }, () => 0)
  }

  add(durationMs: number): void {
    let index = 0
    while (durationMs > (this.#boundsMs[index] ?? Infinity)) index += 1
    this.buckets[index] = (this.buckets[index] ?? 0) + 1
    this.count += 1
    this.sumMs += durationMs
  }
}
