/** A store keeps each value as JSON text, so no program holds a reference into its state. */
import { classOf, isRootPrototype, located, refusedPrimitive } from '../machine/index.ts'
import { invalid } from './errors.ts'

/** Limits the recursion, so that a stored value loads with any size of stack. It also finds cycles. */
const DEPTH_MAX = 100
const PATH_SHOWN = 8

/**
 * Throws LogError INVALID for what JSON cannot keep.
 *
 * @param action follows "Cannot"
 */
export function checkValue(value: unknown, action: string): void {
  const refused = findRefused(value, 0)
  if (refused === null) return
  const [kind = '', ...path] = refused
  throw invalid(action, `JSON cannot keep ${located(kind, path.toReversed().slice(0, PATH_SHOWN))}`)
}

/** The value's JSON. Throws as {@link checkValue}. */
export function textOf(value: unknown, action: string): string {
  checkValue(value, action)
  return JSON.stringify(value)
}

export function valueOf(text: string): unknown {
  return freeze(JSON.parse(text))
}

/** Freezes a value at every depth. It must have no cycle, as a result of `JSON.parse` has none. */
export function freeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value
  for (const child of Array.isArray(value) ? value : Object.values(value)) freeze(child)
  return Object.freeze(value)
}

/** The JSON of a checked value, with each object's fields sorted. */
export function canonicalTextOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(canonicalTextOf).join()}]`
  let text = ''
  for (const key of Object.keys(value).sort()) {
    const child = (value as Record<string, unknown>)[key]
    if (child !== undefined)
      text += `${text && ','}${JSON.stringify(key)}:${canonicalTextOf(child)}`
  }
  return `{${text}}`
}

/** The kind of the first value that JSON would change, and then its path from the inside out. */
function findRefused(value: unknown, depth: number): string[] | null {
  if (typeof value !== 'object' || value === null) {
    const kind = refusedPrimitive(value)
    return kind === null ? null : [kind]
  }
  if (depth === DEPTH_MAX) return [`cycle, or nesting of more than ${DEPTH_MAX} levels,`]
  const isArray = Array.isArray(value)
  const prototype = Reflect.getPrototypeOf(value)
  if (!isArray && prototype !== null && !isRootPrototype(prototype))
    return [classOf(value) || 'instance of a class']
  const fields = value as Record<string, unknown>
  if (typeof fields['toJSON'] === 'function') return ['object with a method toJSON']
  for (const key of isArray ? value.keys() : Object.keys(value)) {
    const child = fields[key]
    const refused = child === undefined && !isArray ? null : findRefused(child, depth + 1)
    if (refused !== null) return [...refused, String(key)]
  }
  return null
}
