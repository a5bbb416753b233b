/** Copies an instance of a program's class, if a copy of its properties works as the original does. */
import { isOfClass, isRootPrototype } from '../../base/index.ts'
import { nodeUtil } from '../node-util.ts'
import { tokensOf } from '../source-tokens.ts'

/** The use of a private member, or of the WeakMap or WeakSet by which a compiler replaces one. */
const PRIVATE_FIELD = /\.#|(\.set|private\w*)\(this,|[{;,][\w$]+\.add\(this\)/i
/** A minifier renames the compiler's helpers: one adds `this` to a WeakMap, and another looks it up. */
const MINIFIED_FIELD =
  /[^\w$]([\w$]{1,3})\(this,([\w$]{1,3})[,)](?=[^]*[^\w$](?!\1\()[\w$]{1,3}\(this,\2[,)])/

const verdicts = new WeakMap<object, boolean>()

/** True if its class keeps all data in properties. */
export function isCopyable(instance: object): boolean {
  const prototype = Reflect.getPrototypeOf(instance)
  if (prototype === null) return false
  let verdict = verdicts.get(prototype)
  if (verdict === undefined) verdicts.set(prototype, (verdict = hidesNothing(prototype)))
  return verdict
}

function hidesNothing(prototype: object | null): boolean {
  if (prototype === null || isRootPrototype(prototype)) return true
  if (!isOfClass(prototype)) return false
  const { constructor } = prototype
  const source = Function.prototype.toString.call(constructor)
  if (source.includes('[native code]')) return constructor.name.endsWith('Error')
  // The runtime writes some of its classes in JavaScript, and hides their data in its own ways.
  if (Reflect.get(globalThis, constructor.name) === constructor) return false
  if (PRIVATE_FIELD.test(tokensOf(source).join('')) || MINIFIED_FIELD.test(source)) return false
  return hidesNothing(Reflect.getPrototypeOf(prototype))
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

/** The copy shares its fields' values with the original. None of them is read-only. */
export function copyInstance(instance: object): object {
  const isError = nodeUtil().types.isNativeError(instance)
  const copy = isError ? Object.assign(new Error(), { stack: instance.stack }) : {}
  for (const key of Reflect.ownKeys(instance)) {
    const property = Reflect.getOwnPropertyDescriptor(instance, key) as PropertyDescriptor
    if ('value' in property) property.writable = true
    if (!isError || key !== 'stack') Reflect.defineProperty(copy, key, property)
  }
  return Object.setPrototypeOf(copy, Reflect.getPrototypeOf(instance)) as object
}
