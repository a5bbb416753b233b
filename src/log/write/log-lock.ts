import { assert, NO_ITEMS, shrinkToFit } from '../../base/index.ts'

/**
 * - `flush` (a commit) runs concurrently with every mode but `end`.
 * - `fullFlush` and `start` (deleting from the front) do too, but each only one at a time.
 * - `end` (truncating, closing) is exclusive.
 */
export type LockMode = 'flush' | 'fullFlush' | 'start' | 'end'

interface Claim {
  readonly mode: LockMode
  /** Null until later work waits for this claim. */
  released: PromiseWithResolvers<void> | null
}

/** Orders the work on one log that spans several disk calls. Appends and reads take no lock. */
export class LogLock {
  /** Running and waiting work, oldest first. */
  #claims: readonly Claim[] = NO_ITEMS

  /** True if work in this mode need not wait. Synchronous work may then run without a claim. */
  isFree(mode: LockMode): boolean {
    return !this.#claims.some((other) => conflicts(mode, other.mode))
  }

  /** Claims a mode that {@link isFree}, until the result is called. Needs no promise. */
  hold(mode: LockMode): () => void {
    assert(this.isFree(mode), 'only a free lock is held without waiting')
    return this.#claim(mode)
  }

  /** Runs `work` after all earlier work that conflicts with it; synchronously if there is none. */
  async run<T>(mode: LockMode, work: () => Promise<T>): Promise<T> {
    const earlier = this.#claims
      .filter((other) => conflicts(mode, other.mode))
      .map((other) => (other.released ??= Promise.withResolvers()).promise)
    const release = this.#claim(mode)
    try {
      for (const released of earlier) await released
      return await work()
    } finally {
      release()
    }
  }

  #claim(mode: LockMode): () => void {
    const claim: Claim = { mode, released: null }
    this.#claims = [...this.#claims, claim]
    return () => {
      this.#claims = shrinkToFit(this.#claims.filter((other) => other !== claim))
      claim.released?.resolve()
    }
  }
}

function conflicts(a: LockMode, b: LockMode): boolean {
  return a === 'end' || b === 'end' || (a === b && a !== 'flush')
}
