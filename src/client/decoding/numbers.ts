/**
 * Numbers and UUIDs as Kafka's own serializers write them (`IntegerSerializer`, `UUIDSerializer` and
 * their neighbours in `org.apache.kafka.common.serialization`). Numbers are big-endian. Pure.
 */
import { toText, toUuid } from './bytes.ts'
import type { Shown } from './schema.ts'
import { doubleText, floatText, fromSigned, toSigned } from './values.ts'

export const NUMBER_FORMATS = ['short', 'int', 'long', 'float', 'double', 'uuid'] as const
export type NumberFormat = (typeof NUMBER_FORMATS)[number]

const SIZES = { short: 2, int: 4, long: 8, float: 4, double: 8, uuid: 16 }
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i

export function isNumberFormat(format: string): format is NumberFormat {
  return Object.hasOwn(SIZES, format)
}

/** Like {@link numberOf}, but throws for a wrong size. */
export function showNumber(format: NumberFormat, bytes: Uint8Array): Shown {
  const shown = numberOf(format, bytes)
  if (shown !== null) return shown
  throw new Error(`the format ${format} takes ${SIZES[format]} bytes, found ${bytes.length}`)
}

/** Kafka writes a UUID as text. Others write its 16 bytes, so both are read. Null for a wrong size. */
export function numberOf(format: NumberFormat, bytes: Uint8Array): Shown | null {
  const written = format === 'uuid' ? toText(bytes) : null
  if (written !== null && UUID.test(written)) return { format, text: written, isJson: false }
  if (bytes.length !== SIZES[format]) return null
  if (format === 'uuid') return { format, text: toUuid(bytes), isJson: false }
  if (format !== 'float' && format !== 'double')
    return { format, text: String(fromSigned(bytes)), isJson: true }
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  const value = format === 'float' ? view.getFloat32(0) : view.getFloat64(0)
  if (!Number.isFinite(value)) return { format, text: String(value), isJson: false }
  return { format, text: format === 'float' ? floatText(value) : doubleText(value), isJson: true }
}

/**
 * Nothing in a record says that it holds a number. But no text begins with the byte 0 or 255, and
 * all integers do that are not close to the limits of their type. Null for other bytes.
 */
export function guessNumber(bytes: Uint8Array): Shown | null {
  if (bytes.length !== SIZES.int && bytes.length !== SIZES.long) return null
  if (bytes[0] !== 0 && !(bytes[0] === 0xff && bytes[1] === 0xff)) return null
  return showNumber(bytes.length === SIZES.int ? 'int' : 'long', bytes)
}

/** The reverse of {@link showNumber}. Throws if the text is no such number. */
export function encodeNumber(format: NumberFormat, text: string): Uint8Array {
  const bytes = bytesOf(format, text.trim())
  if (bytes !== null) return bytes
  throw new Error(`the format ${format} cannot hold ${JSON.stringify(text.slice(0, 60))}`)
}

function bytesOf(format: NumberFormat, text: string): Uint8Array | null {
  if (format === 'uuid')
    return UUID.test(text) ? new TextEncoder().encode(text.toLowerCase()) : null
  const size = SIZES[format]
  if (format !== 'float' && format !== 'double') {
    const bytes = /^-?\d{1,20}$/.test(text) ? toSigned(BigInt(text), size) : null
    return bytes?.length === size ? bytes : null
  }
  const value = format === 'float' ? Math.fround(Number(text)) : Number(text)
  const isNumber = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(text) && Number.isFinite(value)
  if (!isNumber && !/^(NaN|-?Infinity)$/.test(text)) return null
  const view = new DataView(new ArrayBuffer(size))
  if (format === 'float') view.setFloat32(0, value)
  else view.setFloat64(0, value)
  return new Uint8Array(view.buffer)
}
