/**
 * Decides whether batches fetched from another replica may replace a corrupt range of a segment.
 */
import {
  batchFrom,
  BatchWalker,
  offsetEndOf,
  readBatchHeader,
  RecordsError,
  verifyBatch,
} from '#kafka/records'

/** A repair fetches this much at a time. */
export const REPAIR_FETCH_BYTES = 1024 * 1024

/**
 * Fetches whole batches from another replica, from `offset` on. The first may exceed `maxBytes`.
 */
export type FetchBatches = (offset: number, maxBytes: number) => Promise<Buffer | FetchFailure>

/** Why the fetch returned no batches. */
export interface FetchFailure {
  readonly problem: string
}

/**
 * An erasure shortens the batch that holds the log start, on each replica at another time. So this
 * shortens a fetched batch that begins below `firstOffset`, the base offset of the first segment.
 */
export function withoutErasedRecords(fetch: FetchBatches, firstOffset: number): FetchBatches {
  const shorten = (bytes: Buffer | FetchFailure): Buffer | FetchFailure => {
    // A new CRC would hide damage.
    if ('problem' in bytes || verifyBatch(bytes, 0, bytes.length) !== null) return bytes
    const header = readBatchHeader(bytes, 0)
    if (header.baseOffset >= firstOffset || offsetEndOf(header) <= firstOffset) return bytes
    try {
      return Buffer.concat([
        batchFrom(bytes, header, firstOffset),
        bytes.subarray(header.sizeBytes),
      ])
    } catch (error) {
      if (error instanceof RecordsError) return { problem: error.message }
      throw error
    }
  }
  return firstOffset === 0 ? fetch : (offset, maxBytes) => fetch(offset, maxBytes).then(shorten)
}

export interface RangeToReplace {
  /** The batches must cover `[offset, offsetEnd)` with consecutive offsets. */
  readonly offset: number
  readonly offsetEnd: number
  /** The space that the segment file has for the batches. */
  readonly availableBytes: number
  /** Valid batches follow the range, so the replacement must fill `availableBytes` exactly. */
  readonly mustFillExactly: boolean
}

export type ReplacementValidationResult =
  /** The batches are valid, and may be written. */
  | {
      readonly kind: 'valid'
      /**
       * The size of the complete batches, at the start of the fetched bytes, that belong in the
       * range.
       */
      readonly sizeBytes: number
      readonly offsetEnd: number
    }
  | { readonly kind: 'refused'; readonly message: string }

/**
 * Validates fetched bytes, which may cover less or more than the range. A repair overwrites data,
 * so a valid CRC is not enough: the batches must have consecutive offsets, and leader epochs that
 * match this log's epoch cache. Offset and leader epoch identify a record on all replicas, so such
 * a batch is identical to the original.
 *
 * @param epochAt leader epoch of the record at an offset; -1 when unknown
 */
export function validateReplacement(
  bytes: Buffer,
  range: RangeToReplace,
  epochAt: (offset: number) => number,
): ReplacementValidationResult {
  const walker = new BatchWalker({ offsetMin: range.offset })
  while (walker.sizeBytes < bytes.length && walker.offsetEnd < range.offsetEnd) {
    const { sizeBytes: batchPosition, offsetEnd: expectedOffset } = walker
    const problem = walker.verify(bytes, batchPosition)
    // Apache Kafka may end a fetch response with a partial batch when it reaches the size limit.
    if (problem?.kind === 'partial' && batchPosition > 0) break
    if (problem !== null) return refused(problem.message)
    const { baseOffset, leaderEpoch } = readBatchHeader(bytes, batchPosition)
    if (baseOffset !== expectedOffset || walker.offsetEnd > range.offsetEnd) {
      const actualOffsets = `${baseOffset} to ${walker.offsetEnd - 1}`
      return refused(
        `a batch with offsets ${actualOffsets}, expected offsets ${expectedOffset} to ${range.offsetEnd - 1}`,
      )
    }
    const epoch = epochAt(expectedOffset)
    if (epoch < 0 || leaderEpoch !== epoch) {
      return refused(
        `leader epoch ${leaderEpoch} at offset ${expectedOffset}, expected epoch ${epoch}`,
      )
    }
  }
  const { sizeBytes: validBytes, offsetEnd: offset } = walker
  if (validBytes === 0) return refused(`no records at offset ${offset}`)
  const fillsAvailableBytes = validBytes === range.availableBytes
  // For an exact fill, the batches must reach the range's end offset and its last byte together.
  const isSizeMismatch =
    range.mustFillExactly && (offset === range.offsetEnd) !== fillsAvailableBytes
  if (validBytes > range.availableBytes || isSizeMismatch) {
    return refused(
      `${validBytes} bytes for offsets ${range.offset} to ${offset - 1}, but the segment has ${range.availableBytes} bytes for the range up to offset ${range.offsetEnd - 1}`,
    )
  }
  return { kind: 'valid', sizeBytes: validBytes, offsetEnd: offset }
}

function refused(message: string): ReplacementValidationResult {
  return { kind: 'refused', message }
}
