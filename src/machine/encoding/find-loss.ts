/** Compares a state with the copy that its own `stateFormat` has made of it. */
import { classOf, located } from '../../base/index.ts'
import { nodeUtil } from '../node-util.ts'

const VALUES_PER_STEP = 1_000
/** The comparison ends after so many objects, which is half of what a Map can hold. */
const OBJECTS_MAX = 2 ** 23

type Pair = readonly [key: unknown, original: unknown, copy: unknown]
const MISSING = Symbol('missing')

/** Yields between steps. Returns the first thing that the copy lacks; null if there is none. */
export function* findLoss(state: object, decoded: object): Generator<void, string | null> {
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
    if (Object.is(original, copy)) continue
    const known = copies.get(original)
    if (known !== undefined && known === copy) continue
    path[levels.length - 1] = key
    const kind =
      known === undefined ? differenceOf(original, copy) : 'second reference to an object'
    if (kind !== null) return located(kind, path.slice(1, levels.length).map(String))
    copies.set(original, copy)
    levels.push(childrenOf(original as object, copy as object))
  }
  return null
}

/**
 * Names what the copy has lost of a value, or returns null. The two are not identical. Their
 * children are not compared here.
 */
function differenceOf(original: unknown, copy: unknown): string | null {
  // A class may give each instance its own closures.
  if (typeof original === 'function' && typeof copy === 'function') return null
  if (typeof original !== 'object' || original === null) return `${typeof original} value`
  const kind = classOf(original)
  if (typeof copy !== 'object' || copy === null || classOf(copy) !== kind) return kind
  if (Object.isExtensible(copy) && !Object.isExtensible(original)) return 'frozen or sealed object'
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
      yield [name, value, otherValue]
    }
  }
  for (const key of Reflect.ownKeys(original))
    yield [key, propertyOf(original, key), propertyOf(copy, key)]
}

/** The value of a property. For a getter, the function itself, which is not called. */
function propertyOf(object: object, key: string | symbol): unknown {
  const property: { value?: unknown; get?: unknown } | undefined = Reflect.getOwnPropertyDescriptor(
    object,
    key,
  )
  return property === undefined ? MISSING : (property.get ?? property.value)
}
