/**
 * Encodes the keys and values of the input of `produce`, which are text, by a schema or as numbers.
 * Pure.
 */
import { decodeUtf8, InputError } from '#foundation/base/text-files'
import type { ProducedRecord } from '#client'
import type { Codec, Part } from '#client/decoding'
import { asObject } from '../text/json-lines.ts'
import type { JsonItem } from '../text/json-row.ts'

/** Throws an Error that names the field which does not fit. */
export type Encoder = ((text: string) => Uint8Array) & {
  readonly typeOfField?: Codec['typeOfField']
}

/** Null leaves a part as it is. */
export type Encoders = Readonly<Record<Part, Encoder | null>>

/** A null key or value stays null. Throws {@link InputError}. */
export function encodeRecord(record: ProducedRecord, encoders: Encoders): ProducedRecord {
  if (encoders.key === null && encoders.value === null) return record
  const encode = (part: Part): Buffer | null => {
    const [bytes, encoder] = [record[part], encoders[part]]
    if (bytes === null || encoder === null) return bytes
    try {
      const encoded = encoder(decodeUtf8(bytes))
      return Buffer.isBuffer(encoded) ? encoded : Buffer.from(encoded)
    } catch (error) {
      throw new InputError(`the ${part} does not fit: ${(error as Error).message}`)
    }
  }
  // Such a header names the schema of the bytes that are replaced here.
  const isStale = (name: string): boolean =>
    (name === '__key_schema_id' && encoders.key !== null) ||
    (name === '__value_schema_id' && encoders.value !== null)
  const headers = record.headers.filter(({ key }) => !isStale(key))
  return { ...record, key: encode('key'), value: encode('value'), headers }
}

/**
 * The fields of a JSON record, with the text to encode as its key and its payload. That is the part's
 * `decoded` form if the record has one. Otherwise a string holds it, or the JSON stands there itself.
 */
export function fieldsToEncode({ value, text }: JsonItem, encoders: Encoders): unknown {
  if (encoders.key === null && encoders.value === null) return value
  const fields = { ...asObject(value) }
  const sources = membersOf(text)
  const decoded = membersOf(sources.get('decoded') ?? '')
  for (const part of ['key', 'value'] as const) {
    if (encoders[part] === null) continue
    const name = part === 'value' && 'payload' in fields ? 'payload' : part
    const isText = typeof fields[name] === 'string' || fields[name] === null
    fields[name] = decoded.get(part) ?? (isText ? fields[name] : sources.get(name))
  }
  return fields
}

/** The members of a valid JSON object as they are written, so that numbers keep every digit. */
function membersOf(json: string): Map<string, string> {
  const members = new Map<string, string>()
  let [depth, start, last, name] = [0, -1, '', '']
  for (const { 0: token, index } of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]/g)) {
    if (depth === 1 && token === ':') [name, start] = [JSON.parse(last) as string, index + 1]
    if (depth === 1 && start >= 0 && (token === ',' || token === '}'))
      members.set(name, json.slice(start, index).trim())
    if (token === '{' || token === '[') depth += 1
    if (token === '}' || token === ']') depth -= 1
    last = token
  }
  return members
}
