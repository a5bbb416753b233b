/** Writes the header fields that are filled in last: base offset, leader epoch and CRC. */
import { crc32c, writeInt64 } from '../../base/index.ts'
import { AT } from './header.ts'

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
  batch.writeUInt32BE(crc32c(batch, AT.attributes, batch.length), AT.crc)
}
