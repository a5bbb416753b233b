/**
 * A compact summary of the producers that a log has forgotten before they expired (see
 * stale-producers.ts), so that it can find them again in its batches (find-forgotten.ts). Pure.
 *
 * Neighbouring ids share a range. Producers get their ids in rising order, so the batches of a
 * range tend to lie together, and a new producer's id tends to lie in no range.
 */

/** With more ranges than this, each takes twice as many ids. */
const RANGES_MAX = 512
/**
 * Bounds the memory, because clients choose the ids. Dropping a searched id costs only another
 * search, if that producer comes back.
 */
const SEARCHED_MAX = 20_000

/** Some producers with these ids were forgotten. Their last batches lie at these offsets. */
export interface ForgottenRange {
  readonly idMin: number
  readonly idMax: number
  readonly offset: number
  /** Exclusive. A batch ends here. */
  readonly offsetEnd: number
  /** When this replica last got a batch of one of them (monotonic). Expiry uses this time. */
  readonly seenMs: number
}

export class ForgottenProducers {
  /** The producers that wait for a search. Null while no search runs. */
  wanted: Set<number> | null = null
  /** By `id / width`. A range that changes becomes another object. */
  #ranges = new Map<number, ForgottenRange>()
  #width = 1
  /** The ids that a range was searched for. */
  #searched = new WeakMap<ForgottenRange, Set<number>>()
  /** No less than the number of ids in `#searched`, and at most {@link SEARCHED_MAX}. */
  #searchedCount = 0

  get isEmpty(): boolean {
    return this.#ranges.size === 0
  }

  ranges(): ForgottenRange[] {
    return [...this.#ranges.values()]
  }

  /** Null if the producer is surely not forgotten. */
  rangeOf(producerId: number): ForgottenRange | null {
    const range = this.#ranges.get(this.#keyOf(producerId))
    if (range === undefined) return null
    return range.idMin <= producerId && producerId <= range.idMax ? range : null
  }

  /** The producer's range, unless it was searched for that producer. */
  unsearchedRangeOf(producerId: number): ForgottenRange | null {
    const range = this.rangeOf(producerId)
    return range === null || this.#searched.get(range)?.has(producerId) ? null : range
  }

  noteSearched(range: ForgottenRange, producerId: number): void {
    if (this.#searchedCount === SEARCHED_MAX) {
      this.#searched = new WeakMap()
      this.#searchedCount = 0
    }
    this.#searchedCount += 1
    this.#searched.set(range, (this.#searched.get(range) ?? new Set<number>()).add(producerId))
  }

  add(range: ForgottenRange): void {
    while (this.#keyOf(range.idMin) !== this.#keyOf(range.idMax)) this.#widen()
    this.#merge(range)
    this.trim(RANGES_MAX)
  }

  /** Joins neighbouring ranges until at most so many are left. A search then reads more. */
  trim(rangesMax: number): void {
    while (this.#ranges.size > rangesMax) this.#widen()
  }

  /** Drops the ranges whose producers have all been silent since `seenMsMin`. */
  expire(seenMsMin: number): void {
    for (const [key, { seenMs }] of this.#ranges) if (seenMs < seenMsMin) this.#ranges.delete(key)
  }

  #keyOf(producerId: number): number {
    return Math.floor(producerId / this.#width)
  }

  #widen(): void {
    const ranges = this.#ranges.values()
    this.#ranges = new Map()
    this.#width *= 2
    for (const range of ranges) this.#merge(range)
  }

  #merge(range: ForgottenRange): void {
    const key = this.#keyOf(range.idMin)
    const other = this.#ranges.get(key) ?? range
    this.#ranges.set(key, {
      idMin: Math.min(range.idMin, other.idMin),
      idMax: Math.max(range.idMax, other.idMax),
      offset: Math.min(range.offset, other.offset),
      offsetEnd: Math.max(range.offsetEnd, other.offsetEnd),
      seenMs: Math.max(range.seenMs, other.seenMs),
    })
  }
}
