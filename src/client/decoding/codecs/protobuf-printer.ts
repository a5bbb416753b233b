/**
 * Prints a Protobuf message as JSON, in one of two forms. In both, 64-bit integers are strings and
 * bytes are base64. Does no I/O.
 *
 * - Highwater's form keeps the schema's names, and shows defaults and unknown fields too.
 * - ProtoJSON is Protobuf's own mapping (protobuf.dev/programming-guides/json). What it cannot
 *   express, such as an `Any` of an unknown type, is printed as a plain message.
 */
import { indexOf, placeOf } from '#kafka/schemas/protobuf'
import { toBase64, toHex } from '../bytes.ts'
import type { OutputLimit } from '../output-limit.ts'
import { doubleText, floatText, objectText } from '../values.ts'
import {
  ANY,
  hasSpecialForm,
  OWN_MEANINGS,
  STANDARD_MEANINGS,
  standsForItsField,
} from './protobuf-known.ts'
import { NULL_VALUE, VALUE } from './protobuf-layouts.ts'
import type { Layouts, MessageField } from './protobuf-layouts.ts'
import { Decoded, isZero, readMessage } from './protobuf-reader.ts'
import type { Value } from './protobuf-reader.ts'

type Entry = [name: string, json: string]

export class Printer {
  readonly #layouts: Layouts
  readonly #isProtoJson: boolean
  readonly #limit: OutputLimit

  constructor(layouts: Layouts, isProtoJson: boolean, limit: OutputLimit) {
    this.#limit = limit
    this.#layouts = layouts
    this.#isProtoJson = isProtoJson
  }

  /** @param depth counts the `Any` around it, whose bytes are read only here */
  message(message: Decoded, depth = 0): string {
    const before = this.#limit.chars
    const json = this.#special(message, depth) ?? objectText(this.#entries(message, depth))
    return this.#limit.count(before, json)
  }

  #entries(message: Decoded, depth: number): Entry[] {
    const entries: Entry[] = []
    for (const member of message.layout.members) {
      if (!this.#isShown(member, message.values.get(member))) continue
      const name = this.#isProtoJson ? member.jsonName : member.name
      entries.push([name, this.#member(message, member, depth)])
    }
    if (message.unknown.length > 0 && !this.#isProtoJson) {
      entries.push(['(not in the schema)', `"${message.unknown.map((it) => toHex(it)).join(' ')}"`])
    }
    return entries
  }

  #isShown(
    { hasPresence, isRepeated }: MessageField,
    values: readonly Value[] | undefined,
  ): boolean {
    if (values === undefined) return !hasPresence && !this.#isProtoJson
    return !this.#isProtoJson || hasPresence || isRepeated || !values.every(isZero)
  }

  #special(message: Decoded, depth: number): string | null {
    const { fullName, members } = message.layout
    if (!this.#isProtoJson) {
      return message.unknown.length > 0 ? null : (OWN_MEANINGS.get(fullName)?.show(message) ?? null)
    }
    if (fullName === ANY) return this.#any(message, depth)
    if (!standsForItsField(fullName)) return STANDARD_MEANINGS.get(fullName)?.show(message) ?? null
    const [only] = fullName === VALUE ? message.values.keys() : members
    return only ? this.#member(message, only, depth) : null
  }

  #any(any: Decoded, depth: number): string | null {
    const [url, bytes] = [any.named('type_url'), any.named('value')]
    const layout = typeof url === 'string' ? this.#layouts.ofTypeUrl(url) : undefined
    if (layout === undefined || !(bytes instanceof Uint8Array)) return null
    const inner = readMessage(this.#layouts, layout, bytes, depth + 1)
    const entries: Entry[] = hasSpecialForm(layout.fullName)
      ? [['value', this.message(inner, depth + 1)]]
      : this.#entries(inner, depth + 1)
    return objectText([['@type', JSON.stringify(url)], ...entries])
  }

  #member(message: Decoded, member: MessageField, depth: number): string {
    if (!member.isRepeated) return this.#value(member, message.get(member), depth)
    const values = message.values.get(member) ?? []
    // Our form follows the text of the schema, which may declare the entry as a message.
    if (member.isMap && (this.#isProtoJson || !member.message?.isSpelledOut)) {
      return this.#map(values as Decoded[], depth)
    }
    return `[${values.map((it) => this.#value(member, it, depth)).join()}]`
  }

  /** Of two entries with the same key, the later one counts. */
  #map(entries: readonly Decoded[], depth: number): string {
    const [key, value] = entries[0]?.layout.members ?? []
    if (key === undefined || value === undefined) return '{}'
    const pairs = entries.map((entry): Entry => [
      String(entry.get(key) as string | number | bigint | boolean),
      this.#value(value, entry.get(value), depth),
    ])
    // An object puts keys such as "7" first, in rising order. Keys of 64 bits stay as they come.
    return objectText(
      key.scalar.endsWith('64') ? [...new Map(pairs)] : Object.entries(Object.fromEntries(pairs)),
    )
  }

  /** @param value undefined for a message that is not set */
  #value(
    { message, enumType, scalar }: MessageField,
    value: Value | undefined,
    depth: number,
  ): string {
    if (message) {
      return this.message(
        value instanceof Decoded ? value : new Decoded(this.#layouts.of(message)),
        depth,
      )
    }
    if (enumType) {
      if (this.#isProtoJson && placeOf(enumType).fullName === NULL_VALUE) return 'null'
      const name = indexOf(enumType.values).byNumber.get(Number(value))?.name
      return this.#limit.count(this.#limit.chars, JSON.stringify(name ?? value))
    }
    if (value instanceof Uint8Array) return `"${toBase64(value)}"`
    if (typeof value === 'bigint') return `"${value}"`
    if (typeof value !== 'number') return JSON.stringify(value)
    return scalar === 'float' ? floatText(value) : doubleText(value)
  }
}
