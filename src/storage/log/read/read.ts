/**
 * Reads complete batches from a log by offset: from the node's read cache if it has them, otherwise
 * from a segment. The generators here yield file reads (disk/read-steps.ts). A "damaged" range of a
 * segment holds flushed bytes that fail validation, and is never served. `inPageCache` means that
 * the bytes are expected in the page cache, so they may be read on the event loop.
 */
import { NO_ITEMS } from '#foundation/base'
import {
  baseOffsetAt,
  BATCH_HEADER_SIZE,
  batchSizeAt,
  BatchWalker,
  wholeBatches,
} from '#kafka/records'
import { checkAndReindex } from '../damage/check-segment.ts'
import { isCorruptAt, nextCorruptRange } from '../damage/damage.ts'
import { runReads } from '../disk/read-steps.ts'
import type { ReadStep, ReadSteps } from '../disk/read-steps.ts'
import { CorruptLogError, LogError } from '../errors.ts'
import {
  activeSegment,
  offsetEndOfSegment,
  segmentAfter,
  segmentAt,
  mayHaveGapsIn,
} from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { ReadBatches, ReadOptions, ReadResult } from '../results.ts'
import type { Segment } from '../segments/segment.ts'
import { findAbortedTransactions } from './aborts.ts'
import { areBatchesValidBefore, locateBatch } from './locate.ts'
import type { BatchLocation } from './locate.ts'
import type { CachedReadOptions, ReadableLog } from './read-cache.ts'
import { addReadHint } from './read-hints.ts'

const NO_BYTES = Buffer.alloc(0)
/**
 * A consumer read of at most this size does not queue behind the large reads of consumers that are
 * catching up.
 */
const SMALL_READ_BYTES = 16 * 1024

type ReadResultOrPromise = ReadResult | Promise<ReadResult>
/** Batches read from one segment. `problem` is set if the bytes after them are invalid. */
type SegmentRead = ReadBatches & { readonly problem?: string }

/**
 * Reads batches from `offset` on. `outOfRange` and `corrupt` are returned as results, not thrown.
 * Returns a promise only if the read has to wait for the disk.
 *
 * @param source the log; the read restarts on it if the log changes during that wait
 */
export function readBatches(
  source: ReadableLog,
  offset: number,
  requestedOptions: CachedReadOptions,
): ReadResultOrPromise {
  const log = source.state
  const { logStart, logEnd } = log.offsets
  if (offset < logStart || offset > logEnd) return outOfRange(log)
  const { cache } = requestedOptions
  if (offset >= Math.min(requestedOptions.offsetEndMax, logEnd)) {
    // The reader is tailing the log, so cache the next appends for it.
    if (cache !== undefined) log.cacheForAppends = cache
    const segment = activeSegment(log)
    if (offset === logEnd) addReadHint(log, logEnd, segment, segment.sizeBytes)
    return batchesResult(
      NO_BYTES,
      offset,
      requestedOptions.abortedTransactions === true ? NO_ITEMS : null,
    )
  }
  const options =
    requestedOptions.offsetEndMax <= logEnd
      ? requestedOptions
      : { ...requestedOptions, offsetEndMax: logEnd }
  const cached = cache?.find(source, offset, options) ?? null
  if (cached !== null && (options.abortedTransactions !== true || cached.isNonTransactional))
    return cached
  const { truncationCount } = log.offsets
  const { swapCount } = log.compaction
  // After a truncation, a compaction or a move between log dirs, the file positions found so far
  // are invalid.
  const arePositionsStale = () =>
    log.offsets.truncationCount !== truncationCount || log.compaction.swapCount !== swapCount
  const restartIfStale = () =>
    arePositionsStale() ? source.read(offset, { ...options, hasWaited: true }) : null
  const read = () => runReads(readSteps(log, offset, options, cached), restartIfStale)
  if (cache === undefined || cached !== null) return read()
  return cache.readOrJoin(source, offset, options, isBulkRead(options, options.maxBytes), read)
}

/** True if a read of this size waits in the queue for large reads of consumers. */
function isBulkRead(options: ReadOptions, sizeBytes: number): boolean {
  return options.isConsumer === true && sizeBytes > SMALL_READ_BYTES
}

