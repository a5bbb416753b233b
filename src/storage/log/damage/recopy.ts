/**
 * Repairs a corrupt range of a compacted log. Each replica compacts independently, so another
 * replica may hold more or fewer records in that range. Mixing the two logs would be wrong: the
 * other replica may still have a value whose tombstone this replica has removed, or may have
 * removed a tombstone whose value this replica still has. So unless the range is identical on both,
 * the whole log is replaced with a copy of the other replica's.
 *
 * All functions reject with LogError or DiskError. UNREADABLE means that the other replica did not
 * supply usable batches.
 */
import { INT32_MAX } from '#foundation/base'
import { sleep } from '#foundation/io'
import {
  baseOffsetAt,
  BatchWalker,
  buildBatch,
  lastOffsetOf,
  offsetEndOf,
  readBatchHeader,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { BatchChunk } from '../compaction/reader.ts'
import { SegmentRewrite } from '../compaction/rewrite.ts'
import { LogError } from '../errors.ts'
import { scheduleFullFlush } from '../flush/log-flush.ts'
import { activeSegment, checkUsable, captureLogVersion } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { CorruptRange } from '../results.ts'
import type { Segment } from '../segments/segment.ts'
import { rollTo, segmentsBelow } from '../write/roll.ts'
import { addEndGap, dropEndGaps, hasUnsavedEndGaps } from './end-gaps.ts'
import { REPAIR_FETCH_BYTES, withoutErasedRecords } from './replacement.ts'
import type { FetchBatches } from './replacement.ts'

/** The largest range that is repaired in place, because its replacement is buffered in memory. */
const IN_PLACE_BYTES_MAX = 16 * REPAIR_FETCH_BYTES
const FLUSH_POLLS_MAX = 30
const FLUSH_POLL_MS = 100

/**
 * Fetches the other replica's batches for the corrupt range `damage`. Returns null unless their
 * total size equals that of the range. The corrupt bytes cannot be compared, so an equal size has
 * to serve as proof that the records are the same.
 */
export async function fetchRangeIfSameSize(
  log: LogState,
  damage: CorruptRange,
  fetch: FetchBatches,
): Promise<Buffer | null> {
  const parts: Buffer[] = []
  let remainingBytes = damage.positionEnd - damage.position
  // Of a segment that has lost its end, not even the size is known.
  if (remainingBytes === 0) return null
  if (remainingBytes > IN_PLACE_BYTES_MAX || damage.offset < log.offsets.logStart) return null
  for await (const { buffer, headers } of fetchRange(log, damage.offset, damage.offsetEnd, fetch)) {
    remainingBytes -= buffer.length
    if (remainingBytes < 0 || (headers[0]?.baseOffset ?? Infinity) < damage.offset) return null
    parts.push(buffer)
  }
  return remainingBytes === 0 ? Buffer.concat(parts) : null
}

/** Atomically replaces all records with the other replica's. Returns how many bytes it copied. */
export async function replaceLogFromReplica(log: LogState, fetch: FetchBatches): Promise<number> {
  const offsetEnd = await rollAndFlush(log)
  const oldSegments = segmentsBelow(log, offsetEnd)
  // No throttle is needed here, because the caller's `fetch` is rate-limited.
  return SegmentRewrite.run(log, { throttle: async () => {} }, async (rewrite) => {
    const { config } = log
    const { logStart } = log.offsets
    let copiedEndOffset = (oldSegments[0] as Segment).baseOffset
    let output = await rewrite.addSegment(copiedEndOffset)
    let sizeBytes = 0
    const oldEndGaps = new Set(log.compaction.endGaps)
    const add = async (buffer: Buffer, header: BatchHeader): Promise<void> => {
      if (!output.canAppend(header, config.segmentBytes)) {
        // As in an append, a gap lies inside the new segment unless its offsets would overflow.
        const overflows = lastOffsetOf(header) - copiedEndOffset > INT32_MAX
        if (overflows) addEndGap(log, { offset: copiedEndOffset, offsetEnd: header.baseOffset })
        output = await rewrite.addSegment(overflows ? header.baseOffset : copiedEndOffset)
      }
      output.add(buffer, header)
      copiedEndOffset = offsetEndOf(header)
    }
    for await (const { buffer, headers } of fetchRange(log, logStart, offsetEnd, fetch)) {
      rewrite.checkUnchanged(oldSegments)
      for (const header of headers) await add(buffer, header)
      await output.write()
      sizeBytes += buffer.length
    }
    // The other replica's cleaner may have removed the last offsets. Append an empty batch at the
    // last offset, so that recovery sees that the new segments replace all old ones.
    if (copiedEndOffset < offsetEnd) {
      const baseOffset = offsetEnd - 1
      const empty = buildBatch([], { baseOffset, leaderEpoch: log.epochs.epochAt(baseOffset) })
      await add(empty, readBatchHeader(empty, 0))
    }
    // It is unknown how far the other replica has compacted. Any entry in the cleaner's checkpoint
    // tells recovery to accept offset gaps, and 0 makes the cleaner start from the beginning.
    await rewrite.saveFirstDirtyOffset(0)
    await rewrite.replace(oldSegments)
    dropEndGaps(log, (gap) => oldEndGaps.has(gap) && gap.offsetEnd <= offsetEnd)
    if (hasUnsavedEndGaps(log)) scheduleFullFlush(log)
    return sizeBytes
  })
}

/**
 * {@link replaceLogFromReplica} for a follower that may have missed tombstones and markers. The copy
 * may lack a transaction that is open here, so the producer state must be rebuilt afterwards.
 */
export async function recopyLog(log: LogState, fetch: FetchBatches): Promise<void> {
  const { baseOffset } = log.segments[0] as Segment
  await log.env.health.withErrorHandling(() =>
    replaceLogFromReplica(log, withoutErasedRecords(fetch, baseOffset)),
  )
  log.producers.markMissing({ offset: log.offsets.logStart, offsetEnd: log.offsets.logEnd })
}

/**
 * Rolls the log, and waits until the recovery point has reached the new active segment. Returns
 * that segment's base offset.
 */
async function rollAndFlush(log: LogState): Promise<number> {
  const { clock } = log.env
  const offsetEnd = await log.lock.run('shared', async () => {
    checkUsable(log)
    if (log.flushState.isTruncationIncomplete)
      throw new LogError('CLOSED', `${log.name} is being truncated`)
    if (activeSegment(log).sizeBytes > 0) rollTo(log, log.offsets.logEnd)
    return log.offsets.logEnd
  })
  const isUnchanged = captureLogVersion(log)
  for (let polls = 0; polls < FLUSH_POLLS_MAX; polls++) {
    if (!isUnchanged() || log.offsets.logStart >= offsetEnd) break
    if (log.offsets.recoveryPoint >= offsetEnd) return offsetEnd
    // Only a full flush (records, indexes and producer snapshots) advances the recovery point.
    scheduleFullFlush(log)
    await sleep(clock, FLUSH_POLL_MS)
  }
  throw new LogError('CLOSED', `${log.name} has changed, or is not flushed yet`)
}

/** Fetches and validates batches, from the batch that contains `offset` up to `offsetEnd`. */
async function* fetchRange(
  log: LogState,
  offset: number,
  offsetEnd: number,
  fetch: FetchBatches,
): AsyncGenerator<BatchChunk> {
  // The log start offset may lie in the middle of the first batch.
  let offsetMin = (log.segments[0] as Segment).baseOffset
  while (offset < offsetEnd) {
    const bytes = await fetch(offset, REPAIR_FETCH_BYTES)
    if ('problem' in bytes) throw new LogError('UNREADABLE', bytes.problem)
    const walker = new BatchWalker({ offsetMin, mayHaveGaps: true, epochs: log.epochs })
    const headers: BatchHeader[] = []
    let sizeBytes = 0
    let nextOffset = offset
    while (sizeBytes < bytes.length && nextOffset < offsetEnd) {
      nextOffset = Math.max(nextOffset, baseOffsetAt(bytes, sizeBytes))
      if (nextOffset >= offsetEnd) break
      const problem = walker.verify(bytes, sizeBytes)
      // Apache Kafka may end a fetch response with a partial batch when it reaches the size limit.
      if (problem?.kind === 'partial' && sizeBytes > 0) break
      if (problem !== null || walker.offsetEnd > offsetEnd) {
        throw new LogError('UNREADABLE', problem?.message ?? `a batch spans offset ${offsetEnd}`)
      }
      headers.push(readBatchHeader(bytes, sizeBytes))
      sizeBytes = walker.sizeBytes
      nextOffset = walker.offsetEnd
    }
    if (nextOffset <= offset) throw new LogError('UNREADABLE', `no records at offset ${offset}`)
    yield { buffer: bytes.subarray(0, sizeBytes), headers }
    offset = offsetMin = nextOffset
  }
}
