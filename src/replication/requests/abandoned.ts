/** A leader takes no more acks=all records while so many abandoned ones wait for its followers. */
const ABANDONED_BYTES_MAX = 32 * 1024 * 1024

/**
 * The acks=all appends of a partition whose producers have stopped waiting. A producer that waits
 * holds memory of the node, which bounds how far the leader gets ahead. One that gives up and sends
 * again does not, so its records are counted here until they are committed.
 */
export class AbandonedAppends {
  #offsetEnd = 0
  #sizeBytes = 0

  add(offsetEnd: number, sizeBytes: number, highWatermark: number): void {
    if (highWatermark >= this.#offsetEnd) this.#sizeBytes = 0
    this.#offsetEnd = Math.max(this.#offsetEnd, offsetEnd)
    this.#sizeBytes += sizeBytes
  }

  isOverLimit(highWatermark: number): boolean {
    return this.#sizeBytes > ABANDONED_BYTES_MAX && highWatermark < this.#offsetEnd
  }
}
