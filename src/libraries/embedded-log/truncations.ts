/**
 * The history of truncations of an embedded log's end. Truncated offsets are reused, so code that
 * remembers an offset checks here whether it still refers to the same record.
 */
export class Truncations {
  /**
   * The number of truncations that have finished, successfully or not. At most one more is running.
   */
  completedCount = 0
  readonly #offsets: number[] = []

  /** The number of truncations so far, including a running truncation. */
  get count(): number {
    return this.#offsets.length
  }

  /** Records a truncation. Returns an undo function, for the case that it removes nothing. */
  add(offset: number): () => void {
    const index = this.#offsets.push(offset) - 1
    return () => {
      this.#offsets[index] = Infinity
    }
  }

  /**
   * True if the log was truncated to below `offsetEnd` since {@link count} had the value
   * `sinceCount` ("took" means removed records). The backup library, which is bundled separately,
   * calls this method, so its name must not change.
   */
  tookBelow(offsetEnd: number, sinceCount: number): boolean {
    return (
      this.#offsets.length > sinceCount &&
      this.#offsets.slice(sinceCount).some((truncatedTo) => truncatedTo < offsetEnd)
    )
  }
}
