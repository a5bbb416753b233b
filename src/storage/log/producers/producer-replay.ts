/**
 * Rebuilds a log's producer state (sequence numbers, open transactions) from the newest snapshot
 * and the batches after it. The generators here yield file reads (disk/read-steps.ts).
 */
import { AssertionError } from '#foundation/base'
import { isControl, isTransactional, offsetEndOf } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { findLostEnd } from '../damage/end-gaps.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { LogError } from '../errors.ts'
import {
  mayHaveGapsIn,
  offsetEndOfSegment,
  producerExpiryContextOf,
  segmentAt,
} from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { locateBatch } from '../read/locate.ts'
import { scanFlushedBatches } from '../recovery/read-flushed.ts'
import type { CorruptRange } from '../results.ts'
import { HEADERS_ONLY_ASYNC, scanBatches } from '../segments/scan.ts'
import type { BatchCallback } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'
import type { OffsetRange, ProducerStateManager } from './producers.ts'

/**
 * How many bytes before a snapshot are read again. The snapshot holds only each producer's last
 * batch, but a client may retry its last five.
 */
const LOOKBACK_BYTES = 4 * 1024 * 1024
/**
 * Also limits that look-back by segment count, because even a tiny segment costs an `open` call.
 */
const LOOKBACK_SEGMENTS_MAX = 64

/**
 * Applies the next stored batch. Returns the aborted transaction if the batch is an abort marker.
 */
export type ReplayBatch = (header: BatchHeader, buffer: Buffer) => AbortedTxn | null

/**
 * Returns a function that applies stored batches to the producer state, in memory that does not
 * grow with their number.
 */
export function createProducerReplayer(log: LogState, highWatermark: number): ReplayBatch {
  const { producers, flushState } = log
  const expiryContext = producerExpiryContextOf(log)
  return (header, buffer) => {
    const aborted = producers.replay(header, buffer, expiryContext)
    if (isControl(header)) producers.onHighWatermark(highWatermark)
    // A killed process may have left the batch in the page cache, and its retry appends nothing.
    if (isTransactional(header))
      flushState.transactionalEnd = Math.max(flushState.transactionalEnd, offsetEndOf(header))
    return aborted
  }
}

/** Rebuilds the producer state as it was at `offsetEnd`. */
export function* reloadProducers(log: LogState, offsetEnd: number): ReadSteps<void> {
  const from = yield* loadSnapshot(log, offsetEnd)
  const replay = createProducerReplayer(log, log.offsets.highWatermark)
  for (const segment of log.segments) {
    if (segment.baseOffset >= offsetEnd) continue
    // The snapshot covers this segment. Skip it without an index lookup, which would cost one read
    // per segment of the log.
    if (offsetEndOfSegment(log, segment) <= from) continue
    const visit: BatchCallback = (header, _position, buffer) => void replay(header, buffer)
    const corruptRanges = yield* visitBatchesInRange(
      log,
      segment,
      { offset: from, offsetEnd },
      visit,
    )
    for (const corruptRange of corruptRanges) log.producers.markMissing(corruptRange)
  }
}

/**
 * Visits the segment's valid batches that begin in the range. Returns one `CorruptRange` for each
 * range of corrupt or missing bytes there.
 */
export function* visitBatchesInRange(
  log: LogState,
  segment: Segment,
  { offset, offsetEnd }: OffsetRange,
  visit: BatchCallback,
): ReadSteps<CorruptRange[]> {
  const range = {
    file: segment.log,
    from: yield* positionOfOffset(log, segment, offset),
    end: segment.sizeBytes,
    baseOffset: segment.baseOffset,
    offsetEnd: Math.min(offsetEnd, offsetEndOfSegment(log, segment)),
    mayHaveGaps: mayHaveGapsIn(log),
  }
  const scan = yield* scanFlushedBatches(range, (header, position, buffer) => {
    if (header.baseOffset >= offset) visit(header, position, buffer)
  })
  const corruptRanges = scan.damage.filter((corruptRange) => corruptRange.offsetEnd > offset)
  const lostEnd = findLostEnd(log, segment, {
    ...scan,
    offsetEnd: Math.max(scan.offsetEnd, offset),
  })
  if (lostEnd !== null && lostEnd.offset < offsetEnd) corruptRanges.push(lostEnd)
  return corruptRanges
}