/** Reads the batches, unless they are `cached`, and their aborted transactions. */
function* readSteps(
  log: LogState,
  offset: number,
  options: CachedReadOptions,
  cached: SegmentRead | null,
): ReadSteps<ReadResult> {
  const inPageCache = isRecentlyWritten(log, offset)
  try {
    let result = cached ?? (yield* readFromOneSegment(log, offset, options, inPageCache))
    if (result !== null && hasOnlyEmptyBatches(result.buffer)) {
      result = yield* readPastEmptyBatches(log, offset, result, options, inPageCache)
    }
    if (result === null) return outOfRange(log)
    if (options.abortedTransactions !== true) return result
    const abortedTransactions = yield* findAbortedTransactions(log, {
      offset,
      read: result,
      expectsRepair: options.expectsRepair === true,
      readOn: (from, maxBytes) => readToLogEnd(log, from, maxBytes, options.isConsumer === true),
    })
    return abortedTransactions === null ? outOfRange(log) : { ...result, abortedTransactions }
  } catch (error) {
    // The segment was deleted or truncated during the read.
    if (offset < log.offsets.logStart || offset > log.offsets.logEnd) return outOfRange(log)
    const isDamage =
      error instanceof CorruptLogError || (error instanceof LogError && error.code === 'UNREADABLE')
    if (!isDamage) throw log.env.health.handleError(error)
    return { kind: 'corrupt', offset, message: `${log.name}: ${error.message}` }
  }
}

/** Reads past the caller's limits, and caches nothing. Null if the segment was removed meanwhile. */
function readToLogEnd(
  log: LogState,
  offset: number,
  maxBytes: number,
  isConsumer: boolean,
): ReadSteps<SegmentRead | null> {
  const options = { maxBytes, minOneBatch: true, offsetEndMax: log.offsets.logEnd, isConsumer }
  return readFromOneSegment(log, offset, options, isRecentlyWritten(log, offset))
}

/** True if this process wrote the records from `offset` on a short while ago. */
function isRecentlyWritten(log: LogState, offset: number): boolean {
  const nowMs = log.env.clock.monotonicMs()
  // The kernel may have evicted even a recently written page. On a stalled device, a synchronous
  // read of that page would block the event loop. (`writer` holds the log dir's shared I/O state,
  // which reads use too.)
  return (
    log.recentlyWrittenRange?.includes(offset, nowMs) === true &&
    !log.env.writer.device.isStalled(nowMs)
  )
}

/** True if this process wrote the bytes from this position on a short while ago. */
function isRecentPosition(log: LogState, { segment, position }: ReadStart): boolean {
  let sizeBytes = segment.sizeBytes - position
  for (let later = segmentAfter(log, segment); later !== null; later = segmentAfter(log, later))
    sizeBytes += later.sizeBytes
  return sizeBytes <= (log.recentlyWrittenRange?.sizeBytes ?? 0)
}

/**
 * Compaction can leave empty batches, and some clients (kafkajs) never advance past a response
 * without a record. So the read continues past empty batches while they fit into `maxBytes`. They
 * do not count as the one batch that `minOneBatch` guarantees.
 */
function* readPastEmptyBatches(
  log: LogState,
  offset: number,
  first: SegmentRead,
  options: CachedReadOptions,
  inPageCache: boolean,
): ReadSteps<SegmentRead> {
  let result = first
  while (hasOnlyEmptyBatches(result.buffer) && result.offsetEnd < options.offsetEndMax) {
    const { buffer, offsetEnd } = result
    const maxBytes = options.maxBytes - buffer.length
    const isDamaged = (segmentAt(log, offsetEnd)?.damage.length ?? 0) > 0
    if (maxBytes < 0 || isDamaged) break
    const next = yield* readFromOneSegment(log, offsetEnd, { ...options, maxBytes }, inPageCache)
    if (next?.oversizedBatchBytes !== undefined) {
      return {
        ...next,
        offsetEnd: offset,
        oversizedBatchBytes: buffer.length + next.oversizedBatchBytes,
      }
    }
    if (next === null || next.buffer.length === 0) break
    result = batchesResult(Buffer.concat([buffer, next.buffer]), next.offsetEnd)
  }
  return result
}

