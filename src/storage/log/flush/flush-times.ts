/** A histogram of the flush times of one log dir. */
import { Histogram } from '#foundation/io'
import type { HistogramStats } from '#foundation/io'

/**
 * Upper bounds of the buckets in milliseconds, inclusive; above the last one there is one more
 * bucket.
 */
export const FLUSH_BUCKETS_MS: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000,
]

export interface FlushStats extends HistogramStats {
  /** Wall-clock time at the end of the last flush; null if there was none. */
  readonly lastAtMs: number | null
}

export class FlushTimes extends Histogram implements FlushStats {
  lastAtMs: number | null = null

  constructor() {
    super(FLUSH_BUCKETS_MS)
  }

  /** Records a successful flush. */
  recordFlush(durationMs: number, atMs: number): void {
    this.add(durationMs)
    this.lastAtMs = atMs
  }
}
