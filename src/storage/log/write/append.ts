/**
 * Appends batches to a log. A leader gives each batch its offsets. A follower keeps the offsets
 * that the leader gave.
 */
import { assert, INT32_MAX } from '#foundation/base'
import type { BufferPool } from '#foundation/base'
import {
  BatchWalker,
  isControl,
  isTransactional,
  readBatchHeader,
  stampBatch,
} from '#kafka/records'
import type { BatchHeader, CheckedBatch } from '#kafka/records'
import { addEndGap } from '../damage/end-gaps.ts'
import { LogError } from '../errors.ts'
import { BYTES_SINCE_FULL_FLUSH_MAX, FLUSHER_TICK_MS } from '../flush/backlog.ts'
import { activeSegment, producerExpiryContextOf } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { searchForEvictedProducer } from '../producers/evicted-producer-search.ts'
import { KnownAborts } from '../producers/known-aborts.ts'
import { lastSequence } from '../producers/producer-entry.ts'
import type { ProducerExpiryContext } from '../producers/stale-producers.ts'
import { RecentlyWrittenRange } from '../read/recently-written-range.ts'
import type {
  AppendResult,
  DuplicateAppend,
  FollowerAppendResult,
  RefusedAppend,
} from '../results.ts'
import type { Segment } from '../segments/segment.ts'
import { createSegment, rollTo } from './roll.ts'

export interface AppendOptions {
  readonly leaderEpoch: number
  /**
   * `coordinator` is for appends by a group or transaction coordinator: transaction markers, and
   * batches that have a producer id but no sequence numbers. The default is `client`.
   */
  readonly origin?: 'client' | 'coordinator'
  /**
   * If true, the write may be deferred to the end of this event loop iteration, and combined with
   * other appends. The batch cannot be acknowledged until it is written.
   */
  readonly mayCoalesce?: boolean
  /**
   * For {@link appendLeaderBatches}: the flush may begin before the segment is written, so that both
   * run side by side. After an error, the caller must handle `FlushState.journaledAppendError`.
   */
  readonly beginsFlush?: boolean
}

/**
 * Sets the batch's offset and epoch in place and writes it to the page cache, or queues that write.
 * Order of effects: producer check, roll, epoch, data, indexes, producer state. A rejected batch
 * leaves the log unchanged. After ENOSPC the log has no byte of the batch, but the new segment and
 * the new epoch entry may remain.
 */
export function appendLeader(
  log: LogState,
  batch: CheckedBatch,
  options: AppendOptions,
): AppendResult {
  const { buffer, header } = batch
  assert(buffer.length === header.sizeBytes, 'a validated buffer holds exactly one batch')
  if (header.producerId >= 0) {
    const result = checkProducer(log, batch, options.origin ?? 'client')
    if (result !== null) return result
    assertInSequence(log, header, options.origin ?? 'client')
  }
  const baseOffset = log.offsets.logEnd
  const lastOffset = baseOffset + header.lastOffsetDelta
  stampBatch(buffer, 0, baseOffset, options.leaderEpoch)

  const nowMs = log.env.clock.monotonicMs()
  const segment = prepareSegmentFor(log, nowMs, {
    baseOffset,
    lastOffset,
    sizeBytes: buffer.length,
    maxTimestamp: header.maxTimestamp,
    leaderEpoch: options.leaderEpoch,
  })
  writeBatches(log, segment, buffer, nowMs, options.mayCoalesce)
  applyBatch(log, segment, header, baseOffset, buffer, null)
  recordAppend(log, baseOffset, buffer, nowMs)
  return { kind: 'appended', baseOffset, lastOffset }
}

/** Returns the result for a duplicate or rejected batch; null if the batch may be appended. */
function checkProducer(
  log: LogState,
  batch: CheckedBatch,
  origin: 'client' | 'coordinator',
): DuplicateAppend | RefusedAppend | null {
  const { header, buffer } = batch
  const firstOffset = log.segments[0]?.baseOffset ?? 0
  const duplicate = origin === 'client' ? log.producers.findDuplicate(header, firstOffset) : null
  if (duplicate === null) {
    const refusal = log.producers.check(header, buffer, origin)
    return origin === 'client' ? (checkEvictedProducer(log, header, refusal) ?? refusal) : refusal
  }
  const { lastOffset, offsetDelta, timestampMs } = duplicate
  const baseOffset = lastOffset - offsetDelta
  return { kind: 'duplicate', baseOffset, lastOffset, timestampMs }
}

