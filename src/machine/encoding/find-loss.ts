/** Compares a state with the copy that its own `stateFormat` has made of it. */
import { classOf, isOfClass, isRootPrototype, located, refusedPrimitive } from '../../base/index.ts'
import { nodeUtil } from '../node-util.ts'

const VALUES_PER_STEP = 1_000
/** The comparison ends after so many objects, which is half of what a Map can hold. */
const OBJECTS_MAX = 2 ** 23

export interface Loss {
  /** Such as "the Cart at carts.7". */
  readonly what: string
  /** False if the format may have left it out on purpose, as it would a cache. */
  readonly isRefused: boolean
}

type Pair = readonly [key: unknown, original: unknown, copy: unknown]
/** Stands for the value of a getter, which is not called. */
const GETTER = Symbol('getter')

/** Yields between steps. Returns the first loss that is refused, or else the first of all, or null. */
export function* findLoss(state: object, decoded: object): Generator<void, Loss | null> {
  let first: Loss | null = null
  const copies = new Map<unknown, unknown>()
  const levels: Iterator<Pair>[] = [[['', state, decoded] as const].values()]
  const path: unknown[] = []
  for (let count = 1; levels.length > 0 && copies.size < OBJECTS_MAX; count++) {
    if (count % VALUES_PER_STEP === 0) yield
    const next = (levels.at(-1) as Iterator<Pair>).next()
    if (next.done === true) {
      levels.pop()
      continue
    }
    const [key, original, copy] = next.value
    // No rule should tell -0 from 0, nor a property that is undefined from one that is absent.
    if (original === copy || Object.is(original, copy)) continue
    const known = copies.get(original)
    if (known !== undefined && known === copy) continue
    path[levels.length - 1] = key
    const kind =
      known === undefined ? differenceOf(original, copy) : 'second reference to an object'
    if (kind === null) {
      copies.set(original, copy)
      levels.push(childrenOf(original as object, copy as object))
      continue
    }
    const isRefused = isDistorted(original, copy)
    if (isRefused || first === null)
      first = { what: located(kind, path.slice(1, levels.length).map(String)), isRefused }
    if (isRefused) break
    // An object may have lost only its prototype, or its place, and still hold a getter or a class.
    if (known === undefined && isData(original) && isData(copy)) {
      copies.set(original, copy)
      levels.push(childrenOf(original, copy))
    }
  }
  return first
}

/** True if the copy has something else in place of a getter, an instance or a value that JSON lacks. */
function isDistorted(original: unknown, copy: unknown): boolean {
  if (original === GETTER) return true
  if (copy === undefined) return false
  if (typeof original === 'number' || typeof original === 'bigint')
    return refusedPrimitive(original) !== null && typeof copy !== typeof original
  if (typeof original !== 'object' || original === null || copy === null) return false
  if (isData(original) || classOf(original) === 'Array') return false
  return typeof copy !== 'object' || classOf(copy) !== classOf(original)
}

/** True for an object of no class. */
function isData(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false
  const prototype = Reflect.getPrototypeOf(value)
  return prototype === null || isRootPrototype(prototype) || !isOfClass(prototype)
}

/**
 * Names what the copy has lost of a value, or returns null. The two are not identical. Their
 * children are not compared here.
 */
function differenceOf(original: unknown, copy: unknown): string | null {
  if (original === GETTER) return 'getter'
  // A class may give each instance its own closures.
  if (typeof original === 'function' && typeof copy === 'function') return null
  if (typeof original !== 'object' || original === null) return `${typeof original} value`
  const kind = classOf(original)
  if (typeof copy !== 'object' || copy === null || classOf(copy) !== kind) return kind
  return nodeUtil().isDeepStrictEqual(contentOf(original), contentOf(copy)) ? null : kind
}

/** What an object holds beside its children, in a form that is the same in every realm. */
function contentOf(value: object): unknown {
  if (Array.isArray(value)) return value.length
  if (ArrayBuffer.isView(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength)
  const { types } = nodeUtil()
  if (types.isAnyArrayBuffer(value)) return Buffer.from(value)
  if (types.isDate(value)) return value.getTime()
  if (types.isRegExp(value)) return String(value)
  return types.isMap(value) || types.isSet(value) ? value.size : null
}

function* childrenOf(original: object, copy: object): Generator<Pair, void> {
  if (ArrayBuffer.isView(original) || typeof original === 'function') return
  if (Array.isArray(original)) {
    for (const [index, item] of original.entries()) yield [index, item, Reflect.get(copy, index)]
    return
  }
  const { types } = nodeUtil()
  if (types.isMap(original) || types.isSet(original)) {
    // In order, because a program can see the order, as when it evicts the oldest entry.
    const others = (copy as typeof original).entries()
    for (const [key, value] of original.entries()) {
      const [otherKey, otherValue] = others.next().value ?? []
      const name = typeof key === 'object' ? '(key)' : key
      yield [name, key, otherKey]
      // In another order, a value would be compared with that of another key.
      if (typeof key === 'object' || key === otherKey) yield [name, value, otherValue]
    }
  }
  for (const key of Reflect.ownKeys(original))
    yield [key, propertyOf(original, key), propertyOf(copy, key)]
}

function propertyOf(object: object, key: string | symbol): unknown {
  const property = Reflect.getOwnPropertyDescriptor(object, key)
  return property?.get ? GETTER : property?.value
}
