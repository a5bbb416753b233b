/**
 * Defines and reads the 61-byte header of a record batch in format 2
 * (org.apache.kafka.common.record.DefaultRecordBatch).
 */
import { INT32_MAX } from '#foundation/base'
import type { Codec } from '../compression/codec.ts'
import { codecOfId } from '../compression/codec.ts'

/** `baseOffset` and `batchLength`: enough to step from one batch to the next. */
export const BATCH_PREFIX_SIZE = 12
/** The whole header; a batch is never smaller. */
export const BATCH_HEADER_SIZE = 61
/** The only batch format Highwater stores and serves. */
export const MAGIC = 2

/** Byte positions of header fields, counted from the start of the batch. */
export const AT = {
  baseOffset: 0,
  batchLength: 8,
  leaderEpoch: 12,
  magic: 16,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
} as const

/** Bits of `attributes`; the lowest three hold the codec. */
export const CODEC_MASK = 0x07
export const LOG_APPEND_TIME_BIT = 0x08
export const TRANSACTIONAL_BIT = 0x10
export const CONTROL_BIT = 0x20
export const DELETE_HORIZON_BIT = 0x40
/** All attribute bits that the format defines. */
export const KNOWN_BITS = 0x7f

/** A decoded batch header. Offsets and times are int64 values held as `number` (base/int64.ts). */
export interface BatchHeader {
  /** Byte in the buffer (or file) where the batch begins. */
  readonly position: number
  readonly baseOffset: number
  /** Size of the whole batch, including its 12-byte prefix. */
  readonly sizeBytes: number
  readonly leaderEpoch: number
  readonly magic: number
  /** CRC-32C over the bytes from `attributes` to the end of the batch. */
  readonly crc: number
  readonly attributes: number
  readonly lastOffsetDelta: number
  /** In milliseconds. Compaction may store the delete horizon here: see {@link deleteHorizonOf}. */
  readonly baseTimestamp: number
  readonly maxTimestamp: number
  /** -1 if the producer is not idempotent. Its epoch and sequence are then unused. */
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  /** May be smaller than the span of offsets after compaction. */
  readonly recordCount: number
}

/**
 * Reads the header that begins at `position`. The caller guarantees {@link BATCH_HEADER_SIZE} bytes
 * there; nothing in them is checked.
 */
export function readBatchHeader(buffer: Buffer, position: number): BatchHeader {
  if (!(position >= 0 && position + BATCH_HEADER_SIZE <= buffer.length)) {
    throw new RangeError(`Cannot read a batch header at byte ${position} of ${buffer.length}`)
  }
  return {
    position,
    baseOffset: int64At(buffer, position + AT.baseOffset),
    sizeBytes: int32At(buffer, position + AT.batchLength) + BATCH_PREFIX_SIZE,
    leaderEpoch: int32At(buffer, position + AT.leaderEpoch),
    magic: int8At(buffer, position + AT.magic),
    crc: int32At(buffer, position + AT.crc) >>> 0,
    attributes: int16At(buffer, position + AT.attributes),
    lastOffsetDelta: int32At(buffer, position + AT.lastOffsetDelta),
    baseTimestamp: int64At(buffer, position + AT.baseTimestamp),
    maxTimestamp: int64At(buffer, position + AT.maxTimestamp),
    producerId: int64At(buffer, position + AT.producerId),
    producerEpoch: int16At(buffer, position + AT.producerEpoch),
    baseSequence: int32At(buffer, position + AT.baseSequence),
    recordCount: int32At(buffer, position + AT.recordCount),
  }
}

// For callers that have checked the bounds of the whole header, which Buffer would do for each field.
function int8At(buffer: Buffer, at: number): number {
  return ((buffer[at] as number) << 24) >> 24
}

function int16At(buffer: Buffer, at: number): number {
  return (int8At(buffer, at) << 8) | (buffer[at + 1] as number)
}

export function int32At(buffer: Buffer, at: number): number {
  return (
    ((buffer[at] as number) << 24) |
    ((buffer[at + 1] as number) << 16) |
    ((buffer[at + 2] as number) << 8) |
    (buffer[at + 3] as number)
  )
}

export function int64At(buffer: Buffer, at: number): number {
  return int32At(buffer, at) * 0x1_0000_0000 + (int32At(buffer, at + 4) >>> 0)
}

/** Offset of the last record that the batch had when it was written (inclusive). */
export function lastOffsetOf(header: BatchHeader): number {
  return header.baseOffset + header.lastOffsetDelta
}

/** Offset after the batch (exclusive). */
export function offsetEndOf(header: BatchHeader): number {
  return header.baseOffset + header.lastOffsetDelta + 1
}

/** Sequence number of the last record: wraps from 2^31-1 to 0; -1 without a producer. */
export function lastSequenceOf(header: BatchHeader): number {
  if (header.baseSequence < 0) return header.baseSequence
  const last = header.baseSequence + header.lastOffsetDelta
  return last > INT32_MAX ? last - INT32_MAX - 1 : last
}

/**
 * True if `sequence` comes before `other`. Sequences wrap at 2^31, so the shorter distance decides.
 */
export function isSequenceBehind(sequence: number, other: number): boolean {
  const ahead = (other - sequence + INT32_MAX + 1) % (INT32_MAX + 1)
  return ahead > 0 && ahead < INT32_MAX / 2
}

/** How the records are compressed; null for the three ids that name no codec. */
export function codecOf(header: BatchHeader): Codec | null {
  return codecOfId(header.attributes & CODEC_MASK)
}

export function isTransactional(header: BatchHeader): boolean {
  return (header.attributes & TRANSACTIONAL_BIT) !== 0
}

/** True for transaction markers and Raft control records. Clients hide them from applications. */
export function isControl(header: BatchHeader): boolean {
  return (header.attributes & CONTROL_BIT) !== 0
}

/** True where every record's time is `maxTimestamp`, the broker's clock at the append. */
export function isLogAppendTime(header: BatchHeader): boolean {
  return (header.attributes & LOG_APPEND_TIME_BIT) !== 0
}

/**
 * The time (ms) after which compaction may drop the batch's tombstones and markers (KIP-534). Null
 * if compaction has not set it yet.
 */
export function deleteHorizonOf(header: BatchHeader): number | null {
  return (header.attributes & DELETE_HORIZON_BIT) === 0 ? null : header.baseTimestamp
}

/** Whether any of these whole, checked batches is transactional. It allocates nothing. */
export function hasTransactionalBatch(batches: Buffer, start = 0, end = batches.length): boolean {
  for (let position = start; position < end;) {
    if ((batches.readInt16BE(position + AT.attributes) & TRANSACTIONAL_BIT) !== 0) return true
    position += BATCH_PREFIX_SIZE + batches.readInt32BE(position + AT.batchLength)
  }
  return false
}
