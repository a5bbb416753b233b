/**
 * Avro's logical types: what the bytes or the integer of a decimal, time, UUID or duration mean.
 * The rules are those of the section "Logical Types" in Avro's specification 1.12. Pure.
 */
import avro from 'avsc'
import { Buffer } from 'buffer'
import { fromHex, toUuid } from '../bytes.ts'
import {
  atScale,
  decimalText,
  digitsOf,
  fromSigned,
  parseDecimal,
  parseTime,
  timeText,
  toSigned,
} from '../values.ts'

/** The part of a schema that names a logical type. */
export interface Annotation {
  readonly type: unknown
  readonly logicalType?: string
  readonly size?: number
  readonly precision?: number
  readonly scale?: number
}

/** `Stored` is the value of the type below. */
export interface Logical<Stored = unknown> {
  /** Gives JSON. Null if the value has no such meaning, like a time of day below zero. */
  show(stored: Stored): string | null
  /** Null if the text is not valid, or could not be stored exactly. */
  take(text: string): Stored | null
}

const DIGITS = { millis: 3, micros: 6, nanos: 9 }
const DAY_SECONDS = 86_400n
const FIRST_DAY = '1970-01-01T'

/** Null for an unknown or invalid logical type, which the specification says to ignore. */
export function logicalOf(annotation: Annotation): Logical | null {
  const { type, logicalType, size } = annotation
  const name = `${logicalType} ${String(type)}${type === 'fixed' ? ` ${size}` : ''}`
  if (/^decimal (bytes|fixed)/.test(name)) return decimal(annotation)
  const [, local, unit] = /^(local-)?timestamp-(millis|micros|nanos) long$/.exec(name) ?? []
  if (unit !== undefined) return timestamp(DIGITS[unit as keyof typeof DIGITS], local ? '' : 'Z')
  return SIMPLE.get(name) ?? null
}

function decimal({ type, size, precision = 0, scale = 0 }: Annotation): Logical<Buffer> | null {
  if (!(Number.isInteger(scale) && scale >= 0 && scale <= precision && precision > 0)) return null
  return {
    show: (bytes) => decimalText({ unscaled: fromSigned(bytes), scale }),
    take(text) {
      const given = parseDecimal(text)
      const unscaled = given && atScale(given, scale)
      if (unscaled === null || digitsOf(unscaled).length > precision) return null
      const bytes = toSigned(unscaled, type === 'fixed' ? size : 1)
      return type === 'fixed' && bytes.length !== size ? null : Buffer.from(bytes)
    },
  }
}

/** The bytes of a big-decimal are this record (`Conversions.BigDecimalConversion` of Avro for Java). */
const SCALED = avro.Type.forSchema({
  type: 'record',
  name: 'Scaled',
  fields: [
    { name: 'unscaled', type: 'bytes' },
    { name: 'scale', type: 'int' },
  ],
})

const bigDecimal: Logical<Buffer> = {
  show(bytes) {
    const { value, offset } = SCALED.decode(bytes)
    if (offset !== bytes.length) return null
    const { unscaled, scale } = value as { unscaled: Buffer; scale: number }
    return decimalText({ unscaled: fromSigned(unscaled), scale })
  },
  take(text) {
    const given = parseDecimal(text)
    return given && SCALED.toBuffer({ ...given, unscaled: Buffer.from(toSigned(given.unscaled)) })
  },
}

function quoted(text: string | null | undefined, suffix = ''): string | null {
  return text ? `"${text}${suffix}"` : null
}

/** A local timestamp belongs to no zone, and is counted as if it were in UTC. */
function timestamp(digits: number, zone: 'Z' | ''): Logical<bigint> {
  return {
    show: (ticks) => quoted(timeText(ticks, digits), zone),
    take: (text) => parseTime(zone ? text : `${text}Z`, digits),
  }
}

const date: Logical<number> = {
  show: (days) => quoted(timeText(BigInt(days) * DAY_SECONDS, 0)?.slice(0, 10)),
  take(text) {
    const seconds = parseTime(`${text}T00:00:00Z`, 0)
    return seconds === null ? null : Number(seconds / DAY_SECONDS)
  },
}

function timeOfDay<T extends number | bigint>(
  digits: number,
  store: (ticks: bigint) => T,
): Logical<T> {
  return {
    show(ticks) {
      const text = timeText(BigInt(ticks), digits)
      return text?.startsWith(FIRST_DAY) ? quoted(text.slice(FIRST_DAY.length)) : null
    },
    take(text) {
      const ticks = parseTime(`${FIRST_DAY}${text}Z`, digits)
      return ticks === null ? null : store(ticks)
    },
  }
}

const uuid: Logical<Buffer> = {
  show: (bytes) => quoted(toUuid(bytes)),
  take: (text) =>
    /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text)
      ? Buffer.from(fromHex(text.replaceAll('-', '')))
      : null,
}

/** Months, days and milliseconds, each in 32 bits. It is shown as ISO 8601 writes it. */
const duration: Logical<Buffer> = {
  show(bytes) {
    const seconds = decimalText({ unscaled: BigInt(bytes.readUInt32LE(8)), scale: 3 })
    return quoted(`P${bytes.readUInt32LE(0)}M${bytes.readUInt32LE(4)}DT${seconds}S`)
  },
  take(text) {
    const [found, months = 0, days = 0, seconds = 0, ms = ''] =
      /^P(?:(\d+)M)?(?:(\d+)D)?(?:T(\d+)(?:\.(\d{1,3}))?S)?$/.exec(text) ?? []
    const parts = [months, days, `${seconds}${ms.padEnd(3, '0')}`].map(Number)
    if (found === undefined || parts.some((part) => part >= 2 ** 32)) return null
    const bytes = Buffer.alloc(12)
    for (const [index, part] of parts.entries()) bytes.writeUInt32LE(part, 4 * index)
    return bytes
  },
}

/** By logical type, type below, and size. A UUID in a string needs no conversion. */
const SIMPLE = new Map<string, Logical>([
  ['big-decimal bytes', bigDecimal],
  ['date int', date],
  ['time-millis int', timeOfDay(3, Number)],
  ['time-micros long', timeOfDay(6, BigInt)],
  ['uuid fixed 16', uuid],
  ['duration fixed 12', duration],
])
