import { NO_ITEMS, trimmed } from '../../base/index.ts'

/**
 * `flush` runs beside all but `end`. So do `settle` and `start` (deleting from the front), but each
 * one at a time. `end` (truncating, closing) excludes everything.
 */
export type LockMode = 'flush' | 'settle' | 'start' | 'end'

interface Claim {
  readonly mode: LockMode
  readonly released: Promise<void>
}

/** Orders the work on one log that spans several disk calls. Appends and reads take no lock. */
export class LogLock {
  /** Running and waiting work, oldest first. */
  #claims: readonly Claim[] = NO_ITEMS

  /** True if work in this mode need not wait. Synchronous work may then run without a claim. */
  isFree(mode: LockMode): boolean {
    return !this.#claims.some((other) => conflicts(mode, other.mode))
  }

  /** Runs `work` after all earlier work that conflicts with it; synchronously if there is none. */
  async run<T>(mode: LockMode, work: () => Promise<T>): Promise<T> {
    const earlier = this.#claims.filter((other) => conflicts(mode, other.mode))
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    const claim = { mode, released }
    this.#claims = [...this.#claims, claim]
    try {
      for (const other of earlier) await other.released
      return await work()
    } finally {
      this.#claims = trimmed(this.#claims.filter((other) => other !== claim))
      release()
    }
  }
}

function conflicts(a: LockMode, b: LockMode): boolean {
  return a === 'end' || b === 'end' || (a === b && a !== 'flush')
}
