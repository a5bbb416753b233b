/**
 * A range of validated batches that the `ReadCache` keeps in memory, and how to answer a read from
 * it.
 */
import { countWhile, NO_ITEMS } from '../../base/index.ts'
import { BATCH_HEADER_SIZE, batchSizeAt } from '../../records/index.ts'
import { hasTransactionalBatch, offsetEndAt } from '../../records/index.ts'
import type { LogState } from '../log-state.ts'
import { addReadHint } from './read-hints.ts'
import type { Damage, ReadBatches, ReadOptions } from '../results.ts'
import type { Segment } from '../segments/segment.ts'

/**
 * A consumer gets only the rest of a cached range, although the log has more, if that rest is at
 * least this large and this share of its `maxBytes`. Its next read then begins where those of the
 * other consumers do.
 */
const REMAINDER_BYTES_MIN = 64 * 1024
const REMAINDER_FRACTION_MIN = 1 / 4

/** Whole, valid batches that lie side by side in a segment. */
export interface BatchExtent {
  readonly segment: Segment
  readonly position: number
  /** The batches fill its first `sizeBytes`, and it may have room for more. */
  readonly block: Buffer
  readonly sizeBytes: number
  /** The offset that the read asked for, or where the append began. */
  readonly offset: number
  readonly offsetEnd: number
  /** No further batch ends within this many bytes of `position`. */
  readonly examinedBytes: number
  /** The batches reach up to the end of what the reader could see. */
  readonly isTail: boolean
}

export class CachedRange {
  readonly log: LogState
  /** Where the batches came from. `ahead` (read-ahead) becomes `read` at the first use. */
  origin: 'append' | 'read' | 'ahead'
  readonly extent: BatchExtent
  /** The memory that the block keeps alive. */
  readonly blockBytes: number
  /** These bytes of the block never change, so views on them stay valid. */
  sizeBytes: number
  offsetEnd: number
  isUsed = false
  /** Monotonic. */
  cachedAtMs = 0
  readonly #truncations: number
  readonly #swaps: number
  readonly #damage: readonly Damage[]
  /** Where the batches begin. It is filled only when a reader wants a part of them. */
  readonly #batchPositions = [0]
  /** No batch in so many bytes belongs to a transaction; -1 if one does. */
  #nonTransactionalBytes = 0

  constructor(log: LogState, origin: CachedRange['origin'], extent: BatchExtent) {
    this.log = log
    this.origin = origin
    this.extent = extent
    this.blockBytes = extent.block.buffer.byteLength
    this.sizeBytes = extent.sizeBytes
    this.offsetEnd = extent.offsetEnd
    this.#truncations = log.ends.truncations
    this.#swaps = log.compaction.swapCount
    this.#damage = extent.segment.damage
  }

  /**
   * False once the log was truncated, compacted, moved or closed, or the segment was deleted,
   * scanned for damage or repaired. So the code that changes a log need not know about the cache.
   */
  get isValid(): boolean {
    const { log } = this
    const { segment } = this.extent
    return (
      log.phase === 'open' &&
      log.ends.truncations === this.#truncations &&
      log.compaction.swapCount === this.#swaps &&
      !segment.isRemoved &&
      segment.damage === this.#damage
    )
  }

  /** Copies batches to the end, if they follow in the segment and the block has room. */
  extend(segment: Segment, position: number, buffer: Buffer, offsetEnd: number): boolean {
    const follows =
      segment === this.extent.segment && position === this.extent.position + this.sizeBytes
    const fits = this.sizeBytes + buffer.length <= this.extent.block.length
    if (!follows || !fits || !this.isValid) return false
    this.extent.block.set(buffer, this.sizeBytes)
    this.sizeBytes += buffer.length
    this.offsetEnd = offsetEnd
    return true
  }

  /**
   * The part that answers a read at an offset of this range. Null if the log may have a better
   * answer, or no batch fits.
   */
  sliceForRead(offset: number, options: ReadOptions): ReadBatches | null {
    const { maxBytes, minOneBatch, firstBatchBytesMax = Infinity, offsetEndMax } = options
    const { sizeBytes, extent } = this
    const { block } = extent
    const start = offset === extent.offset ? 0 : this.#firstEndingAfter(offset, Infinity)
    const firstBytes = batchSizeAt(block, start)
    // A read must continue past batches that compaction has emptied: see read.ts.
    if (firstBytes === BATCH_HEADER_SIZE) return null
    const mayExceed = minOneBatch && firstBytes <= firstBatchBytesMax
    const endMax = start + (mayExceed ? Math.max(maxBytes, firstBytes) : maxBytes)
    const end = this.#firstEndingAfter(offsetEndMax, endMax)
    if (end <= start) return null
    const endsInsideRange = end < sizeBytes
    const isSufficient =
      endsInsideRange ||
      this.offsetEnd === offsetEndMax ||
      start + maxBytes <= extent.examinedBytes ||
      end - start >= (options.enoughBytes ?? Infinity) ||
      (options.isConsumer === true &&
        end - start >= Math.max(REMAINDER_BYTES_MIN, maxBytes * REMAINDER_FRACTION_MIN))
    if (!isSufficient) return null
    const buffer = end - start === block.length ? block : block.subarray(start, end)
    const offsetEnd = endsInsideRange ? this.#offsetEndBefore(end) : this.offsetEnd
    addReadHint(this.log, offsetEnd, extent.segment, extent.position + end)
    // No aborted transaction concerns batches without one.
    const isNonTransactional = options.abortedTransactions === true && this.#isNonTransactional()
    const abortedTransactions = isNonTransactional ? NO_ITEMS : null
    return { kind: 'batches', buffer, offsetEnd, isNonTransactional, abortedTransactions }
  }

  #isNonTransactional(): boolean {
    if (this.#nonTransactionalBytes < 0) return false
    const isPlain = !hasTransactionalBatch(
      this.extent.block,
      this.#nonTransactionalBytes,
      this.sizeBytes,
    )
    this.#nonTransactionalBytes = isPlain ? this.sizeBytes : -1
    return isPlain
  }

  /** Where the first batch begins that ends after the offset or the position; else the size. */
  #firstEndingAfter(offset: number, position: number): number {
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
