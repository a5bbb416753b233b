/**
 * One compaction ("round") of one log, like Cleaner.doClean in Apache Kafka. It first builds the
 * offset map, which maps each key of the dirty segments to its latest offset. Then it copies the
 * log from its start, without the records that later records supersede.
 *
 * Segments are swapped in ascending order. So wherever a round is interrupted, no tombstone or
 * transaction marker has been removed before the records that it deletes or aborts.
 */
import { BatchFilter, isControl, isTransactional } from '#kafka/records'
import { CorruptLogError, LogError } from '../errors.ts'
import { offsetEndOfSegment, sizeOfSegments } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { AbortedTransactions, OpenTransactions } from '../producers/transactions.ts'
import type { Segment } from '../segments/segment.ts'
import { segmentsBelow } from '../write/roll.ts'
import { LastBatches } from './last-batches.ts'
import { OffsetMap } from './offset-map.ts'
import type { KeyRef } from './offset-map.ts'
import { firstUncleanableOffsetOf, groupSegments } from './plan.ts'
import type { CompactionContext } from './plan.ts'
import { SegmentReader } from './reader.ts'
import type { BatchChunk, CleanerIoLimits } from './reader.ts'
import { RecordFilter } from './record-filter.ts'
import { SegmentRewrite } from './rewrite.ts'

/** Keys are inserted into the offset map in groups, each from about this many bytes of records. */
const KEY_GROUP_BYTES = 8 * 1024

export interface CompactionRoundOptions extends CompactionContext, CleanerIoLimits {
  /** The first uncleanable offset, from the CompactionPlan. */
  readonly firstUncleanableOffset: number
  readonly dedupeBufferBytes: number
  readonly dedupeBufferLoadFactor: number
}

export interface CompactionRoundResult {
  /** The log is now compacted below this offset. */
  readonly firstDirtyOffset: number
  /** The size of the compacted segments before and after the round. */
  readonly bytesBefore: number
  readonly bytesAfter: number
  /** The share of the dedupe buffer that was used, from 0 to 1. */
  readonly mapUtilization: number
}

/**
 * Rejects with RecordsError or LogError. The error code CLOSED means that the log has changed
 * during the round. The segments that were swapped until then stay compacted.
 */
export function compact(
  log: LogState,
  options: CompactionRoundOptions,
): Promise<CompactionRoundResult> {
  return log.env.health.withErrorHandling(() => {
    const segments = segmentsBelow(
      log,
      Math.min(options.firstUncleanableOffset, firstUncleanableOffsetOf(log)),
    )
    // A segment's `damage` lists its known ranges of corrupt batches.
    const [corruptRange] = segments.flatMap((segment) => segment.damage)
    if (corruptRange !== undefined)
      throw new CorruptLogError(corruptRange.offset, corruptRange.position, corruptRange.problem)
    return SegmentRewrite.run(log, options, (rewrite) =>
      new CompactionRound(log, rewrite, segments, options).run(),
    )
  })
}

class CompactionRound {
  readonly #log: LogState
  readonly #rewrite: SegmentRewrite
  readonly #segments: readonly Segment[]
  readonly #offsetEnd: number
  readonly #options: CompactionRoundOptions
  readonly #reader: SegmentReader
  readonly #abortedTransactions = new AbortedTransactions()
  readonly #lastBatches: LastBatches
  #hasCollectedAborted = false

  constructor(
    log: LogState,
    rewrite: SegmentRewrite,
    segments: readonly Segment[],
    options: CompactionRoundOptions,
  ) {
    const last = segments.at(-1)
    rewrite.checkUnchanged(segments)
    this.#log = log
    this.#rewrite = rewrite
    this.#segments = segments
    this.#offsetEnd = last === undefined ? 0 : offsetEndOfSegment(log, last)
    this.#options = options
    this.#reader = new SegmentReader(log, options)
    this.#lastBatches = new LastBatches(log)
  }

