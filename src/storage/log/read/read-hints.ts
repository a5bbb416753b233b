import type { Segment } from '../segments/segment.ts'

/**
 * The initial and the maximum number of hints: how many consumers of one partition can continue
 * without an index lookup.
 */
const HINTS_MIN = 8
const HINTS_MAX = 64

interface ReadHint {
  readonly offset: number
  readonly segment: Segment
  /**
   * The file position of the batch that begins at `offset`. At the log end, the position of the
   * next append.
   */
  readonly position: number
}

/**
 * Caches the file positions at which the last few reads of a log ended. A consumer's next fetch
 * begins there, and so needs no index lookup.
 */
export class ReadHints {
  #hints: ReadHint[] = []
  #newest: ReadHint | null = null
  #nextSlot = 0
  #capacity = HINTS_MIN

  find(offset: number): ReadHint | null {
    for (const hint of this.#hints) {
      if (hint.offset === offset && !hint.segment.isRemoved) return hint
    }
    return null
  }

  /** Called after a miss. Raises the capacity by one if all slots are in use. */
  growCapacity(): void {
    if (this.#hints.length === this.#capacity)
      this.#capacity = Math.min(HINTS_MAX, this.#capacity + 1)
  }

  /**
   * Adds a hint, in place of the oldest hint if all slots are in use. Returns true if the hint was
   * present already.
   */
  add(offset: number, segment: Segment, position: number): boolean {
    // Fast path: a reader that tails the log adds the same hint with each fetch.
    const newest = this.#newest
    if (newest?.offset === offset && newest.segment === segment) return true
    // Many readers of the same records must not evict the hints of other readers.
    if (this.find(offset)?.segment === segment) return true
    const hint = (this.#newest = { offset, segment, position })
    if (this.#nextSlot < this.#hints.length) this.#hints[this.#nextSlot] = hint
    else this.#hints = this.#hints.concat(hint)
    this.#nextSlot = (this.#nextSlot + 1) % this.#capacity
    return false
  }
}

/**
 * Records that the batch at `offset` lies, or will lie, at this position. Returns true if another
 * read has ended there too. A segment's first batch needs no hint.
 */
export function addReadHint(
  log: LogWithReadHints,
  offset: number,
  segment: Segment,
  position: number,
): boolean {
  return position > 0 && (log.readHints ??= new ReadHints()).add(offset, segment, position)
}

type LogWithReadHints = { readHints: ReadHints | null }
