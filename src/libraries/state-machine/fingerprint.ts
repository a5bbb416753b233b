/**
 * Computes and encodes fingerprints. A fingerprint has a checksum of a machine's state at an
 * offset, and the names of the state's fields. When the log is next opened, the machine compares
 * its replayed state with the fingerprint, to detect rules that were edited without a new version.
 */
import { crc32c } from '#foundation/base'
import { parseObject } from './format.ts'
import { nodeUtil } from './node-util.ts'

/** An object with more keys is a table of data, and not a set of fields. */
const KEYS_MAX = 100
const FIELDS_MAX = 300
/** Objects below this depth are remembered, which finds cycles and visits shared ones once. */
const PLAIN_DEPTH = 4
const DEPTH_MAX = 500
const LONG_TEXT = 256
const VALUES_PER_STEP = 10_000

/** The format of a running instance's fingerprint. */
export const RUNNING = 2

export interface Fingerprint {
  /** The format, which includes how the checksum is computed. A program ignores any other. */
  readonly fingerprint: 1 | typeof RUNNING
  /** A running instance's random id. It leaves `fields` empty. */
  readonly instance?: string
  readonly version: number
  /**
   * The fields of the state that `initial` returns. If the live state lacks one, `apply` has
   * removed it.
   */
  readonly fields: readonly string[]
  readonly offset: number
  /** Identifies the record before `offset`: a truncated or restored log uses its offsets again. */
  readonly lastRecord: string
  /** The checksum of the state at `offset`; null if none was computed. */
  readonly checksum: number | null
  /**
   * A mismatch also refuses a program that has no `version` option. Highwater 0.7 and earlier
   * stored fingerprints without this flag, and let such a program edit its rules.
   */
  readonly bindsAll?: true
}

/** Null if the bytes are something else, or damaged. */
export function decodeFingerprint(bytes: Buffer | null): Fingerprint | null {
  const { crc, ...stored } = parseObject(String(bytes)) as Fingerprint & { crc: unknown }
  return [1, RUNNING].includes(stored.fingerprint) && crc === crcOf(stored) ? stored : null
}

export function encodeFingerprint(fingerprint: Fingerprint): string {
  return JSON.stringify({ ...fingerprint, crc: crcOf(fingerprint) })
}

function crcOf(fingerprint: Fingerprint): number {
  return crc32c(Buffer.from(JSON.stringify(fingerprint)))
}

/** The paths of a state's fields, such as `totals.refunded`, the outer ones first. */
export function fieldsOf(state: object): string[] {
  const found: Array<readonly [path: string, value: unknown]> = [['', state]]
  for (const [path, value] of found) {
    const keys = hasFields(value) ? Object.keys(value) : []
    if (keys.length > KEYS_MAX || found.length > FIELDS_MAX) continue
    for (const key of keys.sort().filter((name) => /^[^.]{1,64}$/.test(name))) {
      found.push([path === '' ? key : `${path}.${key}`, Reflect.get(value as object, key)])
    }
  }
  return found.slice(1).map(([path]) => path)
}

/** The fields that the state lacks, although it has the object to which they belong. */
export function missingFields(state: object, fields: readonly string[]): string[] {
  return fields.filter((field) => {
    const keys = field.split('.')
    const last = keys.pop() ?? ''
    let parent: unknown = state
    for (const key of keys) parent = hasFields(parent) ? parent[key] : null
    return hasFields(parent) && parent[last] === undefined
  })
}

function hasFields(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !(Symbol.iterator in value)
}

/**
 * A checksum that does not depend on the order of keys, nor of the entries of a Map or Set. A
 * property that is undefined counts as absent. Null for a state with a cycle, a very deep one, or
 * one with a getter that throws.
 */
export function checksumOf(state: object): number | null {
  try {
    return hash(state, 0, new Visited())
  } catch {
    return null
  }
}

