import type { DirHealth } from '../dirs/dir-health.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'

const CONCURRENT_FSYNCS = 4

interface JournaledSegment {
  readonly log: LogState
  readonly segment: Segment
  /** The number of the first frame with bytes that the segment has not synced. */
  readonly firstFrame: number
  /** The frames hold the segment's bytes up to here. */
  positionEnd: number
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
  add(log: LogState, segment: Segment, positionEnd: number, framePosition: number): void {
    const entry = this.#segments.get(segment)
    if (entry !== undefined && !isSyncedOrRemoved(entry)) {
      entry.positionEnd = positionEnd
      return
    }
    this.#segments.delete(segment)
    this.#segments.set(segment, { log, segment, firstFrame: framePosition, positionEnd })
  }

  /** Number of the oldest frame that is needed; null when none is. */
  oldestNeededFrame(): number | null {
    let oldest = Infinity
    for (const entry of this.#flushing) oldest = Math.min(oldest, entry.firstFrame)
    for (const [segment, entry] of this.#segments) {
      if (!isSyncedOrRemoved(entry)) {
        oldest = Math.min(oldest, entry.firstFrame)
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
  isDurableUpTo(segment: Segment, positionEnd: number, replayStart: number): boolean {
    const { isLengthSynced, syncedBytes } = segment.durability
    // A roll keeps a running sync from counting the bytes that it has made durable.
    if (segment.isRemoved || syncedBytes >= positionEnd || !isLengthSynced) return true
    const covers = (entry: JournaledSegment | undefined): boolean =>
      entry?.segment === segment &&
      entry.positionEnd >= positionEnd &&
      entry.firstFrame >= replayStart
    return covers(this.#segments.get(segment)) || [...this.#flushing].some(covers)
  }

  /** Syncs segments, oldest frames first. `isEnough` gets their count. Rejects with LogError. */
  async flushUntil(health: DirHealth, isEnough: (flushed: number) => boolean): Promise<void> {
    let flushed = 0
    const worker = async (): Promise<void> => {
      while (!isEnough(flushed) && health.failure === null && (await this.flushOldest())) {
        flushed += 1
      }
    }
    await health.awaitAllOrFailDir(Array.from({ length: CONCURRENT_FSYNCS }, worker))
  }

  /** Syncs the segment that needs the oldest frame. False if no segment is left to begin with. */
  async flushOldest(): Promise<boolean> {
    if (this.oldestNeededFrame() === null) return false
    const next = this.#segments.values().next().value
    if (next === undefined) return false
    this.#segments.delete(next.segment)
    this.#flushing.add(next)
    try {
      await next.segment.syncAppends()
    } catch (error) {
      // The error does not matter if the segment was deleted meanwhile.
      if (!next.segment.isRemoved && this.#flushing.has(next)) {
        this.#reinsert(next)
        throw error
      }
    } finally {
      this.#flushing.delete(next)
    }
    return true
  }

  /** Puts the entry back in its place, because its frames are still needed. */
  #reinsert(entry: JournaledSegment): void {
    const { segment } = entry
    const positionEnd = this.#segments.get(segment)?.positionEnd ?? entry.positionEnd
    this.#segments.delete(segment)
    const entries = [{ ...entry, positionEnd }, ...this.#segments.values()].sort(
      (a, b) => a.firstFrame - b.firstFrame,
    )
    this.#segments = new Map(entries.map((other) => [other.segment, other]))
  }

  /** The log no longer needs its frames: it was synced, deleted, or is no replica any more. */
  forget(log: LogState): void {
    for (const segment of log.segments) this.#segments.delete(segment)
    for (const entry of this.#flushing) if (entry.log === log) this.#flushing.delete(entry)
  }
}

/** True if the segment has synced all its journaled bytes, or was removed from its log. */
function isSyncedOrRemoved({ segment, positionEnd }: JournaledSegment): boolean {
  return segment.isRemoved || segment.durability.syncedBytes >= positionEnd
}
