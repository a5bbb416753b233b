/** Parses and formats the numbers in an Avro schema exactly as Java does. */
import { JsonNumber } from '../json-text.ts'
import type { Json } from '../json-text.ts'

const LONGEST_LONG = '-9223372036854775808'.length
const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?(?=[dDfF]?$)/
const NOT_FINITE = /^[+-]?(?:NaN|Infinity)$/

/** Whether it is written as an integer, and fits a signed one of this size. */
export function isIntegerOf(bits: 32 | 64, value: Json | undefined): value is JsonNumber {
  if (!(value instanceof JsonNumber && value.isInteger)) return false
  if (value.text.length > LONGEST_LONG) return false
  const integer = BigInt(value.text)
  return BigInt.asIntN(bits, integer) === integer
}

/** Java's `Double.toString`: `1.0`, `0.001`, `1.0E7`. JSON has only strings for NaN and infinity. */
export function doubleOf(value: number): JsonNumber | string {
  if (!Number.isFinite(value)) return String(value)
  if (value === 0) return new JsonNumber(Object.is(value, -0) ? '-0.0' : '0.0')
  if (Math.abs(value) >= 1e-3 && Math.abs(value) < 1e7) {
    return new JsonNumber(Number.isInteger(value) ? `${value}.0` : String(value))
  }
  const shortest = value.toExponential()
  const withPoint = shortest.includes('.') ? shortest : value.toExponential(1)
  return new JsonNumber(withPoint.replace(/e\+?/, 'E'))
}

/** The double with the fewest digits that is the same float. */
export function roundToFloat(value: number): number {
  const float = Math.fround(value)
  if (float === 0) return float
  for (let digits = 2; digits <= 9; digits++) {
    const rounded = Number(float.toPrecision(digits))
    if (Math.fround(rounded) === float) return rounded
  }
  return float
}

/** The default of a float or a double may be a string, such as "NaN" or "1.5". */
export function readDouble(text: string): JsonNumber | string | undefined {
  const trimmed = text.trim()
  const number = (DECIMAL.exec(trimmed) ?? NOT_FINITE.exec(trimmed))?.[0]
  return number === undefined ? undefined : doubleOf(Number(number))
}

/** Jackson keeps all digits of an integer, and reads any other number as a double. */
export function spellAsJava(number: JsonNumber): string {
  if (number.isInteger) return number.text === '-0' ? '0' : number.text
  const double = doubleOf(number.value)
  return typeof double === 'string' ? `"${double}"` : double.text
}

/** The same for `1` and `1.0`. */
export function spellByValue(number: JsonNumber): string {
  const { isInteger, value } = number
  return isInteger || !Number.isFinite(value) ? spellAsJava(number) : String(value)
}
