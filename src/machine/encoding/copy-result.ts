/** Copies what `apply` has returned, so that it shares no data with the state. */
import { classOf, isRootPrototype } from '../../base/index.ts'
import { nodeUtil } from '../node-util.ts'
import { copyInstance, fieldsOfInstance, isCopyable } from './instances.ts'

/**
 * A result up to this size is copied by recursion. A larger one may have cycles, or be too deep for
 * the stack.
 */
const SMALL_OBJECTS_MAX = 100
const FROZEN_DEPTH_MAX = 5

/** How many more objects {@link copySmall} may copy. */
let objectsLeft = 0
/** What the running call of {@link copyResult} must not copy. */
let kept: WeakSet<object> | undefined
let mayBeInState = false

/**
 * Copies plain objects, arrays, Maps, Sets, Dates, bytes, and instances that may share data with the
 * state. One with private fields stays as it is, because a copy would lack them. So do `constants`, and
 * frozen objects, which the caller may compare by identity.
 *
 * @param stateHasInstances the state's format can hold instances of classes
 */
export function copyResult(
  result: unknown,
  constants?: WeakSet<object>,
  stateHasInstances = false,
): unknown {
  if (!isObject(result)) return result
  try {
    objectsLeft = SMALL_OBJECTS_MAX
    kept = constants
    mayBeInState = stateHasInstances
    const copy = copySmall(result)
    return objectsLeft >= 0 ? copy : copyLarge(result)
  } catch {
    // A getter or a proxy has thrown. The change is applied, so its commit must not fail.
    return result
  }
}

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

function copySmall(value: object): object {
  const copy = --objectsLeft < 0 ? value : shallowCopy(value)
  if (copy !== value) replaceChildren(copy, copySmall)
  return copy
}

function copyLarge(result: object): object {
  const copies = new Map<object, object>()
  const copyOf = (value: object): object => {
    const copy = copies.get(value) ?? shallowCopy(value)
    if (copy !== value) copies.set(value, copy)
    return copy
  }
  const root = copyOf(result)
  // The loop also visits the entries that it adds.
  for (const copy of copies.values()) replaceChildren(copy, copyOf)
  return root
}

/** True if it is frozen at every depth. Freezing does not protect a Map, a Date or bytes. */
function isImmutable(value: unknown, depthLeft = FROZEN_DEPTH_MAX): boolean {
  if (!isObject(value)) return true
  if (depthLeft === 0 || !Object.isFrozen(value)) return false
  const fields = propertiesOf(value)
  return fields !== null && Object.values(fields).every((it) => isImmutable(it, depthLeft - 1))
}

/** The value itself if it is plain. Null if it has more data than its properties. */
export function propertiesOf(value: object): object | null {
  if (isPlain(value)) return value
  return isCopyable(value) ? fieldsOfInstance(value) : null
}

/** True for an array, and for an object of no class. */
export function isPlain(value: object): boolean {
  if (value.constructor === Object || Array.isArray(value)) return true
  const prototype = Reflect.getPrototypeOf(value)
  return prototype === null || isRootPrototype(prototype)
}

/** Returns the value itself if it is a constant, or if it needs or allows no copy. */
function shallowCopy(value: object): object {
  if (kept?.has(value) || isImmutable(value)) return value
  if (Array.isArray(value)) return value.slice()
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === null) return Object.assign(Object.create(null) as object, value)
  if (isRootPrototype(prototype)) return { ...value }
  const { types } = nodeUtil()
  if (Buffer.isBuffer(value)) return Buffer.from(value)
  if (types.isTypedArray(value)) return value.slice()
  const name = classOf(value)
  if (name === 'Map' && types.isMap(value)) return new Map(value)
  if (name === 'Set' && types.isSet(value)) return new Set(value)
  if (name === 'Date' && types.isDate(value)) return new Date(value.getTime())
  if (!isCopyable(value)) return value
  const mayShare =
    (mayBeInState && !types.isNativeError(value)) ||
    Object.values(fieldsOfInstance(value)).some(isObject)
  return mayShare ? copyInstance(value) : value
}

function replaceChildren(copy: object, copyOf: (value: object) => object): void {
  if (Array.isArray(copy)) {
    for (let index = 0; index < copy.length; index++) {
      const child: unknown = copy[index]
      if (isObject(child)) copy[index] = copyOf(child)
    }
  } else if (copy instanceof Map || copy instanceof Set) {
    const entries = Array.from(copy.entries())
    copy.clear()
    for (const entry of entries) {
      replaceChildren(entry, copyOf)
      if (copy instanceof Map) copy.set(...entry)
      else copy.add(entry[0])
    }
  } else if (!ArrayBuffer.isView(copy)) {
    const fields = copy as Record<string, unknown>
    for (const key in isPlain(copy) ? copy : fieldsOfInstance(copy)) {
      const child = fields[key]
      if (isObject(child)) fields[key] = copyOf(child)
    }
  }
}