function hasOnlyEmptyBatches(batches: Buffer): boolean {
  if (sizeOfFirstBatch(batches) !== BATCH_HEADER_SIZE) return false
  return [...wholeBatches(batches)].every(({ recordCount }) => recordCount === 0)
}

/**
 * The batches from `offset` on that one segment holds. Null when the segment was removed meanwhile.
 */
function* readFromOneSegment(
  log: LogState,
  offset: number,
  options: CachedReadOptions,
  inPageCache: boolean,
): ReadSteps<SegmentRead | null> {
  for (let isRetry = false; ; isRetry = true) {
    const start =
      startFromHint(log, offset, inPageCache) ?? (yield* startFromIndex(log, offset, inPageCache))
    if (start === null) return batchesResult(NO_BYTES, offset)
    const { segment, position } = start
    if (segment.isRemoved) return null
    // An older batch may claim a recent offset because its header is damaged, so it must be verified.
    if (inPageCache && !isRecentPosition(log, start))
      return yield* readFromOneSegment(log, offset, options, false)
    const result = yield* readAt(log, start, offset, options, inPageCache)
    if (segment.isRemoved) return null
    if (result.problem === undefined || (isRetry && result.buffer.length > 0)) return result
    if (isRetry) throw new CorruptLogError(offset, position, result.problem)
    // Scan the segment for damage once, so that all readers know its damaged ranges.
    yield* checkAndReindex(log, segment)
  }
}

interface ReadStart {
  readonly segment: Segment
  readonly position: number
  /** The offset where the previous batch ends; -1 if unknown. */
  readonly previousEnd: number
  /** The size of the batch; 0 if its header was not read. */
  readonly sizeBytes: number
}

/**
 * If an earlier read stopped just before `offset`, returns its cached file position, which saves an
 * index lookup. Null if there is no such hint, or no valid batch is there.
 */
function startFromHint(log: LogState, offset: number, inPageCache: boolean): ReadStart | null {
  const hint = log.readHints?.find(offset) ?? null
  if (hint === null && !inPageCache) log.readHints?.growCapacity()
  if (hint === null || hint.position >= hint.segment.sizeBytes) return null
  const { segment, position } = hint
  if (isCorruptAt(segment, position)) return null
  return { segment, position, previousEnd: offset, sizeBytes: 0 }
}

/**
 * Looks up `offset` in the offset index. Returns null if the log has no batch at or after `offset`.
 */
function* startFromIndex(
  log: LogState,
  offset: number,
  inPageCache: boolean,
): ReadSteps<ReadStart | null> {
  const scanned = new Set<Segment>()
  for (;;) {
    let segment = segmentAt(log, offset)
    let batch: BatchLocation | null = null
    const searched: Segment[] = []
    while (segment !== null) {
      searched.push(segment)
      // With an offset below the segment, the search would pass over damage at its start.
      batch = yield* locateBatch(log, segment, Math.max(offset, segment.baseOffset), inPageCache)
      if (batch !== null) break
      // Compaction leaves gaps at the end of a segment.
      segment = segmentAfter(log, segment)
    }
    const isGap = batch === null || batch.baseOffset > offset
    const unscanned = isGap && !inPageCache ? searched.filter((it) => !scanned.has(it)) : []
    const suspect = unscanned.length === 0 ? null : yield* suspectOfGap(log, unscanned, offset)
    if (suspect === null || suspect.isRemoved || !(yield* checkAndReindex(log, suspect))) {
      if (segment === null || batch === null) return null
      const { position, previousEnd, sizeBytes } = batch
      return { segment, position, previousEnd, sizeBytes }
    }
    scanned.add(suspect)
  }
}

/**
 * The first of these segments that must be scanned for damage before a read accepts a gap at
 * `offset`. A gap may come from corrupt offsets in a header, or from a segment that has lost its end.
 * Either can happen after a scan, so an earlier one counts only where compaction explains gaps.
 */
