/**
 * Converts values of Avro's logical types (decimal, time, UUID, duration) to and from JSON, as the
 * section "Logical Types" of Avro's specification 1.12 defines them. Pure.
 */
import { JsonNumber } from '#kafka/schemas'
import type { Json } from '#kafka/schemas'
import type { Branch } from '#kafka/schemas/avro'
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
import { AvroInput, AvroOutput } from './avro-binary.ts'

/** `Stored` is the value of the type below: a bigint for an int or a long, and otherwise bytes. */
export interface Logical<Stored = unknown> {
  /** Gives JSON. Null if the value has no such meaning, like a time of day below zero. */
  show(stored: Stored): string | null
  /** Null if the text is not valid, or could not be stored exactly. */
  take(text: string): Stored | null
}

const DIGITS = { millis: 3, micros: 6, nanos: 9 }
const DAY_SECONDS = 86_400n
const FIRST_DAY = '1970-01-01T'

const known = new WeakMap<Branch, Logical | null>()

/** Null for an unknown or invalid logical type, which the specification says to ignore. */
export function logicalOf(type: Branch): Logical | null {
  if (type.properties.size === 0) return null
  if (!known.has(type)) known.set(type, lookUp(type))
  return known.get(type) ?? null
}

function lookUp(type: Branch): Logical | null {
  const logicalType = type.properties.get('logicalType')
  if (typeof logicalType !== 'string') return null
  const name = `${logicalType} ${type.kind}${type.kind === 'fixed' ? ` ${type.size}` : ''}`
  if (/^decimal (bytes|fixed)/.test(name)) return decimal(type)
  const [, local, unit] = /^(local-)?timestamp-(millis|micros|nanos) long$/.exec(name) ?? []
  if (unit !== undefined) return timestamp(DIGITS[unit as keyof typeof DIGITS], local ? '' : 'Z')
  return SIMPLE.get(name) ?? null
}

function decimal(type: Branch): Logical<Uint8Array> | null {
  const numberOf = (json: Json | undefined): number =>
    json instanceof JsonNumber ? json.value : json === undefined ? 0 : Number.NaN
  const written = type.properties.get('precision')
  const precision = typeof written === 'string' ? Number(written) : numberOf(written)
  const scale = numberOf(type.properties.get('scale'))
  if (!(Number.isInteger(scale) && scale >= 0 && scale <= precision && precision > 0)) return null
  return {
    show: (bytes) => decimalText({ unscaled: fromSigned(bytes), scale }),
    take(text) {
      const given = parseDecimal(text)
      const unscaled = given && atScale(given, scale)
      if (unscaled === null || digitsOf(unscaled).length > precision) return null
      return toSigned(unscaled, type.kind === 'fixed' ? type.size : 1)
    },
  }
}

/** Its bytes hold the unscaled value as bytes, and the scale as an int (`Conversions.BigDecimalConversion` of Avro for Java). */
const bigDecimal: Logical<Uint8Array> = {
  show(bytes) {
    const input = new AvroInput(bytes)
    try {
      const text = decimalText({ unscaled: fromSigned(input.bytes()), scale: input.count() })
      return input.isAtEnd ? text : null
    } catch {
      // The bytes end too early.
      return null
    }
  },
  take(text) {
    const given = parseDecimal(text)
    if (given === null) return null
    const output = new AvroOutput()
    output.bytes(toSigned(given.unscaled))
    output.integer(given.scale)
    return output.finish()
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

const date: Logical<bigint> = {
  show: (days) => quoted(timeText(days * DAY_SECONDS, 0)?.slice(0, 10)),
  take(text) {
    const seconds = parseTime(`${text}T00:00:00Z`, 0)
    return seconds === null ? null : seconds / DAY_SECONDS
  },
}

function timeOfDay(digits: number): Logical<bigint> {
  return {
    show(ticks) {
      const text = timeText(ticks, digits)
      return text?.startsWith(FIRST_DAY) ? quoted(text.slice(FIRST_DAY.length)) : null
    },
    take: (text) => parseTime(`${FIRST_DAY}${text}Z`, digits),
  }
}

const uuid: Logical<Uint8Array> = {
  show: (bytes) => quoted(toUuid(bytes)),
  take: (text) =>
    /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text)
      ? fromHex(text.replaceAll('-', ''))
      : null,
}

/** Months, days and milliseconds, each in 32 bits. It is shown as ISO 8601 writes it. */
const duration: Logical<Uint8Array> = {
  show(bytes) {
    const view = new DataView(bytes.buffer, bytes.byteOffset)
    const seconds = decimalText({ unscaled: BigInt(view.getUint32(8, true)), scale: 3 })
    return quoted(`P${view.getUint32(0, true)}M${view.getUint32(4, true)}DT${seconds}S`)
  },
  take(text) {
    const [found, months = 0, days = 0, seconds = 0, ms = ''] =
      /^P(?:(\d+)M)?(?:(\d+)D)?(?:T(\d+)(?:\.(\d{1,3}))?S)?$/.exec(text) ?? []
    const parts = [months, days, `${seconds}${ms.padEnd(3, '0')}`].map(Number)
    if (found === undefined || parts.some((part) => part >= 2 ** 32)) return null
    const view = new DataView(new ArrayBuffer(12))
    for (const [index, part] of parts.entries()) view.setUint32(4 * index, part, true)
    return new Uint8Array(view.buffer)
  },
}

/** By logical type, type below, and size. A UUID in a string needs no conversion. */
const SIMPLE = new Map<string, Logical>([
  ['big-decimal bytes', bigDecimal],
  ['date int', date],
  ['time-millis int', timeOfDay(3)],
  ['time-micros long', timeOfDay(6)],
  ['uuid fixed 16', uuid],
  ['duration fixed 12', duration],
])
