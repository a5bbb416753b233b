/**
 * Finds the batch that holds an offset. The index is only a hint: the search checks each entry that
 * it uses against the log, and rebuilds an index that is wrong or too sparse.
 *
 * The functions are generators that yield file reads (disk/read-steps.ts). No truncation may run
 * between two of those reads: hold the log's lock, or use `restartOnTruncation`. `inPageCache`
 * means that the bytes are expected in the page cache, so they may be read on the event loop.
 */
import { BATCH_HEADER_SIZE } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { checkAndReindex } from '../damage/check-segment.ts'
import { corruptRangeAt, isCorruptAt, nextCorruptRange } from '../damage/damage.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { CorruptLogError } from '../errors.ts'
import type { LogState } from '../log-state.ts'
import { invalidateSealedSegmentCache } from '../sealed-segments.ts'
import { IndexBuilder } from '../segments/index-builder.ts'
import { ENTRY_DISTANCE_BYTES_MAX } from '../segments/offset-index.ts'
import { findNextBatch, scanBatches } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'

/**
 * The read size for a lookup. One such read usually covers all batches between two index entries.
 */
const LOOKUP_READ_BYTES = 8 * 1024

/** A batch in a segment file. */
export interface BatchLocation {
  readonly position: number
  readonly sizeBytes: number
  readonly baseOffset: number
  readonly lastOffset: number
  readonly maxTimestamp: number
  /** The offset where the previous batch ends; -1 if the search has not seen it. */
  readonly previousEnd: number
}

/**
 * The first batch that ends after `offset`; null when the segment ends before.
 *
 * @throws CorruptLogError if the `.log` file itself is corrupt, and not just its index
 */
export function* locateBatch(
  log: LogState,
  segment: Segment,
  offset: number,
  inPageCache: boolean,
): ReadSteps<BatchLocation | null> {
  let lookup = yield* lookUpFromIndex(segment, offset, inPageCache)
  if (lookup.problem !== null && !segment.indexes.isOffsetIndexVerified) {
    yield* rebuildIndexes(log, segment, inPageCache)
    segment.indexes.isOffsetIndexVerified = true
    lookup = yield* lookUpFromIndex(segment, offset, inPageCache)
  }
  // If the lookup still fails, scan the segment for corrupt ranges and retry. That scan needs the
  // log end offset, which is unknown during recovery, so `loadLog` runs it after recovery.
  if (
    lookup.problem !== null &&
    log.phase !== 'recovering' &&
    (yield* checkAndReindex(log, segment))
  ) {
    lookup = yield* lookUpFromIndex(segment, offset, inPageCache)
  }
  if (lookup.problem === null) return lookup.found
  throw new CorruptLogError(offset, lookup.position, lookup.problem)
}

/**
 * A lookup trusts the headers that it passes, but a batch with corrupt offsets may really hold
 * `offset`. This checks those batches. Its CRC covers a batch's last offset, and only the batch
 * before it shows that its base offset was lowered. So the check begins one index entry earlier.
 */
export function* areBatchesValidBefore(segment: Segment, offset: number): ReadSteps<boolean> {
  if (offset <= segment.baseOffset || segment.isRemoved) return true
  const inPageCache = false
  const { baseOffset, log: file } = segment
  const lookupStart = yield* findScanStartInIndex(segment, offset, inPageCache)
  const entryBefore = yield* segment.indexes.offsets.floorPosition(lookupStart - 1, inPageCache)
  const damage = segment.damage.findLast(({ offsetEnd }) => offsetEnd <= offset)
  const from = Math.max(entryBefore, damage?.positionEnd ?? 0)
  const lookup = yield* scanToOffset(segment, Math.max(from, lookupStart), offset, inPageCache)
  const end = Math.min(lookup.position, nextCorruptRange(segment, from)?.position ?? Infinity)
  const range = { file, from, end, baseOffset, offsetMin: damage?.offsetEnd ?? baseOffset }
  const options = { verify: true, inPageCache, chunkBytes: LOOKUP_READ_BYTES }
  return (yield* scanBatches(range, options, () => true)).problem === null
}

