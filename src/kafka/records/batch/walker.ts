/**
 * Validates the batches of a log one after another. Recovery, reads, the scrub, repair, followers
 * and `log verify` all use this one definition of a valid batch.
 *
 * The CRC covers a batch from its attributes to its end. Four header fields lie before that, so
 * each needs a check of its own:
 *
 * - The length must fit the available bytes. A wrong length that fits makes the CRC fail.
 * - The magic byte must be 2.
 * - The leader epoch must be the one that the log has recorded for that offset.
 * - The base offset must be where the previous batch ends. A higher one is either a gap left by
 *   compaction or damage. The following batch decides: a raised base offset makes the two overlap.
 */
import { INT32_MAX } from '#foundation/base'
import { AT, BATCH_HEADER_SIZE, BATCH_PREFIX_SIZE, int32At, int64At, MAGIC } from './header.ts'
import { checkCrc, problem } from './iterate.ts'
import type { BatchProblem } from './iterate.ts'
import { areAllIntact } from './joint-crc.ts'

/** Keeps all offsets within the integers that a `number` holds exactly. */
const SEGMENT_BASE_MAX = Number.MAX_SAFE_INTEGER - INT32_MAX - 1

/** The leader epochs that a log has recorded. */
export interface KnownEpochs {
  /** The epoch of the record at `offset`; -1 if unknown. */
  epochAt(offset: number): number
  /** The first offset above `offset` that has another epoch. */
  epochEndOffsetAt(offset: number): number
}

/** What the caller knows about the place of the batches in their log. */
export interface WalkContext {
  /** The lowest allowed base offset: where the previous batch ends, if that is known. */
  readonly offsetMin: number
  /** Base offset of the segment. All its offsets lie within an int32 of it. */
  readonly baseOffset?: number
  /** Base offset of whatever follows the available bytes. Absent or -1 if unknown. */
  readonly nextOffset?: number
  /**
   * Any log may have a gap before a batch that ends at or before the next base offset. This flag,
   * for compacted logs, also accepts the gap when that next offset is unknown.
   */
  readonly mayHaveGaps?: boolean
  /** The previous batch is unknown, so the first batch must end exactly where the second begins. */
  readonly isPreviousBatchUnknown?: boolean
  readonly epochs?: KnownEpochs
}

/**
 * Steps through consecutive batches. It creates no objects for sound batches, because one fetch can
 * hold ten thousand of them.
 *
 * Each method takes the batch at `bytes[at]` and returns null if it passes. `available` counts the
 * bytes from there to the end of the data; `bytes` may be a smaller window on a file. After a
 * problem the walker stays where it was.
 */
export class BatchWalker {
  /** Total size of the batches passed so far. */
  sizeBytes = 0
  /** The offset after the last batch passed. */
  offsetEnd = 0
  readonly #context: WalkContext
  /** The result of the last epoch lookup, and the offset up to which it is valid. */
  #epoch = -1
  #epochEnd = -1

  constructor(context: WalkContext) {
    this.#context = context
    this.offsetEnd = context.offsetMin
  }

  /** Checks the header alone, and does not move. */
  peek(bytes: Buffer, at: number, available = bytes.length - at): BatchProblem | null {
    const { sizeBytes, offsetEnd } = this
    const found = this.skip(bytes, at, available)
    this.sizeBytes = sizeBytes
    this.offsetEnd = offsetEnd
    return found
  }

