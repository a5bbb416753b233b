import { assert, NO_ITEMS, shrinkToFit } from '../../base/index.ts'

/**
 * - `flush` (a commit) runs concurrently with every mode but `end`.
 * - `fullFlush` and `start` (deleting from the front) do too, but each only one at a time.
 * - `end` (truncating, closing) is exclusive.
 */
export type LockMode = 'flush' | 'fullFlush' | 'start' | 'end'

interface LockRequest {
  readonly mode: LockMode
  /** Null until later work waits for this claim. */
  released: PromiseWithResolvers<void> | null
}

/** Orders the work on one log that spans several disk calls. Appends and reads take no lock. */
export class LogLock {
  /** Running and waiting work, oldest first. */
  #requests: readonly LockRequest[] = NO_ITEMS

  /** True if work in this mode need not wait. Synchronous work may then run without a claim. */
  isAvailable(mode: LockMode): boolean {
    return !this.#requests.some((other) => conflicts(mode, other.mode))
  }

  /** Claims a mode that {@link isAvailable}, until the result is called. Needs no promise. */
  acquireNow(mode: LockMode): () => void {
    assert(this.isAvailable(mode), 'only a free lock is held without waiting')
    return this.#enqueue(mode)
  }

  /** Runs `work` after all earlier work that conflicts with it; synchronously if there is none. */
  async run<T>(mode: LockMode, work: () => Promise<T>): Promise<T> {
    const earlier = this.#requests
      .filter((other) => conflicts(mode, other.mode))
      .map((other) => (other.released ??= Promise.withResolvers()).promise)
    const release = this.#enqueue(mode)
    try {
      for (const released of earlier) await released
      return await work()
    } finally {
      release()
    }
  }

  #enqueue(mode: LockMode): () => void {
    const request: LockRequest = { mode, released: null }
    this.#requests = [...this.#requests, request]
    return () => {
      this.#requests = shrinkToFit(this.#requests.filter((other) => other !== request))
      request.released?.resolve()
    }
  }
}

function conflicts(a: LockMode, b: LockMode): boolean {
  return a === 'end' || b === 'end' || (a === b && a !== 'flush')
}
