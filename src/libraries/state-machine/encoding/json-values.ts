/**
 * Finds the values that would not survive a round trip through JSON, and provides the default
 * format of changes. `JSON.stringify` alone turns a Map into `{}`, and nobody would notice before
 * the next startup.
 */
import { classOf, isRootPrototype, located, refusedPrimitive } from '#foundation/base'
import type { Serializer } from '../contracts.ts'

export type Path = readonly (string | number)[]

/**
 * The default format of changes. It throws TypeError for a value that JSON cannot hold. Smaller
 * differences do no harm, because `apply` only ever sees the decoded copy.
 */
export function jsonChanges<Change>(): Serializer<Change> {
  return {
    encode(change) {
      // Stringify first: it throws on cycles, on which `findRefused` would recurse forever.
      const text = JSON.stringify(change)
      const refused = findRefused(change)
      if (refused !== null) throw refusal(refused.kind, refused.path)
      return text
    },
    decode: (bytes) => JSON.parse(bytes.toString()) as Change,
  }
}

function findRefused(value: unknown): { readonly kind: string; readonly path: Path } | null {
  if (typeof value !== 'object' || value === null) {
    const kind = refusedPrimitive(value)
    return kind === null ? null : { kind, path: [] }
  }
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      const refused = findRefused(value[index])
      if (refused !== null) return { ...refused, path: [index, ...refused.path] }
    }
    return null
  }
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype !== null && !isRootPrototype(prototype)) return { kind: classOf(value), path: [] }
  // `for...in` with `hasOwnProperty` is the fastest loop here: V8 builds no list of the keys, and
  // need not look them up.
  for (const key in value) {
    if (!Object.prototype.hasOwnProperty.call(value, key)) continue
    const child = (value as Record<string, unknown>)[key]
    const refused = child === undefined ? null : findRefused(child)
    if (refused !== null) return { ...refused, path: [key, ...refused.path] }
  }
  return null
}

export function refusal(kind: string, path: Path): TypeError {
  return new TypeError(`JSON cannot hold ${located(kind, path)}`)
}

/** The properties that JSON leaves out of an object or an array. It is slow. */
export function leftOutOf(value: object): Array<string | symbol> {
  const isArray = Array.isArray(value)
  return Reflect.ownKeys(value).filter((key) => {
    if (typeof key === 'symbol') return true
    if (isArray) return key !== 'length' && String(Number(key) >>> 0) !== key
    return !Object.prototype.propertyIsEnumerable.call(value, key)
  })
}

/**
 * For a key that JSON leaves out: true if `array[name] = …` has made it, so that it is data and no
 * cache. The match of a regular expression has such keys too, which nobody has assigned.
 */
export function isEntry(value: object, key: string | symbol): boolean {
  const isMatch = Object.hasOwn(value, 'index') && Object.hasOwn(value, 'input')
  if (isMatch || typeof key === 'symbol' || Reflect.get(value, key) === undefined) return false
  return Object.prototype.propertyIsEnumerable.call(value, key)
}

// It is several times faster than a property descriptor.
const lookUpGetter = Reflect.get(Object.prototype, '__lookupGetter__') as (
  this: object,
  key: string | symbol,
) => unknown

export function isGetter(object: object, key: string | symbol): boolean {
  return lookUpGetter.call(object, key) !== undefined
}
