/**
 * Serializes async tasks per key: tasks with the same key run one at a time, in order, and tasks
 * with different keys run concurrently.
 */
export class KeyedQueue {
  /** For each busy key, a promise that resolves when its newest work has ended. */
  readonly #last = new Map<string, Promise<void>>()

  /** Starts `work` synchronously if the key is not busy. */
  async run<T>(key: string, work: () => Promise<T>): Promise<T> {
    const previous = this.#last.get(key)
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#last.set(key, promise)
    try {
      if (previous !== undefined) await previous
      return await work()
    } finally {
      if (this.#last.get(key) === promise) this.#last.delete(key)
      resolve()
    }
  }

  /** Resolves when no key is busy. */
  async idle(): Promise<void> {
    while (this.#last.size > 0) await Promise.all(this.#last.values())
  }
}
