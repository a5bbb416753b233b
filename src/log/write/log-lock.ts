/**
 * `flush` runs beside other flushes and beside a change of the log start. `start` (deleting from
 * the front) excludes other changes. `end` (truncating, closing) excludes everything.
 */
export type LockMode = 'flush' | 'start' | 'end'

interface Claim {
  readonly mode: LockMode
  readonly released: Promise<void>
}

/** Orders the work on one log that spans several disk calls. Appends and reads take no lock. */
export class LogLock {
  /** Running and waiting work, oldest first. */
  readonly #claims: Claim[] = []

  /** Runs `work` after all earlier work that conflicts with it; synchronously if there is none. */
  async run<T>(mode: LockMode, work: () => Promise<T>): Promise<T> {
    const earlier = this.#claims.filter((other) => conflicts(mode, other.mode))
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    const claim = { mode, released }
    this.#claims.push(claim)
    try {
      for (const other of earlier) await other.released
      return await work()
    } finally {
      this.#claims.splice(this.#claims.indexOf(claim), 1)
      release()
    }
  }
}

function conflicts(a: LockMode, b: LockMode): boolean {
  return a === 'end' || b === 'end' || (a === 'start' && b === 'start')
}
