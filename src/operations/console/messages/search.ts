/**
 * Decides which records a scan sends to the page. A search must match the text that the page shows,
 * and only the page can decode by a schema. So records with a schema are sent to the page as
 * candidates, unless their other parts or the page's clues (`client/search/clues.ts`) exclude them.
 * Pure.
 */
import { frameOf, guessNumber, isNumberFormat, numberOf } from '#client/decoding'
import { clueTest, hasConditions, Matcher } from '#client/search'
import type { PathsSeen } from '#client/search'
import type { Message, ScanQuery } from '../contract/index.ts'
import { SHOWN_BYTES_MAX } from '../contract/text.ts'
import { sizeOf } from './chunk.ts'
import type { ChunkRecord } from './chunk.ts'
import { messageOf, PREVIEW, WHOLE } from './message.ts'

/** A record that matches, or that the page has to judge. */
export interface Finding {
  readonly record: ChunkRecord
  readonly isCandidate: boolean
  /** How much of the scan's limit it takes. So the limit also bounds the size of an answer. */
  readonly weight: number
}

export interface Search {
  readonly isEmpty: boolean
  readonly paths: PathsSeen
  /** `undecoded`: it may match, and the page could not tell either. */
  look(record: ChunkRecord): Finding | 'undecoded' | 'other'
  messageOf(partition: number, finding: Finding): Message
}

/** The beginning of a key or value cannot be decoded, so a list gets more of those that have a schema. */
const DECODED_BYTES_MAX = 64_000
/** More than the preview of a key and a value. */
const BYTES_PER_WEIGHT = 12_288

export function searchOf(query: ScanQuery): Search {
  const { format = '', hasRegistry = false } = query
  const filter = { ...query.filter, text: query.search }
  const matcher = new Matcher(filter, format === 'hex')
  const clueTests = new Map(
    Object.entries(query.clues ?? {}).map(([id, it]) => [id, clueTest(it, filter.ignoresCase)]),
  )

  /** The id of the schema that the page would decode by: empty for the user's own, null for none. */
  const schemaOf = (record: ChunkRecord, part: 'key' | 'value'): string | null => {
    if (record[part] === null) return null
    if (part === 'value' && format !== '') return ['AVRO', 'PROTOBUF'].includes(format) ? '' : null
    return hasRegistry && !record.decoded ? (frameOf(record, part)?.id.toString() ?? null) : null
  }
  const hasSchema = (record: ChunkRecord): boolean =>
    (schemaOf(record, 'value') ?? schemaOf(record, 'key')) !== null
  const shownBytesOf = (record: ChunkRecord): number =>
    longestOf(record) <= DECODED_BYTES_MAX && hasSchema(record) ? DECODED_BYTES_MAX : PREVIEW.bytes

  return {
    isEmpty: !hasConditions(filter),
    paths: matcher.paths,
    look(record) {
      const schemas = { key: schemaOf(record, 'key'), value: schemaOf(record, 'value') }
      const mayMatch = schemas.value === null ? undefined : clueTests.get(schemas.value)
      if (record.value !== null && mayMatch?.(record.value) === false) return 'other'
      let needsSchema = false
      const verdict = matcher.judge(record, (_, part) => {
        needsSchema ||= schemas[part] !== null
        if (schemas[part] !== null) return 'undecoded'
        const bytes = record[part]
        const isAutomatic = part === 'key' || format === ''
        if (bytes === null) return null
        if (!isAutomatic) return isNumberFormat(format) ? numberOf(format, bytes) : null
        if (record.decoded) return record.decoded[part] ?? null
        // Without a registry nobody can tell what a frame holds.
        return guessNumber(bytes) ?? (frameOf(record, part) && 'undecoded')
      })
      if (verdict === false) return 'other'
      if (needsSchema && sizeOf(record) <= SHOWN_BYTES_MAX) {
        const weight = sizeOf(record) / BYTES_PER_WEIGHT
        return { record, isCandidate: true, weight: weight < 1 ? weight : Math.ceil(weight) }
      }
      if (verdict === null) return 'undecoded'
      const limit = shownBytesOf(record)
      const bytes =
        Math.min(record.key?.length ?? 0, limit) + Math.min(record.value?.length ?? 0, limit)
      return { record, isCandidate: false, weight: 1 + Math.floor(bytes / BYTES_PER_WEIGHT) }
    },
    messageOf(partition, { record, isCandidate }) {
      if (!isCandidate)
        return messageOf(partition, record, { ...PREVIEW, bytes: shownBytesOf(record) })
      return Object.assign(messageOf(partition, record, WHOLE), { isCandidate })
    },
  }
}

function longestOf({ key, value }: ChunkRecord): number {
  return Math.max(key?.length ?? 0, value?.length ?? 0)
}