  async run(): Promise<CompactionRoundResult> {
    const log = this.#log
    const { compaction, env } = log
    const firstDirtyOffset = compaction.firstDirtyOffset ?? 0
    const offsetMap = new OffsetMap({
      sizeBytes: this.#options.dedupeBufferBytes,
      loadFactor: this.#options.dedupeBufferLoadFactor,
      keysMax: this.#offsetEnd - firstDirtyOffset,
      offsetMin: firstDirtyOffset,
      seed: Math.floor(env.entropy.random() * 2 ** 30),
    })
    const offsetMapEnd = await this.#buildOffsetMap(offsetMap, firstDirtyOffset)

    const retainedTransactions = this.#rewrite.transactions
    const context = {
      ...this.#options,
      offsetMap,
      offsetMapEnd,
      abortedTransactions: this.#abortedTransactions,
      lastBatches: this.#lastBatches,
      retainedTransactions,
    }
    const filter = new RecordFilter(log, this.#reader, context)
    const segments = this.#segments.filter(({ baseOffset }) => baseOffset < offsetMapEnd)
    let bytesAfter = 0
    for (const group of groupSegments(log, segments))
      bytesAfter += await this.#cleanSegments(group, filter)

    await this.#rewrite.saveFirstDirtyOffset(offsetMapEnd)
    compaction.cleanedAtMs = env.clock.wallMs()
    compaction.latestDeleteHorizonMs = filter.latestDeleteHorizonMs ?? Infinity
    const bytesBefore = sizeOfSegments({ segments })
    return {
      firstDirtyOffset: offsetMapEnd,
      bytesBefore,
      bytesAfter,
      mapUtilization: offsetMap.utilization,
    }
  }

  /**
   * Adds the keys of the dirty records to the offset map until it is full. Returns the first offset
   * that the map does not cover.
   */
  async #buildOffsetMap(offsetMap: OffsetMap, firstDirtyOffset: number): Promise<number> {
    const reader = this.#reader
    const dirty = this.#segments.slice(segmentsBelow(this.#log, firstDirtyOffset).length)
    for await (const { buffer, headers } of this.#chunks(dirty)) {
      for (const header of headers) {
        this.#lastBatches.noteDirty(header)
        if (isControl(header) || this.#abortedTransactions.isAbortedBatch(header)) continue
        const records = new BatchFilter(buffer, header)
        while (records.hasNext) {
          const start = records.record.end
          const overflowKey = offsetMap.putAll(records.bytes, nextKeys(records, firstDirtyOffset))
          if (reader.shouldYield(records.record.end - start)) await reader.yieldToEventLoop()
          if (overflowKey === undefined) continue
          if (!offsetMap.isEmpty) return overflowKey.offset
          const message = `The key at offset ${overflowKey.offset} has ${overflowKey.length} bytes, too many for log.cleaner.dedupe.buffer.size`
          throw new LogError('TOO_LARGE', message)
        }
      }
    }
    return this.#offsetEnd
  }

  /** Replaces the group by one segment with its surviving records. Returns that segment's size. */
  async #cleanSegments(group: readonly Segment[], filter: RecordFilter): Promise<number> {
    const output = await this.#rewrite.addSegment((group[0] as Segment).baseOffset)
    let remainingBytes = sizeOfSegments({ segments: group })
    let isChanged = group.length > 1
    for await (const { buffer, headers } of this.#chunks(group)) {
      for (const header of headers) {
        remainingBytes -= header.sizeBytes
        const filtered = await filter.filterBatch(buffer, header, remainingBytes === 0)
        if (filtered === 'unchanged') output.add(buffer, header)
        else if (filtered !== null) output.add(filtered)
        isChanged ||= filtered !== 'unchanged'
        if (this.#reader.shouldYield(0)) await this.#reader.yieldToEventLoop()
      }
      await output.write()
    }
    if (isChanged) await this.#rewrite.replace(group)
    else await this.#rewrite.discard()
    return output.sizeBytes
  }

  /**
   * Reads the segments in chunks. Collects the aborted transactions before it yields the first
   * transactional batch.
   */
  async *#chunks(segments: readonly Segment[]): AsyncGenerator<BatchChunk> {
    for await (const chunk of this.#reader.chunks(segments)) {
      this.#rewrite.checkUnchanged(segments)
      if (!this.#hasCollectedAborted && chunk.headers.some(isTransactional))
        await this.#collectAbortedTransactions()
      yield chunk
    }
  }

  /**
   * Scans the log for abort markers. The transaction index would be quicker, but it has no
   * checksum, and one missing entry would let aborted records permanently supersede committed
   * records.
   */
  async #collectAbortedTransactions(): Promise<void> {
    const openTxns = new OpenTransactions()
    const offsetEnd = this.#offsetEnd
    this.#hasCollectedAborted = true
    for await (const { buffer, headers } of this.#reader.chunks(this.#log.segments)) {
      for (const header of headers) {
        if (header.baseOffset >= offsetEnd && openTxns.firstOffset >= offsetEnd) return
        const txn = openTxns.apply(buffer, header)
        if (txn !== null) this.#abortedTransactions.add(txn)
        if (this.#reader.shouldYield(0)) await this.#reader.yieldToEventLoop()
      }
    }
    if (openTxns.firstOffset >= offsetEnd) return
    throw new LogError(
      'UNREADABLE',
      `The transaction at offset ${openTxns.firstOffset} has no marker`,
    )
  }
}

/**
 * Advances `records` by about KEY_GROUP_BYTES, and returns the keys of the records at or above
 * `offsetMin`.
 */
function nextKeys(records: BatchFilter, offsetMin: number): KeyRef[] {
  const { record } = records
  const end = record.end + KEY_GROUP_BYTES
  const keys: KeyRef[] = []
  while (record.end < end && records.next()) {
    const { offset } = records
    const { keyStart: start, keyLength: length } = record
    if (offset >= offsetMin && length >= 0) keys.push({ start, length, offset })
  }
  return keys
}
