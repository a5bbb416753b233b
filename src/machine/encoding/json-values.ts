/**
 * What JSON does to a value. `JSON.stringify` alone turns a Map into `{}`, and nobody would notice
 * before the next startup.
 */
import { classOf, isOfClass, isRootPrototype, located, refusedPrimitive } from '../../base/index.ts'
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

/** What JSON drops of an object whose values it can hold; null if nothing. It is slow. */
export function droppedOf(value: object): string | null {
  const isArray = Array.isArray(value)
  if (!Object.isExtensible(value)) return 'frozen or sealed object'
  const prototype = Reflect.getPrototypeOf(value)
  if (
    isArray
      ? classOf(value) !== 'Array'
      : prototype && isRootPrototype(prototype) && !isOfClass(prototype)
  )
    return classOf(value)
  for (const key of Reflect.ownKeys(value)) {
    if (typeof key === 'symbol') return `key ${String(key)}`
    if (isArray && key === 'length') continue
    if (isArray && String(Number(key) >>> 0) !== key) return `array's property '${key}'`
    const { enumerable, writable } = Reflect.getOwnPropertyDescriptor(value, key) ?? {}
    if (!writable) return `getter or read-only property '${key}'`
    if (!enumerable) return `non-enumerable property '${key}'`
  }
  return null
}
