/** Reads records from stdin or files, according to the options of `produce`. */
import { isUtf8 } from 'node:buffer'
import { createReadStream } from 'node:fs'
import { addAbortSignal } from 'node:stream'
import type { Readable } from 'node:stream'
import { decodeText, InputError, toUtf8 } from '#foundation/base/text-files'
import type { RecordHeader } from '#kafka/records'
import type { ProducedRecord } from '#client'
import { parseJson, recordFromJson } from '../text/json-lines.ts'
import { recordOfRow } from '../text/json-row.ts'
import type { JsonItem } from '../text/json-row.ts'
import type { TimeUnit } from '../text/time.ts'
import { encodeRecord, fieldsToEncode } from './encode.ts'
import type { Encoders } from './encode.ts'
import { withoutJsonDocument } from './json-document-check.ts'
import { JsonReader } from './json-reader.ts'
import type { InputPosition } from './json-reader.ts'
import { KeyCheck, missingDelimiterError } from './key-check.ts'
import { linesOf, splitAt } from './split.ts'

export interface InputOptions {
  /** `json`: records as objects; `rows`: objects that are the values of records; `csv`: rows of a table. */
  readonly form: 'text' | 'json' | 'rows' | 'csv'
  /** For Kafka's script: every line is a record, and none is refused. */
  readonly isLiteral: boolean
  /** Separates records. If null, records are lines of text or JSON objects in any layout. */
  readonly delimiter: Buffer | null
  /** Every file is one record. */
  readonly isWhole: boolean
  /** Separates the key from the value in a text record. If null, all of it is the value. */
  readonly keyDelimiter: Buffer | null
  /** An empty key or value is null. */
  readonly emptyIsNull: boolean
  /** The key for records that have none. */
  readonly key: Buffer | null
  /** Added to each record's own headers. */
  readonly headers: readonly RecordHeader[]
  readonly partition: number | null
  readonly timestampMs: number | null
  /** Sends each JSON record to the partition that it names. */
  readonly keepsPartition: boolean
  /** The field of a row whose value becomes the key. */
  readonly keyField: string | null
  /** The unit of timestamps in JSON records; for null see {@link momentOf}. */
  readonly timeUnit: TimeUnit | null
  readonly encoders: Encoders
  /** Called for input that is accepted but may not be what the user meant. */
  readonly warn: (message: string) => void
}

/**
 * Reads the records of `files` in order, or of stdin if there are none. Yields them in groups, as
 * they arrive.
 *
 * @param signal ends the input as if it had reached its end
 * @throws InputError with the location of the bad record
 */
export async function* readInput(
  files: readonly string[],
  options: InputOptions,
  signal: AbortSignal,
): AsyncGenerator<ProducedRecord[]> {
  if (files.length === 0) return yield* readStream('stdin', process.stdin, options, signal)
  for (const file of files) {
    yield* readStream(file, createReadStream(file, { highWaterMark: 256 * 1024 }), options, signal)
  }
}

async function* readStream(
  name: string,
  stream: Readable,
  options: InputOptions,
  signal: AbortSignal,
): AsyncGenerator<ProducedRecord[]> {
  const place: InputPosition = { number: 0 }
  const unit = options.isWhole || options.delimiter !== null ? 'record' : 'line'
  try {
    const chunks = addAbortSignal(signal, stream) as AsyncIterable<Buffer>
    for await (const addTo of arrivals(chunks, options, place)) {
      const records: ProducedRecord[] = []
      try {
        addTo(records)
      } finally {
        // After an error, still deliver the records before the bad one.
        yield records
      }
      if (signal.aborted) return
    }
  } catch (error) {
    if (signal.aborted) return
    const isBad = error instanceof InputError && place.number > 0
    const where = isBad ? `${unit} ${place.number} of ${name}` : name
    throw new InputError(`Cannot read ${where}: ${(error as Error).message}`)
  }
}

/** Appends one group of records to the list. Throws InputError at the first bad record. */
type Arrival = (records: ProducedRecord[]) => void

async function* arrivals(
  chunks: AsyncIterable<Buffer>,
  options: InputOptions,
  place: InputPosition,
): AsyncGenerator<Arrival> {
  const { delimiter, isWhole, form } = options
  if (form === 'csv') return yield* csvArrivals(chunks, options, place)
  if (form !== 'text' && !isWhole && delimiter === null)
    return yield* jsonArrivals(chunks, options, place)
  const keys = keyCheckOf(options)
  for await (const pieces of piecesOf(chunks, options, keys)) {
    yield (records) => {
      for (const piece of pieces) {
        place.number += 1
        const record = toRecord(piece, options, keys)
        if (record !== null) records.push(record)
      }
    }
  }
}

/** Only for lines of text. A delimiter with a control character, other than a tab, is for any bytes. */
function keyCheckOf(options: InputOptions): KeyCheck | null {
  const { keyDelimiter, delimiter, isWhole, isLiteral, encoders } = options
  if (keyDelimiter === null || delimiter !== null || isWhole || isLiteral) return null
  const isText = isUtf8(keyDelimiter) && keyDelimiter.every((byte) => byte >= 0x20 || byte === 0x09)
  return isText ? new KeyCheck(keyDelimiter, encoders.key !== null) : null
}

