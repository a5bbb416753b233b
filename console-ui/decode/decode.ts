/** Chooses how to show a key or value. The automatic order is: registry frame, number, JSON, text, hex. */
import { read } from '../state/calls.ts'
import type { Bytes, Message, Schema } from '../state/contract.ts'
import { session } from '../state/live.ts'
import {
  fromBase64,
  guessNumber,
  isJson,
  isNumberFormat,
  numberOf,
  readFrame,
  SCHEMA_NAMES,
  toHex,
  toText,
  unescapeJson,
  writeFrame,
} from './bytes.ts'
import { runJob } from './worker-client.ts'

export interface Decoding {
  /** Empty for automatic, `text`, `hex`, a number's format, or `AVRO` and `PROTOBUF` with a pasted schema. */
  readonly format: string
  readonly schemaText: string
}

export interface Decoded {
  readonly format: string
  readonly text: string
  readonly isJson?: boolean
  /** The registry's schema that it was decoded by. */
  readonly schemaId?: number | string
  /** Why the bytes are not shown by their schema. */
  readonly problem?: string
}

export const AUTOMATIC: Decoding = { format: '', schemaText: '' }

const RETRY_MS = 10_000
const schemas = new Map<number | string, Promise<Schema>>()

export function schemaById(id: number | string): Promise<Schema> {
  if (!session.value?.hasRegistry) {
    return Promise.reject(
      new Error(`schema ${id} is needed, but this node has no schema registry: see Schemas`),
    )
  }
  let schema = schemas.get(id)
  if (schema === undefined) {
    schema = read('schema', { id })
    schemas.set(id, schema)
    schema.catch(() => setTimeout(() => schemas.delete(id), RETRY_MS))
  }
  return schema
}

/** Decodes without a schema. */
export function decodePlain(field: Bytes, format = ''): Decoded {
  const bytes = fromBase64(field.base64)
  if (format === 'text') return { format, text: new TextDecoder().decode(bytes) }
  const isCut = bytes.length < field.size
  if (isNumberFormat(format))
    return (
      numberOf(format, bytes) ?? {
        ...decodePlain(field, 'hex'),
        problem: `Not decoded: no ${format} has this size`,
      }
    )
  if (format === '' && field.decoded)
    return { format: 'Kafka', text: field.decoded, isJson: isJson(field.decoded) }
  const number = format === '' && !isCut && guessNumber(bytes)
  if (number) return number
  const text = format === 'hex' || bytes[0] === 0 ? null : toText(bytes, isCut)
  if (text === null) return { format: 'hex', text: toHex(bytes) }
  if (isJson(text)) return { format: 'JSON', text: unescapeJson(text), isJson: true }
  const beginsAsJson = isCut && /^\s*(\{\s*"|\[\s*[{"])/.test(text)
  return { format: 'text', text: beginsAsJson ? unescapeJson(text) : text }
}

/** Null if no schema applies. Never rejects. */
export async function decodeBySchema(
  message: Message,
  part: 'key' | 'value',
  { format, schemaText }: Decoding,
): Promise<Decoded | null> {
  const field = message[part]
  if (field === null || (format === '' && field.decoded)) return null
  const idHeader = message.headers.findLast(({ key }) => key === `__${part}_schema_id`)?.value
  const bytes = fromBase64(field.base64)
  const frame = readFrame(bytes, idHeader ? fromBase64(idHeader.base64) : null)
  const decode = async (schema: Schema, payload: Uint8Array): Promise<Decoded> => {
    if (bytes.length < field.size) throw new Error('only the beginning is loaded')
    const text =
      schema.type === 'JSON'
        ? unescapeJson(new TextDecoder().decode(payload))
        : ((await runJob({ schema, bytes: payload, isFramed: payload !== bytes })) as string)
    return { format: SCHEMA_NAMES[schema.type], text, isJson: isJson(text) }
  }
  try {
    if (format === 'AVRO' || format === 'PROTOBUF') {
      const schema: Schema = { type: format, text: schemaText, references: [] }
      // Plain Avro can begin with a zero too, so what looks like a frame may be none.
      const framed = frame && (await decode(schema, frame.payload).catch(() => null))
      return framed ?? (await decode(schema, bytes))
    }
    if (format !== '' || !frame) return null
    return { ...(await decode(await schemaById(frame.id), frame.payload)), schemaId: frame.id }
  } catch (error) {
    // A long from 2^24 on looks like a frame.
    if (format === '' && !idHeader && guessNumber(bytes)) return null
    return { ...decodePlain(field), problem: `Not decoded: ${(error as Error).message}` }
  }
}

/** JSON text as a registry frame. With a JSON Schema, only the syntax is checked. */
export async function encodeBySchema(id: number, json: string): Promise<Uint8Array> {
  try {
    if (!isJson(json)) throw new Error('the text is not JSON')
    const schema = await schemaById(id)
    const payload =
      schema.type === 'JSON' ? new TextEncoder().encode(json) : await runJob({ schema, json })
    return writeFrame(id, payload as Uint8Array)
  } catch (cause) {
    throw new Error(`Cannot encode with schema ${id}: ${(cause as Error).message}`, { cause })
  }
}
