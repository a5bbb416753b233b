/**
 * Turns JSON into Protobuf's binary encoding. It takes both forms of `protobuf-printer.ts`, also
 * mixed. It throws rather than round an integer or drop a field. Pure.
 */
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { isJsonArray, isJsonObject, JsonNumber } from '#kafka/schemas'
import type { Json, JsonObject } from '#kafka/schemas'
import { indexOf, placeOf, SCALARS } from '#kafka/schemas/protobuf'
import { fromBase64, toBase64 } from '../bytes.ts'
import { parseDecimal } from '../values.ts'
import { cannotHold, floatOf, integerOf, MisfitError, textOf } from './input.ts'
import {
  ANY,
  hasSpecialForm,
  isStructured,
  isWrapper,
  LIST_VALUE,
  OWN_MEANINGS,
  STANDARD_MEANINGS,
  STRUCT,
} from './protobuf-known.ts'
import { DEPTH_MAX, NULL_VALUE, VALUE } from './protobuf-layouts.ts'
import type { Layout, Layouts, MessageField } from './protobuf-layouts.ts'
import { isZero } from './protobuf-reader.ts'
import type { Scalar } from './protobuf-reader.ts'

/**
 * ProtoJSON writes a `Struct` as any object, so the two forms can collide there. With `either`, one
 * that fits our form exactly is taken in ours.
 */
export type Form = 'either' | 'ours' | 'protoJson'

/** Where in the record a value stands. */
interface Place {
  readonly path: string
  readonly depth: number
  readonly form: Form
}

/** Throws {@link MisfitError}. */
export function writeMessage(
  layouts: Layouts,
  layout: Layout,
  given: Json,
  form: Form,
): Uint8Array {
  return new Writer(layouts).bytesOf(layout, given, { path: layout.message.name, depth: 0, form })
}

class Writer {
  readonly #layouts: Layouts
  readonly #output = new BinaryWriter()

  constructor(layouts: Layouts) {
    this.#layouts = layouts
  }

  bytesOf(layout: Layout, given: Json, place: Place): Uint8Array {
    this.#message(layout, given, place)
    return this.#output.finish()
  }

  #message(layout: Layout, given: Json, place: Place): void {
    if (place.depth > DEPTH_MAX) {
      throw new MisfitError(`its messages are nested over ${DEPTH_MAX} levels deep`)
    }
    if (!isStructured(layout.fullName) || place.form === 'ours') {
      return this.#fields(layout, this.#fieldsOf(layout, given, place), place)
    }
    if (place.form === 'either' && isJsonObject(given) && given.size > 0) {
      try {
        const bytes = new Writer(this.#layouts).bytesOf(layout, given, { ...place, form: 'ours' })
        return void this.#output.raw(bytes)
      } catch (error) {
        if (!(error instanceof MisfitError)) throw error
      }
    }
    const fields = new Map([[structuredField(layout.fullName, given), given]])
    this.#fields(layout, fields, { ...place, form: 'protoJson' })
  }

  /** Undoes the special forms of the well-known messages. */
  #fieldsOf({ fullName }: Layout, given: Json, place: Place): JsonObject {
    if (isJsonObject(given)) {
      return fullName === ANY && given.has('@type') ? this.#anyFields(given, place) : given
    }
    if (isWrapper(fullName) && given !== null) return new Map([['value', given]])
    const meaning = STANDARD_MEANINGS.get(fullName) ?? OWN_MEANINGS.get(fullName)
    const text = textOf(given)
    const fields = text === null ? null : meaning?.take(text)
    if (!fields) throw cannotHold(place.path, given)
    return new Map(Object.entries(fields))
  }

  #anyFields(given: JsonObject, place: Place): JsonObject {
    const url = given.get('@type') ?? null
    const layout = typeof url === 'string' ? this.#layouts.ofTypeUrl(url) : undefined
    if (layout === undefined) {
      throw cannotHold(place.path, url, 'neither the schema nor its imports have that message')
    }
    const rest = new Map([...given].filter(([name]) => name !== '@type'))
    const isWrapped = hasSpecialForm(layout.fullName) && rest.size === 1 && rest.has('value')
    const inner = isWrapped ? (rest.get('value') ?? null) : rest
    // Our form has no `@type`.
    const within = { ...place, depth: place.depth + 1, form: 'protoJson' } as const
    const bytes = new Writer(this.#layouts).bytesOf(layout, inner, within)
    return new Map([
      ['type_url', url],
      ['value', toBase64(bytes)],
    ])
  }

  #fields(layout: Layout, given: JsonObject, place: Place): void {
    const values = valuesOf(layout, given, place)
    const missing = layout.members.find((it) => it.isRequired && !values.has(it))
    if (missing) throw new MisfitError(`${place.path}.${missing.name} is missing, and is required`)
    for (const [member, [name, value]] of [...values].sort(([a], [b]) => a.number - b.number)) {
      const inner = { ...place, path: `${place.path}.${name}` }
      if (member.isMap && isJsonObject(value)) this.#map(member, value, inner)
      else if (member.isRepeated) this.#list(member, value, inner)
      else this.#one(member, value, inner, member.hasPresence)
    }
  }

  #map({ number, message }: MessageField, given: JsonObject, place: Place): void {
    const [key, value] = message ? this.#layouts.of(message).members : []
    if (key === undefined || value === undefined) throw cannotHold(place.path, given)
    for (const [name, item] of given) {
      const inner = { ...place, path: `${place.path}.${name}` }
      const isBool = key.scalar === 'bool' && (name === 'true' || name === 'false')
      this.#output.tag(number, WireType.LengthDelimited).fork()
      this.#one(key, isBool ? name === 'true' : name, { ...place, path: `a key of ${place.path}` })
      this.#one(value, item, inner)
      this.#output.join()
    }
  }

  #list(member: MessageField, given: Json, place: Place): void {
    if (!isJsonArray(given)) throw cannotHold(place.path, given)
    const isPacked = member.isPacked && given.length > 0
    if (isPacked) this.#output.tag(member.number, WireType.LengthDelimited).fork()
    for (const [index, item] of given.entries()) {
      const path = `${place.path}.${index}`
      if (isPacked) this.#scalar(member, scalarOf(member, item, path))
      else this.#one(member, item, { ...place, path })
    }
    if (isPacked) this.#output.join()
  }

  /** Writes a tag and a value. */
  #one(member: MessageField, given: Json, place: Place, storesZero = true): void {
    const output = this.#output
    const { number, wireType, message } = member
    if (message === undefined) {
      const value = scalarOf(member, given, place.path)
      if (!storesZero && isZero(value)) return
      output.tag(number, wireType)
      return this.#scalar(member, value)
    }
    output.tag(number, wireType)
    if (wireType === WireType.LengthDelimited) output.fork()
    this.#message(this.#layouts.of(message), given, { ...place, depth: place.depth + 1 })
    if (wireType === WireType.LengthDelimited) output.join()
    else output.tag(number, WireType.EndGroup)
  }

  #scalar({ scalar }: MessageField, value: Scalar): void {
    // `scalarOf` has given the value the type that this method takes.
    this.#output[scalar](value as never)
  }
}

