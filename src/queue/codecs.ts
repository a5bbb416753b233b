/** The default codec, and one that keeps more types than JSON has. */
import { types } from 'node:util'
import type { Codec } from './api.ts'

/** Finds out what JSON would make of a value's parts. */
interface Inspector {
  /** Is told of each object with a `toJSON`. */
  readonly onConverted: (value: object) => void
  /** Ends the message of a refusal. */
  readonly advice: string
}

/**
 * JSON, which refuses a value whose contents it would destroy. Programs rely on the JSON forms of a
 * Date and a Buffer, so those pass, and `warn` is called once for each of the two types.
 */
export function plainJson(warn: (type: 'Date' | 'Buffer') => void): Codec<unknown> {
  const warned = new Set<string>()
  const inspector: Inspector = {
    advice: '. Convert it, or open the queue with the codec richJson',
    onConverted(value) {
      const type = types.isDate(value) ? 'Date' : Buffer.isBuffer(value) ? 'Buffer' : null
      if (type === null || warned.has(type)) return
      warned.add(type)
      warn(type)
    },
  }
  return {
    encode: (value) => stringify(value, inspector),
    decode: (bytes) => JSON.parse(bytes.toString()) as unknown,
  }
}

function stringify(value: unknown, inspector: Inspector): string {
  // First, because it refuses cycles.
  const text = JSON.stringify(value)
  const [type, ...path] = findDestroyed(value, inspector) ?? []
  if (type === undefined) return text
  const where = path.length === 0 ? '' : ` at ${path.toReversed().join('.')}`
  throw new TypeError(`JSON would destroy the ${type}${where}${inspector.advice}`)
}

/** Returns the type of the first part that JSON destroys, and then its path from the inside out. */
function findDestroyed(value: unknown, inspector: Inspector): string[] | null {
  if (typeof value === 'number') return Number.isFinite(value) ? null : [`number ${value}`]
  if (typeof value !== 'object' || value === null) return null
  if (hasToJson(value)) {
    if (types.isDate(value) && Number.isNaN(value.getTime())) return ['invalid Date']
    inspector.onConverted(value)
    return null
  }
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      const found = findDestroyed(value[index], inspector)
      if (found !== null) return [...found, String(index)]
    }
    return null
  }
  if (hidesContents(value)) return [tagOf(value)]
  for (const key of Object.keys(value)) {
    const found = findDestroyed((value as Record<string, unknown>)[key], inspector)
    if (found !== null) return [...found, key]
  }
  return null
}

function hasToJson(value: object): boolean {
  return typeof (value as { toJSON?: unknown }).toJSON === 'function'
}

/** True for a Map, a RegExp, a Promise and the like. A program's own classes have properties. */
function hidesContents(value: object): boolean {
  if (Object.getPrototypeOf(value) === Object.prototype) return false
  if (types.isNativeError(value) || types.isMap(value) || types.isSet(value)) return true
  if (ArrayBuffer.isView(value)) return true
  if (types.isBoxedPrimitive(value)) return false
  return tagOf(value) !== 'Object' && Object.keys(value).length === 0
}

/** Unlike `instanceof`, this works across the realms of a test runner. */
function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** `richJson` writes what JSON lacks as `{ "$hw": [type, contents] }`. */
const MARK = '$hw'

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

const RICH_INSPECTOR: Inspector = { advice: '. Convert it', onConverted: () => {} }

/**
 * A codec that keeps Date, Buffer, Uint8Array, Map, Set, BigInt, NaN and Infinity. All else is plain
 * JSON, so it also reads the jobs that the default codec has written.
 */
// oxlint-disable-next-line no-explicit-any -- so that it fits a queue of any type
export const richJson: Codec<any> = {
  encode: (value) => stringify(marked(value, []), RICH_INSPECTOR),
  decode(bytes) {
    const text = bytes.toString()
    return JSON.parse(text, text.includes(`"${MARK}"`) ? revive : undefined) as unknown
  },
}

/** @param parents the objects around `value` */
function marked(value: unknown, parents: object[]): unknown {
  if (typeof value === 'bigint') return mark('BigInt', String(value))
  if (typeof value === 'number') return Number.isFinite(value) ? value : mark('Number', `${value}`)
  if (typeof value !== 'object' || value === null) return value
  if (parents.includes(value)) throw new TypeError('JSON cannot hold a value that contains itself')
  parents.push(value)
  const result = markedObject(value, (part) => marked(part, parents))
  parents.pop()
  return result
}

function markedObject(value: object, markPart: (part: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map(markPart)
  if (types.isDate(value)) return mark('Date', value.toJSON())
  if (types.isUint8Array(value)) {
    const base64 = Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64')
    return mark(Buffer.isBuffer(value) ? 'Buffer' : 'Uint8Array', base64)
  }
  if (types.isMap(value) || types.isSet(value)) {
    return mark(types.isMap(value) ? 'Map' : 'Set', [...value].map(markPart))
  }
  if (hasToJson(value) || hidesContents(value) || types.isBoxedPrimitive(value)) return value
  const entries = Object.entries(value).map(([key, part]) => [key, markPart(part)])
  // The program's own property of that name must not be taken for a mark.
  return Object.hasOwn(value, MARK) ? mark('Object', entries) : Object.fromEntries(entries)
}

function mark(type: string, contents: unknown): object {
  return { [MARK]: [type, contents] }
}

function revive(_key: string, value: unknown): unknown {
  const found = (value as Record<string, unknown> | null)?.[MARK]
  if (!Array.isArray(found)) return value
  const [type, contents] = found as [string, never]
  return Object.hasOwn(REVIVERS, type) ? REVIVERS[type]?.(contents) : value
}
