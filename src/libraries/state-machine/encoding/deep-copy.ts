/**
 * Copies a state that its own `stateFormat` cannot encode, so that a `migrate` which fixes the
 * state can be tried on the copy.
 */
import { isOfClass } from '#foundation/base'
import { nodeUtil } from '../node-util.ts'

/**
 * Keeps shared objects and cycles, as `structuredClone` does, and also prototypes, getters and
 * functions. It cannot reach private fields.
 */
export function deepCopy(state: object): object {
  const { types } = nodeUtil()
  const copies = new Map<object, object>()
  const copyOf = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value
    if (!copies.has(value)) copies.set(value, withoutChildren(value))
    return copies.get(value)
  }
  const root = copyOf(state) as object
  // The loop also visits the entries that it adds.
  for (const [original, copy] of copies) {
    if (types.isMap(original) && types.isMap(copy))
      for (const [key, value] of original) copy.set(copyOf(key), copyOf(value))
    if (types.isSet(original) && types.isSet(copy))
      for (const value of original) copy.add(copyOf(value))
    for (const key of ArrayBuffer.isView(original) ? [] : Reflect.ownKeys(original)) {
      const property = Reflect.getOwnPropertyDescriptor(original, key) as PropertyDescriptor
      if ('value' in property) property.value = copyOf(property.value)
      Reflect.defineProperty(copy, key, property)
    }
    const prototype = Reflect.getPrototypeOf(original)
    const isData = prototype !== null && !isOfClass(prototype)
    Reflect.setPrototypeOf(copy, isData ? (copyOf(prototype) as object) : prototype)
    if (!Object.isExtensible(original)) Object.preventExtensions(copy)
  }
  return root
}

function withoutChildren(value: object): object {
  const { types } = nodeUtil()
  if (Array.isArray(value)) return []
  if (types.isMap(value)) return new Map()
  if (types.isSet(value)) return new Set()
  // A clone would copy the whole pool of a small Buffer.
  if (Buffer.isBuffer(value)) return Buffer.from(value)
  if (value instanceof URL) return new URL(value)
  const isBuiltIn =
    ArrayBuffer.isView(value) ||
    types.isArrayBuffer(value) ||
    types.isDate(value) ||
    types.isRegExp(value)
  return isBuiltIn ? structuredClone(value) : {}
}