/** Like {@link checksumOf}, but yields between steps. */
export function* checksumInSteps(state: object): Generator<void, number | null> {
  try {
    return yield* hashInSteps(state, 0, new Visited())
  } catch {
    return null
  }
}

/** An object's hash is null while it is being visited. */
class Visited extends Map<object, number | null> {
  valuesInStep = 0
}

/** Gives what {@link hash} does. A generator is slow, so each entry of a table is hashed in one piece. */
function* hashInSteps(value: unknown, depth: number, visited: Visited): Generator<void, number> {
  if (depth > PLAIN_DEPTH || !(Array.isArray(value) || isPlain(value)))
    return hash(value, depth, visited)
  const keys = Array.isArray(value) ? null : Object.keys(value)
  const { length } = keys ?? (value as unknown[])
  let sum = 0
  for (let index = 0; index < length; index++) {
    const key = keys?.[index]
    const child = (value as Record<string, unknown>)[key ?? index]
    const part =
      length > KEYS_MAX
        ? hash(child, depth + 1, visited)
        : yield* hashInSteps(child, depth + 1, visited)
    if (key === undefined) sum = mix(sum, part)
    else if (child !== undefined) sum = (sum + mix(hashText(key), part)) | 0
    if (visited.valuesInStep < VALUES_PER_STEP) continue
    visited.valuesInStep = 0
    yield
  }
  return mix(keys === null ? 7 : 10, sum)
}

function isPlain(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false
  return (Reflect.getPrototypeOf(value) ?? Object.prototype) === Object.prototype
}

const float = new DataView(new ArrayBuffer(8))

function hash(value: unknown, depth: number, visited: Visited): number {
  visited.valuesInStep += 1
  if (typeof value === 'string') return hashText(value)
  if (typeof value === 'number') {
    if ((value | 0) === value) return mix(1, value)
    if (Number.isNaN(value)) return 2
    float.setFloat64(0, value)
    return mix(mix(2, float.getInt32(0)), float.getInt32(4))
  }
  if (typeof value === 'boolean') return value ? 3 : 4
  if (typeof value === 'bigint') return mix(5, hashText(String(value)))
  if (typeof value !== 'object' || value === null) return 6
  if (depth <= PLAIN_DEPTH) return hashObject(value, depth + 1, visited)
  let result = visited.get(value)
  if (result === null || depth > DEPTH_MAX) throw new RangeError('The state is too deep')
  if (result !== undefined) return result
  visited.set(value, null)
  result = hashObject(value, depth + 1, visited)
  visited.set(value, result)
  return result
}

function hashObject(value: object, depth: number, visited: Visited): number {
  let sum = 0
  if (Array.isArray(value)) {
    for (const item of value) sum = mix(sum, hash(item, depth, visited))
    return mix(7, sum)
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) {
    if (nodeUtil().types.isDate(value)) return mix(8, hash(value.getTime(), depth, visited))
    if (ArrayBuffer.isView(value))
      return crc32c(Buffer.from(value.buffer, value.byteOffset, value.byteLength))
    if (nodeUtil().types.isMap(value) || nodeUtil().types.isSet(value)) {
      for (const entry of value) sum = (sum + mix(9, hash(entry, depth, visited))) | 0
    }
  }
  for (const key of Object.keys(value)) {
    const child = (value as Record<string, unknown>)[key]
    if (child !== undefined) sum = (sum + mix(hashText(key), hash(child, depth, visited))) | 0
  }
  return mix(10, sum)
}

function hashText(text: string): number {
  if (text.length > LONG_TEXT) return crc32c(Buffer.from(text))
  let result = 11
  for (let index = 0; index < text.length; index++) {
    result = Math.imul(result ^ text.charCodeAt(index), 0x1000193)
  }
  return result
}

function mix(first: number, second: number): number {
  let bits = (Math.imul(first + 1, 0x9e3779b1) + second) | 0
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b)
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35)
  return bits ^ (bits >>> 16)
}
