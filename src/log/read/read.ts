/** Reading whole batches from a log by offset. */
import {
  baseOffsetAt,
  BATCH_HEADER_SIZE,
  batchSizeAt,
  BatchWalker,
  wholeBatches,
} from '../../records/index.ts'
import { damageFrom } from '../damage/damage.ts'
import { DamagedLog, LogError } from '../errors.ts'
import { examine } from '../damage/examine.ts'
import { locate } from './locate.ts'
import type { Located } from './locate.ts'
import {
  activeSegment,
  offsetEndOfSegment,
  segmentAfter,
  segmentAt,
  mayHaveGapsIn,
} from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { AbortedTransaction, ReadBatches, ReadOptions, ReadResult } from '../results.ts'
import type { ReadExtent } from './piece.ts'
import { ReadHints } from './read-hints.ts'
import type { ReadHint } from './read-hints.ts'
import { sealedSegmentsOf } from '../sealed-segments.ts'
import type { Segment } from '../segments/segment.ts'
import type { SharedReads } from './shared-reads.ts'
import type { ReadStep, Steps } from '../disk/steps.ts'

const NO_BYTES = Buffer.alloc(0)
/** A consumer that reads no more than this does not queue behind those with a backlog. */
const SMALL_READ_BYTES = 16 * 1024

export interface SharingOptions extends ReadOptions {
  /** Other readers may then get the same buffer, so the caller must not write to it. */
  readonly shared?: SharedReads | undefined
}

/** True if a read of this size waits in the queue for large reads of consumers. */
export function isBulk(options: ReadOptions, sizeBytes = options.maxBytes): boolean {
  return options.isConsumer === true && sizeBytes > SMALL_READ_BYTES
}

/**
 * Reads as the options say; `outOfRange` and `corrupt` are values. The caller must read again if
 * the log is truncated between two steps, or if compaction swaps a segment. After a swap the result
 * may be a false `outOfRange` or LogError CLOSED.
 */
export function* readBatches(
  log: LogState,
  offset: number,
  options: SharingOptions,
): Steps<ReadResult> {
  const { logStart, logEnd } = log.ends
  if (offset < logStart || offset > logEnd) return { kind: 'outOfRange', logStart, logEnd }
  const offsetEndMax = Math.min(options.offsetEndMax, logEnd)
  if (offset >= offsetEndMax) {
    if (offset === logEnd) noteEnd(log)
    return nothing(offset, options)
  }
  const hot = isHot(log, offset)
  const bounded = offsetEndMax === options.offsetEndMax ? options : { ...options, offsetEndMax }
  try {
    const found = yield* readPastEmpty(log, offset, bounded, hot)
    if (found === null)
      return { kind: 'outOfRange', logStart: log.ends.logStart, logEnd: log.ends.logEnd }
    const { buffer, offsetEnd, neededBytes, isPlain } = found
    if (neededBytes !== undefined) return { ...nothing(offset, options), neededBytes }
    if (options.abortedTransactions !== true) {
      return { kind: 'batches', buffer, offsetEnd, abortedTransactions: null }
    }
    const abortedTransactions = yield* readAborted(log, offset, offsetEnd, hot)
    return { kind: 'batches', buffer, offsetEnd, isPlain, abortedTransactions }
  } catch (error) {
    return asResult(log, offset, error)
  }
}

/** True if this process wrote the records from `offset` on a short while ago. */
function isHot(log: LogState, offset: number): boolean {
  const nowMs = log.env.clock.monotonicMs()
  // The kernel may have dropped a page after all. On a stalled device that would block the loop.
  return log.hot?.includes(offset, nowMs) === true && !log.env.writer.device.isStalled(nowMs)
}

interface Run {
  readonly buffer: Buffer
  readonly offsetEnd: number
  readonly neededBytes?: number
  readonly isPlain?: boolean
}

/** What one read of a segment's file has found. */
interface FileRun extends Run, Pick<ReadExtent, 'readBytes' | 'reachBytes'> {
  readonly problem: string | null
}

/**
 * Compaction can leave empty batches. Some clients (kafkajs) never get past a response without a
 * record, so such a read continues while they fit into `maxBytes`. They do not count as the one
 * batch that `minOneBatch` promises.
 */
