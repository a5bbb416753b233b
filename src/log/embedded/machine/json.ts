/** The default format of changes and snapshots. */
import type { Serializer } from './contracts.ts'

/**
 * The default serializer for changes and snapshots: JSON that throws TypeError for a value that
 * would not survive a round trip. `JSON.stringify` alone turns a Map into `{}`, and nobody would
 * notice before the next startup. A property that is undefined counts as absent.
 *
 * @param onSharedObject how to treat an object that is referenced twice, which JSON decodes as two
 *   separate objects. `allow` allows that, and is safe for a change, because `apply` only ever sees
 *   the decoded copy. A state needs `reject`: a later change would be visible through both
 *   references before a restart, but through only one after it.
 */
export function losslessJson<Value>(onSharedObject: 'allow' | 'reject'): Serializer<Value> {
  return {
    encode(value) {
      // Stringify first: it throws on cycles, on which `findNonJsonValue` could recurse forever.
      const text = JSON.stringify(value)
      const nonJson = findNonJsonValue(value, onSharedObject === 'reject' ? new Set() : null)
      if (nonJson === null) return text
      const location = nonJson.path.length === 0 ? '' : ` at ${nonJson.path.join('.')}`
      throw new TypeError(`JSON cannot hold the ${nonJson.kind}${location}`)
    },
    decode: (bytes) => JSON.parse(bytes.toString()) as Value,
  }
}

interface NonJsonValue {
  readonly kind: string
  readonly path: readonly (string | number)[]
}

function findNonJsonValue(value: unknown, seen: Set<object> | null): NonJsonValue | null {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return null
  if (typeof value === 'number') {
    return Number.isFinite(value) ? null : { kind: `number ${value}`, path: [] }
  }
  if (typeof value !== 'object') return { kind: `${typeof value} value`, path: [] }
  const isArray = Array.isArray(value)
  if (!isArray && !isPlainObject(value)) {
    return { kind: value.constructor?.name ?? 'object without a prototype', path: [] }
  }
  if (seen?.has(value)) return { kind: 'second reference to an object', path: [] }
  seen?.add(value)
  for (const [key, child] of isArray ? value.entries() : Object.entries(value)) {
    const nonJson = child === undefined && !isArray ? null : findNonJsonValue(child, seen)
    if (nonJson !== null) return { ...nonJson, path: [key, ...nonJson.path] }
  }
  return null
}

/**
 * Does not compare with `Object.prototype`, because test runners load code in several realms (vm
 * contexts), each with its own.
 */
function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype !== null && Object.getPrototypeOf(prototype) === null
}