/** The field of a `Struct`, a `ListValue` or a `Value` that holds this JSON. */
function structuredField(fullName: string, given: Json): string {
  if (fullName === STRUCT) return 'fields'
  if (fullName === LIST_VALUE) return 'values'
  if (given === null) return 'null_value'
  if (given instanceof JsonNumber) return 'number_value'
  if (typeof given === 'object') return isJsonArray(given) ? 'list_value' : 'struct_value'
  return typeof given === 'string' ? 'string_value' : 'bool_value'
}

/** The fields that are set, each with the name under which it is given. */
function valuesOf(layout: Layout, given: JsonObject, { path, form }: Place) {
  const { byName, byJsonName, message } = layout
  const [first, second] = form === 'protoJson' ? [byJsonName, byName] : [byName, byJsonName]
  const values = new Map<MessageField, [name: string, value: Json]>()
  const taken = new Map<object, string>()
  for (const [name, value] of given) {
    const member = first.get(name) ?? second.get(name)
    if (value === null && form !== 'ours' && !(member && holdsNull(member))) continue
    // Google's events name the type of some plain messages too, which adds nothing.
    if (name === '@type' && form !== 'ours' && textOf(value)?.endsWith(`.${message.name}`)) continue
    if (member === undefined || (form === 'ours' && name !== member.name)) {
      throw cannotHold(`${path}.${name}`, value, `${message.name} has no such field`)
    }
    const rival = taken.get(member.oneof ?? member)
    if (rival !== undefined) throw cannotHold(`${path}.${name}`, value, `${rival} is set too`)
    taken.set(member.oneof ?? member, name)
    values.set(member, [name, value])
  }
  return values
}

/** For any other field, null says that it is not set. */
function holdsNull({ message, enumType, isRepeated }: MessageField): boolean {
  const type = message ?? enumType
  return !isRepeated && type !== undefined && [VALUE, NULL_VALUE].includes(placeOf(type).fullName)
}

function scalarOf(member: MessageField, given: Json, path: string): Scalar {
  const { enumType } = member
  const value = enumType ? enumNumberOf(member, given) : plainScalarOf(member, given)
  if (value !== null) return value
  const names = enumType?.values.map((it) => it.name).join(', ')
  throw cannotHold(path, given, names && `wanted one of ${names}`)
}

function enumNumberOf(member: MessageField, given: Json): Scalar | null {
  const { byName, byNumber } = indexOf(member.enumType?.values ?? [])
  if (typeof given === 'string') return byName.get(given)?.number ?? null
  if (given === null) return byName.get('NULL_VALUE')?.number ?? null
  const number = plainScalarOf(member, given)
  return member.isClosedEnum && !byNumber.has(Number(number)) ? null : number
}

/** Every number may be given as a string. */
function plainScalarOf({ scalar }: MessageField, given: Json): Scalar | null {
  if (scalar === 'bool') return typeof given === 'boolean' ? given : null
  if (scalar === 'string') return typeof given === 'string' && given.isWellFormed() ? given : null
  if (scalar === 'bytes') return typeof given === 'string' ? bytesOfBase64(given) : null
  if (scalar === 'float' || scalar === 'double') {
    const isQuoted = typeof given === 'string' && parseDecimal(given) !== null
    return floatOf(isQuoted ? new JsonNumber(given) : given, scalar)
  }
  const value = integerOf(given)
  const [min = 0n, max = 0n] = SCALARS.get(scalar)?.range ?? []
  if (value === null || value < min || value > max) return null
  return scalar.endsWith('64') ? BigInt(value) : Number(value)
}

/** It may have the alphabet for URLs, and need not be padded. */
function bytesOfBase64(text: string): Uint8Array | null {
  const digits = text.replace(/==?$/, '')
  if (/[^\w+/-]/.test(digits) || digits.length % 4 === 1) return null
  return fromBase64(digits.replaceAll('-', '+').replaceAll('_', '/'))
}
