/** Warns once if `apply` returns a new state, as a reducer does, and leaves the real one as it was. */
import type { AppliedState } from './applied-state.ts'
import { isObject } from './encoding/copy-result.ts'
import { checksumOf } from './fingerprint.ts'
import type { LogEvent } from './log/options.ts'

/**
 * Only the first two results after an opening are checked. The state's checksum is computed only if
 * a result has the same fields as the state.
 */
export class ReducerCheck {
  readonly #applied: AppliedState
  readonly #report: (event: LogEvent) => void
  #firstChecksum: number | null = null
  #isDone: boolean

  constructor(applied: AppliedState, report: (event: LogEvent) => void) {
    this.#applied = applied
    this.#report = report
    this.#isDone = applied.definition.builtIn !== null
  }

  /** Call it right after `apply`. */
  see(result: unknown): void {
    if (this.#isDone) return
    const first = this.#firstChecksum
    const checksum = checksumIfReplaced(this.#applied.state, result)
    this.#firstChecksum ??= checksum
    this.#isDone = checksum === null || first !== null
    if (checksum === null || checksum !== first) return
    const message = `The state of ${this.#applied.definition.path} has not changed: apply seems to return a new one, which only the caller of commit gets. Change the state in place, in the same version, and open once with acceptDifference: true. That applies the changes since the newest snapshot`
    this.#report({ level: 'warn', event: 'log.machine.unchanged', message })
  }
}

/** The state's checksum if the result has the same fields, with other values of the same types. */
function checksumIfReplaced(state: object, result: unknown): number | null {
  if (!isObject(result) || result === state) return null
  try {
    const keys = Object.keys(result)
    const isAlike = (key: string): boolean => typeAt(result, key) === typeAt(state, key)
    if (keys.length === 0 || !keys.every(isAlike) || Object.keys(state).length !== keys.length)
      return null
    const checksum = checksumOf(state)
    return checksum === checksumOf(result) ? null : checksum
  } catch {
    // A getter or a proxy has thrown, which must not fail the commit.
    return null
  }
}

function typeAt(object: object, key: string): string {
  return typeof Reflect.getOwnPropertyDescriptor(object, key)?.value
}
