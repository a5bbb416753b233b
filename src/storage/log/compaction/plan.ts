/** Decides whether a log needs compaction, and how far (LogCleanerManager in Apache Kafka). */
import { INT32_MAX } from '#foundation/base'
import { BATCH_HEADER_SIZE, readBatchHeader } from '#kafka/records'
import type { ReadSteps } from '../disk/read-steps.ts'
import { activeSegment, offsetEndOfSegment, sizeOfSegments } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { largestTimestampOf } from '../read/timestamps.ts'
import type { CompactionStatus } from '../results.ts'
import { ageOf } from '../retention-clock.ts'
import type { ClockReading } from '../retention-clock.ts'
import { sizeOfLog } from '../sealed-segments.ts'
import type { Segment } from '../segments/segment.ts'
import { segmentsBelow } from '../write/roll.ts'

export interface CompactionContext {
  /**
   * The wall-clock time to compare with delete horizons. It may be behind the real time. That is
   * safe, because tombstones are then only retained for longer.
   */
  readonly nowMs: number
  /** The time for `min.compaction.lag.ms` and `max.compaction.lag.ms`. Default: `nowMs`. */
  readonly wallTime?: ClockReading
  /**
   * All replicas are in sync, so none of them still needs an old tombstone or transaction marker.
   */
  readonly isFullyReplicated: boolean
}

export interface CompactionPlan {
  readonly needsCompaction: boolean
  /** The first uncleanable offset: the cleaner may compact the segments below it. */
  readonly firstUncleanableOffset: number
  /** The share of the bytes below `firstUncleanableOffset` that was never compacted. */
  readonly dirtyRatio: number
  /**
   * By how much the oldest dirty record below `firstUncleanableOffset` has exceeded
   * `max.compaction.lag.ms`.
   */
  readonly compactionDelayMs: number
}

/** A generator that yields its file reads (`ReadSteps`), for the caller to perform. */
export function* planCompaction(
  log: LogState,
  context: CompactionContext,
): ReadSteps<CompactionPlan> {
  const { config, compaction } = log
  const { wallTime = { nowMs: context.nowMs } } = context
  const firstDirtyOffset = compaction.firstDirtyOffset ?? 0
  const clean = segmentsBelow(log, firstDirtyOffset)
  const dirty: Segment[] = []
  let compactionDelayMs = 0
  let offsetEnd = firstUncleanableOffsetOf(log)
  for (const segment of segmentsBelow(log, offsetEnd).slice(clean.length)) {
    if (yield* isWithinMinCompactionLag(log, segment, wallTime)) {
      offsetEnd = segment.baseOffset
      break
    }
    dirty.push(segment)
    compactionDelayMs = Math.max(
      compactionDelayMs,
      yield* compactionDelayMsOf(log, segment, wallTime.nowMs),
    )
  }
  const dirtyBytes = sizeOfSegments({ segments: dirty })
  const dirtyRatio =
    dirtyBytes === 0 ? 0 : dirtyBytes / (dirtyBytes + sizeOfSegments({ segments: clean }))
  // Expired tombstones trigger a compaction too, or they would stay forever in an idle log
  // (KAFKA-8522).
  const hasExpiredTombstones =
    context.isFullyReplicated && context.nowMs >= compaction.latestDeleteHorizonMs
  const isTriggered =
    dirtyRatio > config.minCleanableDirtyRatio || compactionDelayMs > 0 || hasExpiredTombstones
  const hasCleanableRange = offsetEnd >= firstDirtyOffset && clean.length + dirty.length > 0
  return {
    needsCompaction: isTriggered && hasCleanableRange && !compaction.isSuspended,
    firstUncleanableOffset: offsetEnd,
    dirtyRatio,
    compactionDelayMs,
  }
}

/**
 * The offset below which records may supersede older records with the same key. Later records may
 * still disappear: a new leader may truncate above the high watermark, an open transaction may
 * abort, and a power cut may lose records above the recovery point.
 */
export function firstUncleanableOffsetOf(log: LogState): number {
  const lastStableOffset = Math.min(
    log.offsets.highWatermark,
    log.producers.firstUnstableOffset ?? Infinity,
  )
  return Math.min(lastStableOffset, log.offsets.recoveryPoint, activeSegment(log).baseOffset)
}

/**
 * Groups consecutive segments so that each group fits into one segment (Kafka's
 * `groupSegmentsBySize`).
 */
export function groupSegments(log: LogState, segments: readonly Segment[]): Segment[][] {
  const { segmentBytes, indexSizeMaxBytes, indexIntervalBytes } = log.config
  // The time index fills up before the offset index, because its entries are larger (12 bytes).
  const indexedBytesMax = (indexSizeMaxBytes / 12) * Math.max(indexIntervalBytes, BATCH_HEADER_SIZE)
  const groups: Segment[][] = []
  let remainingBytes = -1
  let baseOffset = 0
  for (const segment of segments) {
    const exceedsOffsetRange = offsetEndOfSegment(log, segment) - 1 - baseOffset > INT32_MAX
    if (segment.sizeBytes > remainingBytes || exceedsOffsetRange) {
      groups.push([])
      remainingBytes = Math.min(segmentBytes, indexedBytesMax)
      baseOffset = segment.baseOffset
    }
    groups.at(-1)?.push(segment)
    remainingBytes -= segment.sizeBytes
  }
  return groups
}

export function compactionStatus(log: LogState): CompactionStatus {
  const { firstDirtyOffset, cleanedAtMs, failure } = log.compaction
  const cleanBytes = sizeOfSegments({ segments: segmentsBelow(log, firstDirtyOffset ?? 0) })
  const dirtyBytes = sizeOfLog(log) - cleanBytes
  return { cleanBytes, dirtyBytes, cleanedAtMs, problem: failure?.message ?? null }
}

/**
 * An upper bound for the offsets of records that may have superseded older records in a compaction.
 */
export function compactionUpperBoundOf(log: LogState): number {
  const { firstDirtyOffset } = log.compaction
  if (firstDirtyOffset === null) return 0
  // A first dirty offset of 0 means that it is unknown how far this replica or its leader has
  // compacted the log. Any other value may be too low, because it advances only when a compaction
  // completes. So use the base offset of the active segment, which the cleaner never passes.
  const end = firstDirtyOffset === 0 ? Infinity : activeSegment(log).baseOffset
  return Math.min(end, log.offsets.highWatermark)
}

function* isWithinMinCompactionLag(
  log: LogState,
  segment: Segment,
  wallTime: ClockReading,
): ReadSteps<boolean> {
  const { minCompactionLagMs } = log.config
  if (minCompactionLagMs === 0) return false
  const newestMs = (yield* largestTimestampOf(log, segment)) ?? segment.lastAppendWallMs()
  return ageOf(newestMs, segment.msSinceLastAppend, wallTime) < minCompactionLagMs
}

function* compactionDelayMsOf(
  { config }: LogState,
  segment: Segment,
  nowMs: number,
): ReadSteps<number> {
  if (config.maxCompactionLagMs === Infinity || segment.sizeBytes === 0) return 0
  const headerBytes = yield {
    file: segment.log,
    position: 0,
    sizeBytes: BATCH_HEADER_SIZE,
    inPageCache: false,
  }
  const timestampMs =
    headerBytes.length < BATCH_HEADER_SIZE ? -1 : readBatchHeader(headerBytes, 0).maxTimestamp
  return (
    nowMs - (timestampMs < 0 ? segment.lastAppendWallMs() : timestampMs) - config.maxCompactionLagMs
  )
}
