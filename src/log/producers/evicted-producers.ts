/**
 * A compact summary of the producers that a log has forgotten before they expired (see
 * stale-producers.ts), so that it can find them again in its batches (evicted-producer-search.ts). Pure.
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
export interface EvictedRange {
  readonly idMin: number
  readonly idMax: number
  readonly offset: number
  /** Exclusive. A batch ends here. */
  readonly offsetEnd: number
  /** When this replica last got a batch of one of them (monotonic). Expiry uses this time. */
  readonly lastSeenMs: number
}

export class EvictedProducers {
  /** The producers that wait for a search. Null while no search runs. */
  pendingSearchIds: Set<number> | null = null
  /** By `id / width`. A range that changes becomes another object. */
  #ranges = new Map<number, EvictedRange>()
  #idsPerRange = 1
  /** The ids that a range was searched for. */
  #searched = new WeakMap<EvictedRange, Set<number>>()
  /** No less than the number of ids in `#searched`, and at most {@link SEARCHED_MAX}. */
  #searchedCount = 0

  get isEmpty(): boolean {
    return this.#ranges.size === 0
  }

  ranges(): EvictedRange[] {
    return [...this.#ranges.values()]
  }

  /** Null if the producer is surely not forgotten. */
  rangeOf(producerId: number): EvictedRange | null {
    const range = this.#ranges.get(this.#keyOf(producerId))
    if (range === undefined) return null
    return range.idMin <= producerId && producerId <= range.idMax ? range : null
  }

  /** The producer's range, unless it was searched for that producer. */
  unsearchedRangeOf(producerId: number): EvictedRange | null {
    const range = this.rangeOf(producerId)
    return range === null || this.#searched.get(range)?.has(producerId) ? null : range
  }

  markSearched(range: EvictedRange, producerId: number): void {
    if (this.#searchedCount === SEARCHED_MAX) {
      this.#searched = new WeakMap()
      this.#searchedCount = 0
    }
    this.#searchedCount += 1
    this.#searched.set(range, (this.#searched.get(range) ?? new Set<number>()).add(producerId))
  }

  add(range: EvictedRange): void {
    while (this.#keyOf(range.idMin) !== this.#keyOf(range.idMax)) this.#doubleRangeWidth()
    this.#merge(range)
    this.mergeDownTo(RANGES_MAX)
  }

  /** Joins neighbouring ranges until at most so many are left. A search then reads more. */
  mergeDownTo(rangesMax: number): void {
    while (this.#ranges.size > rangesMax) this.#doubleRangeWidth()
  }

  /** Drops the ranges whose producers have all been silent since `seenMsMin`. */
  expire(lastSeenMsMin: number): void {
    for (const [key, { lastSeenMs }] of this.#ranges)
      if (lastSeenMs < lastSeenMsMin) this.#ranges.delete(key)
  }

  #keyOf(producerId: number): number {
    return Math.floor(producerId / this.#idsPerRange)
  }

  #doubleRangeWidth(): void {
    const ranges = this.#ranges.values()
    this.#ranges = new Map()
    this.#idsPerRange *= 2
    for (const range of ranges) this.#merge(range)
  }

  #merge(range: EvictedRange): void {
    const key = this.#keyOf(range.idMin)
    const other = this.#ranges.get(key) ?? range
    this.#ranges.set(key, {
      idMin: Math.min(range.idMin, other.idMin),
      idMax: Math.max(range.idMax, other.idMax),
      offset: Math.min(range.offset, other.offset),
      offsetEnd: Math.max(range.offsetEnd, other.offsetEnd),
      lastSeenMs: Math.max(range.lastSeenMs, other.lastSeenMs),
    })
  }
}
