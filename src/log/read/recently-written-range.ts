/**
 * The range consists of the current and the previous window. A new window begins after this many
 * bytes or this much time.
 */
const WINDOW_BYTES = 8 * 1024 * 1024
const WINDOW_MS = 1000

/**
 * The newest offsets of a log. This process wrote them so recently that they are still in the page
 * cache, so the event loop may read them directly and without checking their CRC. Times are
 * monotonic.
 */
export class RecentlyWrittenRange {
  #start: number
  /** The first offset of the current window, which becomes `#start` when the next window begins. */
  #nextStart: number
  #nextSinceMs = 0
  #nextBytes = 0
  #appendedAtMs = 0

  constructor(start: number) {
    this.#start = start
    this.#nextStart = start
  }

  includes(offset: number, nowMs: number): boolean {
    return offset >= this.#start && nowMs - this.#appendedAtMs < WINDOW_MS
  }

  recordAppend(baseOffset: number, offsetEnd: number, sizeBytes: number, nowMs: number): void {
    this.#appendedAtMs = nowMs
    this.#nextBytes += sizeBytes
    const ageMs = nowMs - this.#nextSinceMs
    if (this.#nextBytes < WINDOW_BYTES && ageMs < WINDOW_MS) return
    this.#start = ageMs < 2 * WINDOW_MS ? this.#nextStart : baseOffset
    this.#nextStart = offsetEnd
    this.#nextSinceMs = nowMs
    this.#nextBytes = 0
  }
}