function* readPastEmpty(
  log: LogState,
  offset: number,
  options: SharingOptions,
  hot: boolean,
): Steps<Run | null> {
  let run = yield* readRun(log, offset, options, hot)
  while (run !== null && hasOnlyEmptyBatches(run.buffer) && run.offsetEnd < options.offsetEndMax) {
    const { buffer, offsetEnd } = run
    const maxBytes = options.maxBytes - buffer.length
    const isDamaged = (segmentAt(log, offsetEnd)?.damage.length ?? 0) > 0
    if (maxBytes < 0 || isDamaged) break
    const next = yield* readRun(log, offsetEnd, { ...options, maxBytes }, hot)
    if (next?.neededBytes !== undefined)
      return { ...next, neededBytes: buffer.length + next.neededBytes }
    if (next === null || next.buffer.length === 0) break
    run = { buffer: Buffer.concat([buffer, next.buffer]), offsetEnd: next.offsetEnd }
  }
  return run
}

function hasOnlyEmptyBatches(batches: Buffer): boolean {
  if (sizeOfFirst(batches) !== BATCH_HEADER_SIZE) return false
  return [...wholeBatches(batches)].every(({ recordCount }) => recordCount === 0)
}

/**
 * The batches from `offset` on that one segment holds. Null when the segment was removed meanwhile.
 */
function* readRun(
  log: LogState,
  offset: number,
  options: SharingOptions,
  hot: boolean,
): Steps<Run | null> {
  const kept = options.shared?.find(log, offset, options) ?? null
  if (kept !== null) {
    const { segment, position, buffer, offsetEnd } = kept
    noteHint(log, { offset: offsetEnd, segment, position: position + buffer.length })
    return kept
  }
  for (let isSecond = false; ; isSecond = true) {
    const place = yield* placeOf(log, offset, hot)
    if (place === null) return { buffer: NO_BYTES, offsetEnd: offset }
    const { segment, position } = place
    if (segment.retired) return null

    const run = yield* readAt(log, place, offset, options, hot)
    if (segment.retired) return null
    const { buffer, offsetEnd, problem, readBytes, reachBytes } = run
    if (problem !== null && !isSecond) {
      // Examine the segment once, so that all readers know its damaged ranges.
      yield* examine(log, segment)
      continue
    }
    if (problem !== null && buffer.length === 0) throw new DamagedLog(offset, position, problem)
    // After an empty read, `offsetEnd` may lie inside the batch at this position.
    if (buffer.length > 0) {
      const isRepeated = log.hints?.find(offsetEnd)?.segment === segment
      noteHint(log, { offset: offsetEnd, segment, position: position + buffer.length })
      const isTail = offsetEnd === options.offsetEndMax
      const extent = { segment, position, buffer, offsetEnd, readBytes, reachBytes, isTail }
      options.shared?.offer(log, offset, extent, isRepeated)
    }
    return run
  }
}

interface Place {
  readonly segment: Segment
  readonly position: number
  /** The offset where the previous batch ends; -1 if unknown. */
  readonly previousEnd: number
  /** The size of the batch; 0 if its header was not read. */
  readonly sizeBytes: number
}

/** Where to read `offset`; null when there is nothing from it on. */
function* placeOf(log: LogState, offset: number, hot: boolean): Steps<Place | null> {
  const hint = log.hints?.find(offset) ?? null
  if (hint !== null && hint.position < hint.segment.sizeBytes) {
    const damage = damageFrom(hint.segment, hint.position)
    if (damage === null || damage.position > hint.position) {
      return { segment: hint.segment, position: hint.position, previousEnd: offset, sizeBytes: 0 }
    }
  }
  if (hint === null && !hot) log.hints?.widen()
  for (;;) {
    const first = segmentAt(log, offset)
    let segment = first
    let found: Located | null = null
    while (segment !== null) {
      found = yield* locate(log, segment, offset, hot)
      if (found !== null) break
      // Compaction leaves gaps at the end of a segment.
      segment = segmentAfter(log, segment)
    }
    if (segment === null || found === null) return null
    const isGap = found.baseOffset > offset
    // Accept a gap in the offsets only after the segments around it were surveyed.
    const unsure = isGap && !hot ? [first, segment].find((one) => one?.surveyed === false) : null
    if (!unsure || unsure.retired || !(yield* examine(log, unsure))) {
      const { position, previousEnd, sizeBytes } = found
      return { segment, position, previousEnd, sizeBytes }
    }
  }
}

