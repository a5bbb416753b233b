/** Retention: decides which segments have expired, and deletes them. */
import { isSameList } from '#foundation/base'
import type { LogConfig } from '../config.ts'
import { restartOnTruncation, runReadsAsync } from '../disk/read-steps.ts'
import { CorruptLogError, LogError } from '../errors.ts'
import { offsetEndOfSegment, sizeOfSegments } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { largestTimestampOf } from '../read/timestamps.ts'
import { ageOf } from '../retention-clock.ts'
import type { ClockReading } from '../retention-clock.ts'
import { sizeOfLog } from '../sealed-segments.ts'
import type { Segment } from '../segments/segment.ts'
import { deleteOldestSegments } from './log-start.ts'

/** Deletes the expired segments and returns their count. Rejects with LogError. */
export async function deleteExpiredSegments(
  log: LogState,
  clockReading: ClockReading,
): Promise<number> {
  // An empty active segment is never deleted. Return early, because inspecting it would allocate
  // its lazily created file objects.
  if (log.segments.length === 1 && sizeOfSegments(log) === 0) return 0
  // Deletion stops at the first unexpired segment. So inspect only the oldest segments, and double
  // their number until one of them is unexpired.
  for (let windowSize = 4; ; windowSize *= 2) {
    const oldestSegments = log.segments.slice(0, windowSize)
    for (const segment of oldestSegments) await loadLargestTimestamp(log, segment)
    // Delete nothing while compaction swaps in cleaned segments, whose largest timestamps may not
    // be loaded yet.
    if (log.phase !== 'open' || log.compaction.runningSwap !== null) return 0
    // Start over if the segments changed while their timestamps were loaded.
    if (!isSameList(oldestSegments, log.segments.slice(0, oldestSegments.length))) continue
    const { logStart, highWatermark } = log.offsets
    const hasMore = oldestSegments.length < log.segments.length
    const laterSegmentsBytes = hasMore
      ? sizeOfLog(log) - sizeOfSegments({ segments: oldestSegments })
      : undefined
    const segmentInfos = oldestSegments.map((segment) =>
      retentionInfoOf(log, segment, clockReading.nowMs),
    )
    const count = countExpired(
      segmentInfos,
      { ...clockReading, logStart, highWatermark, laterSegmentsBytes },
      log.config,
    )
    const firstRetained = oldestSegments[count]
    if (firstRetained === undefined && hasMore) continue
    if (firstRetained !== undefined)
      warnOfFutureTimestamp(log, firstRetained, segmentInfos[count]?.timestampMs ?? -1)
    return deleteOldestSegments(log, count)
  }
}

/** Allowed clock skew: a timestamp may be this far ahead of the local clock. */
const CLOCK_SKEW_MS_MAX = 60_000
const segmentsWarnedAbout = new WeakSet<Segment>()

/**
 * Warns once per segment if a future timestamp blocks time-based retention and the log keeps
 * growing. Kafka warns at every check (`UnifiedLog.deleteRetentionMsBreachedSegments`).
 * `firstRetained` is the oldest segment that is not deleted.
 */
function warnOfFutureTimestamp(
  { env, name, config }: LogState,
  firstRetained: Segment,
  timestampMs: number,
): void {
  const { cleanupDelete, retentionMs } = config
  if (segmentsWarnedAbout.has(firstRetained) || !cleanupDelete || retentionMs < 0) return
  if (timestampMs <= env.clock.wallMs() + CLOCK_SKEW_MS_MAX) return
  segmentsWarnedAbout.add(firstRetained)
  const date = new Date(timestampMs)
  const time = Number.isNaN(date.getTime()) ? `${timestampMs} ms` : date.toISOString()
  const message = `${name}: retention.ms cannot delete the segment at offset ${firstRetained.baseOffset} or any later one: it has a timestamp in the future (${time})`
  env.telemetry.log('warn', 'log.retention.future', message)
}

