/** Checks and lists batches without knowing their place in a log. For a log, use walker.ts. */
import { crc32c } from '#foundation/base'
import { AT, BATCH_HEADER_SIZE, BATCH_PREFIX_SIZE, MAGIC, readBatchHeader } from './header.ts'
import type { BatchHeader } from './header.ts'

/** Why the bytes at some position are not one whole, undamaged batch. */
export interface BatchProblem {
  /**
   * `partial`: the bytes end before the batch does, as after a torn write;
   * `length`: the length field cannot be right; `magic`: another format; `crc`: the content changed;
   * `offset`, `epoch`: the batch does not fit its place in the log.
   */
  readonly kind: 'partial' | 'length' | 'magic' | 'crc' | 'offset' | 'epoch'
  readonly message: string
}

/**
 * Checks the length, format and CRC of the batch at `position`, reading no further than `end`.
 *
 * @returns null if the batch is complete and undamaged
 */
export function verifyBatch(buffer: Buffer, position: number, end: number): BatchProblem | null {
  const available = end - position
  if (available < BATCH_PREFIX_SIZE) {
    return problem('partial', `found ${available} bytes, need ${BATCH_PREFIX_SIZE} for the length`)
  }
  const sizeBytes = buffer.readInt32BE(position + AT.batchLength) + BATCH_PREFIX_SIZE
  if (sizeBytes < BATCH_HEADER_SIZE) {
    return problem('length', `found a size of ${sizeBytes} bytes, need at least 61`)
  }
  if (available > AT.magic) {
    const magic = buffer.readInt8(position + AT.magic)
    if (magic !== MAGIC) return problem('magic', `found format ${magic}, need 2`)
  }
  if (sizeBytes > available) {
    return problem('partial', `found ${available} bytes, need ${sizeBytes}`)
  }
  return checkCrc(buffer, position, position + sizeBytes)
}

/** Compares the CRC of the batch `buffer[position, end)` with the one in its header. */
export function checkCrc(buffer: Buffer, position: number, end: number): BatchProblem | null {
  const found = crc32c(buffer, position + AT.attributes, end)
  const wanted = buffer.readUInt32BE(position + AT.crc)
  if (found !== wanted) return problem('crc', `found CRC ${found}, the header says ${wanted}`)
  return null
}

export function problem(kind: BatchProblem['kind'], message: string): BatchProblem {
  return { kind, message }
}

/**
 * Yields the headers of the complete batches in `buffer`. Stops at a partial batch or an impossible
 * length. Use {@link verifyBatch} to check format and CRC.
 */
export function* wholeBatches(buffer: Buffer): Generator<BatchHeader, void, undefined> {
  let position = 0
  while (position + BATCH_HEADER_SIZE <= buffer.length) {
    const header = readBatchHeader(buffer, position)
    const end = position + header.sizeBytes
    if (header.sizeBytes < BATCH_HEADER_SIZE || end > buffer.length) return
    yield header
    position = end
  }
}
