/** The batches of one read, kept in memory so that they can answer other reads. */
import { countWhile, POOLED_BYTES_MIN } from '../../base/index.ts'
import { batchSizeAt, hasTransactionalBatch, offsetEndAt } from '../../records/index.ts'
import { watchChanges } from '../log-state.ts'
import type { IsUnchanged, LogState } from '../log-state.ts'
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
  readonly offsetEnd: number
  /** True if it is known that no batch belongs to a transaction. */
  readonly isPlain?: boolean
}

/** What a read has brought from a segment's file. */
export interface ReadExtent extends Extent {
  /** The read took this many bytes, and left out what followed the batches. */
  readonly readBytes: number
  /** No further batch ends within this many bytes of `position`. */
  readonly reachBytes: number
  /** The batches reach up to the end of what the reader could see. */
  readonly isTail: boolean
}

export class Piece {
  readonly log: LogState
  /** The offset that the read asked for. */
  readonly offset: number
  readonly offsetEnd: number
  readonly buffer: Buffer
  /** The memory that the buffer keeps alive. Pooled blocks have sizes that are powers of two. */
  readonly blockBytes: number
  readonly isTail: boolean
  readonly #extent: ReadExtent
  readonly #isUnchanged: IsUnchanged
  readonly #swaps: number
  readonly #damage: readonly Damage[]
  /** Where each batch begins in the buffer. Null until a reader wants only a part. */
  #starts: number[] | null = null
  #isPlain: boolean | null = null

  constructor(log: LogState, offset: number, extent: ReadExtent) {
    this.log = log
    this.offset = offset
    this.offsetEnd = extent.offsetEnd
    this.buffer = extent.buffer
    const { readBytes } = extent
    this.blockBytes =
      readBytes < POOLED_BYTES_MIN ? SLAB_BYTES : 2 ** (32 - Math.clz32(readBytes - 1))
    this.isTail = extent.isTail
    this.#extent = extent
    this.#isUnchanged = watchChanges(log)
    this.#swaps = log.compaction.swaps
    this.#damage = extent.segment.damage
  }

  /**
   * False once the log was truncated, compacted, moved or closed, or the segment was deleted,
   * examined or repaired. So the code that changes a log need not know that pieces exist.
   */
  get isCurrent(): boolean {
    const { segment } = this.#extent
    return (
      this.#isUnchanged([segment]) &&
      this.log.compaction.swaps === this.#swaps &&
      segment.damage === this.#damage
    )
  }

  /**
   * The part that answers a read at an offset of this piece. Null if the log may have a better
   * answer, or no batch fits.
   */
  partFor(offset: number, options: ReadOptions): Extent | null {
    const { maxBytes, offsetEndMax } = options
    const { buffer } = this
    const start = offset === this.offset ? 0 : this.#firstEndingAfter(offset, Infinity)
    const end = this.#endFor(start, options)
    if (end <= start) return null
    const isCut = end < buffer.length
    const isAll =
      isCut ||
      this.offsetEnd === offsetEndMax ||
      start + maxBytes <= this.#extent.reachBytes ||
      (options.isConsumer === true &&
        end - start >= Math.max(REST_BYTES_MIN, maxBytes * REST_SHARE_MIN))
    if (!isAll) return null
    if (options.abortedTransactions === true) this.#isPlain ??= !hasTransactionalBatch(buffer)
    return {
      segment: this.#extent.segment,
      position: this.#extent.position + start,
      buffer: start === 0 && !isCut ? buffer : buffer.subarray(start, end),
      offsetEnd: isCut ? this.#offsetEndBefore(end) : this.offsetEnd,
      isPlain: this.#isPlain === true,
    }
  }

  /** Where the batches from `start` on end that the options allow. */
  #endFor(start: number, options: ReadOptions): number {
    const { maxBytes, minOneBatch, firstBatchBytesMax = Infinity, offsetEndMax } = options
    const firstBytes = batchSizeAt(this.buffer, start)
    const mayExceed = minOneBatch && firstBytes <= firstBatchBytesMax
    const endMax = start + (mayExceed ? Math.max(maxBytes, firstBytes) : maxBytes)
    return this.#firstEndingAfter(offsetEndMax, endMax)
  }

  /** Where the first batch begins that ends after the offset or the position; else the length. */
  #firstEndingAfter(offset: number, position: number): number {
    const { buffer } = this
    if (this.offsetEnd <= offset && buffer.length <= position) return buffer.length
    const starts = this.#batchStarts
    const isBefore = (start: number): boolean =>
      offsetEndAt(buffer, start) <= offset && start + batchSizeAt(buffer, start) <= position
    return starts[countWhile(starts, isBefore)] as number
  }

  /** The offset after the batch that ends at `end`. */
  #offsetEndBefore(end: number): number {
    const starts = this.#batchStarts
    return offsetEndAt(this.buffer, starts[countWhile(starts, (one) => one < end) - 1] as number)
  }

  get #batchStarts(): readonly number[] {
    if (this.#starts !== null) return this.#starts
    const { buffer } = this
    const starts: number[] = []
    for (let at = 0; at < buffer.length; at += batchSizeAt(buffer, at)) starts.push(at)
    return (this.#starts = starts)
  }
}