/**
 * The producer's state may have been evicted from memory (producers/evicted-producers.ts). If that
 * state could change the result of the sequence check, starts a search of the log for it, and
 * returns a retriable error.
 */
function checkEvictedProducer(
  log: LogState,
  { producerId }: BatchHeader,
  refusal: RefusedAppend | null,
): RefusedAppend | null {
  const { evicted } = log.producers
  if (evicted === null || evicted.unsearchedRangeOf(producerId) === null) return null
  // A batch in the in-memory state is newer than all evicted batches. So a batch that validly
  // follows it cannot be a retry of an evicted batch.
  const hasBatchInMemory = (log.producers.find(producerId)?.batches.length ?? 0) > 0
  const isCheckConclusive =
    refusal === null ? hasBatchInMemory : refusal.reason !== 'outOfOrderSequence'
  if (isCheckConclusive) return null
  searchForEvictedProducer(log, evicted, producerId)
  const message = `Cannot append to ${log.name} yet: the state of producer ${producerId} is being reloaded from the log`
  return { kind: 'refused', reason: 'producerStateLoading', message }
}

/**
 * Checks the producer's epoch and sequence a second time, as an assertion, because an append out of
 * sequence cannot be undone.
 */
function assertInSequence(
  log: LogState,
  header: BatchHeader,
  origin: 'client' | 'coordinator',
): void {
  const { producerId, producerEpoch, baseSequence } = header
  const entry = log.producers.find(producerId)
  if (entry === undefined || producerEpoch > entry.epoch) return
  const isNextSequence = baseSequence === (lastSequence(entry) + 1) % (INT32_MAX + 1)
  const hasSequence = origin === 'client' && !isControl(header)
  const isSequenceAllowed =
    isNextSequence || !hasSequence || !log.producers.knowsNextSequence(producerId)
  if (producerEpoch === entry.epoch && isSequenceAllowed) return
  throw log.offsets.failAssertion(
    `append sequence ${baseSequence} in epoch ${producerEpoch} of producer ${producerId} after ${lastSequence(entry)} in epoch ${entry.epoch}`,
  )
}

/**
 * Like {@link appendLeader}, for several batches without sequence numbers. Appends as many as fit
 * one segment (at least one) with one write, and returns their count.
 */
export function appendLeaderBatches(
  log: LogState,
  batches: readonly Buffer[],
  { leaderEpoch, beginsFlush }: AppendOptions,
): number {
  const { buffers } = log.env.writer
  const buffer = batches.length === 1 ? (batches[0] as Buffer) : concatBatches(batches, buffers)
  const headers: BatchHeader[] = []
  let offset = log.offsets.logEnd
  for (let position = 0; position < buffer.length;) {
    stampBatch(buffer, position, offset, leaderEpoch)
    const header = readBatchHeader(buffer, position)
    assert(header.producerId === -1, 'a multi-batch append has no producer ids')
    headers.push(header)
    offset += header.lastOffsetDelta + 1
    position += header.sizeBytes
  }
  const count = appendToOneSegment(log, headers, 0, buffer, 0, beginsFlush)
  if (batches.length > 1) buffers.release(buffer)
  return count
}

function concatBatches(batches: readonly Buffer[], pool: BufferPool): Buffer {
  const buffer = pool.take(batches.reduce((sum, { length }) => sum + length, 0))
  let position = 0
  for (const batch of batches) {
    buffer.set(batch, position)
    position += batch.length
  }
  return buffer
}

