/** The codecs for job values: the default JSON codec, and `richJson`, which supports more types. */
import { types } from 'node:util'
import type { Codec } from './api.ts'

/** Tells {@link stringify} how to report values that do not survive a JSON round trip. */
interface StringifyOptions {
  /** Called for each object that has a `toJSON`. */
  readonly onConverted: (value: object) => void
  /** Appended to the error message when a value is rejected. */
  readonly advice: string
}

/**
 * The default codec: JSON, but it throws on a value that would lose data, such as a Map.
 * Applications rely on the JSON forms of a Date and a Buffer, so those are allowed, and `warn` is
 * called once for each of the two types.
 */
export function plainJson(warn: (type: 'Date' | 'Buffer') => void): Codec<unknown> {
  const warned = new Set<string>()
  const options: StringifyOptions = {
    advice: '. Convert it, or open the queue with the codec richJson',
    onConverted(value) {
      const type = types.isDate(value) ? 'Date' : Buffer.isBuffer(value) ? 'Buffer' : null
      if (type === null || warned.has(type)) return
      warned.add(type)
      warn(type)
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
  if (hasToJson(value)) {
    if (types.isDate(value) && Number.isNaN(value.getTime())) return ['invalid Date']
    options.onConverted(value)
    return null
  }
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      const lossy = findLossyValue(value[index], options)
      if (lossy !== null) return [...lossy, String(index)]
    }
    return null
  }
  if (hasInternalData(value)) return [builtinTypeOf(value)]
  for (const key of Object.keys(value)) {
    const lossy = findLossyValue((value as Record<string, unknown>)[key], options)
    if (lossy !== null) return [...lossy, key]
  }
  return null
}

function hasToJson(value: object): boolean {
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

const REVIVERS: Readonly<Record<string, (contents: never) => unknown>> = {
  Date: (text: string | null) => new Date(text ?? NaN),
  Buffer: (base64: string) => Buffer.from(base64, 'base64'),
  Uint8Array: (base64: string) => new Uint8Array(Buffer.from(base64, 'base64')),
  Map: (entries: Array<[unknown, unknown]>) => new Map(entries),
  Set: (items: unknown[]) => new Set(items),
  BigInt: (digits: string) => BigInt(digits),
  Number: (text: string) => Number(text),
  Object: (entries: Array<[string, unknown]>) => Object.fromEntries(entries),
}

const RICH_OPTIONS: StringifyOptions = { advice: '. Convert it', onConverted: () => {} }

/**
 * A codec that preserves Date, Buffer, Uint8Array, Map, Set, BigInt, NaN and Infinity. All else is
 * plain JSON, so it also reads the jobs that the default codec has written.
 */
// oxlint-disable-next-line no-explicit-any -- so that it fits a queue of any type
export const richJson: Codec<any> = {
  encode: (value) => stringify(toTagged(value, []), RICH_OPTIONS),
  decode(bytes) {
    const text = bytes.toString()
    return JSON.parse(text, text.includes(`"${TAG_KEY}"`) ? revive : undefined) as unknown
  },
}

/**
 * Replaces the types that JSON lacks with tagged objects.
 *
 * @param parents the ancestors of `value`, to detect a cycle
 */
function toTagged(value: unknown, parents: object[]): unknown {
  if (typeof value === 'bigint') return tagged('BigInt', String(value))
  if (typeof value === 'number')
    return Number.isFinite(value) ? value : tagged('Number', `${value}`)
  if (typeof value !== 'object' || value === null) return value
  if (parents.includes(value)) throw new TypeError('JSON cannot hold a value that contains itself')
  parents.push(value)
  const result = objectToTagged(value, (child) => toTagged(child, parents))
  parents.pop()
  return result
}

function objectToTagged(value: object, convertChild: (child: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map(convertChild)
  if (types.isDate(value)) return tagged('Date', value.toJSON())
  if (types.isUint8Array(value)) {
    const base64 = Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64')
    return tagged(Buffer.isBuffer(value) ? 'Buffer' : 'Uint8Array', base64)
  }
  if (types.isMap(value) || types.isSet(value)) {
    return tagged(types.isMap(value) ? 'Map' : 'Set', [...value].map(convertChild))
  }
  if (hasToJson(value) || hasInternalData(value) || types.isBoxedPrimitive(value)) return value
  const entries = Object.entries(value).map(([key, child]) => [key, convertChild(child)])
  // Escape an object that has its own `$hw` property, so that it is not decoded as a tag.
  return Object.hasOwn(value, TAG_KEY) ? tagged('Object', entries) : Object.fromEntries(entries)
}

function tagged(type: string, contents: unknown): object {
  return { [TAG_KEY]: [type, contents] }
}

function revive(_key: string, value: unknown): unknown {
  const tag = (value as Record<string, unknown> | null)?.[TAG_KEY]
  if (!Array.isArray(tag)) return value
  const [type, contents] = tag as [string, never]
  return Object.hasOwn(REVIVERS, type) ? REVIVERS[type]?.(contents) : value
}
