/**
 * Encodes and decodes the values of options in Protobuf's binary format, as a descriptor holds
 * them.
 */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { InvalidSchema, NESTING_MAX } from '../format.ts'
import { isDelimited } from './features.ts'
import type { Names } from './names.ts'
import { familyOf, scalarNameOf } from './scalars.ts'
import { bytesOf } from './strings.ts'
import { indexOf, messageOf, placeOf } from './tree.ts'
import type { Field, Message, Scalar, Values } from './tree.ts'

const WIRE_TYPES = new Map([
  ['double', WireType.Bit64],
  ['fixed64', WireType.Bit64],
  ['float', WireType.Bit32],
  ['fixed32', WireType.Bit32],
  ['bytes', WireType.LengthDelimited],
])

export function wireTypeOf(field: Field): WireType {
  if (messageOf(field)) return isDelimited(field) ? WireType.StartGroup : WireType.LengthDelimited
  return WIRE_TYPES.get(familyOf(field)) ?? WireType.Varint
}

/** As Protobuf merges: a repeated field grows, a message merges, and a scalar is replaced. */
export function addValue(values: Values, field: Field, value: Scalar | Values): void {
  const earlier = values.get(field)
  if (earlier && field.label === 'repeated') earlier.push(value)
  else if (earlier?.[0] instanceof Map && value instanceof Map) {
    for (const [inner, items] of value) for (const item of items) addValue(earlier[0], inner, item)
  } else values.set(field, [value])
}

export function encodeValues(values: Values): Uint8Array {
  const writer = new BinaryWriter()
  for (const [field, items] of [...values].sort(([a], [b]) => a.number - b.number)) {
    for (const value of items) {
      writer.tag(field.number, wireTypeOf(field))
      if (!(value instanceof Map)) writeScalar(writer, field, value)
      else if (!isDelimited(field)) writer.bytes(encodeValues(value))
      else writer.raw(encodeValues(value)).tag(field.number, WireType.EndGroup)
    }
  }
  return writer.finish()
}

function writeScalar(writer: BinaryWriter, field: Field, value: Scalar): BinaryWriter {
  if (typeof value === 'object') return writer.bytes(value)
  const name = scalarNameOf(field)
  if (name === 'string' || name === 'bytes' || name === 'bool') return writer.bool(value !== 0n)
  if (name.endsWith('64')) return writer[name as 'int64'](value)
  return writer[name as 'int32'](Number(value))
}

/** Text can name only what is defined, so a number that no visible file defines is refused. */
export function decodeValues(bytes: Uint8Array, type: Message, names: Names): Values {
  try {
    return readValues(new BinaryReader(bytes), type, names, 0)
  } catch (error) {
    if (error instanceof InvalidSchema) throw error
    // The library has no class for its errors.
    throw new InvalidSchema(`its ${type.name} cannot be read (${(error as Error).message})`)
  }
}

function readValues(reader: BinaryReader, type: Message, names: Names, depth: number): Values {
  if (depth >= NESTING_MAX) {
    throw new InvalidSchema(`an option is nested over ${NESTING_MAX} levels deep`)
  }
  const values: Values = new Map()
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag()
    if (wireType === WireType.EndGroup) break
    const field = indexOf(type.fields).byNumber.get(number) ?? names.extensionNumbered(type, number)
    if (field === undefined) {
      throw new InvalidSchema(
        `an option sets the number ${number} of ${placeOf(type).fullName}, which no imported file defines: import the file that does, and name it in references`,
      )
    }
    const inner = messageOf(field)
    // The features of an option's field may lie in this very file, and not be read yet.
    const isGroup = inner !== undefined && wireType === WireType.StartGroup
    if (depth === 0 && field.name === 'uninterpreted_option' && !field.extendee)
      reader.skip(wireType)
    else if (isGroup || wireType === (inner ? WireType.LengthDelimited : wireTypeOf(field))) {
      const source = inner && !isGroup ? new BinaryReader(reader.bytes()) : reader
      addValue(
        values,
        field,
        inner ? readValues(source, inner, names, depth + 1) : readScalar(reader, field),
      )
    } else if (wireType === WireType.LengthDelimited && field.label === 'repeated' && !inner) {
      const packed = new BinaryReader(reader.bytes())
      while (packed.pos < packed.len) addValue(values, field, readScalar(packed, field))
    } else throw new InvalidSchema(`the option ${field.name} holds no ${field.type.name}`)
  }
  return values
}

function readScalar(reader: BinaryReader, field: Field): Scalar {
  const name = scalarNameOf(field)
  if (name === 'bytes') return reader.bytes()
  if (name === 'string') return bytesOf(reader.string(true))
  return name === 'float' || name === 'double' ? reader[name]() : BigInt(reader[name]())
}
