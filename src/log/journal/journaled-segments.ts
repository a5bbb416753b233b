import type { DirHealth } from '../dirs/dir-health.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'

const FLUSHED_AT_ONCE = 4

interface JournaledSegment {
  readonly log: LogState
  readonly segment: Segment
  /** The number of the first frame with bytes that the segment has not synced. */
  readonly first: number
  /** The frames hold the segment's bytes up to here. */
  end: number
}

/**
 * Tracks and flushes the segments with bytes that are durable only in the journal. Each flush of
 * the journal writes one frame, and frame numbers ascend. A frame is needed, and must not be
 * overwritten, until every segment with bytes in it has synced them or was removed.
 */
export class JournaledSegments {
  /** In the order of their first frames. */
  #segments = new Map<Segment, JournaledSegment>()
  /** Entries leave the map during their flush, so that new frames start a new entry. */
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

  /**
   * For assertions. False if a power cut could lose some of the segment's bytes below `end`, when a
   * replay reads the frames from `oldestDurable` on.
   */
  isSafe(segment: Segment, end: number, oldestDurable: number): boolean {
    const { isEndSynced, syncedBytes } = segment.durability
    // A roll keeps a running sync from counting the bytes that it has made durable.
    if (segment.retired || syncedBytes >= end || !isEndSynced) return true
    const holds = (entry: JournaledSegment | undefined): boolean =>
      entry?.segment === segment && entry.end >= end && entry.first >= oldestDurable
    return holds(this.#segments.get(segment)) || [...this.#flushing].some(holds)
  }

  /** Syncs segments, oldest frames first. `isEnough` gets their count. Rejects with LogError. */
  async flushUntil(health: DirHealth, isEnough: (flushed: number) => boolean): Promise<void> {
    let flushed = 0
    const worker = async (): Promise<void> => {
      while (!isEnough(flushed) && health.failure === null && (await this.flushOldest())) {
        flushed += 1
      }
    }
    await health.awaitAllOrFailDir(Array.from({ length: FLUSHED_AT_ONCE }, worker))
  }

  /** Syncs the segment that needs the oldest frame. False if no segment is left to begin with. */
  async flushOldest(): Promise<boolean> {
    if (this.oldest() === null) return false
    const next = this.#segments.values().next().value
    if (next === undefined) return false
    this.#segments.delete(next.segment)
    this.#flushing.add(next)
    try {
      await next.segment.syncAppends()
    } catch (error) {
      // The error does not matter if the segment was deleted meanwhile.
      if (!next.segment.retired && this.#flushing.has(next)) {
        this.#putBack(next)
        throw error
      }
    } finally {
      this.#flushing.delete(next)
    }
    return true
  }

  /** Puts the entry back in its place, because its frames are still needed. */
  #putBack(entry: JournaledSegment): void {
    const { segment } = entry
    const end = this.#segments.get(segment)?.end ?? entry.end
    this.#segments.delete(segment)
    const entries = [{ ...entry, end }, ...this.#segments.values()].sort(
      (a, b) => a.first - b.first,
    )
    this.#segments = new Map(entries.map((one) => [one.segment, one]))
  }

  /** The log no longer needs its frames: it was synced, deleted, or is no replica any more. */
  forget(log: LogState): void {
    for (const segment of log.segments) this.#segments.delete(segment)
    for (const entry of this.#flushing) if (entry.log === log) this.#flushing.delete(entry)
  }
}

/** True if the segment has synced all its journaled bytes, or was removed from its log. */
function isFree({ segment, end }: JournaledSegment): boolean {
  return segment.retired || segment.durability.syncedBytes >= end
}
