/**
 * The Produce requests of one connection that have started, but wait to append. They append in the
 * order in which they came, and the connection starts no other kind of request meanwhile.
 */
export class ProduceQueue {
  #length = 0
  #last: Promise<unknown> = Promise.resolve()
  readonly #leave = (): void => void (this.#length -= 1)

  get isEmpty(): boolean {
    return this.#length === 0
  }

  /** Calls `append` after the earlier ones have resolved. If one rejects, so do all later ones. */
  add<T>(append: () => Promise<T>): Promise<T> {
    this.#length += 1
    const appended = this.#last.then(append)
    this.#last = appended
    // A rejection closes the connection. Until then the queue must stay occupied.
    appended.then(this.#leave, () => {})
    return appended
  }
}
