/** Finds what a `stateFormat` loses, by comparing a state with its encoded and decoded copy. */
import { classOf, isOfClass, isRootPrototype, located, refusedPrimitive } from '#foundation/base'
import { checksumOf } from '../fingerprint.ts'
import { nodeUtil } from '../node-util.ts'
import { isEntry } from './json-values.ts'

const VALUES_PER_STEP = 1_000
/** The comparison ends after so many objects, which is half of what a Map can hold. */
const OBJECTS_MAX = 2 ** 23
/** To list the keys of a longer array is slow, and one that is used as a table is short. */
const LISTED_LENGTH_MAX = 100

export interface EncodingLoss {
  /** Such as "the Cart at carts.7". */
  readonly what: string
  /** False if the copy has all data, and lacks only such things as an order or a hidden property. */
  readonly isRefused: boolean
}

type Pair = readonly [key: unknown, original: unknown, copy: unknown, isHidden?: boolean]

/** Two objects whose children are being compared. */
interface Level {
  readonly original: object
  readonly copy: object
  readonly children: Iterator<Pair>
  /** It lies in a hidden property, or in a list whose copy has another order. */
  mayDiffer: boolean
}

/** Stands for the value of a getter, which is not called. */
const GETTER = Symbol('getter')
/** Stands for a key that the copy has in another place. */
const ORDER = Symbol('order')

/** Yields between steps. Returns the first loss that is refused, or else the first of all, or null. */
export function* findLoss(state: object, decoded: object): Generator<void, EncodingLoss | null> {
  let first: EncodingLoss | null = null
  const copies = new Map<unknown, unknown>()
  const root = [['', state, decoded] as const].values()
  const levels: Level[] = [{ original: {}, copy: {}, children: root, mayDiffer: false }]
  const path: unknown[] = []
  for (let count = 1; levels.length > 0 && copies.size < OBJECTS_MAX; count++) {
    if (count % VALUES_PER_STEP === 0) yield
    const level = levels.at(-1) as Level
    const next = level.children.next()
    if (next.done === true) {
      levels.pop()
      continue
    }
    const [key, original, copy, isHidden = false] = next.value
    // No rule should tell -0 from 0, nor a property that is undefined from one that is absent.
    if (original === copy || Object.is(original, copy)) continue
    const known = copies.get(original)
    if (known !== undefined && known === copy) continue
    path[levels.length - 1] = key
    const kind =
      known === undefined ? differenceOf(original, copy) : 'second reference to an object'
    if (kind !== null) {
      const isRefused =
        isDistorted(original, copy) ||
        (!isHidden && !level.mayDiffer && lacksData(original, copy) && !markReordered(levels))
      if (isRefused || first === null)
        first = { what: located(kind, path.slice(1, levels.length).map(String)), isRefused }
      if (isRefused) break
      // An object may have lost only its prototype, or its place, and still hold a getter or a class.
      if (known !== undefined || !isData(original) || !isData(copy)) continue
    }
    copies.set(original, copy)
    levels.push(levelOf(original as object, copy as object, isHidden || level.mayDiffer))
  }
  return first
}

function levelOf(original: object, copy: object, mayDiffer: boolean): Level {
  return { original, copy, children: childrenOf(original, copy), mayDiffer }
}

/** True if the format has left out a value, or has put another one in its place. */
function lacksData(original: unknown, copy: unknown): boolean {
  if (original === undefined || original === null || original === ORDER) return false
  if (typeof copy !== 'object' || copy === null) return true
  // A `decode` may well make an object of a string, or an instance of an object.
  if (typeof original !== 'object' || classOf(copy) !== classOf(original)) return false
  return differenceOf(original, copy) !== null
}

/**
 * True if a list around the difference has its copy's items in another order, as has an index that
 * `decode` builds anew. The rest of that list may then differ too.
 */
function markReordered(levels: readonly Level[]): boolean {
  const at = levels.findLastIndex(({ original, copy }) => {
    if (!Array.isArray(original) && !isMapOrSet(original)) return false
    const [items, copies] = [checksumsOf(original, 0), checksumsOf(copy as unknown[], 1)]
    const { isDeepStrictEqual } = nodeUtil()
    return !isDeepStrictEqual(items, copies) && isDeepStrictEqual(items.sort(), copies.sort())
  })
  if (at >= 0) for (const level of levels.slice(at)) level.mayDiffer = true
  return at >= 0
}

/** @param ofCycle stands for an item that has no checksum */
function checksumsOf(items: Iterable<unknown>, ofCycle: number): Int32Array {
  return Int32Array.from(items, (item) => checksumOf([item]) ?? ofCycle)
}

function isMapOrSet(value: object): value is Map<unknown, unknown> | Set<unknown> {
  const { types } = nodeUtil()
  return types.isMap(value) || types.isSet(value)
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
  if (original === ORDER) return 'order'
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
  return isMapOrSet(value) ? value.size : null
}

function* childrenOf(original: object, copy: object): Generator<Pair, void> {
  if (ArrayBuffer.isView(original) || typeof original === 'function') return
  if (Array.isArray(original)) {
    for (const [index, item] of original.entries()) yield [index, item, Reflect.get(copy, index)]
    if (original.length > LISTED_LENGTH_MAX) return
    for (const key of Object.keys(original).slice(original.length))
      if (isEntry(original, key)) yield [key, Reflect.get(original, key), Reflect.get(copy, key)]
    return
  }
  if (isMapOrSet(original)) yield* entriesOf(original, copy as typeof original)
  for (const key of Reflect.ownKeys(original)) {
    const isHidden =
      typeof key === 'symbol' || !Object.prototype.propertyIsEnumerable.call(original, key)
    yield [key, propertyOf(original, key), propertyOf(copy, key), isHidden]
  }
}

/** In order, because a program can see the order, as when it evicts the oldest entry. */
function* entriesOf<T extends Map<unknown, unknown> | Set<unknown>>(
  original: T,
  copy: T,
): Generator<Pair, void> {
  const others = copy.entries()
  for (const [key, value] of original.entries()) {
    const [otherKey, otherValue] = others.next().value ?? []
    const name = typeof key === 'object' ? '(key)' : key
    if (key === otherKey || !copy.has(key)) {
      yield [name, key, otherKey]
      if (typeof key === 'object' || key === otherKey) yield [name, value, otherValue]
      continue
    }
    yield [name, ORDER, undefined]
    if (nodeUtil().types.isMap(copy)) yield [name, value, copy.get(key)]
  }
}

function propertyOf(object: object, key: string | symbol): unknown {
  const property = Reflect.getOwnPropertyDescriptor(object, key)
  return property?.get ? GETTER : property?.value
}
