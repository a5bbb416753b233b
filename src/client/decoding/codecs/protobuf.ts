/**
 * Protobuf. protobufjs reads and writes the bytes, and this file converts its values to JSON and back.
 * As in Protobuf's own JSON mapping, 64-bit integers are strings and bytes are base64.
 */
import { LosslessNumber, parse } from 'lossless-json'
import protobuf from 'protobufjs'
import { toBase64, toHex } from '../bytes.ts'
import type { Codec, Schema } from '../schema.ts'
import { CONFLUENT_TYPES, longText, MEANINGS } from './protobuf-known.ts'
import type { Fields } from './protobuf-known.ts'
import { doubleText, floatText, objectText } from '../values.ts'

const AS_JSON = { longs: String, enums: String, bytes: String, json: true }
const PARSING = { keepCase: true }

export function protobufCodec({ text, references, message }: Schema): Codec {
  const root = new protobuf.Root()
  const imports = [...references, text].flatMap(
    (source) => protobuf.parse(source, root, PARSING).imports ?? [],
  )
  // A registry does not list Google's and Confluent's well-known types as references.
  for (const name of new Set(imports)) root.addJSON(protobuf.common.get(name)?.nested ?? {})
  if (root.lookup('.confluent.type.Decimal') === null) protobuf.parse(CONFLUENT_TYPES, root)
  // Indexes count the messages of the main file alone.
  const main = protobuf.parse(text, PARSING)
  const top = (main.package ? main.root.lookup(main.package) : main.root) as protobuf.NamespaceBase
  const typeAt = (indexes: readonly number[]): protobuf.Type => {
    let scope = top
    for (const index of indexes) {
      const next = messagesIn(scope)[index]
      if (next === undefined) throw new Error(`the schema has no message at index ${index}`)
      scope = next
    }
    return root.lookupType(scope.fullName)
  }
  const chosen = message === undefined ? [0] : indexesOf(top, message)
  return {
    decode(bytes, isFramed) {
      const reader = protobuf.Reader.create(bytes)
      const type = typeAt(isFramed ? readIndexes(reader) : chosen)
      reader.discardUnknown = false
      return showMessage(type, type.decode(reader))
    },
    encode(json, isFramed) {
      const type = typeAt(chosen)
      const given = take(type, parse(json), type.name) as Fields
      const bytes = type.encode(type.fromObject(given)).finish()
      checkKept(given, type.toObject(type.decode(bytes), { ...AS_JSON, defaults: true }), type.name)
      return isFramed ? Uint8Array.from([...writeIndexes(chosen), ...bytes]) : bytes
    },
  }
}

function messagesIn(scope: protobuf.NamespaceBase): protobuf.Type[] {
  return scope.nestedArray.filter((it) => it instanceof protobuf.Type)
}

/** @param name such as `Order` or `Order.Line`, with or without the package */
function indexesOf(top: protobuf.NamespaceBase, name: string): number[] {
  const prefix = `${top.fullName.slice(1)}.`
  let scope = top
  return (name.startsWith(prefix) ? name.slice(prefix.length) : name).split('.').map((step) => {
    const messages = messagesIn(scope)
    const index = messages.findIndex((it) => it.name === step)
    const known = messages.map((it) => it.name).join(', ') || 'none'
    if (index < 0) throw new Error(`it has no message '${step}'; there are: ${known}`)
    scope = messages[index] ?? scope
    return index
  })
}

function writeIndexes(indexes: readonly number[]): Uint8Array {
  const writer = protobuf.Writer.create()
  const isFirst = indexes.length === 1 && indexes[0] === 0
  for (const number of isFirst ? [0] : [indexes.length, ...indexes]) writer.sint32(number)
  return writer.finish()
}

/** A count, then that many indexes, all as zigzag varints. A count of 0 means the first message. */
function readIndexes(reader: protobuf.Reader): number[] {
  const indexes = []
  for (let left = reader.sint32(); left > 0; left--) indexes.push(reader.sint32())
  return indexes.length === 0 ? [0] : indexes
}

