/** Encodes records into a batch. */
import { assert, setInt64, varint } from '#foundation/base'
import {
  AT,
  BATCH_HEADER_SIZE,
  BATCH_PREFIX_SIZE,
  CONTROL_BIT,
  LOG_APPEND_TIME_BIT,
  MAGIC,
  TRANSACTIONAL_BIT,
} from '../batch/header.ts'
import type { BatchHeader } from '../batch/header.ts'
import { sealBatch } from '../batch/stamp.ts'
import { idOfCodec } from '../compression/codec.ts'
import type { Codec } from '../compression/codec.ts'
import { compress } from '../compression/compress.ts'

/** A key-value header of one record. Headers keep their order, and keys may repeat. */
export interface RecordHeader {
  readonly key: string
  readonly value: Buffer | null
}

export interface RecordDraft {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers?: readonly RecordHeader[]
  /** Default: `timestampMs` of the batch options. */
  readonly timestampMs?: number
  /**
   * Default: the record's index. Explicit deltas must ascend, and may have gaps as after
   * compaction.
   */
  readonly offsetDelta?: number
}

export interface BatchOptions {
  /** Default 0, as producers send it. */
  readonly baseOffset?: number
  /** Default -1: unknown. */
  readonly leaderEpoch?: number
  /** The timestamp for records without their own. Default -1: no timestamp. */
  readonly timestampMs?: number
  /** If set, the batch gets the timestamp type LogAppendTime and this time. */
  readonly logAppendTimeMs?: number
  /** Default: uncompressed. */
  readonly codec?: Codec
  /** Applies to gzip and zstd only. */
  readonly compressionLevel?: number
  /** Default -1: not idempotent. */
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly baseSequence?: number
  readonly transactional?: boolean
  readonly control?: boolean
  /** Default: the last record's offset delta. A compacted batch keeps its original value. */
  readonly lastOffsetDelta?: number
}

/** The fields of a header that follow from the records. */
export type BatchContent = Pick<
  BatchHeader,
  'recordCount' | 'lastOffsetDelta' | 'baseTimestamp' | 'maxTimestamp'
>

const NO_HEADERS: readonly RecordHeader[] = []
const SHORT_KEY_LENGTH_MAX = 32
/** Each header is put together here and then copied, because a DataView writes a field at once. */
const HEADER_BYTES = new Uint8Array(BATCH_HEADER_SIZE)
const HEADER = new DataView(HEADER_BYTES.buffer)

/**
 * Builds a complete batch, including its CRC.
 *
 * @throws RecordsError `CODEC_UNAVAILABLE`
 */
export function buildBatch(records: readonly RecordDraft[], options: BatchOptions = {}): Buffer {
  const timestampMs = options.timestampMs ?? -1
  const baseTimestamp = records[0]?.timestampMs ?? timestampMs
  const codec = options.codec ?? 'uncompressed'
  let batch = encodeRecords(records, baseTimestamp, timestampMs)
  // A batch that compaction has emptied is its header alone, whatever its codec.
  if (codec !== 'uncompressed' && records.length > 0) {
    const body = compress(codec, batch.subarray(BATCH_HEADER_SIZE), options.compressionLevel)
    batch = Buffer.allocUnsafe(BATCH_HEADER_SIZE + body.length)
    body.copy(batch, BATCH_HEADER_SIZE)
  }
  const maxTimestamp = options.logAppendTimeMs ?? maxTimestampOf(records, timestampMs)
  const lastOffsetDelta = options.lastOffsetDelta ?? lastDeltaOf(records)
  const recordCount = records.length
  writeHeader(batch, { recordCount, lastOffsetDelta, baseTimestamp, maxTimestamp }, options)
  return batch
}

/** Writes the header and the CRC into a batch that has its records. */
export function writeHeader(batch: Buffer, content: BatchContent, options: BatchOptions): void {
  setInt64(HEADER, AT.baseOffset, options.baseOffset ?? 0)
  HEADER.setInt32(AT.batchLength, batch.length - BATCH_PREFIX_SIZE)
  HEADER.setInt32(AT.leaderEpoch, options.leaderEpoch ?? -1)
  HEADER.setInt8(AT.magic, MAGIC)
  HEADER.setInt16(AT.attributes, attributesOf(options))
  HEADER.setInt32(AT.lastOffsetDelta, content.lastOffsetDelta)
  setInt64(HEADER, AT.baseTimestamp, content.baseTimestamp)
  setInt64(HEADER, AT.maxTimestamp, content.maxTimestamp)
  setInt64(HEADER, AT.producerId, options.producerId ?? -1)
  HEADER.setInt16(AT.producerEpoch, options.producerEpoch ?? -1)
  HEADER.setInt32(AT.baseSequence, options.baseSequence ?? -1)
  HEADER.setInt32(AT.recordCount, content.recordCount)
  batch.set(HEADER_BYTES)
  sealBatch(batch)
}

