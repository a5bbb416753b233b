/**
 * Reads the batches below the recovery point, to rebuild the producer state, leader epochs and
 * indexes. Recovery uses this module, and so does a truncation, for the batches that it keeps. The
 * generator functions yield file reads (disk/read-steps.ts).
 *
 * Reading only the headers is enough if the offsets are contiguous, and if each producer's last
 * batch, which determines its next sequence number, has a valid CRC. Otherwise the segment has
 * "damage": flushed bytes that fail validation. The whole segment is then verified, so that one
 * corrupt header does not hide the batches after it.
 */
import { readInt64 } from '#foundation/base'
import { offsetEndOf, verifyBatch } from '#kafka/records'
import { scanForDamage } from '../damage/damage-scan.ts'
import type { ReadableFile, ReadSteps } from '../disk/read-steps.ts'
import type { CorruptRange } from '../results.ts'
import { HEADERS_ONLY_ASYNC, findNextBatch, scanBatches } from '../segments/scan.ts'
import type { BatchVisitor, BatchCallback } from '../segments/scan.ts'

/**
 * With more producers than this in a range, one sequential pass verifies all batches. Verifying
 * only each producer's last batch would cost memory and a separate read per producer.
 */
const PRODUCERS_MAX = 1000

export interface FlushedRange {
  readonly file: ReadableFile
  /** The file position at which to start: the start of a batch below `offsetEnd`. */
  readonly from: number
  /** The size of the file, which may hold unflushed records after the flushed ones. */
  readonly end: number
  /** The segment's base offset. */
  readonly baseOffset: number
  /** All records below this offset were flushed, and a batch begins here. Infinity if unknown. */
  readonly offsetEnd: number
  /** True if offsets may be missing between batches, as after compaction. */
  readonly mayHaveGaps: boolean
}

/** Where the flushed records of a segment end, and which of them are damaged. */
export interface FlushedScanResult {
  /**
   * The file position after the flushed records, at which the batch with `offsetEnd` begins if it
   * exists.
   */
  readonly position: number
  /**
   * The offset after the flushed records. It includes a damaged range if a valid batch follows that
   * range.
   */
  readonly offsetEnd: number
  /** The damage in flushed records before `position`. */
  readonly damage: readonly CorruptRange[]
  /** Flushed records are missing at the end, so the bytes after `position` count as damage. */
  readonly isEndMissing: boolean
}

interface BatchSpan {
  readonly position: number
  readonly sizeBytes: number
}

/** Visits each valid batch in order. */
export function* scanFlushedBatches(
  range: FlushedRange,
  visit: BatchCallback,
): ReadSteps<FlushedScanResult> {
  const { from, baseOffset } = range
  if (range.offsetEnd <= baseOffset) {
    return { position: from, offsetEnd: baseOffset, damage: [], isEndMissing: false }
  }
  if (!(yield* isRangeUndamaged(range))) return yield* scanSkippingDamage(range, visit)
  const { position, offsetEnd } = yield* scanBatches(
    range,
    HEADERS_ONLY_ASYNC,
    (header, at, buffer) => {
      if (header.baseOffset >= range.offsetEnd) return false
      visit(header, at, buffer)
      return true
    },
  )
  return { position, offsetEnd, damage: [], isEndMissing: false }
}

function* isRangeUndamaged(range: FlushedRange): ReadSteps<boolean> {
  const lastBatches = new Map<number, BatchSpan>()
  if (!(yield* areOffsetsInOrder(range, lastBatches))) return false
  if (lastBatches.size > PRODUCERS_MAX) return yield* areAllCrcsValid(range)
  for (const span of lastBatches.values()) {
    if (!(yield* isBatchValid(range.file, span))) return false
  }
  return true
}

/** Verifies the CRC of all flushed batches. Their offsets must already be known to be in order. */
function* areAllCrcsValid({
  file,
  from,
  end,
  baseOffset,
  offsetEnd,
}: FlushedRange): ReadSteps<boolean> {
  const range = { file, from, end, baseOffset, mayHaveGaps: true }
  const isFlushed: BatchVisitor = (header) => header.baseOffset < offsetEnd
  const scan = yield* scanBatches(range, { verify: true, inPageCache: false }, isFlushed)
  return scan.problem === null || scan.offsetEnd === offsetEnd
}

function* isBatchValid(file: ReadableFile, span: BatchSpan): ReadSteps<boolean> {
  const bytes = yield { file, ...span, inPageCache: false }
  return verifyBatch(bytes, 0, bytes.length) === null
}

/**
 * Checks that the offsets of the flushed batches are in order. Also records the position of each
 * producer's last batch in `lastBatches`, by producer id, for up to {@link PRODUCERS_MAX} + 1
 * producers.
 */
