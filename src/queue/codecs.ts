/** The codecs for job values: the default JSON codec, and `richJson`, which supports more types. */
import { types } from 'node:util'
import type { Codec } from './api.ts'

/** Tells {@link stringify} how to report values that do not survive a JSON round trip. */
interface StringifyOptions {
  /** Decides about a type that JSON converts into another, with its data. */
  readonly allowsConversion: (type: string) => boolean
  /** Appended to the error message when a value is rejected. */
  readonly advice: string
}

/**
 * The default codec: JSON, but it throws on a value that would lose data, such as a Map.
 * Applications rely on the JSON forms of a Date, a Buffer, a typed array and an Error with fields of
 * its own, so those are allowed, and `warn` is called once for each type.
 */
export function plainJson(warn: (type: string) => void): Codec<unknown> {
  const warned = new Set<string>()
  const options: StringifyOptions = {
    advice: '. Convert it, or open the queue with the codec richJson',
    allowsConversion(type) {
      if (!warned.has(type)) warn(type)
      warned.add(type)
      return true
    },
  }
  return {
    encode: (value) => stringify(value, options),
    decode: (bytes) => JSON.parse(bytes.toString()) as unknown,
  }
}

function stringify(value: unknown, options: StringifyOptions): string {
  // Stringify first: it throws on a cycle, on which `findLossyValue` would recurse forever.
  const text = JSON.stringify(value)
  const [type, ...path] = findLossyValue(value, options) ?? []
  if (type === undefined) return text
  const where = path.length === 0 ? '' : ` at ${path.toReversed().join('.')}`
  throw new TypeError(`JSON would destroy the ${type}${where}${options.advice}`)
}

/**
 * Finds the first nested value that JSON cannot represent. Returns its type followed by its path,
 * innermost key first, or null if there is none.
 */
function findLossyValue(value: unknown, options: StringifyOptions): string[] | null {
  if (typeof value === 'number') return Number.isFinite(value) ? null : [`number ${value}`]
  if (typeof value !== 'object' || value === null) return null
  if (types.isDate(value) && Number.isNaN(value.getTime())) return ['invalid Date']
  const converted = convertedTypeOf(value)
  if (converted !== null && !options.allowsConversion(converted)) return [converted]
  if (hasToJson(value)) return null
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      const lossy = findLossyValue(value[index], options)
      if (lossy !== null) return [...lossy, String(index)]
    }
    return null
  }
  if (converted === null && hasInternalData(value)) return [builtinTypeOf(value)]
  for (const key of Object.keys(value)) {
    const lossy = findLossyValue((value as Record<string, unknown>)[key], options)
    if (lossy !== null) return [...lossy, key]
  }
  return null
}

/** The name of a built-in type whose data JSON keeps in another form; null for any other value. */
function convertedTypeOf(value: object): string | null {
  if (Object.getPrototypeOf(value) === Object.prototype) return null
  if (hasToJson(value))
    return types.isDate(value) ? 'Date' : Buffer.isBuffer(value) ? 'Buffer' : null
  if (types.isTypedArray(value)) return builtinTypeOf(value)
  return types.isNativeError(value) && Object.keys(value).length > 0 ? 'Error' : null
}

function hasToJson(value: object): value is { toJSON(key: string): unknown } {
  return typeof (value as { toJSON?: unknown }).toJSON === 'function'
}

/**
 * True for an object whose data is not in enumerable properties, such as a Map, a RegExp or a
 * Promise. False for instances of ordinary user classes.
 */
function hasInternalData(value: object): boolean {
  if (Object.getPrototypeOf(value) === Object.prototype) return false
  if (types.isNativeError(value) || types.isMap(value) || types.isSet(value)) return true
  if (ArrayBuffer.isView(value)) return true
  if (types.isBoxedPrimitive(value)) return false
  return builtinTypeOf(value) !== 'Object' && Object.keys(value).length === 0
}

/**
 * The built-in type's name, such as 'Map'. Unlike `instanceof`, this works across realms, such as
 * the `vm` contexts of a test runner.
 */
function builtinTypeOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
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

export function isKeptByRichJson(type: string): boolean {
  return Object.hasOwn(REVIVERS, type)
}

const RICH_OPTIONS: StringifyOptions = { advice: '. Convert it', allowsConversion: () => false }

/**
 * A codec that preserves Date, Buffer, Uint8Array, Map, Set, BigInt, NaN and Infinity. All else is
 * plain JSON, so it also reads the jobs that the default codec has written.
 */
// oxlint-disable-next-line no-explicit-any -- so that it fits a queue of any type
export const richJson: Codec<any> = {
  encode: (value) => stringify(toTagged(value, '', []), RICH_OPTIONS),
  decode(bytes) {
    const text = bytes.toString()
    return JSON.parse(text, text.includes(`"${TAG_KEY}"`) ? revive : undefined) as unknown
  },
}

/**
 * Replaces the types that JSON lacks with tagged objects.
 *
 * @param key for the value's `toJSON`; null for a result of `toJSON`, which is not asked again
 * @param parents the ancestors of `value`, to detect a cycle
 */
function toTagged(value: unknown, key: string | null, parents: object[]): unknown {
  if (typeof value === 'bigint') return tagged('BigInt', String(value))
  if (typeof value === 'number')
    return Number.isFinite(value) ? value : tagged('Number', `${value}`)
  if (typeof value !== 'object' || value === null) return value
  if (types.isDate(value)) return tagged('Date', value.toJSON())
  if (types.isUint8Array(value)) {
    const base64 = Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64')
    return tagged(Buffer.isBuffer(value) ? 'Buffer' : 'Uint8Array', base64)
  }
  if (key !== null && !types.isMap(value) && !types.isSet(value) && hasToJson(value)) {
    const result = toTagged(value.toJSON(key), null, parents)
    // As with the default codec, nothing that a `toJSON` returns is refused.
    return { toJSON: () => result }
  }
  if (parents.includes(value)) throw new TypeError('JSON cannot hold a value that contains itself')
  parents.push(value)
  const result = objectToTagged(value, (child, name) => toTagged(child, String(name), parents))
  parents.pop()
  return result
}

function objectToTagged(
  value: object,
  convertChild: (child: unknown, key: string | number) => unknown,
): unknown {
  if (Array.isArray(value)) return Array.from(value, convertChild)
  if (types.isMap(value) || types.isSet(value)) {
    return tagged(types.isMap(value) ? 'Map' : 'Set', [...value].map(convertChild))
  }
  if (hasInternalData(value) || types.isBoxedPrimitive(value)) return value
  const entries = Object.entries(value).map(([key, child]) => [key, convertChild(child, key)])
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
  return (isKeptByRichJson(type) ? REVIVERS[type]?.(contents) : undefined) ?? value
}
