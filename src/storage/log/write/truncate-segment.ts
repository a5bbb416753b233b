/**
 * Plans and applies the truncation of one segment. All reads come before the first change, so that
 * a failed read leaves the segment unchanged and the truncation can be retried. "Damage" is a range
 * of flushed bytes that fail validation. The generator functions yield file reads
 * (disk/read-steps.ts). The `true` or `false` passed to them is `inPageCache`: whether the bytes
 * are known to be in the page cache, and so may be read synchronously.
 */
import { offsetEndOf } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { checkAndReindex } from '../damage/check-segment.ts'
import { corruptRangeAt } from '../damage/damage.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { CorruptLogError } from '../errors.ts'
import { activeSegment, mayHaveGapsIn } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { locateBatch } from '../read/locate.ts'
import type { BatchLocation } from '../read/locate.ts'
import { checkTimeIndex } from '../read/timestamps.ts'
import { HEADERS_ONLY_ASYNC, scanBatches } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import { damagedSegmentError } from './segment-copy.ts'
import type { SegmentCopy } from './segment-copy.ts'

const HEADERS_ONLY_BLOCKING = { verify: false, inPageCache: true }

export interface SegmentTruncation {
  /** The offset where the segment ends afterwards. */
  readonly offsetEnd: number
  /**
   * Truncates the indexes and the `.log` file. Call it synchronously after planning. Throws
   * DiskError.
   */
  apply(): void
}

/**
 * Returns the log end offset after a truncation to `offset`: the end of the last batch that lies
 * wholly below `offset`. Also pulls the indexes and the batches around the truncation point into
 * the page cache, because {@link planSegmentTruncation} reads them on the event loop.
 */
export function* findLogEndAfterTruncation(log: LogState, offset: number): ReadSteps<number> {
  const segment = log.segments.findLast(({ baseOffset }) => baseOffset < offset)
  if (segment === undefined) return offset
  const { log: file, baseOffset, sizeBytes, indexes } = segment
  if (segment !== activeSegment(log)) yield* completeTimeIndex(log, segment)
  const firstRemoved = yield* locateFirstRemovedBatch(log, segment, offset, false)
  const indexEntry = yield* indexes.offsets.floor(offset - 1, false)
  yield* indexes.times.entries(false)
  yield* indexes.txns.entries(false)
  const range = {
    file,
    from: indexEntry?.position ?? 0,
    end: firstRemoved?.position ?? sizeBytes,
    baseOffset,
  }
  const scan = yield* scanBatches(range, HEADERS_ONLY_ASYNC, () => true)
  // Record any damage before the truncation point, so that the plan skips it. Otherwise the plan's
  // scan would stop at the damage, and the truncation would remove the valid batches after it.
  if (scan.problem !== null) yield* checkAndReindex(log, segment)
  // In a compacted log a gap may precede the truncation point, so the log ends where the last kept
  // batch ends. Records that the segment is known to have lost are no gap, and keep their offsets.
  const isScanOffsetEndValid = scan.problem === null && (range.from < range.end || range.end === 0)
  const mayFollowGap = mayHaveGapsIn(log) && corruptRangeAt(segment, offset - 1) === null
  const end = isScanOffsetEndValid && mayFollowGap ? scan.offsetEnd : firstRemoved?.baseOffset
  return Math.min(end ?? offset, offset)
}

/** Appends will continue the time index of this sealed segment, so it must lack no entry. */
function* completeTimeIndex(log: LogState, segment: Segment): ReadSteps<void> {
  try {
    yield* checkTimeIndex(log, segment)
  } catch (error) {
    // The scan that has found the damage has also rebuilt the index.
    if (!(error instanceof CorruptLogError)) throw error
  }
}

/**
 * Plans the removal of all batches that contain `offset` or higher offsets. The indexes are
 * truncated to their last entry below `offset`, so the batches from that entry to the truncation
 * point are indexed again. If `copy` is given, it replaces the `.log` file, and its last batch stays.
 */
export function* planSegmentTruncation(
  log: LogState,
  segment: Segment,
  offset: number,
  copy?: SegmentCopy,
): ReadSteps<SegmentTruncation> {
  const { log: file, baseOffset, indexes } = segment
  if (!segment.onDisk) return { offsetEnd: baseOffset, apply: () => {} }
  const end =
    (yield* locateFirstRemovedBatch(log, segment, offset, true))?.position ?? segment.sizeBytes
  yield* segment.loadAppendState(true)
  const indexTruncation = yield* indexes.planTruncation(offset, true)
  const damage = segment.damage
    .filter((range) => range.offset < offset && range.positionEnd <= end)
    .map((range) => ({ ...range, offsetEnd: Math.min(range.offsetEnd, offset) }))

  const batches: { header: BatchHeader; position: number }[] = []
  const collect = (header: BatchHeader, position: number): boolean => {
    batches.push({ header, position })
    return true
  }
  let from = indexTruncation.position
  for (const { position, positionEnd } of damage) {
    yield* scanBatches({ file, from, end: position, baseOffset }, HEADERS_ONLY_BLOCKING, collect)
    from = Math.max(from, positionEnd)
  }
  const scan = yield* scanBatches({ file, from, end, baseOffset }, HEADERS_ONLY_BLOCKING, collect)
  if (copy !== undefined && copy.lastBatch.position !== scan.position)
    throw damagedSegmentError(segment)
  const keptEnd = copy === undefined ? scan.offsetEnd : offsetEndOf(copy.lastBatch)

  return {
    offsetEnd: Math.max(keptEnd, damage.at(-1)?.offsetEnd ?? 0),
    apply() {
      indexes.applyTruncation(indexTruncation)
      for (const { header, position } of batches) segment.indexBatch(header, position, log.config)
      segment.sizeBytes = scan.position
      segment.damage = damage
      if (copy === undefined) return segment.truncateLogFile()
      log.directorySync.markDirty()
      segment.replaceLogFile(copy.path)
      segment.indexBatch(copy.lastBatch, scan.position, log.config)
    },
  }
}

/**
 * Finds the first batch to remove. A damaged range that also holds offsets below `offset` is kept
 * entirely: those records may be committed, so they must keep their offsets until they are
 * repaired.
 */
function* locateFirstRemovedBatch(
  log: LogState,
  segment: Segment,
  offset: number,
  inPageCache: boolean,
): ReadSteps<Pick<BatchLocation, 'position' | 'baseOffset'> | null> {
  try {
    return yield* locateBatch(log, segment, offset, inPageCache)
  } catch (error) {
    const corruptRange = corruptRangeAt(segment, offset)
    if (corruptRange === null || !(error instanceof CorruptLogError)) throw error
    const position =
      corruptRange.offset === offset ? corruptRange.position : corruptRange.positionEnd
    return { position, baseOffset: offset }
  }
}
