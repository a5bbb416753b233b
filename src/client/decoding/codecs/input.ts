/**
 * Helpers for the Avro and Protobuf writers: they parse the numbers in JSON input, and define the
 * error for a value that does not fit the schema.
 */
import { JsonNumber, printJson } from '#kafka/schemas'
import type { Json } from '#kafka/schemas'
import { atScale, parseDecimal } from '../values.ts'

/** The JSON does not fit the schema. The message names the field. */
export class MisfitError extends Error {}

export function cannotHold(path: string, given: Json, advice = ''): MisfitError {
  return new MisfitError(`${path} cannot hold ${printJson(given)}${advice && `: ${advice}`}`)
}

/** The text of a number or of a string. Null for other JSON. */
export function textOf(given: Json): string | null {
  return given instanceof JsonNumber ? given.text : typeof given === 'string' ? given : null
}

/**
 * A whole number in any spelling, such as `1e3` or `"1000"`. Null for other JSON.
 * One that is written with few digits is no bigint, because those are slow.
 */
export function integerOf(given: Json): number | bigint | null {
  const text = textOf(given) ?? ''
  // Adding 0 turns -0 into 0.
  if (/^-?\d+$/.test(text)) return text.length <= 15 ? Number(text) + 0 : BigInt(text)
  const decimal = parseDecimal(text)
  return decimal && atScale(decimal, 0)
}

/** Null if the number is too large for the type. NaN and the infinities are strings. */
export function floatOf(given: Json, type: 'float' | 'double'): number | null {
  if (typeof given === 'string' && /^(NaN|-?Infinity)$/.test(given)) return Number(given)
  if (!(given instanceof JsonNumber)) return null
  const stored = type === 'float' ? Math.fround(given.value) : given.value
  return Number.isFinite(stored) ? stored : null
}
