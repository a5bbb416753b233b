/**
 * Helpers for all implementations of {@link ObjectStore}: they validate keys, and track the running
 * calls so that a store can close.
 */
import { ObjectStoreError } from './object-store.ts'

/** Whether `name` may stand between the slashes of a key. Listings leave out all others. */
export function isKeyPart(name: string): boolean {
  return /^[\w.-]+$/.test(name) && name !== '.' && name !== '..'
}

/** The running calls of one store. */
export class StoreCalls {
  readonly #url: string
  readonly #running = new Set<() => void>()
  #isClosed = false

  constructor(url: string) {
    this.#url = url
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /**
   * Runs `work` unless the store is closed or `key` is malformed. The message of a ObjectStoreError from
   * `work` gives only the cause: the action and the object are put before it here.
   *
   * @param key for `list`, a folder. The top is ''.
   */
  run<T>(
    action: 'write' | 'read' | 'list' | 'delete',
    key: string,
    work: () => Promise<T>,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const fail = (error: unknown): void => {
        const place = `${this.#url.replace(/\/$/, '')}/${key}`
        reject(
          error instanceof ObjectStoreError
            ? new ObjectStoreError(error.code, `Cannot ${action} ${place}: ${error.message}`)
            : error,
        )
      }
      const end = (): void => fail(new ObjectStoreError('CLOSED', 'the store is closed'))
      const parts = key.split('/')
      const isWellFormed = (action !== 'list' || parts.pop() === '') && parts.every(isKeyPart)
      if (this.#isClosed) return end()
      if (!isWellFormed) {
        const allowed = "allowed are ASCII letters, digits, '.', '_' and '-', between slashes"
        return fail(new ObjectStoreError('INVALID', `the name is malformed; ${allowed}`))
      }
      this.#running.add(end)
      void work()
        .finally(() => this.#running.delete(end))
        .then(resolve, fail)
    })
  }

  close(): void {
    this.#isClosed = true
    for (const end of this.#running) end()
    this.#running.clear()
  }
}
