/** Notices an `apply` that returns a new state, as a reducer does, and leaves the real one as it was. */
import { classOf } from '../base/index.ts'
import { isObject } from './encoding/copy-result.ts'
import { checksumOf } from './fingerprint.ts'

/**
 * Such an `apply` never changes the state. So a result that looks like the state counts only while the
 * state is still the one with which the version began.
 */
export class ReducerCheck {
  readonly #state: object
  /** Null once the state is known to have changed. */
  #firstChecksum: number | null

  constructor(state: object) {
    this.#state = state
    this.#firstChecksum = checksumOf(state)
  }

  /** Call it right after `apply`. */
  isNewState(result: unknown, change: unknown): boolean {
    const state = this.#state
    if (this.#firstChecksum === null || !isObject(result) || result === state) return false
    try {
      if (!isAlike(state, result, change)) return false
      if (checksumOf(state) === this.#firstChecksum)
        return checksumOf(result) !== this.#firstChecksum
    } catch {
      // A getter or a proxy has thrown, which must not fail the commit.
    }
    this.#firstChecksum = null
    return false
  }
}

/** True for the state's class and fields, with values of the same types, and for its list with the change added. */
function isAlike(state: object, result: object, change: unknown): boolean {
  if (Array.isArray(state))
    return Array.isArray(result) && result.length === state.length + 1 && result.at(-1) === change
  for (const key in result) if (!(key in state)) return false
  for (const key in state) {
    const value: unknown = Reflect.get(state, key)
    if (!(key in result) || (value !== null && typeof value !== typeof Reflect.get(result, key)))
      return false
  }
  return classOf(state) === classOf(result)
}
