/**
 * Converts decimals, times and floats to text and back without rounding errors, for the Avro and
 * Protobuf codecs. Pure.
 */
import { fromHex, toHex } from './bytes.ts'

/** The number `unscaled / 10 ** scale`. */
export interface Decimal {
  readonly unscaled: bigint
  readonly scale: number
}

/** A larger scale is written as an exponent, so that a few bytes cannot ask for a billion zeros. */
const PLAIN_SCALE_MAX = 100

/** A JSON number that keeps the scale: `123.40`. */
export function decimalText({ unscaled, scale }: Decimal): string {
  if (scale === 0) return String(unscaled)
  if (scale < 0) return `${unscaled}E+${-scale}`
  if (scale > PLAIN_SCALE_MAX) return `${unscaled}E-${scale}`
  const digits = digitsOf(unscaled).padStart(scale + 1, '0')
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}

export function parseDecimal(text: string): Decimal | null {
  const [, whole, fraction = '', exponent = '0'] =
    /^(-?\d+)(?:\.(\d+))?(?:e([+-]?\d{1,4}))?$/i.exec(text) ?? []
  if (whole === undefined) return null
  return { unscaled: BigInt(whole + fraction), scale: fraction.length - Number(exponent) }
}

/** The unscaled value at another scale. Null if a digit would be lost. */
export function atScale({ unscaled, scale }: Decimal, wanted: number): bigint | null {
  const factor = 10n ** BigInt(Math.abs(wanted - scale))
  if (wanted >= scale) return unscaled * factor
  return unscaled % factor === 0n ? unscaled / factor : null
}

export function digitsOf(value: bigint): string {
  return String(value < 0n ? -value : value)
}

/** Reads two's complement, the most significant byte first. */
export function fromSigned(bytes: Uint8Array): bigint {
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x0${toHex(bytes, '')}`))
}

/** The reverse of {@link fromSigned}, in as few bytes as possible but at least `sizeMin`. */
export function toSigned(value: bigint, sizeMin = 1): Uint8Array {
  let size = sizeMin
  while (BigInt.asIntN(8 * size, value) !== value) size += 1
  const digits = BigInt.asUintN(8 * size, value).toString(16)
  return fromHex(size === 0 ? '' : digits.padStart(2 * size, '0'))
}

/**
 * A moment in UTC, without the final Z: `1970-01-01T00:00:01.000`. Null outside the years 0 to 9999.
 *
 * @param ticks since 1970, in units of `10 ** -digits` seconds
 */
export function timeText(ticks: bigint, digits: number): string | null {
  const perSecond = 10n ** BigInt(digits)
  const fraction = ((ticks % perSecond) + perSecond) % perSecond
  const date = new Date(Number((ticks - fraction) / perSecond) * 1_000)
  const year = date.getUTCFullYear()
  if (!(year >= 0 && year <= 9_999)) return null
  return `${date.toISOString().slice(0, 20)}${String(fraction).padStart(digits, '0')}`
}

/** The ticks of a time as RFC 3339 writes it, with its zone. Null if it is none, or has too many digits. */
export function parseTime(text: string, digits: number): bigint | null {
  const [, clock, fraction = '0', zone] =
    /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d+))?(Z|[+-]\d\d:\d\d)$/.exec(text) ?? []
  const ms = Date.parse(`${clock}${zone}`)
  // Date.parse takes 30 February for a day in March.
  if (Number.isNaN(ms) || !new Date(`${clock}Z`).toISOString().startsWith(`${clock}`)) return null
  const ticks = atScale({ unscaled: BigInt(fraction), scale: fraction.length }, digits)
  return ticks === null ? null : BigInt(ms / 1_000) * 10n ** BigInt(digits) + ticks
}

/** JSON for a double. JSON has no number for NaN and the infinities, so they are strings. */
export function doubleText(value: number): string {
  if (!Number.isFinite(value)) return `"${value}"`
  return Object.is(value, -0) ? '-0' : String(value)
}

/** JSON for a 32-bit float, with the fewest digits that give the same float: 0.1, and not 0.10000000149011612. */
export function floatText(value: number): string {
  for (let digits = 1; digits <= 9; digits++) {
    const short = Number(value.toPrecision(digits))
    if (Object.is(Math.fround(short), value)) return doubleText(short)
  }
  return doubleText(value)
}

/** A JSON object, from names and the JSON of their values. */
export function objectText(entries: ReadonlyArray<readonly [name: string, json: string]>): string {
  return `{${entries.map(([name, json]) => `${JSON.stringify(name)}:${json}`).join()}}`
}
