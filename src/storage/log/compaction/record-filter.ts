/** Decides which records of each batch a compaction retains (Cleaner.cleanInto in Apache Kafka). */
import {
  BatchFilter,
  deleteHorizonOf,
  emptiedBatch,
  isControl,
  isTransactional,
  offsetEndOf,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { LogState } from '../log-state.ts'
import type { AbortedTransactions, OpenTransactions } from '../producers/transactions.ts'
import type { LastBatches } from './last-batches.ts'
import type { OffsetMap } from './offset-map.ts'
import type { CompactionContext } from './plan.ts'
import type { SegmentReader } from './reader.ts'

/**
 * What one compaction knows about the log. Only `retainedTransactions` changes while it copies
 * segments.
 */
export interface FilterContext extends CompactionContext {
  readonly offsetMap: OffsetMap
  /**
   * The offset map covers the dirty records below this offset. Later records are retained
   * unchanged.
   */
  readonly offsetMapEnd: number
  readonly abortedTransactions: AbortedTransactions
  readonly lastBatches: LastBatches
  /**
   * The transactions that have a retained batch, and whose marker the cleaner has not reached yet.
   * The caller must apply each retained batch to this (`CleanedSegment.add` does) before it filters
   * the next batch.
   */
  readonly retainedTransactions: OpenTransactions
}

export class RecordFilter {
  /** The latest delete horizon among the kept batches; null if none has one. */
  latestDeleteHorizonMs: number | null = null
  readonly #reader: SegmentReader
  readonly #context: FilterContext
  readonly #newDeleteHorizonMs: number
  readonly #leaderEpochStartOffsets: ReadonlySet<number>
  readonly #producers: LogState['producers']

  constructor(log: LogState, reader: SegmentReader, context: FilterContext) {
    this.#reader = reader
    this.#context = context
    this.#producers = log.producers
    this.#newDeleteHorizonMs = Math.floor(log.env.clock.wallMs()) + log.config.deleteRetentionMs
    const starts = log.epochs.entries.map(({ startOffset }) => startOffset)
    this.#leaderEpochStartOffsets = new Set(
      starts.filter((offset) => offset > log.offsets.logStart),
    )
  }

  /**
   * Filters the log's next batch. Returns `'unchanged'` to retain it as it is, a rebuilt batch, or
   * null to discard it. Rejects with RecordsError.
   *
   * @param isLast the batch is the last of the new segment
   */
  async filterBatch(
    buffer: Buffer,
    header: BatchHeader,
    isLast: boolean,
  ): Promise<Buffer | 'unchanged' | null> {
    const { offsetMapEnd, abortedTransactions } = this.#context
    const retainEmpty = this.#mustRetainEmptyBatch(header, isLast)
    if (header.baseOffset >= offsetMapEnd) return 'unchanged'
    if (header.recordCount === 0) return retainEmpty ? 'unchanged' : null
    if (isControl(header)) return this.#filterMarker(buffer, header, retainEmpty)
    const filtered = abortedTransactions.isAbortedBatch(header)
      ? null
      : await this.#filterDataBatch(buffer, header)
    return filtered ?? (retainEmpty ? emptiedBatch(buffer, header) : null)
  }

  /**
   * Some batches are retained even without records (Kafka's RETAIN_EMPTY), because their headers
   * are needed:
   *
   * - the last batch of a segment tells recovery which old segments a `.swap` file replaces, and
   *   shows that the segment has not lost its end (damage/end-gaps.ts);
   * - the first batch of a leader epoch tells a new follower where that epoch begins;
   * - the last batch of a producer tells a new follower the producer's epoch and sequence number;
   * - the batches of a producer whose state was evicted from memory let this log reload its
   *   sequence numbers.
   */
  #mustRetainEmptyBatch(header: BatchHeader, isLast: boolean): boolean {
    if (isLast || this.#leaderEpochStartOffsets.has(header.baseOffset)) return true
    // If the producer's state may have been evicted, these offsets contain its last batches.
    const evicted = this.#producers.evicted?.rangeOf(header.producerId)
    if (evicted && evicted.offset <= header.baseOffset && header.baseOffset < evicted.offsetEnd)
      return true
    return this.#context.lastBatches.includes(header)
  }

  /**
   * A transaction marker is retained while its transaction has a batch in the log, and then for
   * `delete.retention.ms`, like a tombstone.
   */
  async #filterMarker(
    buffer: Buffer,
    header: BatchHeader,
    retainEmpty: boolean,
  ): Promise<Buffer | 'unchanged' | null> {
    if (!isTransactional(header) || this.#context.retainedTransactions.has(header.producerId))
      return 'unchanged'
    // Some clients fail at a control batch without a record, so a marker is never emptied.
    if (this.#isPastDeleteHorizon(header)) return retainEmpty ? 'unchanged' : null
    const filter = new BatchFilter(buffer, header)
    while (filter.next()) filter.keep()
    return this.#rebuild(filter, header, true)
  }

  async #filterDataBatch(
    buffer: Buffer,
    header: BatchHeader,
  ): Promise<Buffer | 'unchanged' | null> {
    const { offsetMap, offsetMapEnd } = this.#context
    // A tombstone may be removed only if the offset map covers it, because only then are the older
    // values of its key removed too.
    const isInOffsetMap = offsetEndOf(header) <= offsetMapEnd
    const dropsTombstones = isInOffsetMap && this.#isPastDeleteHorizon(header)
    // `latestOffsets` is a bitmap of the offsets that are the newest for their key. Where it covers
    // the batch, it replaces the slower lookup by key.
    const isInBitmap =
      isInOffsetMap && offsetMap.latestOffsets.covers(header.baseOffset, offsetEndOf(header))
    if (isInBitmap && !offsetMap.latestOffsets.hasAny(header.baseOffset, offsetEndOf(header)))
      return null
    const filter = new BatchFilter(buffer, header)
    let hasTombstone = false
    while (filter.next()) {
      const { keyStart, keyLength, valueLength } = filter.record
      if (this.#reader.shouldYield(keyLength + valueLength)) await this.#reader.yieldToEventLoop()
      const isNewest = isInBitmap
        ? offsetMap.latestOffsets.has(filter.offset)
        : keyLength >= 0 && offsetMap.get(filter.bytes, keyStart, keyLength) <= filter.offset
      if (!isNewest) continue
      if (valueLength < 0 && dropsTombstones) continue
      hasTombstone ||= valueLength < 0
      filter.keep()
    }
    return filter.keptCount === 0
      ? null
      : this.#rebuild(filter, header, hasTombstone && isInOffsetMap)
  }

  /**
   * @param needsDeleteHorizon the batch has tombstones or a transaction marker that a later
   * compaction may remove
   */
  #rebuild(
    filter: BatchFilter,
    header: BatchHeader,
    needsDeleteHorizon: boolean,
  ): Promise<Buffer> | 'unchanged' {
    const existingHorizonMs = deleteHorizonOf(header)
    const shouldSetHorizon =
      needsDeleteHorizon &&
      existingHorizonMs === null &&
      filter.canSetDeleteHorizon(this.#newDeleteHorizonMs)
    const addedHorizonMs = shouldSetHorizon ? this.#newDeleteHorizonMs : null
    const horizonMs = needsDeleteHorizon ? (existingHorizonMs ?? addedHorizonMs) : null
    if (horizonMs !== null)
      this.latestDeleteHorizonMs = Math.max(this.latestDeleteHorizonMs ?? 0, horizonMs)
    return addedHorizonMs === null && filter.keptCount === header.recordCount
      ? 'unchanged'
      : filter.build(addedHorizonMs)
  }

  #isPastDeleteHorizon(header: BatchHeader): boolean {
    const { nowMs, isFullyReplicated } = this.#context
    return isFullyReplicated && nowMs >= (deleteHorizonOf(header) ?? Infinity)
  }
}
