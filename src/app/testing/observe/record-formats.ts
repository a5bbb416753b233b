/** Converts between the records that a test writes or expects, and bytes. */
import { isUint8Array } from 'node:util/types'
import type { ConsumedRecord, ProducedRecord } from '#client'
import type { SeedRecord, TopicRecord, ValueFormat } from '../api/observing.ts'
import { anything, checkFields, integer, invalid, object } from '../arguments.ts'

const RECORD_RULES = {
  key: anything,
  value: anything,
  headers: object,
  partition: integer(0),
  timestampMs: integer(0),
}

export function encodeRecord(given: string | Uint8Array | SeedRecord): ProducedRecord {
  const record: SeedRecord =
    typeof given === 'string' || isUint8Array(given) ? { value: given } : given
  checkFields('a record to seed', record, RECORD_RULES)
  const headers = Object.entries(record.headers ?? {})
  return {
    ...record,
    key: toBytes('key', record.key ?? null),
    value: toBytes('value', record.value),
    headers: headers.map(([key, value]) => ({ key, value: toBytes(`header '${key}'`, value) })),
  }
}

function toBytes(what: string, content: unknown): Buffer | null {
  if (content === null) return null
  if (typeof content === 'string' || isUint8Array(content)) return Buffer.from(content)
  try {
    return Buffer.from(JSON.stringify(content))
  } catch {
    throw invalid(`the ${what} of a record`, content, 'a string, bytes, null or a JSON value')
  }
}

export function decodeRecord<As extends ValueFormat>(
  { offset, timestampMs, key, value, headers }: ConsumedRecord,
  partition: number,
  format: As | undefined,
): TopicRecord<As> {
  const plain = (bytes: Buffer | null): unknown =>
    format === 'buffer' ? bytes : (bytes?.toString() ?? null)
  const json = (text: string): unknown => {
    try {
      return JSON.parse(text)
    } catch {
      throw invalid(`the value at offset ${offset} of partition ${partition}`, text, 'JSON')
    }
  }
  return {
    partition,
    offset,
    timestampMs,
    key: plain(key),
    value: format === 'json' && value !== null ? json(value.toString()) : plain(value),
    headers: Object.fromEntries(headers.map((header) => [header.key, plain(header.value)])),
  } as TopicRecord<As>
}