/**
 * Verifies the time index, and caches the largest timestamp in `segment.indexes.maxTimestampSoFar`,
 * where {@link retentionInfoOf} reads it synchronously. That field may stay null if the segment is
 * unreadable.
 */
async function loadLargestTimestamp(log: LogState, segment: Segment): Promise<void> {
  try {
    await runReadsAsync(restartOnTruncation(log, () => largestTimestampOf(log, segment)))
  } catch (error) {
    // The segment was removed meanwhile.
    if (segment.isRemoved) return
    const failure = error instanceof CorruptLogError ? error : log.env.health.handleError(error)
    if (failure instanceof LogError && failure.code !== 'UNREADABLE') throw failure
  }
}

function retentionInfoOf(log: LogState, segment: Segment, nowMs: number): SegmentRetentionInfo {
  const { sizeBytes, indexes, msSinceLastAppend } = segment
  const maxTimestampMs = indexes.maxTimestampSoFar?.timestampMs ?? -1
  const { cleanupDelete, retentionMs } = log.config
  const isKeptByTimestamp =
    maxTimestampMs >= 0 &&
    (!cleanupDelete || retentionMs < 0 || nowMs - maxTimestampMs <= retentionMs)
  try {
    // The last append costs a system call, so look at it only if the timestamps keep nothing.
    const timestampMs = isKeptByTimestamp
      ? maxTimestampMs
      : Math.max(maxTimestampMs, segment.lastAppendWallMs())
    return {
      sizeBytes,
      offsetEnd: offsetEndOfSegment(log, segment),
      timestampMs,
      msSinceLastAppend,
    }
  } catch (error) {
    throw log.env.health.handleError(error)
  }
}

// The rest of this file decides which segments have expired (by `retention.ms`, `retention.bytes`
// or the log start offset), and does no I/O.

interface SegmentRetentionInfo {
  readonly sizeBytes: number
  /** Offset where its records end (exclusive). */
  readonly offsetEnd: number
  /**
   * The later of its largest timestamp and its last append. A producer chooses the timestamps, and
   * old ones must not cost a record that was just acknowledged.
   */
  readonly timestampMs: number
  /**
   * The time since this process last appended to the segment, which bounds the effect of a
   * wall-clock jump on its age. Default 0.
   */
  readonly msSinceLastAppend?: number
}

export interface LogRetentionInfo extends ClockReading {
  readonly logStart: number
  readonly highWatermark: number
  /** The size of the segments after the given ones, if the log has more. */
  readonly laterSegmentsBytes?: number | undefined
}

/**
 * Counts the expired segments at the front of `segments` (ascending). Keeps records at or above the
 * high watermark, and an empty last segment.
 */
export function countExpired(
  segments: readonly SegmentRetentionInfo[],
  log: LogRetentionInfo,
  config: LogConfig,
): number {
  const { retentionMs, retentionBytes, cleanupDelete } = config
  const { laterSegmentsBytes } = log
  let excessBytes = -Infinity
  if (cleanupDelete && retentionBytes >= 0) {
    excessBytes =
      segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, laterSegmentsBytes ?? 0) -
      retentionBytes
  }
  let count = 0
  for (const segment of segments) {
    const isLast = laterSegmentsBytes === undefined && count === segments.length - 1
    if (segment.offsetEnd > log.highWatermark || (isLast && segment.sizeBytes === 0)) break
    const ageMs = ageOf(segment.timestampMs, segment.msSinceLastAppend ?? 0, log)
    const isRetentionMsBreached = cleanupDelete && retentionMs >= 0 && ageMs > retentionMs
    const isRetentionSizeBreached = excessBytes >= segment.sizeBytes
    const isBelowLogStart = !isLast && segment.offsetEnd <= log.logStart
    if (!isRetentionMsBreached && !isRetentionSizeBreached && !isBelowLogStart) break
    excessBytes -= segment.sizeBytes
    count += 1
  }
  return count
}
