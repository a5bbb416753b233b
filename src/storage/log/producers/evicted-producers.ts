/**
 * A compact summary of the producers whose state a log has evicted from memory before they expired
 * (stale-producers.ts). It maps ranges of producer ids to ranges of offsets, so that a search of
 * the log can restore the state (evicted-producer-search.ts). Does no I/O.
 *
 * Neighbouring ids share a range. Producer ids are assigned in ascending order, so the batches of
 * one range tend to be close together, and a new producer's id is usually in no range.
 */

/** With more ranges than this, the number of ids per range is doubled. */
const RANGES_MAX = 512
/**
 * Limits how many searched ids are remembered, because clients choose the ids. Dropping a searched
 * id is harmless: if that producer sends another batch, the log is searched again.
 */
const SEARCHED_MAX = 20_000

/**
 * Some producers with ids from `idMin` to `idMax` were evicted. Their last batches lie between
 * `offset` and `offsetEnd`.
 */
export interface EvictedRange {
  readonly idMin: number
  readonly idMax: number
  readonly offset: number
  /** Exclusive, and always at a batch boundary. */
  readonly offsetEnd: number
  /**
   * The monotonic time at which this replica last received a batch of any of these producers.
   * Expiry uses this time.
   */
  readonly lastSeenMs: number
}

export class EvictedProducers {
  /**
   * The ids of the producers that are queued for a search of the log. Null while no search runs.
   */
  pendingSearchIds: Set<number> | null = null
  /**
   * Keyed by `floor(id / #idsPerRange)`. Changing a range creates a new object, so callers can
   * detect the change by identity.
   */
  #ranges = new Map<number, EvictedRange>()
  #idsPerRange = 1
  /** For each range, the producer ids for which the log has been searched already. */
  #searchedIdsByRange = new WeakMap<EvictedRange, Set<number>>()
  /** An upper bound on the number of ids in `#searchedIdsByRange`; at most {@link SEARCHED_MAX}. */
  #searchedCount = 0

  get isEmpty(): boolean {
    return this.#ranges.size === 0
  }

  ranges(): EvictedRange[] {
    return [...this.#ranges.values()]
  }

  /** The range that contains the id. Null means that the producer was certainly not evicted. */
  rangeOf(producerId: number): EvictedRange | null {
    const range = this.#ranges.get(this.#keyOf(producerId))
    if (range === undefined) return null
    return range.idMin <= producerId && producerId <= range.idMax ? range : null
  }

  /** Like {@link rangeOf}, but null if the range has been searched for this producer already. */
  unsearchedRangeOf(producerId: number): EvictedRange | null {
    const range = this.rangeOf(producerId)
    return range === null || this.#searchedIdsByRange.get(range)?.has(producerId) ? null : range
  }

  markSearched(range: EvictedRange, producerId: number): void {
    if (this.#searchedCount === SEARCHED_MAX) {
      this.#searchedIdsByRange = new WeakMap()
      this.#searchedCount = 0
    }
    this.#searchedCount += 1
    this.#searchedIdsByRange.set(
      range,
      (this.#searchedIdsByRange.get(range) ?? new Set<number>()).add(producerId),
    )
  }

  add(range: EvictedRange): void {
    while (this.#keyOf(range.idMin) !== this.#keyOf(range.idMax)) this.#doubleRangeWidth()
    this.#merge(range)
    this.mergeDownTo(RANGES_MAX)
  }

  /**
   * Merges neighbouring ranges until at most `rangesMax` are left. A search then reads more of the
   * log.
   */
  mergeDownTo(rangesMax: number): void {
    while (this.#ranges.size > rangesMax) this.#doubleRangeWidth()
  }

  /** Drops the ranges whose producers were all last seen before `lastSeenMsMin`. */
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
