/**
 * Turns a JSON object of the input of `produce` into a Kafka record. `client/decoding/json-line.ts`
 * describes and writes the form.
 */
import { InputError } from '#foundation/base/text-files'
import type { RecordHeader } from '#kafka/records'
import type { ProducedRecord } from '#client'
import { momentOf } from './time.ts'
import type { TimeUnit } from './time.ts'

/** The allowed fields. The last five describe the record and are not produced. */
const FIELDS: ReadonlySet<string> = new Set(
  'key payload value headers ts timestamp partition topic offset tstype broker decoded'.split(' '),
)

/**
 * Reads what `toJsonLine` writes, or a record written by hand: `value` stands for `payload`,
 * `timestamp` for `ts`, headers may be an object, and all may be left out. Any other field is
 * refused: it shows that this is a row of the user's own, not a record.
 *
 * @param parsed what JSON.parse has returned
 * @param timeUnit the unit of `ts`; null means milliseconds, and refuses values that look like
 *   another unit
 * @throws InputError
 */
export function recordFromJson(parsed: unknown, timeUnit: TimeUnit | null): ProducedRecord {
  const fields = asObject(parsed)
  for (const name in fields) if (!FIELDS.has(name)) throw new InputError(strangerMessage(name))
  const payload = eitherOf(fields, 'payload', 'value')
  const ts = eitherOf(fields, 'ts', 'timestamp')
  // Only `consume` and kcat write `tstype`, and their times are milliseconds, however old.
  const timestampMs = timeFromJson(ts, 'tstype' in fields ? (timeUnit ?? 'ms') : timeUnit)
  const partition = partitionFromJson(fields['partition'])
  return {
    key: bytesFromJson(fields['key'], 'key'),
    value: bytesFromJson(payload, 'payload'),
    headers: headersFromJson(fields['headers']),
    ...(timestampMs !== undefined && { timestampMs }),
    ...(partition !== undefined && { partition }),
  }
}

function strangerMessage(name: string): string {
  return (
    `found the field '${name}', allowed are key, payload (or value), headers, ts (or timestamp), partition, and ` +
    'topic, offset, tstype, broker, decoded as consume prints them; for rows of your own use --rows, which makes each object a value'
  )
}

function eitherOf(
  fields: Readonly<Record<string, unknown>>,
  name: string,
  otherName: string,
): unknown {
  if (!(otherName in fields)) return fields[name]
  if (!(name in fields)) return fields[otherName]
  throw new InputError(`found both '${name}' and '${otherName}', which mean the same`)
}

/** Throws {@link InputError}. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    // V8 quotes the text around the error, with its line ends.
    throw new InputError(`it is not JSON: ${(error as Error).message.replaceAll(/\s+/g, ' ')}`)
  }
}

/** Throws {@link InputError}. */
export function asObject(parsed: unknown): Readonly<Record<string, unknown>> {
  if (typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed))
    return parsed as Readonly<Record<string, unknown>>
  throw new InputError(`found ${kindOf(parsed)}, wanted a JSON object`)
}

/** Encodes UTF-8. Refuses half a surrogate pair, which would turn into another character. */
export function bytesOfText(text: string, what: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text)
  throw new InputError(`${what} has half of a surrogate pair, which is no character`)
}

function bytesFromJson(value: unknown, what: string): Buffer | null {
  if (value === null || value === undefined) return null
  if (typeof value === 'string') return bytesOfText(value, `'${what}'`)
  if (typeof value === 'object' && 'base64' in value && typeof value.base64 === 'string') {
    if (Object.keys(value).length === 1) return decodeBase64(value.base64, what)
  }
  throw new InputError(`'${what}' is ${kindOf(value)}, wanted a string, null or {"base64":"..."}`)
}

/** Validates first: Node's decoder skips invalid characters, which would change the record. */
function decodeBase64(text: string, what: string): Buffer {
  if (!/^[A-Za-z0-9+/]*={0,2}$/.test(text)) throw new InputError(`'${what}' is not base64`)
  return Buffer.from(text, 'base64')
}

function headersFromJson(value: unknown): RecordHeader[] {
  if (value === null || value === undefined) return []
  if (Array.isArray(value)) {
    if (value.length % 2 !== 0) throw new InputError("'headers' has a name without a value")
    const headers: RecordHeader[] = []
    for (let at = 0; at < value.length; at += 2)
      headers.push(headerFromJson(value[at], value[at + 1]))
    return headers
  }
  if (typeof value !== 'object') {
    throw new InputError(`'headers' is ${kindOf(value)}, wanted ["name","value",...] or an object`)
  }
  return Object.entries(value).map(([key, item]) => headerFromJson(key, item))
}

function headerFromJson(key: unknown, value: unknown): RecordHeader {
  if (typeof key !== 'string') throw new InputError('the name of a header is not a string')
  bytesOfText(key, 'the name of a header')
  return { key, value: bytesFromJson(value, `header ${key}`) }
}

/** Returns undefined if the record has no timestamp, which `consume` prints as -1. */
function timeFromJson(value: unknown, unit: TimeUnit | null): number | undefined {
  if (value === null || value === undefined) return undefined
  if (typeof value !== 'number') throw new InputError(`'ts' is ${kindOf(value)}, wanted a number`)
  if (value < 0) return undefined
  try {
    return momentOf(value, unit)
  } catch (error) {
    throw new InputError(`${(error as Error).message}; --timestamp-unit says which it is`)
  }
}

function partitionFromJson(value: unknown): number | undefined {
  if (value === null || value === undefined) return undefined
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value
  throw new InputError(`'partition' is ${kindOf(value)}, wanted a whole number`)
}

function kindOf(value: unknown): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'a list'
  return typeof value === 'object' ? 'an object' : JSON.stringify(value)
}
