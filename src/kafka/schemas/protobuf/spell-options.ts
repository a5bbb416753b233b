/**
 * Converts the values of Protobuf options to one canonical form, however they were written or
 * encoded.
 */
import { FieldOptions_OptionRetention } from '@bufbuild/protobuf/wkt'
import { INT64_MIN } from '#foundation/base'
import { hasPresence } from './features.ts'
import { literalText } from './print-options.ts'
import { floatOf, floatText, integerOf, literalOf, word } from './scalars.ts'
import { isMapEntry, messageOf, placeOf, sortedByName, standardOption } from './tree.ts'
import type { Entry, Field, Literal, Option, Options, Scalar, Values } from './tree.ts'

/** @param nameOf how an extension is named in the place where the options stand */
export function canonicalOptions(options: Options, nameOf: (extension: Field) => string): Option[] {
  return spell(options, nameOf, () => true)
}

/** Without those that protoc leaves out of generated code, and so of a serializer's descriptor. */
export function runtimeOptions(options: Options): Option[] {
  const source = BigInt(FieldOptions_OptionRetention.RETENTION_SOURCE)
  return spell(
    options,
    fullNameOf,
    (field) => standardOption(field.options, 'retention') !== source,
  )
}

function fullNameOf(extension: Field): string {
  return placeOf(extension).fullName
}

type Keep = (field: Field) => boolean

function spell(
  { values, unknown = [] }: Options,
  nameOf: (it: Field) => string,
  keep: Keep,
): Option[] {
  if (values === undefined) return unknown
  const known = [...values].flatMap(([field, items]) => {
    const path = [field.extendee ? `(${nameOf(field)})` : field.name]
    return keep(field)
      ? items.map((it) => ({ line: 0, path, value: spellOne(field, it, keep) }))
      : []
  })
  return sortedByName([...known, ...unknown.map(withPlainNumber)], ({ path }) => path.join('.'))
}

/** A descriptor keeps the number of an unknown option, but not how it was written. */
function withPlainNumber(option: Option): Option {
  const text = option.value.kind === 'word' ? option.value.text : ''
  const number = /^[-.\d]/.test(text) ? floatOf(text) : undefined
  if (number === undefined) return option
  const integer = integerOf(text) ?? (Number.isInteger(number) ? BigInt(number) : undefined)
  const isExact = integer !== undefined && integer >= INT64_MIN && integer < 2n ** 64n
  return { ...option, value: word(isExact ? String(integer) : floatText(number, false)) }
}

function spellOne(owner: Field, value: Scalar | Values, keep: Keep): Literal {
  if (!(value instanceof Map)) return literalOf(owner, value)
  const type = messageOf(owner)
  const isEntry = type !== undefined && isMapEntry(type)
  const entries: Entry[] = []
  for (const [field, items] of value) {
    const keepsZero = !isEntry && (field.label === 'repeated' || hasPresence(field))
    if (!keep(field) || (!keepsZero && items.every(isZero))) continue
    const literals = inOrder(
      field,
      items.map((it) => spellOne(field, it, keep)),
    )
    const [only] = field.label === 'repeated' ? [] : literals
    const name = field.extendee ? `[${fullNameOf(field)}]` : field.name
    entries.push([name, only ?? { kind: 'list', items: literals }])
  }
  return { kind: 'message', entries: sortedByName(entries, ([name]) => name) }
}

/** Where a field has no presence, one encoder writes a zero and another leaves it out. */
function isZero(value: Scalar | Values): boolean {
  return value === 0n || Object.is(value, 0) || (value instanceof Uint8Array && value.length === 0)
}

/** A map has no order, and its last entry for a key counts. */
function inOrder(field: Field, items: Literal[]): Literal[] {
  const type = messageOf(field)
  if (type === undefined || !isMapEntry(type)) return items
  const keyOf = (item: Literal): string => {
    const key = item.kind === 'message' && item.entries.find(([name]) => name === 'key')
    return key ? literalText(key[1]) : ''
  }
  const byKey = new Map(items.map((it) => [keyOf(it), it]))
  return sortedByName([...byKey], ([key]) => key).map(([, item]) => item)
}
