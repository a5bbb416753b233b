/** Above this size, reading the bytes back is cheaper than copying them. */
const RECENT_BYTES_MAX = 2 * 1024

/** A copy of a segment's latest appends, so that the journal need not read them back. */
export class RecentBytes {
  #parts: Buffer[] = []
  #position = 0
  #sizeBytes = 0

  /** Copies `bytes`, which were written at `position`. */
  add(bytes: Buffer, position: number): void {
    if (position !== this.#position + this.#sizeBytes) {
      this.#parts = []
      this.#position = position
      this.#sizeBytes = 0
    }
    this.#sizeBytes += bytes.length
    if (this.#sizeBytes <= RECENT_BYTES_MAX) this.#parts.push(Buffer.from(bytes))
    else this.#parts.length = 0
  }

  /** Empties the copy. Returns its parts if they cover exactly `start` to `end`, else null. */
  take(start: number, end: number): readonly Buffer[] | null {
    const parts = this.#parts
    const isAll = start === this.#position && end === start + this.#sizeBytes
    this.#parts = []
    this.#position = end
    this.#sizeBytes = 0
    return isAll && parts.length > 0 ? parts : null
  }
}
