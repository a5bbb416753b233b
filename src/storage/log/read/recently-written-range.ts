/** Tracks which offsets of a log were appended so recently that they are still in the page cache. */

/**
 * Appends are grouped into windows, and those of the current and the previous window count as
 * recently written. A new window begins after this many bytes or this much time.
 */
const WINDOW_BYTES = 8 * 1024 * 1024
const WINDOW_MS = 1000

/**
 * The newest offsets of a log. This process wrote them so recently that they are still in the page
 * cache, so the event loop may read them directly and without checking their CRC. Times are
 * monotonic.
 */
export class RecentlyWrittenRange {
  #startOffset: number
  /** The current window's first offset. It becomes `#startOffset` when the next window begins. */
  #windowStartOffset: number
  #windowStartMs = 0
  #windowBytes = 0
  #previousWindowBytes = 0
  #appendedAtMs = 0

  constructor(start: number) {
    this.#startOffset = start
    this.#windowStartOffset = start
  }

  /** The size of the batches in the range. */
  get sizeBytes(): number {
    return this.#previousWindowBytes + this.#windowBytes
  }

  includes(offset: number, nowMs: number): boolean {
    return offset >= this.#startOffset && nowMs - this.#appendedAtMs < WINDOW_MS
  }

  recordAppend(baseOffset: number, offsetEnd: number, sizeBytes: number, nowMs: number): void {
    this.#appendedAtMs = nowMs
    this.#windowBytes += sizeBytes
    const ageMs = nowMs - this.#windowStartMs
    if (this.#windowBytes < WINDOW_BYTES && ageMs < WINDOW_MS) return
    const isWindowRecent = ageMs < 2 * WINDOW_MS
    this.#startOffset = isWindowRecent ? this.#windowStartOffset : baseOffset
    this.#previousWindowBytes = isWindowRecent ? this.#windowBytes : sizeBytes
    this.#windowStartOffset = offsetEnd
    this.#windowStartMs = nowMs
    this.#windowBytes = 0
  }
}
