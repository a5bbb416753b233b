/**
 * Converts well-known Protobuf types, such as Timestamp, to and from the single string or number
 * that stands for them in JSON, and tells which types have a special JSON form. Pure.
 */
import type { Json } from '#kafka/schemas'
import { defaultJsonName } from '#kafka/schemas/protobuf'
import { toBase64 } from '../bytes.ts'
import {
  decimalText,
  digitsOf,
  fromSigned,
  parseDecimal,
  parseTime,
  timeText,
  toSigned,
} from '../values.ts'
import { VALUE } from './protobuf-layouts.ts'
import type { Decoded } from './protobuf-reader.ts'

export interface Meaning {
  /** Gives JSON. Null if the message is not valid. */
  show(message: Decoded): string | null
  /** Gives the JSON of the message's fields. Null if the text is not valid. */
  take(text: string): Readonly<Record<string, Json>> | null
}

const NANOS = 1_000_000_000n
/** About 10,000 years. */
const DURATION_SECONDS_MAX = 315_576_000_000n

function partsOf(message: Decoded): [seconds: bigint, nanos: bigint] {
  return [
    BigInt(message.named('seconds') as bigint | number),
    BigInt(message.named('nanos') as number),
  ]
}

/** Leaves 0, 3, 6 or 9 digits after the point. */
function trimmed(text: string): string {
  return text.replace(/\.0+$|(000)+$/, '')
}

const timestamp: Meaning = {
  show(message) {
    const [seconds, nanos] = partsOf(message)
    const text = timeText(seconds * NANOS + nanos, 9)
    return text && nanos >= 0n && nanos < NANOS ? `"${trimmed(text)}Z"` : null
  },
  take(text) {
    const ticks = parseTime(text, 9)
    if (ticks === null) return null
    const nanos = ((ticks % NANOS) + NANOS) % NANOS
    return { seconds: String((ticks - nanos) / NANOS), nanos: String(nanos) }
  },
}

/** Its seconds and its nanos have the same sign. */
const duration: Meaning = {
  show(message) {
    const [seconds, nanos] = partsOf(message)
    const unscaled = seconds * NANOS + nanos
    if (unscaled % NANOS !== nanos || !isDuration(seconds)) return null
    return `"${trimmed(decimalText({ unscaled, scale: 9 }))}s"`
  },
  take(text) {
    const [, whole, fraction = ''] = /^(-?\d+)(?:\.(\d{1,9}))?s$/.exec(text) ?? []
    if (whole === undefined || !isDuration(BigInt(whole))) return null
    const ticks = BigInt(whole + fraction.padEnd(9, '0'))
    return { seconds: String(ticks / NANOS), nanos: String(ticks % NANOS) }
  },
}

function isDuration(seconds: bigint): boolean {
  return seconds >= -DURATION_SECONDS_MAX && seconds <= DURATION_SECONDS_MAX
}

/** Its paths are in lowerCamelCase, with commas between them. */
const fieldMask: Meaning = {
  show(message) {
    const paths = [...message.values.values()].flat() as string[]
    const isReversible = paths.every(
      (it) => /^[^,]+$/.test(it) && snakeCase(defaultJsonName(it)) === it,
    )
    return isReversible ? JSON.stringify(paths.map(defaultJsonName).join()) : null
  },
  take: (text) =>
    text.includes('_') ? null : { paths: text === '' ? [] : text.split(',').map(snakeCase) },
}

function snakeCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, (it) => `_${it.toLowerCase()}`)
}

const decimal: Meaning = {
  show(message) {
    const [value, scale] = [message.named('value'), message.named('scale')]
    if (!(value instanceof Uint8Array) || typeof scale !== 'number') return null
    return decimalText({ unscaled: fromSigned(value), scale })
  },
  take(text) {
    const given = parseDecimal(text)
    if (given === null) return null
    const { unscaled, scale } = given
    const precision = String(digitsOf(unscaled).length)
    return { value: toBase64(toSigned(unscaled)), precision, scale: String(scale) }
  },
}

/** Those that `consume` shows unless it is asked for Protobuf's JSON mapping. */
export const OWN_MEANINGS = new Map([
  ['google.protobuf.Timestamp', timestamp],
  ['confluent.type.Decimal', decimal],
])

/** Those of Protobuf's JSON mapping (protobuf.dev/programming-guides/json). */
export const STANDARD_MEANINGS = new Map([
  ['google.protobuf.Timestamp', timestamp],
  ['google.protobuf.Duration', duration],
  ['google.protobuf.FieldMask', fieldMask],
])

export const ANY = 'google.protobuf.Any'
export const STRUCT = 'google.protobuf.Struct'
export const LIST_VALUE = 'google.protobuf.ListValue'

export function isWrapper(fullName: string): boolean {
  return /^google\.protobuf\.(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/.test(fullName)
}

/** Whether the mapping writes the message as its only field that is set. */
export function standsForItsField(fullName: string): boolean {
  return isStructured(fullName) || isWrapper(fullName)
}

/** The three messages that stand for any JSON. */
export function isStructured(fullName: string): boolean {
  return fullName === STRUCT || fullName === VALUE || fullName === LIST_VALUE
}

/** Within an `Any`, such a message stands under the key `value`. */
export function hasSpecialForm(fullName: string): boolean {
  return fullName === ANY || STANDARD_MEANINGS.has(fullName) || standsForItsField(fullName)
}
