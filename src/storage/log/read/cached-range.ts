/**
 * A range of validated batches that the `ReadCache` keeps in memory, and how to answer a read from
 * it.
 */
import { countWhile, NO_ITEMS } from '#foundation/base'
import { BATCH_HEADER_SIZE, batchSizeAt } from '#kafka/records'
import { hasTransactionalBatch, offsetEndAt } from '#kafka/records'
import type { LogState } from '../log-state.ts'
import type { CorruptRange, ReadBatches, ReadOptions } from '../results.ts'
import type { Segment } from '../segments/segment.ts'
import { addReadHint } from './read-hints.ts'

/**
 * A consumer's read may be served with just the remainder of a cached range, although the log has
 * more data, if that remainder has at least this size and this fraction of `maxBytes`. The
 * consumer's next read then begins at the same offset as those of the other consumers, so they can
 * share the next range.
 */
const REMAINDER_BYTES_MIN = 64 * 1024
const REMAINDER_FRACTION_MIN = 1 / 4

/**
 * A contiguous sequence of whole, valid batches of one segment, which begins at file position
 * `position`.
 */
export interface BatchExtent {
  readonly segment: Segment
  readonly position: number
  /** Holds the batches in its first `sizeBytes`, and may have spare capacity. */
  readonly block: Buffer
  readonly sizeBytes: number
  /** The fetch offset of the read, or the base offset of the append. */
  readonly offset: number
  readonly offsetEnd: number
  /**
   * How many bytes from `position` the read examined. No further complete batch ends within them,
   * so a read whose size limit ends there would get no more data from the segment.
   */
  readonly scannedBytes: number
  /**
   * True if the batches end at the reader's offset limit, such as the high watermark or the log end
   * offset.
   */
  readonly isTail: boolean
}

export class CachedRange {
  readonly log: LogState
  /** Where the batches came from. `readAhead` becomes `read` at the first cache hit. */
  origin: 'append' | 'read' | 'readAhead'
  readonly extent: BatchExtent
  /** The size of the block's underlying ArrayBuffer, all of which the block keeps alive. */
  readonly blockBytes: number
  /** The used length of the block. These bytes never change, so views on them stay valid. */
  sizeBytes: number
  offsetEnd: number
  /** True once the range has served a read. */
  hasServedRead = false
  /** The monotonic time at which the range entered the cache. */
  cachedAtMs = 0
  /** This field and the next two hold the log's values at the time of caching: see `isValid`. */
  readonly #truncationCount: number
  readonly #swapCount: number
  /** The segment's `damage`: its list of known corrupt ranges. */
  readonly #corruptRanges: readonly CorruptRange[]
  /**
   * The position of each batch in the block. Filled lazily, when a reader wants only part of the
   * range.
   */
  readonly #batchPositions = [0]
  /**
   * The length of the prefix that is known to have no transactional batch; -1 once such a batch was
   * found.
   */
  #nonTransactionalBytes = 0

  constructor(log: LogState, origin: CachedRange['origin'], extent: BatchExtent) {
    this.log = log
    this.origin = origin
    this.extent = extent
    this.blockBytes = extent.block.buffer.byteLength
    this.sizeBytes = extent.sizeBytes
    this.offsetEnd = extent.offsetEnd
    this.#truncationCount = log.offsets.truncationCount
    this.#swapCount = log.compaction.swapCount
    this.#corruptRanges = extent.segment.damage
  }

  /**
   * False once the log was truncated, compacted, moved or closed, or the segment was deleted,
   * scanned for corruption or repaired. So the code that changes a log need not know about the
   * cache.
   */
  get isValid(): boolean {
    const { log } = this
    const { segment } = this.extent
    return (
      log.phase === 'open' &&
      log.offsets.truncationCount === this.#truncationCount &&
      log.compaction.swapCount === this.#swapCount &&
      !segment.isRemoved &&
      segment.damage === this.#corruptRanges
    )
  }