function attributesOf(options: BatchOptions): number {
  return (
    idOfCodec(options.codec ?? 'uncompressed') |
    (options.logAppendTimeMs === undefined ? 0 : LOG_APPEND_TIME_BIT) |
    (options.transactional === true ? TRANSACTIONAL_BIT : 0) |
    (options.control === true ? CONTROL_BIT : 0)
  )
}

/** The offset delta of the last record. An empty batch gets 0, so it still takes one offset. */
function lastDeltaOf(records: readonly RecordDraft[]): number {
  const last = records.length - 1
  return records[last]?.offsetDelta ?? Math.max(last, 0)
}

function maxTimestampOf(records: readonly RecordDraft[], timestampMs: number): number {
  let newest = -1
  for (const record of records) newest = Math.max(newest, record.timestampMs ?? timestampMs)
  return newest
}

/** Encodes the records into a new buffer, leaving room for the batch header at the start. */
function encodeRecords(
  records: readonly RecordDraft[],
  baseTimestamp: number,
  timestampMs: number,
): Buffer {
  let size = BATCH_HEADER_SIZE
  for (let index = 0; index < records.length; index++) {
    const record = records[index] as RecordDraft
    const length = bodySizeOf(record, index, (record.timestampMs ?? timestampMs) - baseTimestamp)
    size += varint.varintSize(length) + length
  }
  const bytes = Buffer.allocUnsafe(size)
  let position = BATCH_HEADER_SIZE
  for (let index = 0; index < records.length; index++) {
    const record = records[index] as RecordDraft
    const delta = (record.timestampMs ?? timestampMs) - baseTimestamp
    position = varint.writeVarint(bytes, bodySizeOf(record, index, delta), position)
    bytes[position] = 0 // attributes
    position = writeRecord(bytes, position + 1, record, index, delta)
  }
  assert(position === size, 'the records fill their batch exactly')
  return bytes
}

/** Writes the fields after a record's length and attributes. Returns the position after them. */
export function writeRecord(
  bytes: Buffer,
  position: number,
  record: RecordDraft,
  index: number,
  timestampDelta: number,
): number {
  position = varint.writeVarint(bytes, timestampDelta, position)
  position = varint.writeVarint(bytes, record.offsetDelta ?? index, position)
  position = writeBytes(bytes, record.key, position)
  position = writeBytes(bytes, record.value, position)
  return writeHeaders(bytes, record.headers ?? NO_HEADERS, position)
}

/** The size of a record without its length field. */
export function bodySizeOf(record: RecordDraft, index: number, timestampDelta: number): number {
  let size = 1 + varint.varintSize(timestampDelta) + varint.varintSize(record.offsetDelta ?? index)
  size += sizeOf(record.key) + sizeOf(record.value)
  const headers = record.headers ?? NO_HEADERS
  size += varint.varintSize(headers.length)
  for (const { key, value } of headers) {
    const keySize = isShortAscii(key) ? key.length : Buffer.byteLength(key)
    size += varint.varintSize(keySize) + keySize + sizeOf(value)
  }
  return size
}

function sizeOf(bytes: Buffer | null): number {
  return bytes === null ? 1 : varint.varintSize(bytes.length) + bytes.length
}

function writeBytes(target: Buffer, bytes: Buffer | null, position: number): number {
  if (bytes === null) return varint.writeVarint(target, -1, position)
  position = varint.writeVarint(target, bytes.length, position)
  target.set(bytes, position)
  return position + bytes.length
}

/** For such a key, a loop is cheaper than a call of Node's native code. */
function isShortAscii(key: string): boolean {
  if (key.length > SHORT_KEY_LENGTH_MAX) return false
  for (let index = 0; index < key.length; index++) if (key.charCodeAt(index) > 0x7f) return false
  return true
}

function writeKey(target: Buffer, key: string, position: number): number {
  if (!isShortAscii(key)) {
    position = varint.writeVarint(target, Buffer.byteLength(key), position)
    return position + target.write(key, position)
  }
  position = varint.writeVarint(target, key.length, position)
  for (let index = 0; index < key.length; index++) target[position++] = key.charCodeAt(index)
  return position
}

function writeHeaders(target: Buffer, headers: readonly RecordHeader[], position: number): number {
  position = varint.writeVarint(target, headers.length, position)
  for (const { key, value } of headers) {
    position = writeKey(target, key, position)
    position = writeBytes(target, value, position)
  }
  return position
}
