/** Well-known Protobuf messages that stand for one value: a time or a decimal. Pure. */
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

export type Fields = Record<string, unknown>

interface Meaning {
  /** Gives JSON. Null if the message is not valid. */
  show(message: Fields): string | null
  /** Gives the message as `Type.fromObject` takes it. Null if the text is not valid. */
  take(text: string): Fields | null
}

/** The fields that Confluent's serializers write for `confluent/type/decimal.proto`. */
export const CONFLUENT_TYPES =
  'syntax = "proto3"; package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }'

/** The digits of a 64-bit integer, which protobufjs keeps in an object. */
export function longText(long: unknown): string {
  return String(long)
}

const NANOS = 1_000_000_000n

const timestamp: Meaning = {
  show(message) {
    const { seconds, nanos } = message as { seconds: unknown; nanos: number }
    const text = timeText(BigInt(longText(seconds)) * NANOS + BigInt(nanos), 9)
    return text && nanos >= 0 && nanos < NANOS ? `"${text.replace(/\.0+$|(000)+$/, '')}Z"` : null
  },
  take(text) {
    const ticks = parseTime(text, 9)
    if (ticks === null) return null
    const nanos = ((ticks % NANOS) + NANOS) % NANOS
    return { seconds: String((ticks - nanos) / NANOS), nanos: Number(nanos) }
  },
}

const decimal: Meaning = {
  show: ({ value, scale }) =>
    typeof scale === 'number'
      ? decimalText({ unscaled: fromSigned(value as Uint8Array), scale })
      : null,
  take(text) {
    const given = parseDecimal(text)
    if (given === null) return null
    const { unscaled, scale } = given
    return { value: toBase64(toSigned(unscaled)), precision: digitsOf(unscaled).length, scale }
  },
}

export const MEANINGS = new Map([
  ['.google.protobuf.Timestamp', timestamp],
  ['.confluent.type.Decimal', decimal],
])