/** The whole batches there that fit and are sound. */
function* readAt(
  log: LogState,
  place: Place,
  offset: number,
  options: ReadOptions,
  hot: boolean,
): Steps<FileRun> {
  const { segment, position } = place
  const { maxBytes, minOneBatch, firstBatchBytesMax = Infinity, offsetEndMax, buffers } = options
  const file = segment.log
  const damage = damageFrom(segment, position)
  const available = (damage?.position ?? segment.sizeBytes) - position
  const nothingFits = {
    buffer: NO_BYTES,
    offsetEnd: offset,
    problem: null,
    readBytes: 0,
    reachBytes: 0,
  }
  if (minOneBatch && place.sizeBytes > firstBatchBytesMax) {
    return { ...nothingFits, neededBytes: place.sizeBytes }
  }
  let wanted = maxBytes
  if (minOneBatch) wanted = Math.max(wanted, place.sizeBytes, BATCH_HEADER_SIZE)
  if (wanted < BATCH_HEADER_SIZE) return nothingFits

  const stepOf = (sizeBytes: number): ReadStep => {
    const queue = isBulk(options, sizeBytes) ? log.env.writer.device.bulkReads : undefined
    return { file, position, sizeBytes, hot, buffers, queue }
  }
  let bytes = yield stepOf(Math.min(wanted, available))
  const firstBytes = sizeOfFirst(bytes)
  if (firstBytes > available) {
    const problem = `a batch claims ${firstBytes} bytes where only ${available} follow`
    return { ...nothingFits, problem }
  }
  if (firstBytes > bytes.length) {
    if (!minOneBatch) return nothingFits
    if (firstBytes > firstBatchBytesMax) return { ...nothingFits, neededBytes: firstBytes }
    bytes = yield stepOf(firstBytes)
  }
  const run = trim(bytes, segment, offset, offsetEndMax)
  const { sizeBytes, offsetEnd } = run
  const found = {
    buffer: bytes.subarray(0, sizeBytes),
    offsetEnd,
    problem: run.problem,
    readBytes: bytes.length,
    reachBytes: run.isAtBound ? sizeBytes : bytes.length,
  }
  // Recent appends were checked on their way in and are still in the page cache.
  if (hot || (sizeBytes === 0 && run.problem !== null)) return found
  // Verify the first batch even if it seems to lie beyond the bound: its header may be damaged.
  const checked = sizeBytes > 0 ? sizeBytes : firstBytes
  const nextOffset = yield* nextOffsetOf(log, place, bytes, checked)
  const problem = verifyRun(log, place, bytes.subarray(0, checked), nextOffset)
  return problem === null ? found : { ...nothingFits, problem }
}

/** Checks batches that may have come from the device. Returns the first problem, or null. */
function verifyRun(log: LogState, place: Place, run: Buffer, nextOffset: number): string | null {
  const { baseOffset, surveyed } = place.segment
  const offsetMin = previousEndOf(place)
  const mayHaveGaps = mayHaveGapsIn(log)
  const walker = new BatchWalker({
    offsetMin,
    baseOffset,
    nextOffset,
    mayHaveGaps,
    isStartUnproven: offsetMin === -1 && !surveyed && !mayHaveGaps,
    epochs: log.epochs,
  })
  return walker.verifyAll(run)?.message ?? null
}

/** The offset where the previous batch ends; -1 if unknown. */
function previousEndOf({ segment, position, previousEnd }: Place): number {
  if (position === 0) return segment.baseOffset
  const before = segment.damage.find(({ positionEnd }) => positionEnd === position)
  return before?.offsetEnd ?? previousEnd
}