/**
 * Loads the newest snapshot at or below `offsetMax`, and the batches just before it, which a client
 * may still retry.
 *
 * @returns the offset from which batches have to be applied
 */
export function* loadSnapshot(
  log: LogState,
  offsetMax: number,
  producers: ProducerStateManager = log.producers,
): ReadSteps<number> {
  const expiryContext = producerExpiryContextOf(log)
  const snapshot = log.snapshots.read(offsetMax, expiryContext.monotonicMs)
  producers.load(snapshot?.producers ?? [], expiryContext, snapshot ?? undefined)
  // Without a snapshot, replay from the first segment, even below the log start offset: the
  // producer state included those batches before it was reloaded.
  if (snapshot === null) return log.segments[0]?.baseOffset ?? log.offsets.logStart
  if (!producers.isEmpty) yield* loadEarlierBatches(log, producers, snapshot.offset)
  // If the first segment's snapshot is corrupt or missing, an older one was loaded. The batches
  // between that snapshot and the first segment are deleted, so record that the producer state
  // lacks them.
  const firstBaseOffset = log.segments[0]?.baseOffset ?? log.offsets.logStart
  if (snapshot.offset < firstBaseOffset) {
    producers.markMissing({ offset: snapshot.offset, offsetEnd: firstBaseOffset })
  }
  return snapshot.offset
}

/**
 * Adds the batches just before `offset` to the entries of known producers, for duplicate detection.
 * If those batches are corrupt, only the snapshot's one batch per producer is known, as in Kafka.
 */
export function* loadEarlierBatches(
  log: LogState,
  producers: ProducerStateManager,
  offset: number,
): ReadSteps<void> {
  let segment = segmentAt(log, offset)
  let bytesLeft = LOOKBACK_BYTES
  try {
    for (
      let count = 0;
      segment !== null && bytesLeft > 0 && count < LOOKBACK_SEGMENTS_MAX;
      count++
    ) {
      const end = count === 0 ? yield* positionOfOffset(log, segment, offset) : segment.sizeBytes
      yield* loadEarlierBatchesFrom(producers, segment, end - bytesLeft, end)
      bytesLeft -= end
      segment = segmentAt(log, segment.baseOffset - 1)
    }
  } catch (error) {
    // Those batches were removed meanwhile, or cannot be read. Continue with only the snapshot.
    if (!(error instanceof LogError)) throw error
  }
}

function* loadEarlierBatchesFrom(
  producers: ProducerStateManager,
  segment: Segment,
  positionMin: number,
  end: number,
): ReadSteps<void> {
  const from =
    positionMin <= 0 ? 0 : yield* segment.indexes.offsets.floorPosition(positionMin, false)
  if (from >= end) return
  const range = { file: segment.log, from, end, baseOffset: segment.baseOffset }
  yield* scanBatches(range, HEADERS_ONLY_ASYNC, (header) => {
    if (header.producerId >= 0) producers.addEarlierBatch(header)
    return true
  })
}

/**
 * The position of the batch with `offset`. Returns the segment's size if all its offsets are lower,
 * and 0 if all are higher or the search fails.
 */
export function* positionOfOffset(
  log: LogState,
  segment: Segment,
  offset: number,
): ReadSteps<number> {
  if (offset <= segment.baseOffset) return 0
  try {
    const batch = yield* locateBatch(log, segment, offset, false)
    return batch?.position ?? segment.sizeBytes
  } catch (error) {
    if (error instanceof AssertionError) throw error
    return 0
  }
}
