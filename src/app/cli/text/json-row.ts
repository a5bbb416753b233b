/** Turns any JSON object into a record: its exact bytes are the value; a field may be the key. */
import { InputError } from '#foundation/base/text-files'
import type { ProducedRecord } from '#client'
import { asObject, bytesOfText } from './json-lines.ts'

/** A JSON object with the bytes and the text that it was read from. */
export interface JsonItem {
  readonly value: unknown
  readonly bytes: Buffer
  readonly text: string
}

/**
 * @param keyField the string, number or boolean field to use as the key; null for no key
 * @throws InputError
 */
export function recordOfRow(row: JsonItem, keyField: string | null): ProducedRecord {
  const fields = asObject(row.value)
  const key = keyField === null ? null : keyOf(fields, keyField, row.text)
  return { key, value: row.bytes, headers: [] }
}

function keyOf(
  fields: Readonly<Record<string, unknown>>,
  name: string,
  json: string,
): Buffer | null {
  if (!Object.hasOwn(fields, name)) {
    const names = Object.keys(fields).slice(0, 20).join(', ')
    throw new InputError(`found no field '${name}' for the key; there are: ${names}`)
  }
  const value = fields[name]
  if (value === null) return null
  if (typeof value === 'number') return Buffer.from(numberAsWritten(json, name))
  if (typeof value === 'string') return bytesOfText(value, `'${name}'`)
  if (typeof value === 'boolean') return Buffer.from(String(value))
  throw new InputError(`the field '${name}' cannot be the key: wanted a text or a number`)
}

const NUMBER = /-?\d[\d.eE+-]*/g

/**
 * The digits of a numeric field of valid JSON. JavaScript's numbers would change
 * `12345678901234567890` and `1.0`. A reviver is slow, so only an unusual row is parsed again.
 */
function numberAsWritten(json: string, name: string): string {
  // Without escapes the name has one spelling. If that occurs once, it is the field.
  const spelled = `"${name}"`
  const at = json.indexOf(spelled)
  if (!json.includes('\\') && !json.includes(spelled, at + 1)) {
    NUMBER.lastIndex = at + spelled.length
    return NUMBER.exec(json)?.[0] ?? ''
  }
  const row: unknown = JSON.parse(json, (_, value: unknown, context?: { source?: string }) =>
    typeof value === 'number' ? context?.source : value,
  )
  return String(asObject(row)[name])
}
