/** The segments of which a journal holds what they may not have by themselves yet, and how they come to have it. */
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'

interface JournaledSegment {
  readonly log: LogState
  readonly segment: Segment
  /** Number of the first frame with bytes that only the journal has for sure. */
  readonly first: number
  /** The frames hold the segment's bytes up to here. */
  end: number
}

export class JournaledSegments {
  /** In the order of their first frames. */
  #segments = new Map<Segment, JournaledSegment>()
  /** Taken out of the map while their segments are flushed: what comes meanwhile begins anew. */
  readonly #flushing = new Set<JournaledSegment>()

  /** Frame `number` holds the segment's bytes up to `end`. */
  add(log: LogState, segment: Segment, end: number, number: number): void {
    const entry = this.#segments.get(segment)
    if (entry !== undefined && !isFree(entry)) {
      entry.end = end
      return
    }
    this.#segments.delete(segment)
    this.#segments.set(segment, { log, segment, first: number, end })
  }

  /** Number of the oldest frame that is needed; null when none is. */
  oldest(): number | null {
    let oldest = Infinity
    for (const entry of this.#flushing) oldest = Math.min(oldest, entry.first)
    for (const [segment, entry] of this.#segments) {
      if (!isFree(entry)) {
        oldest = Math.min(oldest, entry.first)
        break
      }
      this.#segments.delete(segment)
    }
    return oldest === Infinity ? null : oldest
  }

  async flushOldest(): Promise<boolean> {
    if (this.oldest() === null) return false
    const next = this.#segments.values().next().value
    if (next === undefined) return false
    this.#segments.delete(next.segment)
    this.#flushing.add(next)
    try {
      await next.segment.syncAppends()
    } catch (error) {
      // Deleted meanwhile: nobody needs it.
      if (!next.segment.retired && this.#flushing.has(next)) {
        this.#putBack(next)
        throw error
      }
    } finally {
      this.#flushing.delete(next)
    }
    return true
  }

  /** To the front: its frames are still needed. */
  #putBack(entry: JournaledSegment): void {
    const { segment } = entry
    const end = this.#segments.get(segment)?.end ?? entry.end
    this.#segments.delete(segment)
    this.#segments = new Map([[segment, { ...entry, end }], ...this.#segments])
  }

  /** The log no longer needs its frames: its segments were synced, or it is being deleted. */
  forget(log: LogState): void {
    for (const segment of log.segments) this.#segments.delete(segment)
    for (const entry of this.#flushing) if (entry.log === log) this.#flushing.delete(entry)
  }
}

/** The segment has all by itself, or is part of no log any more. */
function isFree({ segment, end }: JournaledSegment): boolean {
  return segment.retired || segment.durability.syncedBytes >= end
}
