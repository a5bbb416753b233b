/** Writes the header fields that are filled in last: base offset, leader epoch and CRC. */
import { crc32c, putInt32, writeInt64 } from '../../base/index.ts'
import { AT, readBatchHeader } from './header.ts'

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

/** Adds `deltaMs` to the timestamps of all records. `batch` holds exactly one batch. */
export function shiftTimestamps(batch: Buffer, deltaMs: number): void {
  const { baseTimestamp, maxTimestamp } = readBatchHeader(batch, 0)
  writeInt64(batch, baseTimestamp + deltaMs, AT.baseTimestamp)
  writeInt64(batch, maxTimestamp + deltaMs, AT.maxTimestamp)
  sealBatch(batch)
}
