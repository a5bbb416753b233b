/**
 * Validates the record batches that a source has sent, before they enter the archive, and removes
 * the records below the log's start from the first batch.
 */
import { batchFrom, offsetEndOf, readBatchHeader, RecordsError, verifyBatch } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'

/** Whole, undamaged batches in the order of their offsets. */
export interface Piece {
  readonly bytes: Buffer
  readonly first: BatchHeader
  readonly last: BatchHeader
  readonly recordCount: number
  readonly oldestMs: number
  readonly newestMs: number
}

export interface Scan {
  /** Null if the answer has no batch of the range. */
  readonly piece: Piece | null
  /** The answer covers the range up to here. */
  readonly reached: number
  /** The offset after the last one that lacks its record. -1 if none does. */
  readonly holeEnd: number
  /** Why the batch at {@link reached} cannot be archived. */
  readonly problem: string | null
  /** The problem is that the answer's first batch is damaged. */
  readonly isDamaged: boolean
}

/** Takes the batches of the offsets [`from`, `until`). The first one may begin below `from`. */
export function scanBatches(bytes: Buffer, from: number, until: number): Scan {
  let first: BatchHeader | null = null
  let last: BatchHeader | null = null
  let [position, recordCount, oldestMs, newestMs] = [0, 0, Infinity, -Infinity]
  let [reached, holeEnd] = [from, -1]
  let problem: string | null = null
  let isDamaged = false

  while (reached < until) {
    const damage = verifyBatch(bytes, position, bytes.length)
    if (damage !== null && bytes.length > 0) {
      // A later batch may only be cut short. The next answer begins with it.
      isDamaged = position === 0
      if (isDamaged) problem = `the batch at offset ${reached} is damaged (${damage.message})`
      break
    }
    const header = bytes.length === 0 ? null : readBatchHeader(bytes, position)
    if (header === null || header.baseOffset >= until) {
      reached = holeEnd = until
      break
    }
    const end = offsetEndOf(header)
    if (end > until || end <= reached || (last !== null && header.baseOffset < reached)) {
      problem = `a batch has the offsets ${header.baseOffset} to ${end - 1}, expected were ${reached} to ${until - 1}`
      break
    }
    if (header.recordCount <= header.lastOffsetDelta) holeEnd = end
    else if (header.baseOffset > reached) holeEnd = header.baseOffset
    first ??= header
    last = header
    recordCount += header.recordCount
    oldestMs = Math.min(oldestMs, header.maxTimestamp)
    newestMs = Math.max(newestMs, header.maxTimestamp)
    reached = end
    position += header.sizeBytes
  }

  const piece =
    first === null || last === null
      ? null
      : { bytes: bytes.subarray(0, position), first, last, recordCount, oldestMs, newestMs }
  return { piece, reached, holeEnd, problem, isDamaged }
}

/**
 * Leaves out the records of the first batch that lie below the log's start. `last` stays the source's
 * header, by which the source recognizes that batch.
 */
export function withoutDeletedRecords(piece: Piece, start: number): Piece {
  const { bytes, first, last } = piece
  if (first.baseOffset >= start) return piece
  try {
    const rest = Buffer.concat([batchFrom(bytes, first, start), bytes.subarray(first.sizeBytes)])
    return { ...(scanBatches(rest, start, offsetEndOf(last)).piece ?? piece), last }
  } catch (error) {
    // A batch that cannot be decoded here is still worth its backup.
    if (error instanceof RecordsError) return piece
    throw error
  }
}
