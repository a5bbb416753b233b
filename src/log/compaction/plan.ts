/** Decides whether a log needs compaction, and how far (LogCleanerManager in Apache Kafka). */
import { INT32_MAX } from '../../base/index.ts'
import { BATCH_HEADER_SIZE, readBatchHeader } from '../../records/index.ts'
import type { Steps } from '../disk/steps.ts'
import { activeSegment, offsetEndOfSegment, sizeOf } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { segmentTimestamp } from '../read/timestamps.ts'
import type { CompactionStatus } from '../results.ts'
import { ageOf } from '../retention-clock.ts'
import type { WallTime } from '../retention-clock.ts'
import { sizeOfLog } from '../sealed-segments.ts'
import type { Segment } from '../segments/segment.ts'
import { segmentsBelow } from '../write/roll.ts'

export interface CompactionContext {
  /** The wall time for delete horizons. It may lag, which only keeps tombstones for longer. */
  readonly nowMs: number
  /** The time for `min.compaction.lag.ms` and `max.compaction.lag.ms`. Default: `nowMs`. */
  readonly wall?: WallTime
  /** All replicas are in sync, so none of them still needs an old tombstone or marker. */
  readonly isFullyReplicated: boolean
}

export interface CompactionPlan {
  readonly isDue: boolean
  /** A round may compact the segments below this offset. */
  readonly offsetEnd: number
  /** The share of their bytes that was never compacted. */
  readonly dirtyRatio: number
  /** By how much their oldest dirty record has exceeded `max.compaction.lag.ms`. */
  readonly overdueMs: number
}

export function* planCompaction(log: LogState, now: CompactionContext): Steps<CompactionPlan> {
  const { config, compaction } = log
  const { wall = { nowMs: now.nowMs } } = now
  const cleanEnd = compaction.cleanEnd ?? 0
  const clean = segmentsBelow(log, cleanEnd)
  const dirty: Segment[] = []
  let overdueMs = 0
  let offsetEnd = cleanableEndOf(log)
  for (const segment of segmentsBelow(log, offsetEnd).slice(clean.length)) {
    if (yield* isTooYoung(log, segment, wall)) {
      offsetEnd = segment.baseOffset
      break
    }
    dirty.push(segment)
    overdueMs = Math.max(overdueMs, yield* overdueMsOf(log, segment, wall.nowMs))
  }
  const dirtyBytes = sizeOf({ segments: dirty })
  const dirtyRatio = dirtyBytes === 0 ? 0 : dirtyBytes / (dirtyBytes + sizeOf({ segments: clean }))
  // Without this, tombstones would stay for ever in a log that nobody writes to (KAFKA-8522).
  const isRemovalDue = now.isFullyReplicated && now.nowMs >= compaction.removalDueMs
  const isWanted = dirtyRatio > config.minCleanableDirtyRatio || overdueMs > 0 || isRemovalDue
  const isPossible = offsetEnd >= cleanEnd && clean.length + dirty.length > 0
  return {
    isDue: isWanted && isPossible && !compaction.isSuspended,
    offsetEnd,
    dirtyRatio,
    overdueMs,
  }
}

/**
 * Only records below this offset may replace older ones. A new leader may truncate what lies above
 * the high watermark, an open transaction may abort, and a power cut may lose what lies above the
 * recovery point.
 */
export function cleanableEndOf(log: LogState): number {
  const stableEnd = Math.min(log.ends.highWatermark, log.producers.firstUnstableOffset ?? Infinity)
  return Math.min(stableEnd, log.ends.recoveryPoint, activeSegment(log).baseOffset)
}

/** Splits segments into runs of neighbours that fit into one segment. */
export function groupSegments(log: LogState, segments: readonly Segment[]): Segment[][] {
  const { segmentBytes, indexSizeMaxBytes, indexIntervalBytes } = log.config
  // The time index has the larger entries, of 12 bytes.
  const indexedBytesMax = (indexSizeMaxBytes / 12) * Math.max(indexIntervalBytes, BATCH_HEADER_SIZE)
  const groups: Segment[][] = []
  let roomBytes = -1
  let baseOffset = 0
  for (const segment of segments) {
    const isTooFar = offsetEndOfSegment(log, segment) - 1 - baseOffset > INT32_MAX
    if (segment.sizeBytes > roomBytes || isTooFar) {
      groups.push([])
      roomBytes = Math.min(segmentBytes, indexedBytesMax)
      baseOffset = segment.baseOffset
    }
    groups.at(-1)?.push(segment)
    roomBytes -= segment.sizeBytes
  }
  return groups
}

export function compactionStatus(log: LogState): CompactionStatus {
  const { cleanEnd, cleanedAtMs, failure } = log.compaction
  const cleanBytes = sizeOf({ segments: segmentsBelow(log, cleanEnd ?? 0) })
  const dirtyBytes = sizeOfLog(log) - cleanBytes
  return { cleanBytes, dirtyBytes, cleanedAtMs, problem: failure?.message ?? null }
}

/** Records below this offset may have replaced older ones. */
export function replacingEndOf(log: LogState): number {
  const { cleanEnd } = log.compaction
  if (cleanEnd === null) return 0
  // With 0 it is unknown how far the log is compacted, here or by its leader. Any other clean end
  // moves only after a round, so take the cleaner's own limit: the active segment.
  const end = cleanEnd === 0 ? Infinity : activeSegment(log).baseOffset
  return Math.min(end, log.ends.highWatermark)
}

function* isTooYoung(log: LogState, segment: Segment, now: WallTime): Steps<boolean> {
  const { minCompactionLagMs } = log.config
  if (minCompactionLagMs === 0) return false
  const newestMs = (yield* segmentTimestamp(log, segment)) ?? segment.modifiedMs()
  return ageOf(newestMs, segment.quietMs, now) < minCompactionLagMs
}

function* overdueMsOf({ config }: LogState, segment: Segment, nowMs: number): Steps<number> {
  if (config.maxCompactionLagMs === Infinity || segment.sizeBytes === 0) return 0
  const first = yield { file: segment.log, position: 0, sizeBytes: BATCH_HEADER_SIZE, hot: false }
  const timestampMs = first.length < BATCH_HEADER_SIZE ? -1 : readBatchHeader(first, 0).maxTimestamp
  return nowMs - (timestampMs < 0 ? segment.modifiedMs() : timestampMs) - config.maxCompactionLagMs
}
