/** How long the flushes of one log dir took: a histogram, plain numbers. */

/**
 * Upper bounds of the buckets in milliseconds, inclusive; above the last one there is one more
 * bucket.
 */
export const FLUSH_BUCKETS_MS: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000,
]

export interface FlushFigures {
  readonly count: number
  readonly sumMs: number
  /** By bucket of {@link FLUSH_BUCKETS_MS}, and one for all above; not cumulative. */
  readonly buckets: readonly number[]
  /** Wall time at the end of the last flush; null if there was none. */
  readonly lastAtMs: number | null
}

export class FlushTimes implements FlushFigures {
  count = 0
  sumMs = 0
  readonly buckets: number[] = Array.from({ length: FLUSH_BUCKETS_MS.length + 1 }, () => 0)
  lastAtMs: number | null = null

  /** Records a successful flush. */
  note(durationMs: number, atMs: number): void {
    let index = 0
    while (durationMs > (FLUSH_BUCKETS_MS[index] ?? Infinity)) index += 1
    this.buckets[index] = (this.buckets[index] ?? 0) + 1
    this.count += 1
    this.sumMs += durationMs
    this.lastAtMs = atMs
  }
}
