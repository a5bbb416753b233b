/**
 * Detects an `apply` that returns a new state, as a Redux reducer does, instead of modifying the
 * machine's state in place.
 */
import { isObject } from './encoding/copy-result.ts'
import { checksumOf } from './fingerprint.ts'

/**
 * Such an `apply` never changes the state. So a result that looks like the state counts only while the
 * state is still the one with which the version began.
 */
export class ReducerCheck {
  readonly #state: object
  readonly #keyCount: number
  /** Null once the state is known to have changed. */
  #firstChecksum: number | null

  constructor(state: object) {
    this.#state = state
    this.#keyCount = Symbol.iterator in state ? 0 : Object.keys(state).length
    this.#firstChecksum = checksumOf(state)
  }

  /** Call it right after `apply`. */
  isNewState(result: unknown, change: unknown): boolean {
    const state = this.#state
    if (this.#firstChecksum === null || !isObject(result) || result === state) return false
    try {
      if (!this.#isAlike(result, change)) return false
      if (checksumOf(state) === this.#firstChecksum)
        return checksumOf(result) !== this.#firstChecksum
    } catch {
      // A getter or a proxy has thrown, which must not fail the commit.
    }
    this.#firstChecksum = null
    return false
  }

  /** True for the state's fields with values of the same types, and for its collection with an entry added. */
  #isAlike(result: object, change: unknown): boolean {
    const state = this.#state as Record<string, unknown>
    if (Array.isArray(state))
      return Array.isArray(result) && result.length === state.length + 1 && result.at(-1) === change
    if (state instanceof Map || state instanceof Set)
      return result.constructor === state.constructor && (result as typeof state).size > state.size
    let keyCount = 0
    for (const key in result) {
      const value = state[key]
      if (value !== null && typeof value !== typeof Reflect.get(result, key)) return false
      keyCount += 1
    }
    return keyCount > 0 && keyCount === this.#keyCount
  }
}