/**
 * Checks all fetched batches, then writes them unchanged. An Apache Kafka leader may end a full
 * fetch response with a partial batch (LogSegment.read). If a complete batch precedes it, such a
 * partial batch is dropped and fetched again.
 *
 * @param catchUpEnd the follower is catching up below this offset, so those batches may be old, and
 *   their producers may have expired
 * @param leaderEpoch the present leader's. Until the batches of earlier leaders are committed, it
 *   cannot tell the end of the log, which programs ask before they delete. So those may use the reserve
 */
export function appendFollower(
  log: LogState,
  buffer: Buffer,
  catchUpEnd: number,
  leaderEpoch: number,
): FollowerAppendResult {
  const headers = validateFetchedBatches(buffer, log.offsets.logEnd, log.isDataLog)
  if (!Array.isArray(headers)) return headers
  const baseOffset = headers[0]?.baseOffset ?? log.offsets.logEnd
  for (let index = 0; index < headers.length;) {
    index = appendToOneSegment(log, headers, index, buffer, catchUpEnd, false, leaderEpoch)
  }
  return { kind: 'appended', baseOffset, lastOffset: log.offsets.logEnd - 1 }
}

/**
 * Appends batches from `first` on with one write, as many as fit one segment and share one leader
 * epoch. Returns the index of the first batch that it did not append.
 */
function appendToOneSegment(
  log: LogState,
  headers: readonly BatchHeader[],
  first: number,
  buffer: Buffer,
  catchUpEnd: number,
  beginsFlush = false,
  leaderEpoch = -1,
): number {
  const firstHeader = headers[first] as BatchHeader
  const mayUseReserve =
    firstHeader.baseOffset >= catchUpEnd && firstHeader.leaderEpoch < leaderEpoch
  const nowMs = log.env.clock.monotonicMs()
  const segment = prepareSegmentFor(log, nowMs, {
    baseOffset: firstHeader.baseOffset,
    lastOffset: firstHeader.baseOffset + firstHeader.lastOffsetDelta,
    sizeBytes: firstHeader.sizeBytes,
    maxTimestamp: firstHeader.maxTimestamp,
    leaderEpoch: firstHeader.leaderEpoch,
    mayUseReserve,
  })
  let next = first + 1
  let sizeBytes = firstHeader.sizeBytes
  for (; next < headers.length; next++) {
    const header = headers[next] as BatchHeader
    const candidate = {
      sizeBytes: sizeBytes + header.sizeBytes,
      maxTimestamp: header.maxTimestamp,
      lastOffset: header.baseOffset + header.lastOffsetDelta,
    }
    if (header.leaderEpoch !== firstHeader.leaderEpoch) break
    // `mustRoll` lets an empty segment take any size, so check the combined size of the batches
    // here.
    if (segment.sizeBytes + candidate.sizeBytes > log.config.segmentBytes) break
    if (segment.mustRoll(candidate, log.config)) break
    sizeBytes = candidate.sizeBytes
  }
  if (sizeBytes > firstHeader.sizeBytes) checkDiskSpace(log, sizeBytes, nowMs, mayUseReserve)
  const bytes = buffer.subarray(firstHeader.position, firstHeader.position + sizeBytes)
  const frame =
    beginsFlush && next === headers.length ? log.env.commitQueue.beginFrame(log, bytes) : null
  try {
    writeBatches(log, segment, bytes, nowMs, false, frame !== null)
  } catch (error) {
    if (frame !== null) {
      log.flushState.journaledAppendError =
        error instanceof LogError ? error : new LogError('FAILED', String(error), error)
    }
    throw error
  }
  const expiryContext = firstHeader.baseOffset < catchUpEnd ? producerExpiryContextOf(log) : null
  for (const header of headers.slice(first, next)) {
    const { baseOffset } = header
    applyBatch(
      log,
      segment,
      header,
      baseOffset,
      buffer,
      baseOffset < catchUpEnd ? expiryContext : null,
    )
  }
  recordAppend(log, firstHeader.baseOffset, bytes, nowMs)
  frame?.onAppended(log)
  return next
}

/**
 * Throws if the append would need the disk space that is set aside for recovering from a full disk.
 * Only the KRaft metadata log (the one log for which `isDataLog` is false) may use all of it,
 * because deleting data begins with a metadata record.
 */