  /**
   * Appends batches to the range. Returns false unless they directly follow it in the segment and
   * fit into the block.
   */
  extend(segment: Segment, position: number, buffer: Buffer, offsetEnd: number): boolean {
    const isContiguous =
      segment === this.extent.segment && position === this.extent.position + this.sizeBytes
    const hasCapacity = this.sizeBytes + buffer.length <= this.extent.block.length
    if (!isContiguous || !hasCapacity || !this.isValid) return false
    this.extent.block.set(buffer, this.sizeBytes)
    this.sizeBytes += buffer.length
    this.offsetEnd = offsetEnd
    return true
  }

  /**
   * Returns the slice that serves a read at `offset`, which must lie in this range. Returns null if
   * no batch fits the limits, or if reading the segment could return more data.
   */
  sliceForRead(offset: number, options: ReadOptions): ReadBatches | null {
    const { maxBytes, minOneBatch, firstBatchBytesMax = Infinity, offsetEndMax } = options
    const { sizeBytes, extent } = this
    const { block } = extent
    const start = offset === extent.offset ? 0 : this.#findFirstBatchEndingAfter(offset, Infinity)
    const firstBatchBytes = batchSizeAt(block, start)
    // A read must continue past batches that compaction has emptied: see read.ts.
    if (firstBatchBytes === BATCH_HEADER_SIZE) return null
    const mayExceedMaxBytes = minOneBatch && firstBatchBytes <= firstBatchBytesMax
    const endMax = start + (mayExceedMaxBytes ? Math.max(maxBytes, firstBatchBytes) : maxBytes)
    const end = this.#findFirstBatchEndingAfter(offsetEndMax, endMax)
    if (end <= start) return null
    const endsInsideRange = end < sizeBytes
    const isSufficient =
      endsInsideRange ||
      this.offsetEnd === offsetEndMax ||
      start + maxBytes <= extent.scannedBytes ||
      // A reader that sets `neededNowBytes` uses the rest of `maxBytes` only as read-ahead.
      end - start >= (options.neededNowBytes ?? Infinity) ||
      (options.isConsumer === true &&
        end - start >= Math.max(REMAINDER_BYTES_MIN, maxBytes * REMAINDER_FRACTION_MIN))
    if (!isSufficient) return null
    const buffer = end - start === block.length ? block : block.subarray(start, end)
    const offsetEnd = endsInsideRange ? this.#offsetEndBefore(end) : this.offsetEnd
    addReadHint(this.log, offsetEnd, extent.segment, extent.position + end)
    // Batches outside any transaction need no list of aborted transactions.
    const isNonTransactional = options.abortedTransactions === true && this.#isNonTransactional()
    const abortedTransactions = isNonTransactional ? NO_ITEMS : null
    return { kind: 'batches', buffer, offsetEnd, isNonTransactional, abortedTransactions }
  }

  #isNonTransactional(): boolean {
    if (this.#nonTransactionalBytes < 0) return false
    const isNonTransactional = !hasTransactionalBatch(
      this.extent.block,
      this.#nonTransactionalBytes,
      this.sizeBytes,
    )
    this.#nonTransactionalBytes = isNonTransactional ? this.sizeBytes : -1
    return isNonTransactional
  }

  /**
   * The position of the first batch that ends after `offset` or after `position`; `sizeBytes` if
   * there is none.
   */
  #findFirstBatchEndingAfter(offset: number, position: number): number {
    const { sizeBytes } = this
    const { block } = this.extent
    if (this.offsetEnd <= offset && sizeBytes <= position) return sizeBytes
    const batchPositions = this.#batchPositions
    let last = batchPositions.at(-1) as number
    while ((last += batchSizeAt(block, last)) < sizeBytes) batchPositions.push(last)
    const isBefore = (start: number): boolean =>
      offsetEndAt(block, start) <= offset && start + batchSizeAt(block, start) <= position
    return batchPositions[countWhile(batchPositions, isBefore)] as number
  }

  /** The offset after the batch that ends at `end`. */
  #offsetEndBefore(end: number): number {
    const batchPositions = this.#batchPositions
    return offsetEndAt(
      this.extent.block,
      batchPositions[countWhile(batchPositions, (position) => position < end) - 1] as number,
    )
  }
}
