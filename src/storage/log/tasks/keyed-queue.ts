/**
 * Serializes async tasks per key: tasks with the same key run one at a time, in order, and tasks
 * with different keys run concurrently.
 */
export class KeyedQueue {
  /**
   * For each key with a running or queued task, a promise that resolves when its last task ends.
   */
  readonly #lastTaskByKey = new Map<string, Promise<void>>()

  /** Starts `work` synchronously if the key is not busy. */
  async run<T>(key: string, work: () => Promise<T>): Promise<T> {
    const previous = this.#lastTaskByKey.get(key)
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#lastTaskByKey.set(key, promise)
    try {
      if (previous !== undefined) await previous
      return await work()
    } finally {
      if (this.#lastTaskByKey.get(key) === promise) this.#lastTaskByKey.delete(key)
      resolve()
    }
  }

  /** Resolves when no key is busy. */
  async idle(): Promise<void> {
    while (this.#lastTaskByKey.size > 0) await Promise.all(this.#lastTaskByKey.values())
  }
}