  /** Checks the header alone, and moves past the batch. For searches and for trusted bytes. */
  skip(bytes: Buffer, at: number, available = bytes.length - at): BatchProblem | null {
    if (bytes.length - at < BATCH_HEADER_SIZE) {
      return problem('partial', `only ${bytes.length - at} bytes of a header`)
    }
    const sizeBytes = batchSizeAt(bytes, at)
    const magic = bytes[at + AT.magic]
    if (magic === 0 && sizeBytes === BATCH_PREFIX_SIZE) {
      return problem('length', 'zeros, as in space that was never written')
    }
    if (magic !== MAGIC) return problem('magic', `format ${magic} instead of 2`)
    if (sizeBytes < BATCH_HEADER_SIZE) return problem('length', `a size of ${sizeBytes} bytes`)

    const baseOffset = int64At(bytes, at)
    const delta = int32At(bytes, at + AT.lastOffsetDelta)
    const expected = this.offsetEnd
    if (delta < 0) return problem('offset', `a last offset delta of ${delta}`)
    // Fetched batches belong to no segment yet, so a gap between them may have any width.
    const lastOffsetMax = (this.#context.baseOffset ?? SEGMENT_BASE_MAX) + INT32_MAX
    const isTooFar = baseOffset + delta > lastOffsetMax
    if (baseOffset < expected || isTooFar) {
      return problem('offset', `base offset ${baseOffset} where ${expected} is due`)
    }
    if (sizeBytes > available) return cutShort(sizeBytes, available)
    this.sizeBytes += sizeBytes
    this.offsetEnd = baseOffset + delta + 1
    return null
  }

  /**
   * Applies the whole rule, and moves past the batch. `bytes` must hold the batch and, if more data
   * is available, the header that follows it.
   */
  verify(bytes: Buffer, at: number, available = bytes.length - at): BatchProblem | null {
    return this.#verify(bytes, at, available, false)
  }

  /**
   * Like {@link verify} for each batch of `bytes` in turn, up to the first problem, but faster.
   * No other thread may be reading `bytes`: see joint-crc.ts.
   */
  verifyAll(bytes: Buffer): BatchProblem | null {
    // If the joint check fails, the check of each batch tells which one is damaged.
    const isIntact = areAllIntact(bytes)
    const passedBytes = this.sizeBytes
    for (let at = 0; at < bytes.length; at = this.sizeBytes - passedBytes) {
      const found = this.#verify(bytes, at, bytes.length - at, isIntact)
      if (found !== null) return found
    }
    return null
  }

  #verify(bytes: Buffer, at: number, available: number, isIntact: boolean): BatchProblem | null {
    const { sizeBytes: passedBytes, offsetEnd: previousEnd } = this
    const badHeader = this.skip(bytes, at, available)
    if (badHeader !== null) return badHeader
    const sizeBytes = this.sizeBytes - passedBytes
    const end = at + sizeBytes
    const baseOffset = int64At(bytes, at)
    const isUnproven = passedBytes === 0 && this.#context.isPreviousBatchUnknown === true

    let found = end > bytes.length ? cutShort(sizeBytes, bytes.length - at) : null
    if (!isIntact) found ??= checkCrc(bytes, at, end)
    if (baseOffset !== previousEnd || isUnproven) {
      const next = sizeBytes < available ? baseOffsetAt(bytes, end) : this.#context.nextOffset
      found ??= this.#checkAgainstNext(baseOffset, next ?? -1, isUnproven)
    }
    found ??= this.#checkEpoch(baseOffset, int32At(bytes, at + AT.leaderEpoch))
    if (found !== null) {
      this.sizeBytes = passedBytes
      this.offsetEnd = previousEnd
    }
    return found
  }

  #checkAgainstNext(baseOffset: number, next: number, mustTouch: boolean): BatchProblem | null {
    const { offsetEnd } = this
    const allowsGap = next === -1 ? this.#context.mayHaveGaps === true : offsetEnd < next
    if (offsetEnd === next || (allowsGap && !mustTouch)) return null
    const offsets = `${baseOffset} to ${offsetEnd - 1}`
    return problem('offset', `the offsets ${offsets} do not fit between their neighbours`)
  }

  #checkEpoch(baseOffset: number, epoch: number): BatchProblem | null {
    // Batches that were written before Kafka had leader epochs carry -1.
    if (epoch === -1) return null
    if (epoch < 0) return problem('epoch', `a leader epoch of ${epoch}`)
    const { epochs } = this.#context
    if (epochs !== undefined && baseOffset >= this.#epochEnd) {
      this.#epoch = epochs.epochAt(baseOffset)
      this.#epochEnd = epochs.epochEndOffsetAt(baseOffset)
    }
    if (this.#epoch === -1 || epoch === this.#epoch) return null
    return problem('epoch', `leader epoch ${epoch} where ${this.#epoch} is due`)
  }
}

/** The base offset in the header at `bytes[at]`; -1 if those bytes do not look like a header. */
export function baseOffsetAt(bytes: Buffer, at: number): number {
  return bytes[at + AT.magic] === MAGIC ? int64At(bytes, at) : -1
}

/** The size of the batch whose header is at `bytes[at]`. */
export function batchSizeAt(bytes: Buffer, at: number): number {
  return int32At(bytes, at + AT.batchLength) + BATCH_PREFIX_SIZE
}

/** The offset after the batch whose header is at `bytes[at]`. */
export function offsetEndAt(bytes: Buffer, at: number): number {
  return int64At(bytes, at) + int32At(bytes, at + AT.lastOffsetDelta) + 1
}

function cutShort(sizeBytes: number, available: number): BatchProblem {
  return problem('partial', `a batch claims ${sizeBytes} bytes where only ${available} follow`)
}
