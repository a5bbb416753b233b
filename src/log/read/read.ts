/** Reads whole batches from a log by offset: from the cache if it has them, else from a segment. */
import { NO_ITEMS } from '../../base/index.ts'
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
import type { Extent } from './piece.ts'
import type { CachedReadOptions, ReadableLog } from './read-cache.ts'
import { ReadHints } from './read-hints.ts'
import { sealedSegmentsOf } from '../sealed-segments.ts'
import type { Segment } from '../segments/segment.ts'
import { run } from '../disk/steps.ts'
import type { ReadStep, Steps } from '../disk/steps.ts'

const NO_BYTES = Buffer.alloc(0)
/** A consumer that reads no more than this does not queue behind those with a backlog. */
const SMALL_READ_BYTES = 16 * 1024

/**
 * Reads as the options say; `outOfRange` and `corrupt` are values. Returns a promise only if it
 * has to wait for the disk.
 *
 * @param source is asked anew if the log changes during that wait
 */
export function readBatches(
  source: ReadableLog,
  log: LogState,
  offset: number,
  asked: CachedReadOptions,
): ReadResult | Promise<ReadResult> {
  const { logStart, logEnd } = log.ends
  if (offset < logStart || offset > logEnd) return { kind: 'outOfRange', logStart, logEnd }
  const { cache, abortedTransactions } = asked
  if (offset >= Math.min(asked.offsetEndMax, logEnd)) {
    // The reader will come back for the next append.
    if (cache !== undefined) log.tailCache = cache
    if (offset === logEnd) noteHint(log, logEnd, activeSegment(log))
    return resultOf({ buffer: NO_BYTES, offsetEnd: offset }, asked)
  }
  const options = asked.offsetEndMax <= logEnd ? asked : { ...asked, offsetEndMax: logEnd }
  const cached = cache?.find(source, log, offset, options) ?? null
  if (cached === null) return readStored(source, log, offset, options, null)
  noteHint(log, cached.offsetEnd, cached.segment, cached.position + cached.buffer.length)
  if (abortedTransactions !== true || cached.isPlain) return resultOf(cached, options)
  return readStored(source, log, offset, options, cached)
}

/** Reads the batches, unless they are `cached`, and their aborted transactions. */
function readStored(
  source: ReadableLog,
  log: LogState,
  offset: number,
  options: CachedReadOptions,
  cached: Run | null,
): ReadResult | Promise<ReadResult> {
  const cache = cached === null ? options.cache : undefined
  const bulk = isBulk(options, options.maxBytes)
  // Wait only once: if that read leaves nothing in the cache, all who have waited read side by side.
  const earlier = options.hasWaited === true ? null : cache?.join(log, offset, bulk)
  if (earlier) return earlier.then(() => source.read(offset, { ...options, hasWaited: true }))
  const { truncations } = log.ends
  const { swaps } = log.compaction
  // After a truncation, a compaction or a move, the positions that the steps have found are wrong.
  const result = run(readSteps(log, offset, options, cached), () =>
    log.ends.truncations === truncations && log.compaction.swaps === swaps
      ? null
      : source.read(offset, { ...options, hasWaited: true }),
  )
  if (result instanceof Promise) {
    cache?.noteReading(source, log, { offset, isBulk: bulk }, options, result)
  }
  return result
}

/** True if a read of this size waits in the queue for large reads of consumers. */
function isBulk(options: ReadOptions, sizeBytes: number): boolean {
  return options.isConsumer === true && sizeBytes > SMALL_READ_BYTES
}

function* readSteps(
  log: LogState,
  offset: number,
  options: CachedReadOptions,
  cached: Run | null,
): Steps<ReadResult> {
  const hot = isHot(log, offset)
  try {
    let found = cached ?? (yield* readRun(log, offset, options, hot))
    if (found !== null && hasOnlyEmptyBatches(found.buffer)) {
      found = yield* readPastEmpty(log, offset, found, options, hot)
    }
    if (found === null) return outOfRange(log)
    if (options.abortedTransactions !== true) return resultOf(found, options)
    return resultOf(found, options, yield* readAborted(log, offset, found.offsetEnd, hot))
  } catch (error) {
    // Its segment was removed while it was read.
    if (offset < log.ends.logStart || offset > log.ends.logEnd) return outOfRange(log)
    const isDamage =
      error instanceof DamagedLog || (error instanceof LogError && error.code === 'UNREADABLE')
    if (!isDamage) throw log.env.health.failed(error)
    return { kind: 'corrupt', offset, message: `${log.name}: ${error.message}` }
  }
}