function checkDiskSpace(
  { env, isDataLog, path }: LogState,
  sizeBytes: number,
  nowMs: number,
  mayUseReserve = false,
): void {
  try {
    if (isDataLog)
      env.writer.writeAdmission.checkSpaceForData(sizeBytes, path, nowMs, mayUseReserve)
  } catch (error) {
    throw env.health.handleError(error)
  }
}

interface IncomingBatch {
  readonly mayUseReserve?: boolean
  readonly baseOffset: number
  readonly lastOffset: number
  readonly sizeBytes: number
  readonly maxTimestamp: number
  readonly leaderEpoch: number
}

/**
 * Returns the segment for the append: rolls if necessary, creates the file, and writes out buffered
 * index entries. Also records a new leader epoch.
 */
function prepareSegmentFor(log: LogState, nowMs: number, incoming: IncomingBatch): Segment {
  const { env, config, flushState } = log
  if (flushState.journaledAppendError !== null) throw flushState.journaledAppendError
  checkDiskSpace(log, incoming.sizeBytes, nowMs, incoming.mayUseReserve)
  try {
    let segment = activeSegment(log)
    if (segment.mustRoll(incoming, config)) {
      // Start the new segment at the log end, so that a gap in the offsets lies inside it: recovery
      // could mistake a gap between two segments for a lost tail. Start it at the batch only if the
      // batch's offsets would otherwise overflow the 32-bit relative offsets.
      const overflowsRelativeOffset = incoming.lastOffset - log.offsets.logEnd > INT32_MAX
      segment = rollTo(log, overflowsRelativeOffset ? incoming.baseOffset : log.offsets.logEnd)
      // Skip the gap now, or a failed write would leave the log ending before its active segment.
      if (overflowsRelativeOffset) {
        addEndGap(log, { offset: log.offsets.logEnd, offsetEnd: incoming.baseOffset })
        advanceLogEnd(log, incoming.baseOffset, incoming.baseOffset)
      }
    }
    if (incoming.baseOffset < Math.max(log.offsets.logEnd, segment.baseOffset)) {
      throw log.offsets.failAssertion(
        `write offset ${incoming.baseOffset} to segment ${segment.baseOffset}`,
      )
    }
    if (!segment.onDisk) createSegment(log, segment)
    // Write out the index entries before the batch. If the disk is full, the append then fails
    // before any of its bytes are in the log.
    segment.indexes.writePendingIfMany()
    const { leaderEpoch, baseOffset } = incoming
    if (leaderEpoch > log.epochs.latest) log.epochs.assign(leaderEpoch, baseOffset)
    return segment
  } catch (error) {
    throw env.health.handleError(error)
  }
}

/**
 * Writes all bytes at the end of the segment, or none: no partial batch may precede the next one.
 */
function writeBatches(
  log: LogState,
  segment: Segment,
  bytes: Buffer,
  nowMs: number,
  mayCoalesce = false,
  isInJournal = false,
): void {
  const { env } = log
  try {
    const isForJournal = !isInJournal && log.config.flushBeforeAck && env.journal?.isReady === true
    segment.append(bytes, nowMs, isForJournal, mayCoalesce)
  } catch (error) {
    const failure = env.health.handleError(error)
    if (failure.code === 'NO_SPACE') {
      try {
        segment.truncateLogFile()
      } catch (truncationError) {
        throw env.health.handleError(truncationError)
      }
    }
    throw failure
  }
}

/**
 * Updates the indexes, producers and other derived state for a batch that was just written.
 *
 * @param expiryContext the current time and the producer expiration limits, if the batch may be old
 *   enough for its producer to have expired; null if the batch is known to be new
 */
