/** So much is copied at the most: one read of more costs less than its copies. */
const RECENT_BYTES_MAX = 2 * 1024

/** What was appended to a segment last, in memory as well, so that the journal need not read it back. */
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

  /** The bytes from `start` to `end`, in pieces, if they are all that there is here; null otherwise. Nothing is kept. */
  take(start: number, end: number): readonly Buffer[] | null {
    const parts = this.#parts
    const isAll = start === this.#position && end === start + this.#sizeBytes
    this.#parts = []
    this.#position = end
    this.#sizeBytes = 0
    return isAll && parts.length > 0 ? parts : null
  }
}
