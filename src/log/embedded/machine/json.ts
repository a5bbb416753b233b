/** The default format of changes and snapshots. */
import type { Serializer } from './contracts.ts'

/**
 * JSON that throws TypeError for a value which would come back as another. `JSON.stringify` alone
 * turns a Map into `{}`, and nobody would notice before the next start. A property that is undefined
 * counts as absent.
 *
 * @param repeats what becomes of an object that the value holds twice. A change may be split, because
 *   `apply` only ever sees its decoded copy. A state may not: a later change would alter both places
 *   before a restart, and only one after it.
 */
export function exactJson<Value>(repeats: 'split' | 'refuse'): Serializer<Value> {
  return {
    encode(value) {
      // First, because it refuses cycles.
      const text = JSON.stringify(value)
      const misfit = misfitIn(value, repeats === 'refuse' ? new Set() : null)
      if (misfit === null) return text
      const where = misfit.path.length === 0 ? '' : ` at ${misfit.path.join('.')}`
      throw new TypeError(`JSON cannot hold the ${misfit.kind}${where}`)
    },
    decode: (bytes) => JSON.parse(bytes.toString()) as Value,
  }
}

interface Misfit {
  readonly kind: string
  readonly path: readonly (string | number)[]
}

function misfitIn(value: unknown, seen: Set<object> | null): Misfit | null {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return null
  if (typeof value === 'number') {
    return Number.isFinite(value) ? null : { kind: `number ${value}`, path: [] }
  }
  if (typeof value !== 'object') return { kind: `${typeof value} value`, path: [] }
  const isArray = Array.isArray(value)
  if (!isArray && !isPlain(value)) {
    return { kind: value.constructor?.name ?? 'object without a prototype', path: [] }
  }
  if (seen?.has(value)) return { kind: 'second reference to an object', path: [] }
  seen?.add(value)
  for (const [key, part] of isArray ? value.entries() : Object.entries(value)) {
    const misfit = part === undefined && !isArray ? null : misfitIn(part, seen)
    if (misfit !== null) return { ...misfit, path: [key, ...misfit.path] }
  }
  return null
}

/** Not a comparison with `Object.prototype`: test runners have several realms. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype !== null && Object.getPrototypeOf(prototype) === null
}