/** The base offset of whatever follows the first `sizeBytes` of `bytes`; -1 if unknown. */
function* nextOffsetOf(
  log: LogState,
  place: Place,
  bytes: Buffer,
  sizeBytes: number,
): Steps<number> {
  const { segment } = place
  const next = place.position + sizeBytes
  const damage = damageFrom(segment, next)
  if (damage?.position === next) return damage.offset
  if (next >= segment.sizeBytes) return offsetEndOfSegment(log, segment)
  if (bytes.length >= sizeBytes + BATCH_HEADER_SIZE) return baseOffsetAt(bytes, sizeBytes)
  const file = segment.log
  return baseOffsetAt(yield { file, position: next, sizeBytes: BATCH_HEADER_SIZE, hot: false }, 0)
}

function sizeOfFirst(bytes: Buffer): number {
  if (bytes.length < BATCH_HEADER_SIZE) return 0
  return batchSizeAt(bytes, 0)
}

interface Trimmed {
  readonly sizeBytes: number
  readonly offsetEnd: number
  /** The next batch is whole, but ends after `offsetEndMax`. */
  readonly isAtBound?: boolean
  /** Set when the next batch cannot be right. */
  readonly problem: string | null
}

/**
 * Measures the whole batches that end at or below `offsetEndMax`. The first must end after
 * `offset`.
 */
function trim(bytes: Buffer, segment: Segment, offset: number, offsetEndMax: number): Trimmed {
  const { baseOffset } = segment
  const walker = new BatchWalker({ offsetMin: baseOffset, baseOffset })
  let sizeBytes = 0
  let offsetEnd = offset
  while (sizeBytes < bytes.length) {
    const found = walker.skip(bytes, sizeBytes)
    if (found?.kind === 'partial') break
    if (found !== null) return { sizeBytes, offsetEnd, problem: found.message }
    if (walker.offsetEnd <= offset) {
      return { sizeBytes, offsetEnd, problem: `the batch here ends before offset ${offset}` }
    }
    if (walker.offsetEnd > offsetEndMax)
      return { sizeBytes, offsetEnd, isAtBound: true, problem: null }
    sizeBytes = walker.sizeBytes
    offsetEnd = walker.offsetEnd
  }
  return { sizeBytes, offsetEnd, problem: null }
}

/**
 * The aborted transactions that overlap `[offset, offsetEnd)`: from this segment on, until one says
 * that there are no more. Skips the segments without aborts.
 */
function* readAborted(
  log: LogState,
  offset: number,
  offsetEnd: number,
  hot: boolean,
): Steps<AbortedTransaction[]> {
  const found: AbortedTransaction[] = []
  let segment = offsetEnd > offset ? segmentAt(log, offset) : null
  while (segment !== null) {
    const { indexes, baseOffset } = segment
    if (indexes.mayHaveAborts && (yield* indexes.txns.collect(offset, offsetEnd, found, hot))) break
    const active = activeSegment(log)
    if (active.baseOffset <= baseOffset) break
    segment = sealedSegmentsOf(log).nextWithAborts(baseOffset) ?? active
  }
  return found
}

/** Leaves a hint at the log end, because the reader will come back for the next append. */
function noteEnd(log: LogState): void {
  const segment = activeSegment(log)
  const { logEnd } = log.ends
  if (log.hints?.find(logEnd)) return
  noteHint(log, { offset: logEnd, segment, position: segment.sizeBytes })
}

function noteHint(log: LogState, hint: ReadHint): void {
  // A segment's first batch needs no lookup.
  if (hint.position > 0) (log.hints ??= new ReadHints()).note(hint)
}

function nothing(offset: number, options: ReadOptions): ReadBatches {
  const abortedTransactions = options.abortedTransactions === true ? [] : null
  return { kind: 'batches', buffer: NO_BYTES, offsetEnd: offset, abortedTransactions }
}

/** Turns a read error into a result, or throws if it is neither damage nor a removed segment. */
function asResult(log: LogState, offset: number, error: unknown): ReadResult {
  const { logStart, logEnd } = log.ends
  // Its segment was removed while it was read.
  if (offset < logStart || offset > logEnd) return { kind: 'outOfRange', logStart, logEnd }
  const isDamage =
    error instanceof DamagedLog || (error instanceof LogError && error.code === 'UNREADABLE')
  if (!isDamage) throw log.env.health.failed(error)
  return { kind: 'corrupt', offset, message: `${log.name}: ${error.message}` }
}
