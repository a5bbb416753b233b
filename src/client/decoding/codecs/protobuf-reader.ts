/** Reads Protobuf's binary encoding (protobuf.dev/programming-guides/encoding). Pure. */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { present } from '#foundation/base'
import { indexOf } from '#kafka/schemas/protobuf'
import { DEPTH_MAX } from './protobuf-layouts.ts'
import type { Layout, Layouts, MessageField } from './protobuf-layouts.ts'

/** An integer of 64 bits is a bigint, and an enum a number. */
export type Scalar = number | bigint | boolean | string | Uint8Array
export type Value = Scalar | Decoded

/** A message that was read. */
export class Decoded {
  readonly layout: Layout
  /** A field that is not repeated has one value. A map is a list of its entries. */
  readonly values = new Map<MessageField, Value[]>()
  /** The fields that the schema does not know, each with its tag. */
  readonly unknown: Uint8Array[] = []

  constructor(layout: Layout) {
    this.layout = layout
  }

  /** The value of a field that is not repeated, or its zero. Undefined for a message that is not set. */
  get(member: MessageField | undefined): Value | undefined {
    return member && (this.values.get(member)?.[0] ?? zeroOf(member))
  }

  named(name: string): Value | undefined {
    return this.get(this.layout.byName.get(name))
  }

  /** Whether it, or a message within it, has fields that the schema does not know. */
  get hasUnknown(): boolean {
    const inner = [...this.values.values()].flat()
    return this.unknown.length > 0 || inner.some((it) => it instanceof Decoded && it.hasUnknown)
  }
}

function zeroOf({ message, enumType, scalar }: MessageField): Scalar | undefined {
  if (message) return undefined
  if (enumType) return enumType.values[0]?.number ?? 0
  if (scalar === 'string') return ''
  if (scalar === 'bytes') return new Uint8Array()
  return scalar === 'bool' ? false : scalar.endsWith('64') ? 0n : 0
}

/** Whether it is the value that a field without presence does not store. */
export function isZero(value: Value): boolean {
  if (value instanceof Uint8Array) return value.length === 0
  return Object.is(value, 0) || value === 0n || value === '' || value === false
}

/** Throws if the bytes do not fit. */
export function readMessage(
  layouts: Layouts,
  layout: Layout,
  bytes: Uint8Array,
  depth = 0,
): Decoded {
  const decoded = new Decoded(layout)
  new Reader(layouts, bytes).fields(decoded, { end: bytes.length }, depth)
  return decoded
}

/** A group ends at a tag with its number, which must come before the end of the message around it. */
interface Bounds {
  readonly end: number
  readonly group?: number
}

class Reader {
  readonly #layouts: Layouts
  readonly #bytes: Uint8Array
  readonly #input: BinaryReader

  constructor(layouts: Layouts, bytes: Uint8Array) {
    this.#layouts = layouts
    this.#bytes = bytes
    this.#input = new BinaryReader(bytes)
  }

  fields(into: Decoded, { end, group }: Bounds, depth: number): void {
    if (depth > DEPTH_MAX) throw new Error(`messages are nested over ${DEPTH_MAX} levels deep`)
    const input = this.#input
    let isOpen = group !== undefined
    while (input.pos < end) {
      const start = input.pos
      const [number, wireType] = input.tag()
      if (wireType === WireType.EndGroup && number === group) {
        isOpen = false
        break
      }
      if (!this.#field(into, number, wireType, end, depth)) {
        into.unknown.push(this.#bytes.subarray(start, input.pos))
      }
    }
    if (isOpen || input.pos > end) throw new Error('truncated message')
    const missing = into.layout.members.find((it) => it.isRequired && !into.values.has(it))
    if (missing) throw new Error(`missing required '${missing.name}'`)
  }

  /** Reads what follows a tag. False if the schema has no place for it. */
  #field(into: Decoded, number: number, wireType: WireType, end: number, depth: number): boolean {
    const member = into.layout.byNumber.get(number)
    if (member?.canBePacked && wireType === WireType.LengthDelimited) {
      this.#packed(into, member)
      return true
    }
    if (member?.wireType !== wireType) {
      this.#input.skip(wireType, number)
      return false
    }
    const value = member.message ? this.#message(into, member, end, depth) : this.#scalar(member)
    if (!isListed(member, value)) return false
    add(into, member, value)
    return true
  }

  /** A second occurrence of a message that is not repeated is merged into the first. */
  #message(outer: Decoded, member: MessageField, end: number, depth: number): Decoded {
    const earlier = member.isRepeated ? undefined : outer.get(member)
    const layout = this.#layouts.of(present(member.message, 'the type of a message field'))
    const decoded = earlier instanceof Decoded ? earlier : new Decoded(layout)
    const isGroup = member.wireType === WireType.StartGroup
    const bounds = isGroup ? { end, group: member.number } : { end: this.#endOfValue() }
    this.fields(decoded, bounds, member.isMap ? depth : depth + 1)
    return decoded
  }

  #packed(into: Decoded, member: MessageField): void {
    const input = this.#input
    const end = this.#endOfValue()
    while (input.pos < end) {
      const start = input.pos
      const value = this.#scalar(member)
      if (isListed(member, value)) add(into, member, value)
      else {
        const tagged = new BinaryWriter().tag(member.number, WireType.Varint)
        into.unknown.push(tagged.raw(this.#bytes.subarray(start, input.pos)).finish())
      }
    }
    if (input.pos > end) throw new Error('truncated message')
  }

  #endOfValue(): number {
    const end = this.#input.uint32() + this.#input.pos
    if (end > this.#bytes.length) throw new Error('truncated message')
    return end
  }

  #scalar({ scalar, verifiesUtf8 }: MessageField): Scalar {
    return scalar === 'string' ? this.#input.string(verifiesUtf8) : this.#input[scalar]()
  }
}

/** False for a number that a closed enum lacks, and for the entry of a map with such a number. */
function isListed({ enumType, isClosedEnum, isMap }: MessageField, value: Value): boolean {
  if (isMap && value instanceof Decoded) {
    const inner = value.layout.byNumber.get(2)
    return !inner?.isClosedEnum || value.values.has(inner) || value.unknown.length === 0
  }
  return !isClosedEnum || indexOf(enumType?.values ?? []).byNumber.has(Number(value))
}

function add({ values }: Decoded, member: MessageField, value: Value): void {
  const earlier = values.get(member)
  if (earlier && member.isRepeated) return void earlier.push(value)
  for (const other of member.oneof ? values.keys() : []) {
    if (other.oneof === member.oneof) values.delete(other)
  }
  values.set(member, [value])
}
