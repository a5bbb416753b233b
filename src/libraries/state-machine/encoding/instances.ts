/**
 * Copies the class instances in a result of `apply`. JavaScript cannot tell whether an instance has
 * private fields, which a copy would lack and a method may need. So an instance of a program's own
 * class is copied only if the class has no methods, or if the instance is an error.
 */
import { classOf, isOfClass, isRootPrototype } from '#foundation/base'
import { nodeUtil } from '../node-util.ts'

/** The copy shares its children with the original. Null if the object cannot be copied. */
export function copyInstance(instance: object): object | null {
  const { types } = nodeUtil()
  if (Buffer.isBuffer(instance)) return Buffer.from(instance)
  if (types.isTypedArray(instance)) return instance.slice()
  const name = classOf(instance)
  if (name === 'Map' && types.isMap(instance)) return new Map(instance)
  if (name === 'Set' && types.isSet(instance)) return new Set(instance)
  if (name === 'Date' && types.isDate(instance)) return new Date(instance.getTime())
  if (name === 'RegExp' && types.isRegExp(instance)) return new RegExp(instance)
  if (name === 'ArrayBuffer' && types.isArrayBuffer(instance)) return instance.slice(0)
  if (name === 'URL' && instance instanceof URL) return new URL(instance)
  return isCopiedByProperties(instance) ? copyProperties(instance) : null
}

/** True for the built-in objects that can be changed although they are frozen. */
export function ignoresFreezing(instance: object): boolean {
  const { isMap, isSet, isDate, isAnyArrayBuffer } = nodeUtil().types
  return (
    ArrayBuffer.isView(instance) ||
    instance instanceof URL ||
    [isMap, isSet, isDate, isAnyArrayBuffer].some((is) => is(instance))
  )
}

/** True for an error, and for an instance without methods, getters and setters. */
export function isCopiedByProperties(instance: object): boolean {
  if (isError(instance)) return true
  for (const prototype of prototypesOf(instance))
    if (!isOfClass(prototype) || Reflect.ownKeys(prototype).length > 1) return false
  return Reflect.ownKeys(instance).every((key) => {
    const property = Reflect.getOwnPropertyDescriptor(instance, key) as PropertyDescriptor
    return 'value' in property && typeof property.value !== 'function'
  })
}

/** True for a value of Temporal, which never changes, and for a static member such as `Status.PAID`. */
export function isConstantInstance(instance: object): boolean {
  if (Object.prototype.toString.call(instance).startsWith('[object Temporal.')) return true
  return prototypesOf(instance).some(
    (it) => isOfClass(it) && Object.values(fieldsOfInstance(it.constructor)).includes(instance),
  )
}

/** Its own values, also those that are not enumerable, such as an error's `cause`. It calls no getter. */
export function fieldsOfInstance(instance: object): Record<string | symbol, unknown> {
  const fields = Object.create(null) as Record<string | symbol, unknown>
  for (const key of Reflect.ownKeys(instance)) {
    const property = Reflect.getOwnPropertyDescriptor(instance, key) as PropertyDescriptor
    if ('value' in property) fields[key] = property.value
  }
  return fields
}

function isError(instance: object): boolean {
  return nodeUtil().types.isNativeError(instance) || instance instanceof Error
}

/** Those of its classes, without `Object.prototype`. */
function prototypesOf(instance: object): object[] {
  const prototype = Reflect.getPrototypeOf(instance)
  if (prototype === null || isRootPrototype(prototype)) return []
  return [prototype, ...prototypesOf(prototype)]
}

/** No field of the copy is read-only. An error's getters become fields, because they may read private ones. */
function copyProperties(instance: object): object {
  const copy = isError(instance) ? new Error() : {}
  const seen = new Set<string | symbol>()
  for (const holder of [instance, ...prototypesOf(instance)])
    for (const key of Reflect.ownKeys(holder)) {
      if (seen.has(key)) continue
      seen.add(key)
      const property = Reflect.getOwnPropertyDescriptor(holder, key) as PropertyDescriptor
      if (holder !== instance && 'value' in property) continue
      const value: unknown = Reflect.get(instance, key)
      const enumerable = holder === instance && property.enumerable === true
      Reflect.defineProperty(copy, key, { value, enumerable, writable: true, configurable: true })
    }
  return Object.setPrototypeOf(copy, Reflect.getPrototypeOf(instance)) as object
}