function* areOffsetsInOrder(
  range: FlushedRange,
  lastBatches: Map<number, BatchSpan>,
): ReadSteps<boolean> {
  const { file, baseOffset, offsetEnd, mayHaveGaps } = range
  /** The offset where the next batch must begin; -1 allows any offset below `offsetEnd`. */
  let expectedOffset = range.from === 0 ? baseOffset : -1
  let isOutOfOrder = false
  let lastBatch = { position: 0, sizeBytes: 0 }
  const { problem } = yield* scanBatches(range, HEADERS_ONLY_ASYNC, (header, position) => {
    const isUnflushed = header.baseOffset >= offsetEnd
    // A gap that reaches past the flushed records may be a bit flip in a base offset. Leave that
    // decision to the full damage scan.
    const isGapAllowed = mayHaveGaps && !isUnflushed
    const isExpectedOffset =
      expectedOffset === -1 ? !isUnflushed : header.baseOffset === expectedOffset || isGapAllowed
    isOutOfOrder = !isExpectedOffset && expectedOffset !== offsetEnd
    if (isOutOfOrder || isUnflushed) return false
    expectedOffset = offsetEndOf(header)
    lastBatch = { position, sizeBytes: header.sizeBytes }
    const isWithinProducerLimit = lastBatches.size <= PRODUCERS_MAX
    // A bit flip that makes a producer id negative would hide that producer's batch, so track every
    // id except -1 (no producer).
    if (header.producerId !== -1 && isWithinProducerLimit)
      lastBatches.set(header.producerId, lastBatch)
    return true
  })
  if (isOutOfOrder) return false
  if (expectedOffset === offsetEnd) {
    if (problem === null || lastBatch.sizeBytes === 0) return true
    // The scan failed after the last flushed batch. Check that batch's CRC: if it is valid, only
    // the unflushed tail is torn; if not, its length field may be damaged.
    return yield* isBatchValid(file, lastBatch)
  }
  const mayEndHere = expectedOffset === -1 || offsetEnd === Infinity || mayHaveGaps
  return problem === null && mayEndHere && expectedOffset < offsetEnd
}

/**
 * Scans the whole segment for damage, and visits its valid flushed batches from `range.from` on.
 */
function* scanSkippingDamage(
  range: FlushedRange,
  visit: BatchCallback,
): ReadSteps<FlushedScanResult> {
  const { file, from, end, baseOffset, offsetEnd, mayHaveGaps } = range
  let position = 0
  let lastOffsetEnd = baseOffset
  const wholeSegment = {
    ...range,
    // The damage scan takes this as the base offset of whatever follows the file, and so as an
    // upper limit for its offsets. Pass no limit for a compacted log, where an unflushed last batch
    // after an offset gap would look damaged.
    offsetEnd: mayHaveGaps ? Infinity : offsetEnd,
  }
  const allDamage = yield* scanForDamage(wholeSegment, (header, at, buffer) => {
    // A checkpoint has no checksum. If it points into a sound batch, the checkpoint is wrong.
    const holdsOffsetEnd = header.baseOffset === lastOffsetEnd && header.baseOffset < offsetEnd
    if (offsetEndOf(header) > offsetEnd && !holdsOffsetEnd) return
    position = at + header.sizeBytes
    lastOffsetEnd = offsetEndOf(header)
    if (at >= from) visit(header, at, buffer)
  })
  const damage = allDamage.filter((damaged) => damaged.offset < offsetEnd && damaged.position < end)
  if (lastOffsetEnd >= offsetEnd || position === end) {
    return { position, offsetEnd: lastOffsetEnd, damage, isEndMissing: false }
  }
  const isGapAllowed = mayHaveGaps && damage.length === 0
  const nextPosition = yield* findBatchAtOffset(
    { file, from: position, end, baseOffset },
    offsetEnd,
    isGapAllowed,
  )
  if (nextPosition === null)
    return { position, offsetEnd: lastOffsetEnd, damage, isEndMissing: true }
  return { position: nextPosition, offsetEnd, damage, isEndMissing: false }
}

/**
 * Returns the position of the batch that begins at `offset`, or with `isGapAllowed`, of the first
 * batch at or after `offset`. Skips a preceding batch whose base offset is corrupt.
 */
function* findBatchAtOffset(
  range: Pick<FlushedRange, 'file' | 'from' | 'end' | 'baseOffset'>,
  offset: number,
  isGapAllowed: boolean,
): ReadSteps<number | null> {
  for (let { from } = range; ;) {
    const position = yield* findNextBatch({ ...range, from, offsetMin: offset })
    if (position === null || isGapAllowed) return position
    const header = yield { file: range.file, position, sizeBytes: 8, inPageCache: false }
    // Ignore a match at `range.from`: that is the damaged batch itself, with a flipped bit in its
    // base offset.
    if (position > range.from && readInt64(header, 0) === offset) return position
    from = position + 1
  }
}
