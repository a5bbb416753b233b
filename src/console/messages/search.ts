/**
 * Decides which records a scan sends to the page. A search must find what the page shows, and only
 * the page can decode by a schema. So such records go to it as candidates. Pure.
 */
import { isUtf8 } from 'node:buffer'
import type { Message, ScanQuery } from '../contract/index.ts'
import { SHOWN_BYTES_MAX, spellingsOf, unescapeJson } from '../contract/text.ts'
import type { ChunkRecord } from './chunk.ts'
import { messageOf, PREVIEW } from './message.ts'

export interface Search {
  readonly isEmpty: boolean
  /** Whether the record matches, or may match. */
  wants(record: ChunkRecord): boolean
  messageOf(partition: number, record: ChunkRecord): Message
}

/** The beginning of a key or value cannot be decoded, so a list gets more of those that have a schema. */
const DECODED_BYTES_MAX = 64_000

export function searchOf({ search, format = '', hasRegistry = false }: ScanQuery): Search {
  const hasOwnSchema = format === 'AVRO' || format === 'PROTOBUF'
  const needsSchema = (record: ChunkRecord): boolean =>
    (hasOwnSchema && record.value !== null) ||
    (hasRegistry && (isFramed(record, 'key') || (format === '' && isFramed(record, 'value'))))
  const shows = finderOf(search)
  const matches = ({ key, value, headers }: ChunkRecord): boolean =>
    search === '' ||
    shows(key) ||
    shows(value, format === 'hex') ||
    headers.some((it) => it.key.includes(search) || shows(it.value))
  return {
    isEmpty: search === '',
    wants: (record) => needsSchema(record) || matches(record),
    messageOf(partition, record) {
      if (!needsSchema(record)) return messageOf(partition, record, PREVIEW)
      const isCandidate = !matches(record)
      const size = Math.max(record.key?.length ?? 0, record.value?.length ?? 0)
      const fits = size <= (isCandidate ? SHOWN_BYTES_MAX : DECODED_BYTES_MAX)
      const message = messageOf(partition, record, fits ? { ...PREVIEW, bytes: size } : PREVIEW)
      return isCandidate ? { ...message, isCandidate } : message
    },
  }
}

/** Confluent's serializers name the schema after a zero byte, or in a header. */
function isFramed(record: ChunkRecord, part: 'key' | 'value'): boolean {
  const field = record[part]
  if (field === null) return false
  const hasId = field[0] === 0 && field.length >= 5 && field.readUInt32BE(1) !== 0
  return hasId || record.headers.some(({ key }) => key === `__${part}_schema_id`)
}

/** The result tells whether some bytes contain the text: as they are, as JSON, or as hex. */
function finderOf(search: string): (field: Buffer | null, isHex?: boolean) => boolean {
  const spellings = spellingsOf(search).map((text) => Buffer.from(text))
  const has = (bytes: Buffer): boolean => spellings.some((it) => bytes.includes(it))
  const hex = /^[\da-f]{2}( [\da-f]{2})*$/.test(search.trim())
    ? Buffer.from(search.replaceAll(' ', ''), 'hex')
    : null
  return (field, isHex = false) => {
    if (field === null) return false
    if (has(field)) return true
    if (hex !== null && field.includes(hex) && (isHex || field[0] === 0 || !isUtf8(field)))
      return true
    const isEscaped = field.includes('\\u') || field.includes('\\/')
    return isEscaped && has(Buffer.from(unescapeJson(field.toString())))
  }
}
