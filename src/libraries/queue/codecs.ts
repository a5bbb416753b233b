/** The codecs for job values: the default JSON codec, and `richJson`, which supports more types. */
import { types } from 'node:util'
import { isRootPrototype, lostByJson } from '#foundation/base'
import type { Codec } from './api.ts'

/** The default codec. It throws on a value that would not come back as it is, such as a Date. */
export const plainJson: Codec<unknown> = {
  encode: (value) =>
    stringify(
      value,
      'Convert it, or open the queue with the codec richJson, which keeps Date, Buffer, Map, Set, BigInt and NaN',
    ),
  decode: (bytes) => JSON.parse(bytes.toString()) as unknown,
}

function stringify(value: unknown, advice: string): string {
  const lost = lostByJson(value)
  if (lost !== null) throw new TypeError(`JSON cannot keep ${lost}. ${advice}`)
  return JSON.stringify(value)
}

/** `richJson` encodes a type that JSON lacks as a tagged object: `{ "$hw": [type, contents] }`. */
const TAG_KEY = '$hw'

/** Returns undefined for contents that the encoder cannot have written. */
type Reviver = (contents: unknown) => unknown

const fromText =
  (make: (text: string) => unknown, pattern = /^/): Reviver =>
  (contents) =>
    typeof contents === 'string' && pattern.test(contents) ? make(contents) : undefined

const fromList =
  (make: (items: never[]) => unknown, isItem: (item: unknown) => boolean): Reviver =>
  (contents) =>
    Array.isArray(contents) && contents.every(isItem) ? make(contents as never[]) : undefined

const isPair = (item: unknown): item is [unknown, unknown] =>
  Array.isArray(item) && item.length === 2
const isNamed = (item: unknown): item is [string, unknown] =>
  isPair(item) && typeof item[0] === 'string'
const BASE64 = /^[A-Za-z\d+/]*={0,2}$/

const REVIVERS: Readonly<Record<string, Reviver>> = {
  // A subclass may have written a number.
  Date: (time) =>
    time === null || typeof time === 'string' || typeof time === 'number'
      ? new Date(time ?? NaN)
      : undefined,
  Buffer: fromText((text) => Buffer.from(text, 'base64'), BASE64),
  Uint8Array: fromText((text) => new Uint8Array(Buffer.from(text, 'base64')), BASE64),
  Map: fromList((entries) => new Map(entries), isPair),
  Set: fromList(
    (items) => new Set(items),
    () => true,
  ),
  BigInt: fromText(BigInt, /^-?\d+$/),
  Number: fromText(Number, /^(NaN|-?Infinity)$/),
  Object: fromList((entries) => Object.fromEntries(entries), isNamed),
}

/**
 * A codec that preserves Date, Buffer, Uint8Array, Map, Set, BigInt, NaN and Infinity. All else is
 * plain JSON, so it also reads the jobs that the default codec has written.
 */
// oxlint-disable-next-line no-explicit-any -- so that it fits a queue of any type
export const richJson: Codec<any> = {
  encode: (value) => stringify(toTagged(value, []), 'Neither does richJson, so convert it'),
  decode(bytes) {
    const text = bytes.toString()
    return JSON.parse(text, text.includes(`"${TAG_KEY}"`) ? revive : undefined) as unknown
  },
}

/**
 * Replaces the types that `richJson` keeps with tagged objects, and leaves others to be refused.
 *
 * @param parents the ancestors of `value`, to detect a cycle
 */
function toTagged(value: unknown, parents: object[]): unknown {
  if (typeof value === 'bigint') return tagged('BigInt', String(value))
  if (typeof value === 'number')
    return Number.isFinite(value) ? value : tagged('Number', `${value}`)
  if (typeof value !== 'object' || value === null) return value
  if (types.isDate(value)) return tagged('Date', value.toJSON())
  if (types.isUint8Array(value)) {
    const base64 = Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64')
    return tagged(Buffer.isBuffer(value) ? 'Buffer' : 'Uint8Array', base64)
  }
  if (parents.includes(value)) throw new TypeError('JSON cannot hold a value that contains itself')
  parents.push(value)
  const result = objectToTagged(value, (child) => toTagged(child, parents))
  parents.pop()
  return result
}

function objectToTagged(value: object, convertChild: (child: unknown) => unknown): unknown {
  if (Array.isArray(value)) return Array.from(value, convertChild)
  if (types.isMap(value) || types.isSet(value)) {
    return tagged(types.isMap(value) ? 'Map' : 'Set', [...value].map(convertChild))
  }
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype !== null && !isRootPrototype(prototype)) return value
  const entries = Object.entries(value).map(([key, child]) => [key, convertChild(child)])
  // Escape an object that has its own `$hw` property, so that it is not decoded as a tag.
  return Object.hasOwn(value, TAG_KEY) ? tagged('Object', entries) : Object.fromEntries(entries)
}

function tagged(type: string, contents: unknown): object {
  return { [TAG_KEY]: [type, contents] }
}

/** Another codec may have written the job, from untrusted data. What is no exact tag stays data. */
function revive(_key: string, value: unknown): unknown {
  const tag = (value as Record<string, unknown> | null)?.[TAG_KEY]
  if (!isNamed(tag) || Object.keys(value as object).length > 1) return value
  const [type, contents] = tag
  return (Object.hasOwn(REVIVERS, type) ? REVIVERS[type]?.(contents) : undefined) ?? value
}
