/**
 * Decodes the keys and values of fetched records. Automatic detection tries the schema registry's
 * wire format first, and then a number.
 */
import { compactJson, toHex } from './bytes.ts'
import { frameOf, partOf } from './frame.ts'
import type { Frame } from './frame.ts'
import type { LineRecord } from './json-line.ts'
import { guessNumber, showNumber } from './numbers.ts'
import type { NumberFormat } from './numbers.ts'
import { OutputLimit } from './output-limit.ts'
import { SCHEMA_NAMES } from './schema.ts'
import type { Codec, DecodedParts, Part, Schema, SchemaId, Shown } from './schema.ts'

/** A schema that is ready for use. */
export interface Compiled {
  readonly type: Schema['type']
  readonly codec: Codec
}

/** How to read a key or value. A schema is the user's own, for framed and for plain data. */
export type Reading = 'auto' | 'raw' | 'hex' | NumberFormat | Compiled

/** Decodes both parts together. Null for a record of an unknown kind. Throws for a damaged one. */
export type TopicDecoder = (record: LineRecord) => DecodedParts | null

export interface DecoderOptions {
  readonly key: Reading
  readonly value: Reading
  /** Fetches and compiles the schema that a frame names. */
  readonly schemaById: (id: SchemaId) => Promise<Compiled>
  /** The decoder of a topic that has its own formats, or null. */
  readonly decoderOf: (topic: string) => Promise<TopicDecoder | null>
  readonly nowMs: () => number
  /** Called for each key or value that stays as it is, because it does not fit its format. */
  readonly onProblem: (problem: Problem) => void
}

export interface Problem {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly part: Part | 'record'
  readonly reason: string
}

export type DecodedRecord<R> = R & Pick<LineRecord, 'decoded'>

type Lookup = Compiled | { readonly error: unknown; readonly retryMs: number }

/** A registry that is down must not cost a timeout for each batch. */
const RETRY_MS = 30_000
/** Binary data that only looks framed can name any number of ids. */
const SCHEMAS_MAX = 10_000
/** The records of one call are in memory together, so they share a limit beside that of each value. */
const BATCH_CHARS = 128 * 1024 * 1024

export class RecordDecoder {
  readonly #options: DecoderOptions
  readonly #schemas = new Map<SchemaId, Lookup>()

  constructor(options: DecoderOptions) {
    this.#options = options
  }

