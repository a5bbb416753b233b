/**
 * Decides when a leader may report a gap in a producer's sequence numbers.
 *
 * This leader may have been replaced without knowing it, and the new leader may have the missing
 * batches. A producer with stale metadata would then be told, wrongly, that its records are lost.
 * So the leader reports a gap only after every replica that could replace it has fetched again.
 */

/** Clients choose producer ids, so the number that we remember needs a limit. */
const PRODUCERS_MAX = 1_000

/** One instance per leader epoch. */
export class DoubtedGaps {
  /** When each producer's gap was first seen, by producer id. */
  readonly #sinceMs = new Map<number, number>()

  /**
   * Returns false if the producer should refresh its metadata and send the batch again.
   *
   * @param undisputedMs no other replica can have led before this time; Infinity if none can lead
   */
  isCertain(producerId: number, nowMs: number, undisputedMs: number): boolean {
    const sinceMs = this.#sinceMs.get(producerId) ?? nowMs
    if (undisputedMs > sinceMs) {
      this.#sinceMs.delete(producerId)
      return true
    }
    this.#sinceMs.set(producerId, sinceMs)
    for (const oldest of this.#sinceMs.keys()) {
      if (this.#sinceMs.size <= PRODUCERS_MAX) break
      this.#sinceMs.delete(oldest)
    }
    return false
  }

  /** Call this when the log appends a batch from the producer. A later gap starts a new wait. */
  taken(producerId: number): void {
    this.#sinceMs.delete(producerId)
  }
}
