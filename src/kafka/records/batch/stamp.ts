/** Writes the header fields that are filled in last: base offset, leader epoch and CRC. */
import { crc32c, joinCrc32c, putInt32, writeInt64 } from '#foundation/base'
import { AT, BATCH_PREFIX_SIZE, readBatchHeader } from './header.ts'

/**
 * Writes base offset and leader epoch into the batch at `position`. The CRC does not cover them, so
 * it stays valid.
 */
export function stampBatch(
  buffer: Buffer,
  position: number,
  baseOffset: number,
  leaderEpoch: number,
): void {
  writeInt64(buffer, baseOffset, position + AT.baseOffset)
  buffer.writeInt32BE(leaderEpoch, position + AT.leaderEpoch)
}

/** Computes and writes the CRC. `batch` holds exactly one batch. */
export function sealBatch(batch: Buffer): void {
  putInt32(batch, crc32c(batch, AT.attributes, batch.length), AT.crc)
}

/**
 * Like `crc32c` of all these bytes, but reads only the headers. The batches must be whole, and have
 * correct CRCs.
 */
export function crc32cOfBatches(batches: Buffer, previous: number): number {
  let crc = previous
  for (let at = 0; at < batches.length;) {
    const sizeBytes = BATCH_PREFIX_SIZE + batches.readUInt32BE(at + AT.batchLength)
    crc = crc32c(batches, at, at + AT.attributes, crc)
    crc = joinCrc32c(crc, batches.readUInt32BE(at + AT.crc), sizeBytes - AT.attributes)
    at += sizeBytes
  }
  return crc
}

/** Adds `deltaMs` to the timestamps of all records. `batch` holds exactly one batch. */
export function shiftTimestamps(batch: Buffer, deltaMs: number): void {
  const { baseTimestamp, maxTimestamp } = readBatchHeader(batch, 0)
  writeInt64(batch, baseTimestamp + deltaMs, AT.baseTimestamp)
  writeInt64(batch, maxTimestamp + deltaMs, AT.maxTimestamp)
  sealBatch(batch)
}