function* lookUpFromIndex(
  segment: Segment,
  offset: number,
  inPageCache: boolean,
): ReadSteps<LookupResult> {
  const corruptRange = corruptRangeAt(segment, offset)
  if (corruptRange !== null)
    throw new CorruptLogError(offset, corruptRange.position, corruptRange.problem)
  const from = yield* findScanStartInIndex(segment, offset, inPageCache)
  const lookup = yield* scanToOffset(segment, from, offset, inPageCache)
  // Another reader may have found meanwhile that this batch is corrupt, and so are its offsets.
  const isOutdated = lookup.found !== null && isCorruptAt(segment, lookup.found.position)
  return isOutdated ? yield* lookUpFromIndex(segment, offset, inPageCache) : lookup
}

/**
 * The position at which the offset index says to start scanning; 0 if it has no plausible entry.
 */
function* findScanStartInIndex(
  segment: Segment,
  offset: number,
  inPageCache: boolean,
): ReadSteps<number> {
  const entry = yield* segment.indexes.offsets.floor(offset, inPageCache)
  const position = entry?.position ?? 0
  return position > 0 && position + BATCH_HEADER_SIZE <= segment.sizeBytes ? position : 0
}

interface LookupResult {
  readonly found: BatchLocation | null
  readonly position: number
  /** Set if the index was wrong, or the `.log` file is corrupt. */
  readonly problem: string | null
}

/**
 * Scans batch headers from position `from` to the batch with `offset`. Skips the ranges that are
 * known to be corrupt.
 */
function* scanToOffset(
  segment: Segment,
  from: number,
  offset: number,
  inPageCache: boolean,
): ReadSteps<LookupResult> {
  let found: BatchLocation | null = null
  let problem: string | null = null
  let start = from
  let previousEnd = from === 0 ? segment.baseOffset : -1
  const visit = (header: BatchHeader, position: number): boolean => {
    const { baseOffset, sizeBytes, maxTimestamp } = header
    const lastOffset = baseOffset + header.lastOffsetDelta
    if (position === from && from > 0 && baseOffset > offset) {
      problem = `the index points to offset ${baseOffset}`
    } else if (lastOffset >= offset) {
      found = { position, sizeBytes, baseOffset, lastOffset, maxTimestamp, previousEnd }
    } else if (
      position - from > ENTRY_DISTANCE_BYTES_MAX &&
      !segment.indexes.isOffsetIndexVerified
    ) {
      problem = 'the index has no entry near the offset'
    } else {
      previousEnd = lastOffset + 1
      return true
    }
    return false
  }
  for (;;) {
    const corruptRange = nextCorruptRange(segment, start)
    const end = corruptRange === null ? segment.sizeBytes : Math.max(start, corruptRange.position)
    const range = { file: segment.log, from: start, end, baseOffset: segment.baseOffset }
    const options = { verify: false, inPageCache, chunkBytes: LOOKUP_READ_BYTES }
    const scan = yield* scanBatches(range, options, visit)
    problem ??= scan.problem
    if (corruptRange === null || found !== null || problem !== null) {
      return { found, position: scan.position, problem }
    }
    start = corruptRange.positionEnd
    previousEnd = corruptRange.offsetEnd
  }
}

/** Rebuilds the offset and time indexes from the batch headers, skipping corrupt ranges. */
export function* rebuildIndexes(
  log: LogState,
  segment: Segment,
  inPageCache: boolean,
): ReadSteps<void> {
  const { baseOffset, log: file } = segment
  const builder = new IndexBuilder(baseOffset, log.config.indexIntervalBytes)
  const addBatch = (header: BatchHeader, position: number): boolean => {
    builder.addBatch(header, position)
    return true
  }
  let from = 0
  let offsetMin = baseOffset
  // Catch up with batches that are appended during the reads, then swap the indexes in one step.
  while (from < segment.sizeBytes) {
    const range = { file, from, end: segment.sizeBytes, baseOffset, offsetMin }
    const scan = yield* scanBatches(range, { verify: false, inPageCache }, addBatch)
    from = scan.position
    offsetMin = scan.offsetEnd
    if (scan.problem === null) continue
    from = (yield* findNextBatch({ ...range, from: from + 1, offsetMin })) ?? range.end
  }
  invalidateSealedSegmentCache(log)
  segment.indexes.replace(builder.finish())
}
