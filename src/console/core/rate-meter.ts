import type { JobRates } from '../contract/index.ts'

/** A rate is the average over about this time. */
const WINDOW_MS = 10_000
/** Over a shorter time, a single job would look like a flood. */
const SPAN_MS_MIN = 1_000

interface Totals extends JobRates {
  readonly atMs: number
}

/** Turns the growing totals of a queue into rates. */
export class RateMeter {
  #samples: Totals[] = []

  /** Returns null until it has samples that are far enough apart. */
  add(now: Totals): JobRates | null {
    // Fewer jobs than before: the queue was created again.
    if (now.incoming < (this.#samples.at(-1)?.incoming ?? 0)) this.#samples = []
    this.#samples.push(now)
    const oldest = this.#samples.findLastIndex(({ atMs }) => now.atMs - atMs >= WINDOW_MS)
    this.#samples.splice(0, Math.max(oldest, 0))
    const [first = now] = this.#samples
    const spanMs = now.atMs - first.atMs
    if (spanMs < SPAN_MS_MIN) return null
    const rateOf = (total: keyof JobRates): number =>
      (Math.max(now[total] - first[total], 0) * 1_000) / spanMs
    return { incoming: rateOf('incoming'), finished: rateOf('finished') }
  }
}
