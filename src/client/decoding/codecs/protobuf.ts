/**
 * The Protobuf codec. In the schema registry's wire format, a payload begins with the position of
 * its message type in the `.proto` file.
 */
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire'
import { readJson } from '#kafka/schemas'
import { isMapEntry, parseProtobuf } from '#kafka/schemas/protobuf'
import type { File, Loaded, Message, Scope } from '#kafka/schemas/protobuf'
import { OutputLimit } from '../output-limit.ts'
import type { Codec, FieldType, Schema } from '../schema.ts'
import { isWrapper } from './protobuf-known.ts'
import { Layouts } from './protobuf-layouts.ts'
import type { MessageField } from './protobuf-layouts.ts'
import { Printer } from './protobuf-printer.ts'
import { readMessage } from './protobuf-reader.ts'
import type { Decoded } from './protobuf-reader.ts'
import { writeMessage } from './protobuf-writer.ts'

export function protobufCodec({ text, references, message }: Schema, isProtoJson = false): Codec {
  const loaded = parseProtobuf(text, references, 'records')
  const layouts = new Layouts(loaded)
  const file = fileOfRecords(loaded)
  const chosen = message === undefined ? [0] : indexesOf(file, message)
  return {
    decode(bytes, isFramed) {
      const printer = new Printer(layouts, isProtoJson, new OutputLimit(bytes.length))
      if (!isFramed)
        return printer.message(readMessage(layouts, layouts.of(messageAt(file, chosen)), bytes))
      const reader = new BinaryReader(bytes)
      const indexes = readIndexes(reader)
      return printer.message(readFramed(layouts, file, indexes, bytes.subarray(reader.pos)))
    },
    encode(json, isFramed) {
      const layout = layouts.of(messageAt(file, chosen))
      const given = readJson(json, { isRecord: true })
      const bytes = writeMessage(layouts, layout, given, isProtoJson ? 'protoJson' : 'either')
      return isFramed ? writeIndexes(chosen).raw(bytes).finish() : bytes
    },
    typeOfField(name) {
      const { byName, byJsonName } = layouts.of(messageAt(file, chosen))
      const member = byName.get(name) ?? byJsonName.get(name)
      return member && { kind: kindOf(layouts, member), isNullable: member.hasPresence }
    },
  }
}

function kindOf(layouts: Layouts, member: MessageField): FieldType['kind'] {
  const { scalar, message, enumType, isRepeated } = member
  if (isRepeated) return 'json'
  if (message !== undefined) {
    const { fullName, members } = layouts.of(message)
    return isWrapper(fullName) && members[0] ? kindOf(layouts, members[0]) : 'json'
  }
  if (enumType !== undefined) return 'formatted'
  if (scalar === 'string' || scalar === 'bytes') return 'text'
  if (scalar === 'float' || scalar === 'double') return 'number'
  return scalar === 'bool' ? 'boolean' : 'integer'
}

/** For Confluent's serializers, a file that only passes another on stands for that one. */
function fileOfRecords({ file, imported }: Loaded): File {
  const [only, ...others] = file.imports.filter((it) => it.modifier === 'public')
  if (file.messages.length > 0 || others.length > 0) return file
  return imported.find((it) => it.name === only?.name) ?? file
}

/** The messages as Java's client counts them, which sees only the `message` statements of the text. */
function writtenMessages({ messages }: Scope): Message[] {
  return messages.filter((it) => it.isSpelledOut || !isMapEntry(it))
}

function find(file: File, indexes: readonly number[], listOf: (scope: Scope) => Message[]) {
  let found: Message | undefined
  for (const index of indexes) {
    found = listOf(found ?? file)[index]
    if (found === undefined) break
  }
  return found
}

function messageAt(file: File, indexes: readonly number[]): Message {
  const found = find(file, indexes, writtenMessages)
  if (found === undefined)
    throw new Error(`the schema has no message at index ${indexes.join('.')}`)
  return found
}

/**
 * A client that counts in a descriptor, as Python's does, also counts the entry of each map. So after
 * a map, an index can mean two messages. We take Java's, unless only the other one fits the bytes.
 */
function readFramed(layouts: Layouts, file: File, indexes: number[], bytes: Uint8Array): Decoded {
  const read = (type: Message): Decoded => readMessage(layouts, layouts.of(type), bytes)
  const fits = (type: Message): boolean => {
    try {
      return !read(type).hasUnknown
    } catch {
      // The library has no class for its errors.
      return false
    }
  }
  const written = find(file, indexes, writtenMessages)
  const other = find(file, indexes, (it) => it.messages)
  const isRival = other !== undefined && other !== written && !isMapEntry(other)
  const isOther = isRival && (written === undefined || (!fits(written) && fits(other)))
  return read(isOther ? other : messageAt(file, indexes))
}

/** @param name such as `Order` or `Order.Line`, with or without the package */
function indexesOf(file: File, name: string): number[] {
  const prefix = `${file.package}.`
  let scope: Scope = file
  return (name.startsWith(prefix) ? name.slice(prefix.length) : name).split('.').map((step) => {
    const messages = writtenMessages(scope)
    const index = messages.findIndex((it) => it.name === step)
    const known = messages.map((it) => it.name).join(', ') || 'none'
    if (index < 0) throw new Error(`it has no message '${step}'; there are: ${known}`)
    scope = messages[index] ?? scope
    return index
  })
}

function writeIndexes(indexes: readonly number[]): BinaryWriter {
  const writer = new BinaryWriter()
  const isFirst = indexes.length === 1 && indexes[0] === 0
  for (const number of isFirst ? [0] : [indexes.length, ...indexes]) writer.sint32(number)
  return writer
}

/** A count, then that many indexes, all as zigzag varints. A count of 0 means the first message. */
function readIndexes(reader: BinaryReader): number[] {
  const indexes = []
  for (let left = reader.sint32(); left > 0; left--) indexes.push(reader.sint32())
  return indexes.length === 0 ? [0] : indexes
}