function* suspectOfGap(
  log: LogState,
  segments: readonly Segment[],
  offset: number,
): ReadSteps<Segment | null> {
  for (const segment of segments) {
    if (!segment.wasScannedForDamage || !mayHaveGapsIn(log)) return segment
    if (!(yield* areBatchesValidBefore(segment, offset))) return segment
  }
  return null
}

/** Reads the complete, valid batches at `start`, up to the size and offset limits. */
function* readAt(
  log: LogState,
  start: ReadStart,
  offset: number,
  options: CachedReadOptions,
  inPageCache: boolean,
): ReadSteps<SegmentRead> {
  const { segment, position } = start
  const { maxBytes, minOneBatch, firstBatchBytesMax = Infinity, offsetEndMax, buffers } = options
  const file = segment.log
  const availableBytes =
    (nextCorruptRange(segment, position)?.position ?? segment.sizeBytes) - position
  const emptyRead = batchesResult(NO_BYTES, offset)
  if (minOneBatch && start.sizeBytes > firstBatchBytesMax) {
    return { ...emptyRead, oversizedBatchBytes: start.sizeBytes }
  }
  const bytesToRead = minOneBatch
    ? Math.max(maxBytes, start.sizeBytes, BATCH_HEADER_SIZE)
    : maxBytes
  if (bytesToRead < BATCH_HEADER_SIZE) return emptyRead

  const readStepOf = (sizeBytes: number): ReadStep => {
    const permits = isBulkRead(options, sizeBytes)
      ? log.env.writer.device.bulkReadPermits
      : undefined
    return { file, position, sizeBytes, inPageCache, buffers, permits }
  }
  let bytes = yield readStepOf(Math.min(bytesToRead, availableBytes))
  const firstBatchBytes = sizeOfFirstBatch(bytes)
  if (firstBatchBytes > availableBytes) {
    const problem = `a batch claims ${firstBatchBytes} bytes where only ${availableBytes} follow`
    return { ...emptyRead, problem }
  }
  if (firstBatchBytes > bytes.length) {
    if (!minOneBatch) return emptyRead
    if (firstBatchBytes > firstBatchBytesMax)
      return { ...emptyRead, oversizedBatchBytes: firstBatchBytes }
    bytes = yield readStepOf(firstBatchBytes)
  }
  const { sizeBytes, offsetEnd, stoppedAtOffsetLimit, problem } = measureCompleteBatches(
    bytes,
    segment,
    offset,
    offsetEndMax,
  )
  // Skip the CRC check for recent appends: they were validated when appended, and are still in the
  // page cache.
  if (!inPageCache && (sizeBytes > 0 || problem === null)) {
    // Verify the first batch even if it seems to lie beyond `offsetEndMax`: its header may be
    // damaged.
    const bytesToVerify = sizeBytes > 0 ? sizeBytes : firstBatchBytes
    const nextHeaderRead = {
      file,
      position: position + bytesToVerify,
      sizeBytes: BATCH_HEADER_SIZE,
      inPageCache,
    }
    const nextOffset =
      nextOffsetOf(log, start, bytes, bytesToVerify) ?? baseOffsetAt(yield nextHeaderRead, 0)
    const failure = verifyBatches(log, start, bytes.subarray(0, bytesToVerify), nextOffset)
    if (failure !== null) return { ...emptyRead, problem: failure }
  }
  const block = bytes.subarray(0, sizeBytes)
  if (problem !== null) return { ...batchesResult(block, offsetEnd), problem }
  // After an empty read, `offsetEnd` may lie inside the batch at this position.
  if (sizeBytes === 0 || segment.isRemoved) return emptyRead
  // True if another read has ended at the same offset, so that these batches are worth caching.
  const isRepeated = addReadHint(log, offsetEnd, segment, position + sizeBytes)
  const scannedBytes = stoppedAtOffsetLimit ? sizeBytes : bytes.length
  const isTail = offsetEnd === offsetEndMax
  const extent = { segment, position, offset, offsetEnd, block, sizeBytes, scannedBytes, isTail }
  options.cache?.offer(log, extent, options, isRepeated)
  return batchesResult(block, offsetEnd)
}

