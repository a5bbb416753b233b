/** Rejects the operations in progress when a cluster ends. Otherwise they would wait for ever. */
export class Lifetime {
  readonly #waiting = new Set<(reason: Error) => void>()
  #reason: Error | null = null

  /** Why the cluster has ended; null while it runs. */
  get reason(): Error | null {
    return this.#reason
  }

  check(): void {
    if (this.#reason !== null) throw this.#reason
  }

  async guard<T>(work: () => Promise<T>): Promise<T> {
    this.check()
    const { promise, reject } = Promise.withResolvers<never>()
    this.#waiting.add(reject)
    try {
      return await Promise.race([work(), promise])
    } finally {
      this.#waiting.delete(reject)
    }
  }

  /** Only the first reason counts. */
  end(reason: Error): void {
    this.#reason ??= reason
    for (const reject of this.#waiting) reject(this.#reason)
  }
}
