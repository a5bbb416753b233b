import type { Segment } from '../segments/segment.ts'

/** This many consumers of one partition can continue without an index lookup: at first, and at most. */
const HINTS_MIN = 8
const HINTS_MAX = 64

interface ReadHint {
  readonly offset: number
  readonly segment: Segment
  /** Where the batch that begins at `offset` lies, or will lie. */
  readonly position: number
}

/**
 * Remembers the file positions where the last few reads ended, because consumers continue from
 * there.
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

  /** Makes room for one more hint, because a reader has found none. */
  growCapacity(): void {
    if (this.#hints.length === this.#capacity)
      this.#capacity = Math.min(HINTS_MAX, this.#capacity + 1)
  }

  /** Returns true if it has this hint already. */
  add(offset: number, segment: Segment, position: number): boolean {
    // A reader that waits at the end of the log leaves the same hint with each request.
    const newest = this.#newest
    if (newest?.offset === offset && newest.segment === segment) return true
    // Many readers of the same records must not push out the hints of the others.
    if (this.find(offset)?.segment === segment) return true
    const hint = (this.#newest = { offset, segment, position })
    if (this.#nextSlot < this.#hints.length) this.#hints[this.#nextSlot] = hint
    else this.#hints = this.#hints.concat(hint)
    this.#nextSlot = (this.#nextSlot + 1) % this.#capacity
    return false
  }
}

/**
 * Notes that the batch at `offset` lies, or will lie, at this position. Returns true if another
 * read has ended there too. A segment's first batch needs no hint.
 */
export function addReadHint(
  log: HasHints,
  offset: number,
  segment: Segment,
  position: number,
): boolean {
  return position > 0 && (log.readHints ??= new ReadHints()).add(offset, segment, position)
}

type HasHints = { readHints: ReadHints | null }