  /** Returns the records in order, each with its stored bytes and what they mean. Never rejects for a record. */
  async decode<R extends LineRecord>(
    { topic, partition }: Pick<Problem, 'topic' | 'partition'>,
    records: readonly R[],
  ): Promise<Array<DecodedRecord<R>>> {
    const { key, value, decoderOf, onProblem } = this.#options
    const ofTopic = key === 'auto' && value === 'auto' ? await decoderOf(topic) : null
    const attempt = <T>({ offset }: R, part: Problem['part'], show: () => T | null) => {
      try {
        return show() ?? undefined
      } catch (error) {
        onProblem({ topic, partition, offset, part, reason: (error as Error).message })
        return undefined
      }
    }
    const sizeBytes = records.reduce(
      (sum, it) => sum + (it.key?.length ?? 0) + (it.value?.length ?? 0),
      0,
    )
    const limit = new OutputLimit(sizeBytes, BATCH_CHARS)
    const result: Array<DecodedRecord<R>> = []
    for (const record of records) {
      const loading = ofTopic === null ? this.#loadFor(record) : null
      if (loading !== null) await loading
      const decoded = ofTopic
        ? attempt(record, 'record', () => ofTopic(record))
        : {
            key: attempt(record, 'key', () => this.#showWithin(record, 'key', limit)),
            value: attempt(record, 'value', () => this.#showWithin(record, 'value', limit)),
          }
      result.push(decoded?.key || decoded?.value ? { ...record, decoded } : record)
    }
    if (this.#schemas.size > SCHEMAS_MAX) this.#schemas.clear()
    return result
  }

  /**
   * For a search, which needs only some parts of some records. Loads their schemas, and returns a
   * function that decodes one part. That gives null for a part that is shown as it is stored.
   */
  async onDemand(
    { topic, partition }: Pick<Problem, 'topic' | 'partition'>,
    records: readonly LineRecord[],
  ): Promise<(record: LineRecord, part: Part) => Shown | null | 'undecoded'> {
    const { key, value, decoderOf, onProblem } = this.#options
    const ofTopic = key === 'auto' && value === 'auto' ? await decoderOf(topic) : null
    if (this.#schemas.size > SCHEMAS_MAX) this.#schemas.clear()
    for (const record of ofTopic === null ? records : []) {
      const loading = this.#loadFor(record)
      if (loading !== null) await loading
    }
    return (record, part) => {
      try {
        if (ofTopic) return ofTopic(record)?.[part] ?? null
        const shown = this.#show(record, part)
        // Another batch may have cleared the schemas meanwhile.
        return (
          shown ??
          (partOf(this.#options, part) === 'auto' && frameOf(record, part) ? 'undecoded' : null)
        )
      } catch (error) {
        const reason = (error as Error).message
        onProblem({ topic, partition, offset: record.offset, part, reason })
        return 'undecoded'
      }
    }
  }

  /** The id of the schema that must be loaded before this part is decoded, if any. */
  #missingSchema(record: LineRecord, part: Part): SchemaId | undefined {
    const id = partOf(this.#options, part) === 'auto' ? frameOf(record, part)?.id : undefined
    if (id === undefined) return undefined
    const known = this.#schemas.get(id)
    const isMissing = !known || ('error' in known && known.retryMs < this.#options.nowMs())
    return isMissing ? id : undefined
  }

  /** Null if no schema is missing, so that most records cost no `await`. */
  #loadFor(record: LineRecord): Promise<unknown> | null {
    const key = this.#missingSchema(record, 'key')
    const value = this.#missingSchema(record, 'value')
    if (key === undefined && value === undefined) return null
    return Promise.all([key, value].filter((id) => id !== undefined).map((id) => this.#load(id)))
  }

  async #load(id: SchemaId): Promise<void> {
    const { schemaById, nowMs } = this.#options
    const failed = (error: unknown): Lookup => ({ error, retryMs: nowMs() + RETRY_MS })
    this.#schemas.set(id, await schemaById(id).catch(failed))
  }

  #showWithin(record: LineRecord, part: Part, limit: OutputLimit): Shown | null {
    if (partOf(record, part) === null || partOf(this.#options, part) === 'raw') return null
    limit.check()
    const shown = this.#show(record, part)
    limit.count(limit.chars, shown?.text ?? '')
    return shown
  }

  #show(record: LineRecord, part: Part): Shown | null {
    const bytes = partOf(record, part)
    const reading = partOf(this.#options, part)
    if (bytes === null || reading === 'raw') return null
    if (reading === 'hex') return { format: 'hex', text: toHex(bytes), isJson: false }
    if (reading === 'auto') return this.#showAutomatically(bytes, frameOf(record, part))
    if (typeof reading === 'string') return showNumber(reading, bytes)
    const frame = frameOf(record, part)
    try {
      if (frame !== null) return showBy(reading, frame.payload, true)
    } catch {
      // Plain Avro can begin with a zero too, so what looks like a frame may be none.
    }
    return showBy(reading, bytes, false)
  }

  #showAutomatically(bytes: Uint8Array, frame: Frame | null): Shown | null {
    const schema = frame && this.#schemas.get(frame.id)
    if (!frame || !schema) return guessNumber(bytes)
    try {
      if ('error' in schema) throw schema.error
      return showBy(schema, frame.payload, true)
    } catch (error) {
      // A long from 2^24 on looks like a frame.
      const number = typeof frame.id === 'number' ? guessNumber(bytes) : null
      if (number === null) throw error
      return number
    }
  }
}

function showBy({ type, codec }: Compiled, bytes: Uint8Array, isFramed: boolean): Shown {
  const json = codec.decode(bytes, isFramed)
  const text = type === 'JSON' ? compactJson(json) : json
  return { format: SCHEMA_NAMES[type], text, isJson: true, codec }
}
