import type { DirHealth } from '../dirs/dir-health.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'

const CONCURRENT_FSYNCS = 4

interface JournaledSegment {
  readonly log: LogState
  readonly segment: Segment
  /** The logical position of the first frame that holds bytes which the segment has not fsynced. */
  readonly firstFramePosition: number
  /** The journal holds the segment's bytes up to this file position. */
  positionEnd: number
}

/**
 * Tracks and fsyncs the segments with bytes that are durable only in the commit journal, the log
 * dir's shared write-ahead file. Each write to the journal is one frame, identified by its
 * ascending logical position. A frame is "needed", and must not be overwritten, until every segment
 * with bytes in the frame has been fsynced or removed.
 */
export class JournaledSegments {
  /** Ordered by `firstFramePosition`. */
  #segments = new Map<Segment, JournaledSegment>()
  /**
   * The entries whose fsync is in flight. They are taken out of `#segments`, so that a new frame
   * for the same segment starts a new entry.
   */
  readonly #flushing = new Set<JournaledSegment>()

  /** Records that the frame at `framePosition` holds the segment's bytes up to `positionEnd`. */
  add(log: LogState, segment: Segment, positionEnd: number, framePosition: number): void {
    const entry = this.#segments.get(segment)
    if (entry !== undefined && !isSyncedOrRemoved(entry)) {
      entry.positionEnd = positionEnd
      return
    }
    this.#segments.delete(segment)
    this.#segments.set(segment, { log, segment, firstFramePosition: framePosition, positionEnd })
  }

  /** The logical position of the oldest needed frame; null if no frame is needed. */
  oldestNeededFrame(): number | null {
    let oldest = Infinity
    for (const entry of this.#flushing) oldest = Math.min(oldest, entry.firstFramePosition)
    for (const [segment, entry] of this.#segments) {
      if (!isSyncedOrRemoved(entry)) {
        oldest = Math.min(oldest, entry.firstFramePosition)
        break
      }
      this.#segments.delete(segment)
    }
    return oldest === Infinity ? null : oldest
  }

  /**
   * For assertions. False if a power loss could lose some of the segment's bytes below
   * `positionEnd`, given that a replay reads the frames from `replayStart` on.
   */
  isDurableUpTo(segment: Segment, positionEnd: number, replayStart: number): boolean {
    const { isLengthSynced, syncedBytes } = segment.durability
    // After a concurrent roll, an in-flight fsync does not update `syncedBytes`, although the bytes
    // are durable. The roll clears `isLengthSynced`, so accept that case.
    if (segment.isRemoved || syncedBytes >= positionEnd || !isLengthSynced) return true
    const covers = (entry: JournaledSegment | undefined): boolean =>
      entry?.segment === segment &&
      entry.positionEnd >= positionEnd &&
      entry.firstFramePosition >= replayStart
    return covers(this.#segments.get(segment)) || [...this.#flushing].some(covers)
  }

  /**
   * Fsyncs segments, those with the oldest frames first, until `shouldStop` returns true for the
   * number fsynced so far. Rejects with LogError.
   */
  async flushUntil(
    health: DirHealth,
    shouldStop: (flushedCount: number) => boolean,
  ): Promise<void> {
    let flushedCount = 0
    const worker = async (): Promise<void> => {
      while (!shouldStop(flushedCount) && health.failure === null && (await this.flushOldest())) {
        flushedCount += 1
      }
    }
    await health.awaitAllOrTakeOffline(Array.from({ length: CONCURRENT_FSYNCS }, worker))
  }

  /**
   * Fsyncs the segment whose unsynced bytes are in the oldest frame. Returns false if no segment is
   * waiting for an fsync.
   */
  async flushOldest(): Promise<boolean> {
    if (this.oldestNeededFrame() === null) return false
    const oldestEntry = this.#segments.values().next().value
    if (oldestEntry === undefined) return false
    await this.#flush(oldestEntry)
    return true
  }

  /** Fsyncs this segment, if it is waiting for that. Rejects with DiskError or LogError. */
  async flushSegment(segment: Segment): Promise<void> {
    const entry = this.#segments.get(segment)
    if (entry !== undefined) await this.#flush(entry)
  }

  async #flush(entry: JournaledSegment): Promise<void> {
    this.#segments.delete(entry.segment)
    this.#flushing.add(entry)
    try {
      await entry.segment.syncAppends()
    } catch (error) {
      // The error does not matter if the segment was deleted meanwhile.
      if (!entry.segment.isRemoved && this.#flushing.has(entry)) {
        this.#reinsert(entry)
        throw error
      }
    } finally {
      this.#flushing.delete(entry)
    }
  }

  /** Reinserts an entry in order after a failed fsync, because its frames are still needed. */
  #reinsert(entry: JournaledSegment): void {
    const { segment } = entry
    const positionEnd = this.#segments.get(segment)?.positionEnd ?? entry.positionEnd
    this.#segments.delete(segment)
    const entries = [{ ...entry, positionEnd }, ...this.#segments.values()].sort(
      (a, b) => a.firstFramePosition - b.firstFramePosition,
    )
    this.#segments = new Map(entries.map((other) => [other.segment, other]))
  }

  /** Stops tracking a log that was fsynced or deleted, or is no longer a replica on this node. */
  forget(log: LogState): void {
    for (const segment of log.segments) this.#segments.delete(segment)
    for (const entry of this.#flushing) if (entry.log === log) this.#flushing.delete(entry)
  }
}

/** True if the segment has fsynced all its journaled bytes, or was removed from its log. */
function isSyncedOrRemoved({ segment, positionEnd }: JournaledSegment): boolean {
  return segment.isRemoved || segment.durability.syncedBytes >= positionEnd
}
