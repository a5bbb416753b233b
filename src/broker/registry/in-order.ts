/** Runs one piece of work at a time, in the order of the calls. */
export class InOrder {
  #last: Promise<unknown> = Promise.resolve()
  #count = 0

  /** The pieces that run or wait. */
  get count(): number {
    return this.#count
  }

  run<T>(work: () => T | Promise<T>): Promise<T> {
    this.#count += 1
    const result = this.#last.then(work).finally(() => (this.#count -= 1))
    this.#last = result.catch(() => {}) // The caller has the error.
    return result
  }
}
