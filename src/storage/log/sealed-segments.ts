/**
 * Cached totals and lookups over a log's sealed segments (all but the active one), so that no
 * request has to iterate over them. They are computed at first use, and again after the segments
 * have changed.
 */
import { countWhile } from '#foundation/base'
import { activeSegment, sizeOfSegments } from './log-state.ts'
import type { LogState } from './log-state.ts'
import type { Segment } from './segments/segment.ts'

/**
 * Keyed by the array of segments, which is replaced at each roll, deletion, truncation and
 * compaction.
 */
const cache = new WeakMap<readonly Segment[], SealedSegments>()

export function sealedSegmentsOf({ segments }: LogState): SealedSegments {
  let sealed = cache.get(segments)
  if (sealed === undefined) {
    sealed = new SealedSegments(segments)
    // Do not cache for a single segment: most idle logs have only one, and their memory footprint
    // must stay small.
    if (segments.length > 1) cache.set(segments, sealed)
  }
  return sealed
}

/** Call this whenever you change the bytes or an index of a segment that may be sealed. */
export function invalidateSealedSegmentCache(log: LogState): void {
  cache.delete(log.segments)
}

export function sizeOfLog(log: LogState): number {
  return sealedSegmentsOf(log).sizeBytes + activeSegment(log).sizeBytes
}

/** The sealed segments that may have something to write or sync, followed by the active one. */
export function segmentsToSync(log: LogState): readonly Segment[] {
  const { segments } = log
  return segments.length === 1 ? segments : segments.slice(sealedSegmentsOf(log).countFullySynced())
}

/** Bytes that a power cut could lose. */
export function unflushedBytesOf(log: LogState): number {
  const segments = segmentsToSync(log)
  return segments.reduce(
    (sum, segment) => sum + segment.sizeBytes - segment.durability.durableBytes,
    0,
  )
}

class SealedSegments {
  readonly sizeBytes: number
  /**
   * The list of producer snapshot files when a flush last deleted the obsolete ones. The list is
   * copy-on-write, so the next flush skips that cleanup if the list is still the same object.
   */
  snapshotFilesAtLastCleanup: unknown = null
  readonly #sealed: readonly Segment[]
  #fullySyncedCount = 0
  /**
   * Entry `i` is the largest timestamp in segments 0 to `i`. It covers only the leading segments
   * whose largest timestamp is known.
   */
  readonly #runningMaxTimestamps: number[] = []

  constructor(segments: readonly Segment[]) {
    this.#sealed = segments.slice(0, -1)
    this.sizeBytes = sizeOfSegments({ segments: this.#sealed })
  }

  /** The number of leading segments that are completely fsynced, including their indexes. */
  countFullySynced(): number {
    while (this.#sealed[this.#fullySyncedCount]?.isFullySynced === true) this.#fullySyncedCount += 1
    return this.#fullySyncedCount
  }

  /** The number of leading segments whose largest timestamp is known and is below `timestampMs`. */
  countOlderThan(timestampMs: number): number {
    return countWhile(this.#updateRunningMaxTimestamps(), (largestMs) => largestMs < timestampMs)
  }

  /**
   * Considers the leading segments whose largest timestamp is known. Returns their count, and the
   * first of them that has the overall maximum. Null if there are none.
   */
  findMaxTimestampSegment(): { readonly count: number; readonly segment: Segment } | null {
    const timestamps = this.#updateRunningMaxTimestamps()
    const largestMs = timestamps.at(-1)
    const segment =
      largestMs === undefined ? undefined : this.#sealed[this.countOlderThan(largestMs)]
    return segment === undefined ? null : { count: timestamps.length, segment }
  }

  /**
   * Returns the running maxima, after extending them with the segments whose largest timestamp a
   * search has read and validated since the last call.
   */
  #updateRunningMaxTimestamps(): readonly number[] {
    const maxima = this.#runningMaxTimestamps
    for (;;) {
      const segment = this.#sealed[maxima.length]
      const largestMs =
        segment?.sizeBytes === 0 ? -Infinity : segment?.indexes.verifiedMaxTimestampMs
      if (largestMs === undefined || largestMs === null) return maxima
      maxima.push(Math.max(largestMs, maxima.at(-1) ?? -Infinity))
    }
  }
}
