/**
 * Looks up offsets by timestamp, for ListOffsets and retention
 * (org.apache.kafka.storage.internals.log.LogSegment#findOffsetByTimestamp; KIP-79, KIP-734). The
 * generators here yield file reads (disk/read-steps.ts).
 */
import { findRecord, readBatchHeader, readRecords } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { ReadSteps } from '../disk/read-steps.ts'
import { CorruptLogError } from '../errors.ts'
import { mayHaveGapsIn, offsetEndOfSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { TimestampedOffset } from '../results.ts'
import { sealedSegmentsOf } from '../sealed-segments.ts'
import { scanBatches } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import type { TimestampOffset } from '../segments/time-index.ts'
import { locateBatch, rebuildIndexes } from './locate.ts'
import type { BatchLocation } from './locate.ts'

/**
 * The value for `inPageCache` arguments. Lookups by timestamp are rare and may hit any part of the
 * log, so they always read off the event loop.
 */
const OFF_EVENT_LOOP = false

/** The first record with at least this timestamp; null when there is none. */
export function* findTimestamp(
  log: LogState,
  timestampMs: number,
): ReadSteps<TimestampedOffset | null> {
  const { segments } = log
  const olderCount = sealedSegmentsOf(log).countOlderThan(timestampMs)
  for (let index = olderCount; index < segments.length; index++) {
    const segment = segments[index] as Segment
    yield* checkTimeIndex(log, segment)
    const largest = yield* segment.indexes.readMaxTimestamp(OFF_EVENT_LOOP)
    if (largest === null || largest.timestampMs < timestampMs) continue
    const found = yield* searchSegment(log, segment, timestampMs)
    if (found !== null) return found
  }
  return null
}

/**
 * The record with the largest timestamp, the first one if several have it; null when no record has
 * a timestamp.
 */
export function* findMaxTimestamp(log: LogState): ReadSteps<TimestampedOffset | null> {
  // The indexed maximum may belong to a batch that compaction has emptied. If no record has that
  // timestamp, scan the batch headers of all segments.
  const found = yield* findRecordWithMaxTimestamp(log, log.offsets.logStart)
  return found ?? (mayHaveGapsIn(log) ? yield* findRecordWithMaxTimestamp(log, Infinity) : null)
}

/**
 * Finds the record with the largest timestamp. Scans the batch headers of the segments that begin
 * below `scanBelowOffset`, and uses the time index of the other segments.
 */
function* findRecordWithMaxTimestamp(
  log: LogState,
  scanBelowOffset: number,
): ReadSteps<TimestampedOffset | null> {
  let best: { segment: Segment; timestampMs: number } | null = null
  for (const segment of segmentsThatMayHoldMax(log, scanBelowOffset)) {
    yield* checkTimeIndex(log, segment)
    const timestampMs =
      segment.baseOffset < scanBelowOffset
        ? yield* maxTimestampFromLogStart(log, segment)
        : ((yield* segment.indexes.readMaxTimestamp(OFF_EVENT_LOOP))?.timestampMs ?? -1)
    if (timestampMs > (best?.timestampMs ?? -1)) best = { segment, timestampMs }
  }
  return best === null ? null : yield* searchSegment(log, best.segment, best.timestampMs)
}

/**
 * The segments that may hold the largest timestamp. The largest timestamps of the oldest segments
 * are cached, so of those segments only the one with the maximum is returned. If that segment
 * begins below `scanBelowOffset`, its maximum may belong to a deleted record, so all segments are
 * returned.
 */
function segmentsThatMayHoldMax(log: LogState, scanBelowOffset: number): readonly Segment[] {
  const cachedMax = sealedSegmentsOf(log).findMaxTimestampSegment()
  if (cachedMax === null || cachedMax.segment.baseOffset < scanBelowOffset) return log.segments
  return [cachedMax.segment, ...log.segments.slice(cachedMax.count)]
}

/**
 * The segment's largest timestamp from the log start on, or -1. Its indexed maximum may belong to a
 * deleted record.
 */
function* maxTimestampFromLogStart(log: LogState, segment: Segment): ReadSteps<number> {
  const { logStart } = log.offsets
  const first = yield* locateBatch(log, segment, logStart, OFF_EVENT_LOOP)
  if (first === null) return -1
  const { log: file, sizeBytes: end, baseOffset } = segment
  let largestMs = -1
  const range = { file, from: first.position, end, baseOffset }
  yield* scanBatches(range, { verify: false, inPageCache: OFF_EVENT_LOOP }, (header) => {
    const isEligible = header.baseOffset >= logStart && header.recordCount > 0
    if (isEligible) largestMs = Math.max(largestMs, header.maxTimestamp)
    return true
  })
  if (first.baseOffset >= logStart) return largestMs
  const { position, sizeBytes } = first
  const batch = yield { file, position, sizeBytes, inPageCache: OFF_EVENT_LOOP }
  for (const { offset, timestampMs } of readRecords(batch)) {
    if (offset >= logStart) largestMs = Math.max(largestMs, timestampMs)
  }
  return largestMs
}

/** Largest timestamp of a segment, for retention; null when it has none. */
export function* largestTimestampOf(log: LogState, segment: Segment): ReadSteps<number | null> {
  yield* checkTimeIndex(log, segment)
  const largest = yield* segment.indexes.readMaxTimestamp(OFF_EVENT_LOOP)
  return largest === null || largest.timestampMs < 0 ? null : largest.timestampMs
}

function* searchSegment(
  log: LogState,
  segment: Segment,
  timestampMs: number,
): ReadSteps<TimestampedOffset | null> {
  const from = yield* findSearchStartPosition(log, segment, timestampMs)
  if (from === null) return null
  // Also search the batches that are appended during the reads.
  for (let position = from; position < segment.sizeBytes;) {
    const { log: file, sizeBytes: end, baseOffset } = segment
    let candidate: BatchHeader | null = null
    const scan = yield* scanBatches(
      { file, from: position, end, baseOffset },
      { verify: false, inPageCache: OFF_EVENT_LOOP },
      (header) => {
        if (header.maxTimestamp < timestampMs) return true
        candidate = header
        return false
      },
    )
    if (scan.problem !== null)
      throw new CorruptLogError(scan.offsetEnd, scan.position, scan.problem)
    position = scan.position
    if (candidate === null) continue
    const { sizeBytes } = candidate as BatchHeader
    const batch = yield { file, position, sizeBytes, inPageCache: OFF_EVENT_LOOP }
    const found = searchBatch(batch, timestampMs, log.offsets.logStart)
    if (found !== null) return found
    // The batch's max timestamp is larger than that of any of its records, or the matching records
    // lie below the log start offset.
    position += sizeBytes
  }
  return null
}

function searchBatch(
  batch: Buffer,
  timestampMs: number,
  offsetMin: number,
): TimestampedOffset | null {
  const header = readBatchHeader(batch, 0)
  const found = findRecord(batch, header, timestampMs, offsetMin)
  return found === null ? null : { ...found, leaderEpoch: header.leaderEpoch }
}

/**
 * The file position at which to start searching, according to the time index; null if the segment
 * has no batch from there on.
 */
function* findSearchStartPosition(
  log: LogState,
  segment: Segment,
  timestampMs: number,
): ReadSteps<number | null> {
  // An entry for timestamp 0 at the base offset is all zeros, and may have been mistaken for
  // preallocated space. So do not use the index for timestamp 0.
  let entry =
    timestampMs > 0 ? yield* segment.indexes.times.floor(timestampMs, OFF_EVENT_LOOP) : null
  if (entry !== null && !(yield* timeEntryMatchesLog(log, segment, entry))) {
    yield* rebuildIndexes(log, segment, OFF_EVENT_LOOP)
    entry = yield* segment.indexes.times.floor(timestampMs, OFF_EVENT_LOOP)
  }
  const offset = Math.max(entry?.offset ?? segment.baseOffset, log.offsets.logStart)
  return (yield* locateBatch(log, segment, offset, OFF_EVENT_LOOP))?.position ?? null
}

/** True when the batch that ends at the entry's offset has its timestamp. */
function* timeEntryMatchesLog(
  log: LogState,
  segment: Segment,
  entry: TimestampOffset,
): ReadSteps<boolean> {
  return (yield* batchOfTimeEntry(log, segment, entry)) !== null
}

/**
 * The batch that a time index entry refers to; null if no batch has that last offset and max
 * timestamp.
 */
function* batchOfTimeEntry(
  log: LogState,
  segment: Segment,
  { timestampMs, offset }: TimestampOffset,
): ReadSteps<BatchLocation | null> {
  if (offset < segment.baseOffset || offset >= offsetEndOfSegment(log, segment)) return null
  const batch = yield* locateBatch(log, segment, offset, OFF_EVENT_LOOP)
  const matches =
    batch !== null && batch.lastOffset === offset && batch.maxTimestamp === timestampMs
  return matches ? batch : null
}

/**
 * Checks, once per segment and process, that the time index ends with the segment's largest
 * timestamp, and rebuilds it if not. A wrong entry would make lookups skip the segment and
 * retention delete it too early.
 */
export function* checkTimeIndex(log: LogState, segment: Segment): ReadSteps<void> {
  if (segment.indexes.isTimeIndexVerified || segment.sizeBytes === 0) return
  const last = yield* segment.indexes.times.last(OFF_EVENT_LOOP)
  // The active segment keeps its largest timestamp in memory, and its index may be behind.
  const isActive = segment === log.segments.at(-1)
  const isCorrect =
    !segment.indexes.mayLackTimeEntries &&
    (last === null ? isActive : yield* isLargestTimestamp(log, segment, last, isActive))
  if (!isCorrect) yield* rebuildIndexes(log, segment, OFF_EVENT_LOOP)
  segment.indexes.isTimeIndexVerified = true
}

/**
 * True if the entry matches its batch and, unless the segment is active, no later batch has a
 * larger timestamp. If timestamps ascend, the entry is near the end of the segment, so the check
 * takes few reads.
 */
function* isLargestTimestamp(
  log: LogState,
  segment: Segment,
  entry: TimestampOffset,
  isActive: boolean,
): ReadSteps<boolean> {
  const batch = yield* batchOfTimeEntry(log, segment, entry)
  if (batch === null || isActive) return batch !== null
  const { baseOffset, log: file, sizeBytes: end } = segment
  const range = { file, from: batch.position, end, baseOffset }
  const scan = yield* scanBatches(
    range,
    { verify: false, inPageCache: OFF_EVENT_LOOP },
    ({ maxTimestamp }) => maxTimestamp <= entry.timestampMs,
  )
  return scan.problem === null && scan.position === end
}
