import { assert, NO_ITEMS, shrinkToFit } from '#foundation/base'

/**
 * How the lock is held:
 *
 * - `shared`: keeps the log from being truncated or closed, for example during an fsync. Conflicts
 *   only with `exclusive`.
 * - `fullFlush`: a flush that also advances the recovery point. Conflicts with itself and
 *   `exclusive`.
 * - `removeSegments`: advances the log start offset, or swaps in compacted segments. Conflicts with
 *   itself and `exclusive`.
 * - `exclusive`: truncates the log's end, or closes the log. Conflicts with every mode.
 */
export type LockMode = 'shared' | 'fullFlush' | 'removeSegments' | 'exclusive'

interface LockRequest {
  readonly mode: LockMode
  /**
   * Resolves when this request releases the lock. Null until a later request has to wait for that.
   */
  released: PromiseWithResolvers<void> | null
}

/**
 * A FIFO lock for the operations on one log that span several async disk calls. Appends and reads
 * take no lock.
 */
export class LogLock {
  /** The requests that hold or wait for the lock, oldest first. */
  #requests: readonly LockRequest[] = NO_ITEMS

  /**
   * True if a request in this mode would not have to wait. Synchronous code may then run without
   * acquiring the lock.
   */
  isAvailable(mode: LockMode): boolean {
    return !this.#requests.some((other) => conflicts(mode, other.mode))
  }

  /**
   * Acquires the lock synchronously, and returns the function that releases it. The mode must be
   * available: see {@link isAvailable}.
   */
  acquireNow(mode: LockMode): () => void {
    assert(this.isAvailable(mode), 'acquireNow requires an available lock')
    return this.#enqueue(mode)
  }

  /** Runs `work` after all earlier work that conflicts with it; synchronously if there is none. */
  async run<T>(mode: LockMode, work: () => Promise<T>): Promise<T> {
    const conflictingReleases = this.#requests
      .filter((other) => conflicts(mode, other.mode))
      .map((other) => (other.released ??= Promise.withResolvers()).promise)
    const release = this.#enqueue(mode)
    try {
      for (const released of conflictingReleases) await released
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
  return a === 'exclusive' || b === 'exclusive' || (a === b && a !== 'shared')
}
