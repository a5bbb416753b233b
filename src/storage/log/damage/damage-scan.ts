/**
 * Finds all damage (corrupt or missing batches) in a segment. `scanBatches` stops at the first
 * invalid batch; this scan skips it and continues.
 */
import {
  baseOffsetAt,
  BATCH_HEADER_SIZE,
  offsetEndOf,
  readBatchHeader,
  verifyBatch,
} from '#kafka/records'
import type { KnownEpochs } from '#kafka/records'
import type { FileWindow } from '../disk/file-window.ts'
import type { ReadableFile, ReadSteps } from '../disk/read-steps.ts'
import type { CorruptRange } from '../results.ts'
import { findNextBatch, scanBatches, createScanWindow } from '../segments/scan.ts'
import type { ScanRange, BatchVisitor, BatchCallback } from '../segments/scan.ts'
import { RECORDS_MISSING_AT_END } from './end-gaps.ts'

const VERIFY_CRC_ASYNC = { verify: true, inPageCache: false } as const

/** The positions `[0, end)` of a segment file. */
export interface DamageScanRange {
  readonly file: ReadableFile
  readonly end: number
  readonly baseOffset: number
  /** The offset after the last record that the range should hold. */
  readonly offsetEnd: number
  /**
   * The log is compacted, so the caller must judge offsets that are missing at the end of the range
   * (end-gaps.ts). An offset gap between batches is accepted in any log, provided that the batch
   * after the gap does not overlap its successor.
   */
  readonly mayHaveGaps: boolean
  /** If absent, the scan does not compare leader epochs. */
  readonly epochs?: KnownEpochs
}

/** Checks the whole range and visits each valid batch. Returns the damaged parts in file order. */
export function* scanForDamage(
  range: DamageScanRange,
  visit: BatchCallback,
): ReadSteps<CorruptRange[]> {
  const wholeRange = { ...range, from: 0, nextOffset: range.offsetEnd }
  const window = createScanWindow(wholeRange, VERIFY_CRC_ASYNC)
  const damage: CorruptRange[] = []
  /** The offset after the last valid batch. */
  let offset = range.baseOffset
  /** The start of a damaged range whose end is not known yet. The next valid batch ends it. */
  let pendingDamage: Pick<CorruptRange, 'position' | 'problem'> | null = null

  const endDamage = (positionEnd: number, offsetEnd: number): void => {
    if (pendingDamage !== null) damage.push({ ...pendingDamage, positionEnd, offset, offsetEnd })
    pendingDamage = null
  }
  const onValidBatch: BatchVisitor = (header, position, buffer) => {
    endDamage(position, header.baseOffset)
    offset = offsetEndOf(header)
    visit(header, position, buffer)
    return true
  }

  for (let remaining: ScanRange = wholeRange; ;) {
    const { position, problem } = yield* scanBatches(
      remaining,
      VERIFY_CRC_ASYNC,
      onValidBatch,
      window,
    )
    if (problem === null) break
    pendingDamage ??= { position, problem }
    remaining = yield* skipBadBatch({ ...wholeRange, from: position, offsetMin: offset }, window)
  }
  if (offset < range.offsetEnd && !range.mayHaveGaps) {
    pendingDamage ??= { position: range.end, problem: RECORDS_MISSING_AT_END }
  }
  endDamage(range.end, Math.max(range.offsetEnd, offset))
  return damage
}

/** Returns the part of the range that follows the bad batch at its start. */
function* skipBadBatch(
  range: ScanRange & { readonly offsetMin: number },
  window: FileWindow,
): ReadSteps<ScanRange> {
  const { from, end, offsetMin } = range
  if (!window.has(from, BATCH_HEADER_SIZE) || end - from < BATCH_HEADER_SIZE) {
    return { ...range, from: end }
  }
  const header = readBatchHeader(window.bytes, from - window.start)
  const next = from + header.sizeBytes
  if (header.sizeBytes >= BATCH_HEADER_SIZE && next <= end) {
    const bytesWithNextHeader = header.sizeBytes + BATCH_HEADER_SIZE
    if (!window.has(from, bytesWithNextHeader)) yield* window.load(from, bytesWithNextHeader)
    const { bytes, start } = window
    // The batch's length is right if its CRC matches, or if the next header continues its offsets.
    if (verifyBatch(bytes, from - start, bytes.length) === null) return { ...range, from: next }
    const offsetEnd = offsetEndOf(header)
    if (offsetEnd >= offsetMin && baseOffsetAt(bytes, next - start) === offsetEnd) {
      return { ...range, from: next, offsetMin: offsetEnd }
    }
  }
  // The length field cannot be trusted, so search the bytes for the next valid batch. The match may
  // be a batch that a user stored as the value of a record, so tell the scan to accept the match
  // only if the following batch continues its offsets.
  const nextBatchPosition = yield* findNextBatch({ ...range, from: from + 1 })
  return { ...range, from: nextBatchPosition ?? end, isPreviousBatchUnknown: true }
}
