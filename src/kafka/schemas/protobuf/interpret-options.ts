/** Turns options as they are written into values of the fields that they name. */
import { InvalidSchema } from '../format.ts'
import { isDelimited } from './features.ts'
import type { Names } from './names.ts'
import { addValue, encodeValues } from './option-bytes.ts'
import { literalText } from './print-options.ts'
import { scalarOf } from './scalars.ts'
import { bytesOf } from './strings.ts'
import { indexOf, messageOf, placeOf, refuse } from './tree.ts'
import type { Field, Literal, Message, Option, Scalar, Values } from './tree.ts'

export interface Context {
  readonly names: Names
  /** The full name of the message or package in which the option is written. */
  readonly scope: string
  readonly isStored: boolean
}

/**
 * Adds the option to `values`. False if it is unknown, as Confluent's server accepts any option.
 *
 * @param type such as `google.protobuf.FieldOptions`
 */
export function interpret(
  option: Option,
  type: Message,
  values: Values,
  context: Context,
): boolean {
  const [name = '', ...rest] = option.path
  const field = fieldNamed(name, type, context)
  if (field === undefined || name === 'uninterpreted_option') return false
  // `(a).b = 1` means `(a) = { b: 1 }`.
  const literal = rest.reduceRight<Literal>(
    (inner, part) => ({ kind: 'message', entries: [[part, inner]] }),
    option.value,
  )
  try {
    addValue(values, field, valueOf(field, literal, context))
    return true
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    return context.isStored ? false : refuse(option, `in the option ${name}, ${error.message}`)
  }
}

function fieldNamed(name: string, type: Message, { names, scope }: Context): Field | undefined {
  if (/^[([]/.test(name)) {
    const inner = name.slice(1, -1)
    // The name in square brackets has no way to say that it is a full one.
    const found =
      names.extension(inner, scope) ??
      (name.startsWith('[') ? names.extension(inner, '') : undefined)
    const extended = found?.extendee?.target
    return extended && placeOf(extended).fullName === placeOf(type).fullName ? found : undefined
  }
  const { byName } = indexOf(type.fields)
  const group = byName.get(name.toLowerCase())
  return byName.get(name) ?? (group && isDelimited(group) ? group : undefined)
}

function valueOf(field: Field, literal: Literal, context: Context): Scalar | Values {
  const type = messageOf(field)
  const value = type ? valuesOf(type, literal, context) : scalarOf(field, literal)
  if (value !== undefined) return value
  const found =
    literal.kind === 'word' || literal.kind === 'string'
      ? literalText(literal)
      : `a ${literal.kind}`
  throw new InvalidSchema(
    `${field.name} has the type ${field.type.name}, and cannot hold ${found.slice(0, 40)}`,
  )
}

function valuesOf(type: Message, literal: Literal, context: Context): Values | undefined {
  if (literal.kind !== 'message') return undefined
  const values: Values = new Map()
  for (const [name, given] of literal.entries) {
    if (name.includes('/') && addAny(values, type, name.slice(1, -1), given, context)) continue
    const field = fieldNamed(name, type, context)
    if (field === undefined)
      throw new InvalidSchema(`${placeOf(type).fullName} has no field ${name}`)
    const items = given.kind === 'list' && field.label === 'repeated' ? given.items : [given]
    for (const item of items) addValue(values, field, valueOf(field, item, context))
  }
  return values
}

/** `[type.googleapis.com/a.B] { … }` fills both fields of an `Any`. */
function addAny(
  values: Values,
  any: Message,
  url: string,
  given: Literal,
  context: Context,
): boolean {
  const type = context.names.type(url.slice(url.indexOf('/') + 1), '')
  const [urlField, valueField] = any.fields
  if (placeOf(any).fullName !== 'google.protobuf.Any' || !urlField || !valueField) return false
  const inner = type?.kind === 'message' ? valuesOf(type, given, context) : undefined
  if (inner === undefined) return false
  addValue(values, urlField, bytesOf(url))
  addValue(values, valueField, encodeValues(inner))
  return true
}