function showMessage(type: protobuf.Type, message: Fields): string {
  const unknown = (message['$unknowns'] ?? []) as Uint8Array[]
  const meaning = unknown.length === 0 && MEANINGS.get(type.fullName)?.show(message)
  if (meaning) return meaning
  // Protobuf does not store a 0, a false or the first value of an enum, unless the field is optional.
  const entries = type.fieldsArray
    .filter((field) => !field.hasPresence || Object.hasOwn(message, field.name))
    .filter((field) => message[field.name] !== null)
    .map((field): [string, string] => [field.name, showField(field, message[field.name])])
  if (unknown.length > 0)
    entries.push(['(not in the schema)', `"${unknown.map((bytes) => toHex(bytes)).join(' ')}"`])
  return objectText(entries)
}

function showField(field: protobuf.Field, value: unknown): string {
  if (field.repeated) return `[${(value as unknown[]).map((it) => showOne(field, it)).join()}]`
  if (!(field instanceof protobuf.MapField)) return showOne(field, value)
  const { keyType } = field
  const nameOf = (key: string): string =>
    keyType.endsWith('64') ? longText(protobuf.util.longFromKey(key, /^[uf]/.test(keyType))) : key
  return objectText(
    Object.entries(value as Fields).map(([key, it]) => [nameOf(key), showOne(field, it)]),
  )
}

function showOne({ type, resolvedType }: protobuf.FieldBase, value: unknown): string {
  if (value === null) return 'null'
  if (resolvedType instanceof protobuf.Type) return showMessage(resolvedType, value as Fields)
  if (resolvedType) return JSON.stringify(resolvedType.valuesById[value as number] ?? value)
  if (type === 'float') return floatText(value as number)
  if (type === 'double') return doubleText(value as number)
  if (type === 'bytes') return `"${toBase64(value as Uint8Array)}"`
  return JSON.stringify(type.endsWith('64') ? longText(value) : value)
}

/** Turns parsed JSON into what protobufjs takes. `type` is null for all but messages. */
function take(type: protobuf.Type | null, given: unknown, path: string): unknown {
  const isNumber = given instanceof LosslessNumber
  const meaning = type && MEANINGS.get(type.fullName)
  if (meaning && (isNumber || typeof given === 'string')) {
    const message = meaning.take(String(given))
    if (message === null) throw new Error(`${path} cannot hold "${String(given)}"`)
    return message
  }
  if (isNumber) return exactNumber(given.value)
  if (Array.isArray(given)) return given.map((it, index) => take(type, it, `${path}.${index}`))
  if (typeof given !== 'object' || given === null) return given
  return mapValues(given, (name, value) => {
    const field = type?.fieldsArray.find((it) => it.name === name)?.resolve()
    const inner = field?.resolvedType instanceof protobuf.Type ? field.resolvedType : null
    return field?.map && value?.constructor === Object
      ? mapValues(value, (key, it) => take(inner, it, `${path}.${name}.${key}`))
      : take(inner, value, `${path}.${name}`)
  })
}

function mapValues(object: object, convert: (name: string, value: unknown) => unknown): Fields {
  return Object.fromEntries(Object.entries(object).map(([name, it]) => [name, convert(name, it)]))
}

/** An integer that is too large for a JavaScript number stays text. */
function exactNumber(literal: string): number | string {
  return /^-?\d+$/.test(literal) && !Number.isSafeInteger(Number(literal))
    ? literal
    : Number(literal)
}

/** protobufjs silently drops unknown fields and bends values of the wrong type. This throws instead. */
function checkKept(given: unknown, kept: unknown, path: string): void {
  if (given === null) return
  if (typeof given === 'object' && typeof kept === 'object' && kept !== null) {
    for (const [key, value] of Object.entries(given))
      checkKept(value, (kept as Fields)[key], `${path}.${key}`)
    return
  }
  const isSameNumber =
    typeof given === 'number' && (kept === String(given) || kept === Math.fround(given))
  if (given !== kept && !isSameNumber)
    throw new Error(`${path} cannot hold ${JSON.stringify(given)}`)
}
