import type { QueueProgress } from '#libraries/queue'
import type { JobRates } from '../contract/index.ts'

/** A rate is the average over about this time. */
const WINDOW_MS = 10_000
/** Over a shorter time, a single job would look like a flood. */
const SPAN_MS_MIN = 1_000

type Progress = Pick<QueueProgress, 'incoming' | 'passed' | 'discards' | 'emptyings'>

interface Sample extends Progress {
  readonly finished: number
  readonly atMs: number
}

/** Turns the growing totals of a queue into rates. A cancelled job has not finished. */
export class RateMeter {
  #samples: Sample[] = []
  /** The cancelled jobs and duplicates that workers have passed. */
  #dropped = 0

  /** Returns null until it has samples that are far enough apart. */
  add(atMs: number, { incoming, passed, discards, emptyings }: Progress): JobRates | null {
    const last = this.#samples.at(-1)
    // With fewer jobs than before, the queue was created again.
    if (last && (incoming < last.incoming || emptyings !== last.emptyings)) this.#samples = []
    this.#dropped += Math.max(0, (last?.discards ?? 0) - discards)
    const now = { atMs, incoming, passed, discards, emptyings, finished: passed - this.#dropped }
    this.#samples.push(now)
    const oldest = this.#samples.findLastIndex((it) => atMs - it.atMs >= WINDOW_MS)
    this.#samples.splice(0, Math.max(oldest, 0))
    const [first = now] = this.#samples
    const spanMs = atMs - first.atMs
    if (spanMs < SPAN_MS_MIN) return null
    const rateOf = (total: keyof JobRates): number =>
      (Math.max(now[total] - first[total], 0) * 1_000) / spanMs
    return { incoming: rateOf('incoming'), finished: rateOf('finished') }
  }
}
