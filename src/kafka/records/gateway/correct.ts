/**
 * Corrections to a produced batch that change its CRC (Kafka's LogValidator and
 * DefaultRecordBatch.setMaxTimestamp).
 */
import { assert, varint, writeInt64 } from '#foundation/base'
import {
  AT,
  BATCH_HEADER_SIZE,
  BATCH_PREFIX_SIZE,
  CODEC_MASK,
  DELETE_HORIZON_BIT,
  KNOWN_BITS,
  LOG_APPEND_TIME_BIT,
} from '../batch/header.ts'
import { sealBatch } from '../batch/stamp.ts'
import { idOfCodec } from '../compression/codec.ts'
import type { Codec } from '../compression/codec.ts'
import { RecordCursor } from '../encoding/record-cursor.ts'

/**
 * Sets the timestamp type and `maxTimestamp` in place. Clears undefined attribute bits, and the
 * delete horizon, which only compaction may set. This recomputes the CRC, so call it only if
 * something changes.
 */
export function setTimestamps(batch: Buffer, isLogAppendTime: boolean, maxTimestamp: number): void {
  const kept =
    batch.readInt16BE(AT.attributes) & KNOWN_BITS & ~(LOG_APPEND_TIME_BIT | DELETE_HORIZON_BIT)
  batch.writeInt16BE(kept | (isLogAppendTime ? LOG_APPEND_TIME_BIT : 0), AT.attributes)
  writeInt64(batch, maxTimestamp, AT.maxTimestamp)
  sealBatch(batch)
}

/**
 * Joins the header of `source` with new, already compressed records. The caller must update the
 * CRC.
 */
export function replaceRecords(source: Buffer, codec: Codec, records: Buffer): Buffer {
  const batch = Buffer.allocUnsafe(BATCH_HEADER_SIZE + records.length)
  source.copy(batch, 0, 0, BATCH_HEADER_SIZE)
  records.copy(batch, BATCH_HEADER_SIZE)
  batch.writeInt32BE(batch.length - BATCH_PREFIX_SIZE, AT.batchLength)
  const kept = source.readInt16BE(AT.attributes) & ~CODEC_MASK
  batch.writeInt16BE(kept | idOfCodec(codec), AT.attributes)
  return batch
}

/** Copies validated records, giving them the offset deltas 0, 1, 2 … */
export function renumberRecords(records: Buffer): Buffer {
  let size = 0
  const sizing = new RecordCursor(records)
  for (let index = 0; hasNext(sizing); index++) {
    const length = renumberedLength(sizing, index)
    size += varint.varintSize(length) + length
  }
  const renumbered = Buffer.allocUnsafe(size)
  let position = 0
  const cursor = new RecordCursor(records)
  for (let index = 0; hasNext(cursor); index++) {
    const { bodyStart, offsetDeltaStart, keyLengthStart, end } = cursor
    position = varint.writeVarint(renumbered, renumberedLength(cursor, index), position)
    position += records.copy(renumbered, position, bodyStart, offsetDeltaStart)
    position = varint.writeVarint(renumbered, index, position)
    position += records.copy(renumbered, position, keyLengthStart, end)
  }
  assert(position === size, `Cannot renumber records: wrote ${position} bytes of ${size}`)
  return renumbered
}

function hasNext(cursor: RecordCursor): boolean {
  return cursor.remaining > 0 && cursor.next()
}

function renumberedLength(cursor: RecordCursor, index: number): number {
  const before = cursor.offsetDeltaStart - cursor.bodyStart
  return before + varint.varintSize(index) + cursor.end - cursor.keyLengthStart
}
