/** Checked batches that the `ReadCache` keeps in memory, and the part of them that answers a read. */
import { countWhile, POOLED_BYTES_MIN } from '../../base/index.ts'
import {
  BATCH_HEADER_SIZE,
  batchSizeAt,
  hasTransactionalBatch,
  offsetEndAt,
} from '../../records/index.ts'
import type { LogState } from '../log-state.ts'
import type { Damage, ReadOptions } from '../results.ts'
import type { Segment } from '../segments/segment.ts'

/**
 * A consumer takes the rest of a piece although the log has more, if that is at least this much
 * and this part of what it asks for. Its next read then begins where those of the others do.
 */
const REST_BYTES_MIN = 64 * 1024
const REST_SHARE_MIN = 1 / 4
/** Node cuts small buffers from slabs of up to this size. Each keeps its whole slab alive. */
export const SLAB_BYTES = 64 * 1024

/** Whole, sound batches that lie side by side in a segment. */
export interface Extent {
  readonly segment: Segment
  readonly position: number
  readonly buffer: Buffer
  /** The offset that the read asked for, or where the append began. */
  readonly offset: number
  readonly offsetEnd: number
  /** The buffer is the start of one of this size. */
  readonly takenBytes: number
  /** No further batch ends within this many bytes of `position`. */
  readonly reachBytes: number
  /** The batches reach up to the end of what the reader could see. */
  readonly isTail: boolean
}

/** The batches that answer a read. */
export interface CachedBatches {
  readonly segment: Segment
  readonly position: number
  buffer: Buffer
  readonly offsetEnd: number
  /** True if it is known that no batch belongs to a transaction. */
  readonly isPlain: boolean
}

/** The memory that a buffer of this size keeps alive. Pooled blocks have sizes that are powers of two. */
export function blockBytesOf(sizeBytes: number): number {
  return sizeBytes < POOLED_BYTES_MIN ? SLAB_BYTES : 2 ** (32 - Math.clz32(sizeBytes - 1))
}

export class Piece {
  readonly log: LogState
  /** `ahead` only until its consumer has come. */
  origin: 'append' | 'read' | 'ahead'
  readonly offset: number
  offsetEnd: number
  /** The batches fill its first `sizeBytes`. Those never change, so views on them stay valid. */
  readonly block: Buffer
  sizeBytes: number
  readonly blockBytes: number
  readonly isTail: boolean
  isUsed = false
  /** Monotonic. */
  keptMs = 0
  readonly #segment: Segment
  readonly #position: number
  readonly #reachBytes: number
  readonly #truncations: number
  readonly #swaps: number
  readonly #damage: readonly Damage[]
  /** Where the batches begin. It is filled only when a reader wants a part of them. */
  readonly #starts = [0]
  /** No batch in so many bytes belongs to a transaction; -1 if one does. */
  #plainBytes = 0

  /** @param block begins with the extent's bytes, and may have room for more */
  constructor(log: LogState, origin: Piece['origin'], extent: Extent, block = extent.buffer) {
    this.log = log
    this.origin = origin
    this.offset = extent.offset
    this.offsetEnd = extent.offsetEnd
    this.block = block
    this.sizeBytes = extent.buffer.length
    this.blockBytes = blockBytesOf(Math.max(block.length, extent.takenBytes))
    this.isTail = extent.isTail
    this.#segment = extent.segment
    this.#position = extent.position
    this.#reachBytes = extent.reachBytes
    this.#truncations = log.ends.truncations
    this.#swaps = log.compaction.swaps
    this.#damage = extent.segment.damage
  }

  /**
   * False once the log was truncated, compacted, moved or closed, or the segment was deleted,
   * examined or repaired. So the code that changes a log need not know that pieces exist.
   */
  get isCurrent(): boolean {
    const { log } = this
    return (
      log.phase === 'open' &&
      log.ends.truncations === this.#truncations &&
      log.compaction.swaps === this.#swaps &&
      !this.#segment.retired &&
      this.#segment.damage === this.#damage
    )
  }

  /** Copies batches to the end, if they follow in the segment and the block has room. */
  extend(segment: Segment, position: number, buffer: Buffer, offsetEnd: number): boolean {
    const follows = segment === this.#segment && position === this.#position + this.sizeBytes
    const fits = this.sizeBytes + buffer.length <= this.block.length
    if (!follows || !fits || !this.isCurrent) return false
    this.block.set(buffer, this.sizeBytes)
    this.sizeBytes += buffer.length
    this.offsetEnd = offsetEnd
    return true
  }

  /**
   * The part that answers a read at an offset of this piece. Null if the log may have a better
   * answer, or no batch fits.
   */
  partFor(offset: number, options: ReadOptions): CachedBatches | null {
    const { maxBytes, minOneBatch, firstBatchBytesMax = Infinity, offsetEndMax } = options
    const { block, sizeBytes } = this
    const start = offset === this.offset ? 0 : this.#firstEndingAfter(offset, Infinity)
    const firstBytes = batchSizeAt(block, start)
    // A read must go on past batches that compaction has emptied: see read.ts.
    if (firstBytes === BATCH_HEADER_SIZE) return null
    const mayExceed = minOneBatch && firstBytes <= firstBatchBytesMax
    const endMax = start + (mayExceed ? Math.max(maxBytes, firstBytes) : maxBytes)
    const end = this.#firstEndingAfter(offsetEndMax, endMax)
    if (end <= start) return null
    const isCut = end < sizeBytes
    const isAll =
      isCut ||
      this.offsetEnd === offsetEndMax ||
      start + maxBytes <= this.#reachBytes ||
      (options.isConsumer === true &&
        end - start >= Math.max(REST_BYTES_MIN, maxBytes * REST_SHARE_MIN))
    if (!isAll) return null
    return {
      segment: this.#segment,
      position: this.#position + start,
      buffer: end - start === block.length ? block : block.subarray(start, end),
      offsetEnd: isCut ? this.#offsetEndBefore(end) : this.offsetEnd,
      isPlain: options.abortedTransactions === true && this.#isPlain(),
    }
  }

  #isPlain(): boolean {
    const from = this.#plainBytes
    if (from >= 0 && from < this.sizeBytes) {
      this.#plainBytes = hasTransactionalBatch(this.block, from, this.sizeBytes)
        ? -1
        : this.sizeBytes
    }
    return this.#plainBytes >= 0
  }

  /** Where the first batch begins that ends after the offset or the position; else the size. */
  #firstEndingAfter(offset: number, position: number): number {
    const { block, sizeBytes } = this
    if (this.offsetEnd <= offset && sizeBytes <= position) return sizeBytes
    const starts = this.#starts
    let last = starts.at(-1) as number
    while ((last += batchSizeAt(block, last)) < sizeBytes) starts.push(last)
    const isBefore = (start: number): boolean =>
      offsetEndAt(block, start) <= offset && start + batchSizeAt(block, start) <= position
    return starts[countWhile(starts, isBefore)] as number
  }

  /** The offset after the batch that ends at `end`. */
  #offsetEndBefore(end: number): number {
    const starts = this.#starts
    return offsetEndAt(this.block, starts[countWhile(starts, (one) => one < end) - 1] as number)
  }
}