/**
 * Validates batches that may have come from the disk rather than the page cache. Returns the first
 * problem, or null.
 */
function verifyBatches(
  log: LogState,
  start: ReadStart,
  batches: Buffer,
  nextOffset: number,
): string | null {
  const { baseOffset, wasScannedForDamage } = start.segment
  const offsetMin = previousEndOf(start)
  const mayHaveGaps = mayHaveGapsIn(log)
  const walker = new BatchWalker({
    offsetMin,
    baseOffset,
    nextOffset,
    mayHaveGaps,
    // Without the previous batch's end offset, check the first batch's offsets against the second.
    isPreviousBatchUnknown: offsetMin === -1 && !wasScannedForDamage && !mayHaveGaps,
    epochs: log.epochs,
  })
  return walker.verifyAll(batches)?.message ?? null
}

/** The offset where the previous batch ends; -1 if unknown. */
function previousEndOf({ segment, position, previousEnd }: ReadStart): number {
  if (position === 0) return segment.baseOffset
  const precedingDamage = segment.damage.find(({ positionEnd }) => positionEnd === position)
  return precedingDamage?.offsetEnd ?? previousEnd
}

/**
 * The offset at which the batch, damaged range or segment after the first `sizeBytes` of `bytes`
 * begins; null if the next batch header must be read from the file to find out.
 */
function nextOffsetOf(
  log: LogState,
  start: ReadStart,
  bytes: Buffer,
  sizeBytes: number,
): number | null {
  const { segment } = start
  const next = start.position + sizeBytes
  const corruptRange = nextCorruptRange(segment, next)
  if (corruptRange?.position === next) return corruptRange.offset
  if (next >= segment.sizeBytes) return offsetEndOfSegment(log, segment)
  return bytes.length >= sizeBytes + BATCH_HEADER_SIZE ? baseOffsetAt(bytes, sizeBytes) : null
}

function sizeOfFirstBatch(bytes: Buffer): number {
  if (bytes.length < BATCH_HEADER_SIZE) return 0
  return batchSizeAt(bytes, 0)
}

interface CompleteBatches {
  readonly sizeBytes: number
  readonly offsetEnd: number
  /** The next batch is complete, but ends after `offsetEndMax`. */
  readonly stoppedAtOffsetLimit?: boolean
  /** Set if the next batch is invalid. */
  readonly problem: string | null
}

/**
 * Measures the complete batches that end at or below `offsetEndMax`. The first must end after
 * `offset`.
 */
function measureCompleteBatches(
  bytes: Buffer,
  segment: Segment,
  offset: number,
  offsetEndMax: number,
): CompleteBatches {
  const { baseOffset } = segment
  const walker = new BatchWalker({ offsetMin: baseOffset, baseOffset })
  let sizeBytes = 0
  let offsetEnd = offset
  while (sizeBytes < bytes.length) {
    const failure = walker.skip(bytes, sizeBytes)
    if (failure?.kind === 'partial') break
    if (failure !== null) return { sizeBytes, offsetEnd, problem: failure.message }
    if (walker.offsetEnd <= offset) {
      return { sizeBytes, offsetEnd, problem: `the batch here ends before offset ${offset}` }
    }
    if (walker.offsetEnd > offsetEndMax)
      return { sizeBytes, offsetEnd, stoppedAtOffsetLimit: true, problem: null }
    sizeBytes = walker.sizeBytes
    offsetEnd = walker.offsetEnd
  }
  return { sizeBytes, offsetEnd, problem: null }
}

function batchesResult(
  buffer: Buffer,
  offsetEnd: number,
  aborted: AbortedTransactions = null,
): ReadBatches {
  return {
    kind: 'batches',
    buffer,
    offsetEnd,
    isNonTransactional: false,
    abortedTransactions: aborted,
  }
}

type AbortedTransactions = ReadBatches['abortedTransactions']

function outOfRange({ offsets }: LogState): ReadResult {
  return { kind: 'outOfRange', logStart: offsets.logStart, logEnd: offsets.logEnd }
}
