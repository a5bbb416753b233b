/** Copies what `apply` has returned, so that it shares no data with the state. */
import { classOf, isRootPrototype } from '#foundation/base'
import {
  copyInstance,
  fieldsOfInstance,
  ignoresFreezing,
  isConstantInstance,
  isCopiedByProperties,
} from './instances.ts'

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
/** The first object that it could not copy. */
let uncopied: object | undefined

/** What {@link copyResult} returns in place of a copy. */
export class Uncopied {
  /** As much of the result as was copied. It may share the rest with the state. */
  readonly result: unknown
  /** Follows "because". */
  readonly reason: string
  readonly cause: unknown

  constructor(result: unknown, reason: string, cause?: unknown) {
    this.result = result
    this.reason = reason
    this.cause = cause
  }
}

/**
 * Returns a copy, or {@link Uncopied}. It never throws. `constants` and frozen objects stay as they are,
 * because the caller may compare them by identity.
 */
export function copyResult(result: unknown, constants?: WeakSet<object>): unknown {
  if (!isObject(result)) return result
  try {
    objectsLeft = SMALL_OBJECTS_MAX
    kept = constants
    const small = copySmall(result)
    const copy = objectsLeft >= 0 ? small : copyLarge(result)
    if (uncopied === undefined) return copy
    const name = classOf(uncopied) || 'a class without a name'
    return new Uncopied(
      copy,
      `it holds an instance of ${name}, whose methods may need private fields`,
    )
  } catch (error) {
    return new Uncopied(result, 'a getter or a proxy in it has thrown', error)
  } finally {
    uncopied = undefined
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

/** True if it is frozen at every depth, or a constant by its class. */
export function isConstant(value: unknown, depthLeft = FROZEN_DEPTH_MAX): boolean {
  if (!isObject(value)) return true
  const isData = isPlain(value)
  if (!isData && ignoresFreezing(value)) return false
  if (!isData && isConstantInstance(value)) return true
  if (depthLeft === 0 || !Object.isFrozen(value)) return false
  const fields = isData ? value : fieldsOfInstance(value)
  return Object.values(fields).every((it) => isConstant(it, depthLeft - 1))
}

/** The value itself if it is plain. Null if it may have more data than its properties. */
export function propertiesOf(value: object): object | null {
  if (isPlain(value)) return value
  return isCopiedByProperties(value) ? fieldsOfInstance(value) : null
}

/** True for an array, and for an object of no class. */
export function isPlain(value: object): boolean {
  if (value.constructor === Object || Array.isArray(value)) return true
  const prototype = Reflect.getPrototypeOf(value)
  return prototype === null || isRootPrototype(prototype)
}

/** Returns the value itself if it is a constant, or cannot be copied. */
function shallowCopy(value: object): object {
  if (kept?.has(value) || isConstant(value)) return value
  if (Array.isArray(value)) return value.slice()
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === null) return Object.assign(Object.create(null) as object, value)
  if (isRootPrototype(prototype)) return { ...value }
  const copy = copyInstance(value)
  if (copy === null) uncopied ??= value
  return copy ?? value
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
    const fields = copy as Record<string | symbol, unknown>
    for (const key in isPlain(copy) ? copy : fieldsOfInstance(copy)) {
      const child = fields[key]
      if (isObject(child)) fields[key] = copyOf(child)
    }
    for (const key of Object.getOwnPropertySymbols(copy)) {
      const child = fields[key]
      if (isObject(child)) fields[key] = copyOf(child)
    }
  }
}