/** Each record repeats the header's names, so a small chunk of CSV can give gigabytes of records. */
const CSV_GROUP_BYTES = 256 * 1024

async function* csvArrivals(
  chunks: AsyncIterable<Buffer>,
  options: InputOptions,
  place: InputPosition,
): AsyncGenerator<Arrival> {
  const { keyField, encoders, emptyIsNull } = options
  const { CsvReader } = await import('./csv-reader.ts')
  const reader = new CsvReader(place, { keyField, typeOfField: encoders.value?.typeOfField })
  function* arrivalsOf(chunk: Buffer | null): Generator<Arrival> {
    const rows = reader.read(chunk)
    let isDone = false
    const addGroup: Arrival = (records) => {
      for (let groupBytes = 0; groupBytes < CSV_GROUP_BYTES;) {
        const { done, value: row } = rows.next()
        isDone = done === true
        if (done) return
        if (row.key === '' && !emptyIsNull && options.key === null)
          throw new InputError(
            `its key, the column '${keyField}', is empty. Allow that with --null or --key`,
          )
        const [key, value] = [row.key ? Buffer.from(row.key) : null, Buffer.from(row.json)]
        records.push(finish({ key, value, headers: [] }, options))
        groupBytes += value.length
      }
    }
    // oxlint-disable-next-line no-unmodified-loop-condition -- the caller runs addGroup in between
    while (!isDone) yield addGroup
  }
  for await (const chunk of toUtf8(chunks)) yield* arrivalsOf(chunk)
  yield* arrivalsOf(null)
}

async function* jsonArrivals(
  chunks: AsyncIterable<Buffer>,
  options: InputOptions,
  place: InputPosition,
): AsyncGenerator<Arrival> {
  const reader = new JsonReader(place)
  for await (const chunk of toUtf8(chunks)) {
    yield (records) => {
      for (const item of reader.read(chunk)) records.push(recordOfItem(item, options))
    }
  }
  reader.end()
}

/** Whole files and records with a custom delimiter keep every byte. Lines are decoded as text. */
function piecesOf(
  chunks: AsyncIterable<Buffer>,
  options: InputOptions,
  keys: KeyCheck | null,
): AsyncGenerator<Buffer[]> {
  const { isWhole, delimiter, warn, isLiteral } = options
  if (isWhole) return wholeOf(chunks)
  if (delimiter !== null) return splitAt(chunks, delimiter)
  const text = toUtf8(chunks, options.keyDelimiter?.includes(0))
  const lines = linesOf(keys?.watch(text) ?? text, warn, isLiteral)
  return isLiteral ? lines : withoutJsonDocument(lines)
}

async function* wholeOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer[]> {
  yield [Buffer.concat(await Array.fromAsync(chunks))]
}

/** No schema or number can encode a blank value, so there a blank line is only layout. */
function skipsBlanks({ encoders, emptyIsNull, isWhole }: InputOptions): boolean {
  return encoders.value !== null && !emptyIsNull && !isWhole
}

function isSkipped(piece: Buffer, options: InputOptions): boolean {
  return skipsBlanks(options) && piece.every((byte) => byte <= 0x20)
}

/** Returns null for a blank piece of input that is JSON or gets encoded. Throws InputError. */
export function toRecord(
  piece: Buffer,
  options: InputOptions,
  keys: KeyCheck | null = null,
): ProducedRecord | null {
  if (options.form !== 'text') {
    const text = decodeText(piece)
    if (text.trim() === '') return null
    return recordOfItem({ bytes: piece, text, value: parseJson(text) }, options)
  }
  if (isSkipped(piece, options)) return null
  const { keyDelimiter, emptyIsNull } = options
  const at = keyDelimiter === null ? -1 : piece.indexOf(keyDelimiter)
  keys?.check(piece, at)
  if (at < 0 && keyDelimiter !== null && options.key === null && !options.isLiteral)
    throw missingDelimiterError(piece, keyDelimiter)
  const key = at < 0 ? null : piece.subarray(0, at)
  const value = at < 0 ? piece : piece.subarray(at + (keyDelimiter?.length ?? 0))
  const record = {
    key: emptyIsNull && key?.length === 0 ? null : key,
    value: emptyIsNull && value.length === 0 ? null : value,
    headers: [],
  }
  return finish(record, options)
}

function recordOfItem(item: JsonItem, options: InputOptions): ProducedRecord {
  const record =
    options.form === 'rows'
      ? recordOfRow(item, options.keyField)
      : recordFromJson(fieldsToEncode(item, options.encoders), options.timeUnit)
  return finish(record, options)
}

/** Adds what the options say about every record, and encodes it. */
function finish(record: ProducedRecord, options: InputOptions): ProducedRecord {
  const timestampMs = options.timestampMs ?? record.timestampMs
  const partition = options.partition ?? (options.keepsPartition ? record.partition : undefined)
  const complete = {
    key: record.key ?? options.key,
    value: record.value,
    headers:
      options.headers.length === 0 ? record.headers : [...record.headers, ...options.headers],
    ...(timestampMs !== undefined && { timestampMs }),
    ...(partition !== undefined && { partition }),
  }
  return encodeRecord(complete, options.encoders)
}
