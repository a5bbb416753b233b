/**
 * Sequence numbers that are missing in front of a batch, as far as this leader knows. It may have a successor of whom it has not heard, and who has taken them: a producer whose
 * metadata is as old would be told that its records are gone. So nobody is told before all who could lead instead have fetched here again.
 */

/** Remembered at a time: their ids come from clients. */
const PRODUCERS_MAX = 1_000

/** Of one leader epoch. */
export class DoubtedGaps {
  /** By producer id: when it was first sent away. */
  readonly #sinceMs = new Map<number, number>()

  /**
   * False: the producer is to look for the leader, and to send again.
   *
   * @param undisputedMs nobody else can have led before that time; Infinity: nobody else can lead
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

  /** The log has a batch of the producer: what is missing after it is another matter. */
  taken(producerId: number): void {
    this.#sinceMs.delete(producerId)
  }
}
