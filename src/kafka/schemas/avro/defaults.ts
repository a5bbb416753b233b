/**
 * Checks an Avro field's default value against its type, and generates an example of a valid
 * default.
 */
import type { Effort } from '../format.ts'
import { isJsonArray, isJsonObject, JsonNumber, printJson } from '../json-text.ts'
import type { Json } from '../json-text.ts'
import { isIntegerOf } from './numbers.ts'
import { outlineOf } from './print.ts'
import { isNamed } from './types.ts'
import type { AvroType, Field, RecordType } from './types.ts'

/** An example with more values, or more bytes, would not help anybody. */
const EXAMPLE_SIZE_MAX = 32

/**
 * What the field's default would have to be, or undefined if it is valid. As tolerant as Apache
 * Avro 1.12: any branch of a union will do, and any string for an enum or a fixed.
 *
 * @param unfinished the full names of the records around the field
 */
export function demandOnDefault(
  field: Field,
  unfinished: readonly string[],
  effort: Effort,
): string | undefined {
  let enclosing: string | undefined
  const fits = (value: Json, type: AvroType): boolean => {
    effort.spend()
    switch (type.kind) {
      case 'null':
        return value === null
      case 'boolean':
        return typeof value === 'boolean'
      case 'int':
        return isIntegerOf(32, value)
      case 'long':
        return isIntegerOf(64, value)
      case 'float':
      case 'double':
        return value instanceof JsonNumber
      case 'string':
      case 'bytes':
      case 'enum':
      case 'fixed':
        return typeof value === 'string'
      case 'array':
        return isJsonArray(value) && value.every((item) => fits(item, type.element))
      case 'map':
        if (!isJsonObject(value)) return false
        effort.spend(value.size)
        return [...value.values()].every((item) => fits(item, type.element))
      case 'union':
        return type.branches.some((branch) => fits(value, branch))
      case 'record':
        if (!isJsonObject(value)) return false
        if (unfinished.includes(type.name.full)) enclosing = type.name.full
        effort.spend(type.fields.size)
        return [...type.fields.values()].every((inner) => {
          const item = value.get(inner.name)
          return item === undefined ? inner.default !== undefined : fits(item, inner.type)
        })
    }
  }
  const { type, default: value } = field
  // Of the strings for a number, the parser has left only NaN and infinity.
  if (value === undefined || (isFloatingPoint(type) && typeof value === 'string')) return undefined
  const isFit = fits(value, type)
  if (enclosing !== undefined) {
    return `one without an object for "${enclosing}", since Java cannot parse that within the record itself`
  }
  if (isFit) return undefined
  const example = isNamed(type) ? undefined : exampleOf(type, unfinished)
  const hint = example === undefined ? '' : `, such as ${printJson(example)}`
  return `a value of the type ${outlineOf(type)}${hint}`
}

export function isFloatingPoint({ kind }: AvroType): boolean {
  return kind === 'float' || kind === 'double'
}

/**
 * A default that every Avro library takes. Undefined if the type has no short one.
 *
 * @param unfinished the full names of the records around the field
 */
export function exampleOf(outermost: AvroType, unfinished: readonly string[]): Json | undefined {
  let room = EXAMPLE_SIZE_MAX
  const ofRecord = ({ fields }: RecordType): Json | undefined => {
    const values = new Map<string, Json>()
    for (const field of fields.values()) {
      const value = of(field.type)
      if (value === undefined) return undefined
      values.set(field.name, value)
    }
    return values
  }
  const of = (type: AvroType | undefined): Json | undefined => {
    if (type === undefined || room-- <= 0) return undefined
    switch (type.kind) {
      case 'null':
        return null
      case 'boolean':
        return false
      case 'int':
      case 'long':
      case 'float':
      case 'double':
        return new JsonNumber('0')
      case 'string':
      case 'bytes':
        return ''
      case 'enum':
        return type.default ?? type.symbols.values().next().value
      case 'fixed':
        return type.size <= EXAMPLE_SIZE_MAX ? '\0'.repeat(type.size) : undefined
      case 'array':
        return []
      case 'map':
        return new Map()
      case 'union':
        return of(type.branches[0])
      case 'record':
        return unfinished.includes(type.name.full) ? undefined : ofRecord(type)
    }
  }
  return of(outermost)
}
