/**
 * Finds the constants among the results of `apply`, so that they are returned without a copy. Then
 * `result === REFUSED` is true even if the program has not frozen `REFUSED`.
 *
 * A result needs no copy if the state does not refer to it. Proving that takes a walk over the
 * whole state, which is too slow to do for each commit. But when a constant is returned for the
 * first time, it differs from the earlier results. So the state is searched only for results that
 * look new: the first few objects of each shape (the same keys and boolean values), and objects
 * that have one of the first few distinct values of a field.
 */
import { isConstant, isObject, isPlain, propertiesOf } from './encoding/copy-result.ts'
import { nodeUtil } from './node-util.ts'

const FEW = 8
/** Programs keep long lists of errors, which differ only in their texts. */
const FEW_INSTANCES = 32
/** A constant is small. No more values of a result are looked at. */
const VALUES_MAX = 50
/** Limits the searches, because results that use data as keys would always look new. */
const SEARCHES_MAX = 200

/** What the objects with the same keys and booleans have had so far. */
interface Shape {
  objectCount: number
  /** For each key in their order, its first few values. */
  readonly values: unknown[][]
}

export class Constants {
  readonly known = new WeakSet<object>()
  readonly #shapes = new Map<number, Shape>()
  #searchCount = 0
  #valuesLeft = 0

  /** Call it right after `apply`. */
  learn(result: unknown, state: object): void {
    if (!isObject(result) || this.#searchCount === SEARCHES_MAX) return
    try {
      this.#valuesLeft = VALUES_MAX
      if (!this.#note(result)) return
      this.#searchCount += 1
      const parts = partsOf(result)
      removeHeld(parts, state)
      // The children come after their parents.
      for (const part of [...parts].toReversed())
        if (childrenOf(part).every((it) => this.known.has(it as object) || isConstant(it)))
          this.known.add(part)
    } catch {
      // A getter or a proxy has thrown, which must not fail the commit.
    }
  }

  /** Remembers an object and its children. True if one of them is unlike the earlier ones. */
  #note(object: object): boolean {
    const fields = propertiesOf(object) as Record<string, unknown> | null
    if (fields === null || this.known.has(object) || --this.#valuesLeft < 0) return false
    if (Array.isArray(object)) {
      if ((this.#valuesLeft -= object.length) < 0) return false
      const shape = this.#shapeOf(-1 - object.length)
      let isNew = shape.objectCount++ < FEW
      for (let index = 0; index < object.length; index++)
        isNew = this.#noteValue(shape, index, object[index]) || isNew
      return isNew
    }
    // This runs for each commit, and `for...in` reads fields the fastest.
    let hash = 0
    for (const key in fields) {
      if (--this.#valuesLeft < 0) return false
      const flag = fields[key] === true ? 1 : fields[key] === false ? 2 : 0
      hash = (Math.imul(hash, 31) + (key.length << 12) + (key.charCodeAt(0) << 2) + flag) & 0xffffff
    }
    const shape = this.#shapeOf(hash)
    let isNew = shape.objectCount++ < (fields === object ? FEW : FEW_INSTANCES)
    let index = 0
    for (const key in fields) isNew = this.#noteValue(shape, index++, fields[key]) || isNew
    return isNew
  }

  #noteValue({ values }: Shape, index: number, value: unknown): boolean {
    const seen = (values[index] ??= [])
    if (isObject(value)) return this.#note(value)
    if (seen.length === FEW || seen.includes(value)) return false
    seen.push(value)
    return true
  }

  #shapeOf(hash: number): Shape {
    let shape = this.#shapes.get(hash)
    if (shape === undefined) this.#shapes.set(hash, (shape = { objectCount: 0, values: [] }))
    return shape
  }
}

function childrenOf(part: object): unknown[] {
  return Object.values(propertiesOf(part) ?? part)
}

/** The first objects of a result that consist of their properties, the outer ones first. */
function partsOf(result: object): Set<object> {
  const parts = new Set([result])
  for (const part of parts)
    for (const child of childrenOf(part))
      if (isObject(child) && propertiesOf(child) !== null && parts.size < VALUES_MAX)
        parts.add(child)
  return parts
}

/** Removes the objects that the state holds. It cannot look into private fields and closures. */
function removeHeld(parts: Set<object>, state: object): void {
  /** Only those with children, which are all that a cycle can have. */
  const visited = new Set<object>()
  const unvisited = [state]
  for (let next = unvisited.pop(); next && parts.size > 0; next = unvisited.pop()) {
    parts.delete(next)
    if (ArrayBuffer.isView(next) || visited.has(next)) continue
    const { length } = unvisited
    const children: unknown[] = Array.isArray(next) ? next : Object.values(next)
    for (const child of children) if (isObject(child)) unvisited.push(child)
    if (!isPlain(next) && (nodeUtil().types.isMap(next) || nodeUtil().types.isSet(next)))
      for (const entry of next.entries())
        for (const it of entry) if (isObject(it)) unvisited.push(it)
    if (unvisited.length > length) visited.add(next)
  }
}