/** True if this process wrote the records from `offset` on a short while ago. */
function isHot(log: LogState, offset: number): boolean {
  const nowMs = log.env.clock.monotonicMs()
  // The kernel may have dropped a page after all. On a stalled device that would block the loop.
  return log.hot?.includes(offset, nowMs) === true && !log.env.writer.device.isStalled(nowMs)
}

type Run = Pick<ReadBatches, 'buffer' | 'offsetEnd' | 'neededBytes' | 'isPlain'>

/**
 * Compaction can leave empty batches. Some clients (kafkajs) never get past a response without a
 * record, so such a read continues while they fit into `maxBytes`. They do not count as the one
 * batch that `minOneBatch` promises.
 */
function* readPastEmpty(
  log: LogState,
  offset: number,
  first: Run,
  options: CachedReadOptions,
  hot: boolean,
): Steps<Run> {
  let found = first
  while (hasOnlyEmptyBatches(found.buffer) && found.offsetEnd < options.offsetEndMax) {
    const { buffer, offsetEnd } = found
    const maxBytes = options.maxBytes - buffer.length
    const isDamaged = (segmentAt(log, offsetEnd)?.damage.length ?? 0) > 0
    if (maxBytes < 0 || isDamaged) break
    const next = yield* readRun(log, offsetEnd, { ...options, maxBytes }, hot)
    if (next?.neededBytes !== undefined) {
      return { ...next, offsetEnd: offset, neededBytes: buffer.length + next.neededBytes }
    }
    if (next === null || next.buffer.length === 0) break
    found = { buffer: Buffer.concat([buffer, next.buffer]), offsetEnd: next.offsetEnd }
  }
  return found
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
  options: CachedReadOptions,
  hot: boolean,
): Steps<Run | null> {
  for (let isSecond = false; ; isSecond = true) {
    const place = hintedPlace(log, offset, hot) ?? (yield* searchPlace(log, offset, hot))
    if (place === null) return { buffer: NO_BYTES, offsetEnd: offset }
    const { segment, position } = place
    if (segment.retired) return null
    const found = yield* readAt(log, place, offset, options, hot)
    if (segment.retired) return null
    const { buffer, offsetEnd, problem } = found
    if (problem !== null && !isSecond) {
      // Examine the segment once, so that all readers know its damaged ranges.
      yield* examine(log, segment)
      continue
    }
    if (problem !== null && buffer.length === 0) throw new DamagedLog(offset, position, problem)
    // After an empty read, `offsetEnd` may lie inside the batch at this position.
    if (buffer.length > 0) {
      const isRepeated = noteHint(log, offsetEnd, segment, position + buffer.length)
      options.cache?.offer(log, found, options, isRepeated)
    }
    return found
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

/** Where an earlier read has ended at `offset`; null if none has, or no sound batch is there. */
function hintedPlace(log: LogState, offset: number, hot: boolean): Place | null {
  const hint = log.hints?.find(offset) ?? null
  if (hint === null && !hot) log.hints?.widen()
  if (hint === null || hint.position >= hint.segment.sizeBytes) return null
  const { segment, position } = hint
  const damage = damageFrom(segment, position)
  if (damage !== null && damage.position <= position) return null
  return { segment, position, previousEnd: offset, sizeBytes: 0 }
}

/** Finds `offset` with the index; null when there is nothing from it on. */
function* searchPlace(log: LogState, offset: number, hot: boolean): Steps<Place | null> {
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

/** What one read of a segment's file has found. */
interface FileRun extends Extent, Pick<Run, 'neededBytes'> {
  readonly problem: string | null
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
  const available = (damageFrom(segment, position)?.position ?? segment.sizeBytes) - position
  if (minOneBatch && place.sizeBytes > firstBatchBytesMax) {
    return noBatches(place, offset, null, place.sizeBytes)
  }
  const wanted = minOneBatch ? Math.max(maxBytes, place.sizeBytes, BATCH_HEADER_SIZE) : maxBytes
  if (wanted < BATCH_HEADER_SIZE) return noBatches(place, offset, null)

  const stepOf = (sizeBytes: number): ReadStep => {
    const queue = isBulk(options, sizeBytes) ? log.env.writer.device.bulkReads : undefined
    return { file, position, sizeBytes, hot, buffers, queue }
  }
  let bytes = yield stepOf(Math.min(wanted, available))
  const firstBytes = sizeOfFirst(bytes)
  if (firstBytes > available) {
    const problem = `a batch claims ${firstBytes} bytes where only ${available} follow`
    return noBatches(place, offset, problem)
  }
  if (firstBytes > bytes.length) {
    if (!minOneBatch) return noBatches(place, offset, null)
    if (firstBytes > firstBatchBytesMax) return noBatches(place, offset, null, firstBytes)
    bytes = yield stepOf(firstBytes)
  }
  const { sizeBytes, offsetEnd, isAtBound, problem } = trim(bytes, segment, offset, offsetEndMax)
  // Recent appends were checked on their way in and are still in the page cache.
  if (!hot && (sizeBytes > 0 || problem === null)) {
    // Verify the first batch even if it seems to lie beyond the bound: its header may be damaged.
    const checked = sizeBytes > 0 ? sizeBytes : firstBytes
    const header = { file, position: position + checked, sizeBytes: BATCH_HEADER_SIZE, hot }
    const nextOffset = nextOffsetOf(log, place, bytes, checked) ?? baseOffsetAt(yield header, 0)
    const failure = verifyRun(log, place, bytes.subarray(0, checked), nextOffset)
    if (failure !== null) return noBatches(place, offset, failure)
  }
  return {
    segment,
    position,
    buffer: bytes.subarray(0, sizeBytes),
    offset,
    offsetEnd,
    takenBytes: bytes.length,
    reachBytes: isAtBound ? sizeBytes : bytes.length,
    isTail: offsetEnd === offsetEndMax,
    problem,
  }
}

function noBatches(
  { segment, position }: Place,
  offset: number,
  problem: string | null,
  neededBytes?: number,
): FileRun {
  const empty = { buffer: NO_BYTES, takenBytes: 0, reachBytes: 0, isTail: false }
  return { segment, position, offset, offsetEnd: offset, problem, neededBytes, ...empty }
}

/** Checks batches that may have come from the device. Returns the first problem, or null. */
function verifyRun(
  log: LogState,
  place: Place,
  batches: Buffer,
  nextOffset: number,
): string | null {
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
  return walker.verifyAll(batches)?.message ?? null
}

/** The offset where the previous batch ends; -1 if unknown. */
function previousEndOf({ segment, position, previousEnd }: Place): number {
  if (position === 0) return segment.baseOffset
  const before = segment.damage.find(({ positionEnd }) => positionEnd === position)
  return before?.offsetEnd ?? previousEnd
}

/** The base offset of whatever follows the first `sizeBytes` of `bytes`; null if it must be read. */
function nextOffsetOf(
  log: LogState,
  place: Place,
  bytes: Buffer,
  sizeBytes: number,
): number | null {
  const { segment } = place
  const next = place.position + sizeBytes
  const damage = damageFrom(segment, next)
  if (damage?.position === next) return damage.offset
  if (next >= segment.sizeBytes) return offsetEndOfSegment(log, segment)
  return bytes.length >= sizeBytes + BATCH_HEADER_SIZE ? baseOffsetAt(bytes, sizeBytes) : null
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

/**
 * Notes that the batch at `offset` lies, or will lie, at this position. Returns true if another
 * read has ended there too.
 */
function noteHint(
  log: LogState,
  offset: number,
  segment: Segment,
  position = segment.sizeBytes,
): boolean {
  // A segment's first batch needs no lookup.
  return position > 0 && (log.hints ??= new ReadHints()).note(offset, segment, position)
}

function resultOf(
  { buffer, offsetEnd, neededBytes, isPlain }: Run,
  options: ReadOptions,
  aborted: readonly AbortedTransaction[] = NO_ITEMS,
): ReadBatches {
  const abortedTransactions = options.abortedTransactions === true ? aborted : null
  return { kind: 'batches', buffer, offsetEnd, neededBytes, isPlain, abortedTransactions }
}

function outOfRange({ ends }: LogState): ReadResult {
  return { kind: 'outOfRange', logStart: ends.logStart, logEnd: ends.logEnd }
}
