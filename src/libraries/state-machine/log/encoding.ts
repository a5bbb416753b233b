/**
 * Encodes the records that an application appends to the embedded log as one Kafka record batch.
 */
import { buildBatch, RecordsError } from '#kafka/records'
import type { Codec, RecordDraft } from '#kafka/records'
import { LogError } from '#storage/log'
import { checkOptions } from '../check-options.ts'

/** The global `Buffer` is a getter, which each commit would otherwise call. */
const NodeBuffer = Buffer

/** Bytes of a record: text is stored as UTF-8. */
export type Bytes = Uint8Array | string

/** A record with an optional key, headers and timestamp. */
export interface RecordParts {
  readonly key?: Bytes | null
  readonly value: Bytes | null
  readonly headers?: readonly { readonly key: string; readonly value: Bytes | null }[]
  /** Default: now. */
  readonly timestampMs?: number
}

/** `offset` is ignored, so that a record which was read can be appended to another log. */
const RECORD_FIELDS = { key: true, value: true, headers: true, timestampMs: true, offset: true }

/** A plain value, or a record with key, headers or timestamp. */
export type RecordInput = Bytes | RecordParts

export interface EncodeOptions {
  readonly nowMs: number
  readonly codec: Codec
  readonly bytesMax: number
}

/** Builds one batch with base offset 0. Throws LogError INVALID, TOO_LARGE. */
export function encodeRecords(records: readonly RecordInput[], options: EncodeOptions): Buffer {
  return encodeDrafts(toRecordDrafts(records), options)
}

/** Validates the records of one append. Copies no bytes. Throws LogError INVALID. */
export function toRecordDrafts(records: readonly RecordInput[]): RecordDraft[] {
  checkArray(records, 'the records')
  if (records.length === 0) throw new LogError('INVALID', 'Cannot append: no record was given')
  return records.length === 1
    ? [toRecordDraft(records[0] as RecordInput)]
    : records.map(toRecordDraft)
}

/** Like {@link encodeRecords}, for records that are validated. */
export function encodeDrafts(records: readonly RecordDraft[], options: EncodeOptions): Buffer {
  const { nowMs, codec, bytesMax } = options
  const buffer = buildOrThrow(() => buildBatch(records, { timestampMs: nowMs, codec }))
  if (buffer.length > bytesMax) {
    const message = `Cannot append ${buffer.length} bytes at once: batchBytesMax allows ${bytesMax}. Open the log with a higher value, also of segmentBytes, which limits it`
    throw new LogError('TOO_LARGE', message)
  }
  return buffer
}

/** Throws LogError INVALID if `build` lacks its codec. */
export function buildOrThrow(build: () => Buffer): Buffer {
  try {
    return build()
  } catch (error) {
    if (error instanceof RecordsError) throw new LogError('INVALID', error.message, error)
    throw error
  }
}

function toRecordDraft(record: RecordInput): RecordDraft {
  if (record instanceof NodeBuffer) return { key: null, value: record }
  if (typeof record === 'string' || record instanceof Uint8Array) {
    return { key: null, value: toBuffer(record, 'a record') }
  }
  if (typeof record !== 'object' || record === null) throw notBytesError(record, 'a record')
  const { key = null, value, headers, timestampMs } = record
  if (headers !== undefined) checkArray(headers, 'the headers')
  const draft: { -readonly [Key in keyof RecordDraft]: RecordDraft[Key] } = {
    key: key === null ? null : toBuffer(key, 'a key'),
    value: value === null ? null : toBuffer(value, 'a value'),
  }
  checkOptions('append this record', record, RECORD_FIELDS)
  if (headers !== undefined) draft.headers = headers.map(toRecordHeader)
  if (timestampMs !== undefined) draft.timestampMs = validateTimestamp(timestampMs)
  return draft
}

function toRecordHeader(header: NonNullable<RecordParts['headers']>[number]): {
  key: string
  value: Buffer | null
} {
  if (typeof header?.key !== 'string') {
    throw new LogError('INVALID', 'Cannot append: a header needs a key that is a string')
  }
  const { key, value } = header
  return { key, value: value === null ? null : toBuffer(value, 'a header') }
}

function toBuffer(bytes: Bytes, description: string): Buffer {
  if (typeof bytes === 'string') return Buffer.from(bytes)
  if (Buffer.isBuffer(bytes)) return bytes
  if (bytes instanceof Uint8Array) {
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  }
  throw notBytesError(bytes, description)
}

function checkArray(actual: unknown, description: string): void {
  if (Array.isArray(actual)) return
  throw new LogError('INVALID', `Cannot append: ${description} are ${typeof actual}, need an array`)
}

function validateTimestamp(timestampMs: number): number {
  if (Number.isSafeInteger(timestampMs) && timestampMs >= 0) return timestampMs
  const message = `Cannot append: timestampMs is ${String(timestampMs)}, need whole milliseconds since 1970`
  throw new LogError('INVALID', message)
}

function notBytesError(actual: unknown, description: string): LogError {
  const message = `Cannot append: ${description} is ${typeof actual}, need a string or a Uint8Array`
  return new LogError('INVALID', message)
}
