/** Decodes the records of a batch into objects. */
import { varint } from '#foundation/base'
import { BATCH_HEADER_SIZE, codecOf, isLogAppendTime, readBatchHeader } from '../batch/header.ts'
import type { BatchHeader } from '../batch/header.ts'
import { decompress } from '../compression/compress.ts'
import { RecordsError } from '../error.ts'
import { READ_LIMIT_BYTES } from '../limits.ts'
import type { RecordHeader } from './build.ts'
import { RECORD_SIZE_MIN, RecordCursor } from './record-cursor.ts'

/** One record; `key`, `value` and header values are views on the batch or on its decompressed bytes. */
export interface RecordView {
  readonly offset: number
  /** -1 if the record has no timestamp. */
  readonly timestampMs: number
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly RecordHeader[]
}

const NO_HEADERS: readonly RecordHeader[] = []
const ALL_OFFSETS = { first: -Infinity, end: Infinity }

/**
 * Decodes the records of the batch at `header.position` in `buffer`. Use `verifyBatch` first to
 * check the CRC.
 *
 * @param limitBytes maximum size of the decompressed records
 * @param wanted the offsets to decode. The other records are checked, but cost no objects.
 * @throws RecordsError
 */
export function readRecords(
  buffer: Buffer,
  header: BatchHeader = readBatchHeader(buffer, 0),
  limitBytes: number = READ_LIMIT_BYTES,
  wanted = ALL_OFFSETS,
): RecordView[] {
  const bytes = recordBytesOf(buffer, header, limitBytes)
  const { recordCount, baseOffset } = header
  const appendTime = isLogAppendTime(header) ? header.maxTimestamp : null
  const records: RecordView[] = []
  const cursor = new RecordCursor(bytes)
  for (let index = 0; index < recordCount; index++) {
    if (!cursor.next()) throw damaged(header, `in record ${index} ${cursor.problem}`)
    const offset = baseOffset + cursor.offsetDelta
    if (offset < wanted.first || offset >= wanted.end) continue
    records.push({
      offset,
      timestampMs: appendTime ?? header.baseTimestamp + cursor.timestampDelta,
      key: viewOf(bytes, cursor.keyStart, cursor.keyLength),
      value: viewOf(bytes, cursor.valueStart, cursor.valueLength),
      headers: readHeaders(bytes, cursor),
    })
  }
  if (cursor.remaining > 0) {
    throw damaged(header, `${cursor.remaining} bytes are left over behind the last record`)
  }
  return records
}

/**
 * Finds the first record with at least this timestamp and this offset, or returns null. It creates
 * no objects for the records that it skips.
 *
 * @throws RecordsError
 */
export function findRecord(
  buffer: Buffer,
  header: BatchHeader,
  timestampMin: number,
  offsetMin: number,
): { readonly offset: number; readonly timestampMs: number } | null {
  const bytes = recordBytesOf(buffer, header, READ_LIMIT_BYTES)
  const appendTime = isLogAppendTime(header) ? header.maxTimestamp : null
  const cursor = new RecordCursor(bytes)
  for (let index = 0; index < header.recordCount; index++) {
    if (!cursor.next()) throw damaged(header, `in record ${index} ${cursor.problem}`)
    const offset = header.baseOffset + cursor.offsetDelta
    const timestampMs = appendTime ?? header.baseTimestamp + cursor.timestampDelta
    if (timestampMs >= timestampMin && offset >= offsetMin) return { offset, timestampMs }
  }
  return null
}

/** Returns the uncompressed records, after checking that `recordCount` records can fit in them. */
export function recordBytesOf(buffer: Buffer, header: BatchHeader, limitBytes: number): Buffer {
  const bytes = uncompressedRecords(buffer, header, limitBytes)
  const { recordCount } = header
  if (recordCount < 0 || recordCount * RECORD_SIZE_MIN > bytes.length) {
    throw damaged(header, `${bytes.length} bytes cannot hold ${recordCount} records`)
  }
  return bytes
}

function uncompressedRecords(buffer: Buffer, header: BatchHeader, limitBytes: number): Buffer {
  const end = header.position + header.sizeBytes
  if (header.sizeBytes < BATCH_HEADER_SIZE || end > buffer.length) {
    throw damaged(header, `it claims ${header.sizeBytes} bytes up to ${end} of ${buffer.length}`)
  }
  const body = buffer.subarray(header.position + BATCH_HEADER_SIZE, end)
  if (header.recordCount === 0) return body
  const codec = codecOf(header)
  if (codec === null) {
    const id = header.attributes & 0x07
    throw new RecordsError('CODEC_UNAVAILABLE', `Cannot decompress: the codec ${id} is unknown`)
  }
  return decompress(codec, body, limitBytes)
}

function viewOf(bytes: Buffer, start: number, length: number): Buffer | null {
  return length < 0 ? null : bytes.subarray(start, start + length)
}

/** Decodes the headers of the current record. The cursor has already checked their lengths. */
export function readHeaders(bytes: Buffer, cursor: RecordCursor): readonly RecordHeader[] {
  if (cursor.headerCount === 0) return NO_HEADERS
  const headers: RecordHeader[] = []
  let position = cursor.headersStart
  for (let i = 0; i < cursor.headerCount; i++) {
    const keyLength = varint.readVarint32(bytes, position, cursor.end)
    const keyEnd = varint.next + keyLength
    const key = bytes.toString('utf8', varint.next, keyEnd)
    const valueLength = varint.readVarint32(bytes, keyEnd, cursor.end)
    const value = viewOf(bytes, varint.next, valueLength)
    position = varint.next + Math.max(valueLength, 0)
    headers.push({ key, value })
  }
  return headers
}

export function damaged(header: BatchHeader, what: string): RecordsError {
  return new RecordsError(
    'RECORDS_DAMAGED',
    `Cannot read the batch at offset ${header.baseOffset}: ${what}`,
  )
}
