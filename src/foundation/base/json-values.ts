/**
 * Finds the parts of a value that would not survive a round trip through JSON. `JSON.stringify`
 * alone turns a Map into `{}`, and a Date into a string.
 */

/** Limits the recursion, so that a stored value loads with any size of stack. It also finds cycles. */
const DEPTH_MAX = 100
const PATH_SHOWN = 8

/**
 * The first part of a value that would not come back from JSON as it is, such as "the Date at user.born".
 * Null if there is none. A field that is undefined is no loss.
 */
export function lostByJson(value: unknown): string | null {
  const refused = findRefused(value, 0)
  if (refused === null) return null
  const [kind = '', ...path] = refused
  return located(kind, path.toReversed().slice(0, PATH_SHOWN))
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

/** Names a primitive value or a function that JSON cannot hold; null if it can. */
export function refusedPrimitive(value: unknown): string | null {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return null
  if (typeof value !== 'number') return `${typeof value} value`
  return Number.isFinite(value) ? null : `number ${value}`
}

/** Such as "the Map at users.7". */
export function located(kind: string, path: readonly (string | number)[]): string {
  return `the ${kind}${path.length === 0 ? '' : ` at ${path.join('.')}`}`
}

/** Also true for the `Object.prototype` of another realm, as test runners make them. */
export function isRootPrototype(prototype: object): boolean {
  return prototype === Object.prototype || Reflect.getPrototypeOf(prototype) === null
}

/** False for data that `object[key] = data` has made a prototype, because the key was `__proto__`. */
export function isOfClass(prototype: object): boolean {
  return Object.hasOwn(prototype, 'constructor') && typeof prototype.constructor === 'function'
}

export function classOf(value: object): string {
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === null) return 'object without a prototype'
  return isOfClass(prototype) ? prototype.constructor.name : 'object with an assigned prototype'
}