function applyBatch(
  log: LogState,
  segment: Segment,
  header: BatchHeader,
  baseOffset: number,
  buffer: Buffer,
  expiryContext: ProducerExpiryContext | null,
): void {
  const lastOffset = baseOffset + header.lastOffsetDelta
  segment.indexBatch(header, segment.sizeBytes, log.config, lastOffset)
  if (header.producerId >= 0) {
    const aborted =
      expiryContext === null
        ? log.producers.apply(header, baseOffset, buffer, log.env.clock.monotonicMs())
        : log.producers.replay(header, buffer, expiryContext)
    if (aborted !== null) segment.indexes.txns.add(aborted)
    if (isTransactional(header)) {
      KnownAborts.of(log).onAppend(aborted)
      log.flushState.transactionalEnd = lastOffset + 1
    }
  }
  advanceLogEnd(log, baseOffset, lastOffset + 1)
}

/**
 * Moves the log end past the offsets from `baseOffset` up to `offsetEnd`, and past any offset gap
 * before `baseOffset`.
 */
function advanceLogEnd(log: LogState, baseOffset: number, offsetEnd: number): void {
  // This is the first offset gap that this follower replicates from a compacted leader. Setting the
  // first dirty offset from null to 0 marks the log as compacted, so that reads and recovery accept
  // gaps.
  if (
    baseOffset > log.offsets.logEnd &&
    log.isDataLog &&
    log.compaction.firstDirtyOffset === null
  ) {
    log.compaction.firstDirtyOffset = 0
    log.flushState.hasUncheckpointedGap = true
  }
  // If the write is still queued, track it: `pageCacheEnd` is the offset up to which appends have
  // reached the page cache.
  if (activeSegment(log).log.hasQueuedChanges) log.pageCacheEnd.recordAppend(log.offsets.logEnd)
  log.offsets.advanceLogEnd(offsetEnd)
}

/**
 * Does the bookkeeping for the batches that were appended from `baseOffset` on: updates the cache
 * for tail reads, the range that is assumed to be in the page cache, and the flush state. Also
 * queues a "full flush" (one that advances the recovery point) when needed.
 */
function recordAppend(log: LogState, baseOffset: number, bytes: Buffer, nowMs: number): void {
  const { env, flushState } = log
  const sizeBytes = bytes.length
  log.cacheForAppends?.onAppend(log, bytes, baseOffset)
  activeSegment(log).lastAppendAtMs = Math.ceil(nowMs)
  log.recentlyWrittenRange ??= new RecentlyWrittenRange(baseOffset)
  log.recentlyWrittenRange.recordAppend(baseOffset, log.offsets.logEnd, sizeBytes, nowMs)
  flushState.needsFlushOnClose = true
  flushState.bytesSinceFullFlush += sizeBytes
  flushState.bytesSinceSnapshot += sizeBytes
  const wasFullyFlushed = flushState.dirtySinceMs === null
  flushState.dirtySinceMs ??= nowMs
  const isDueBeforeTick =
    flushState.bytesSinceFullFlush >= BYTES_SINCE_FULL_FLUSH_MAX ||
    log.config.flushMs < FLUSHER_TICK_MS
  if (wasFullyFlushed || isDueBeforeTick) env.enqueueFullFlush(log)
}

/**
 * Validates fetched batches. Returns the headers of the complete batches, or the error if they must
 * not be appended.
 */
export function validateFetchedBatches(
  buffer: Buffer,
  logEnd: number,
  isDataLog: boolean,
): BatchHeader[] | FollowerAppendResult {
  const headers: BatchHeader[] = []
  // The leader's log may have been compacted, whatever the topic's policy is today.
  const context = { offsetMin: logEnd, mayHaveGaps: true }
  // In the metadata log, an offset gap that overflows a segment's relative offsets can only be
  // corruption.
  const walker = new BatchWalker(isDataLog ? context : { ...context, baseOffset: logEnd })
  while (walker.sizeBytes < buffer.length) {
    const position = walker.sizeBytes
    const problem = walker.verify(buffer, position)
    if (problem?.kind === 'partial' && position > 0) break
    if (problem !== null) {
      const message = `Cannot append fetched batches: at byte ${position} ${problem.message}`
      const reason = problem.kind === 'offset' ? 'unexpectedOffset' : 'corrupt'
      return { kind: 'refused', reason, message }
    }
    headers.push(readBatchHeader(buffer, position))
  }
  return headers
}
