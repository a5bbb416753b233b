/**
 * Records each truncation of the log's end. Truncated offsets are reused, so code that remembers an
 * offset checks here whether it still means the same record.
 */
export class Truncations {
  /** The number of truncations that have ended. At most one more is running. */
  completedCount = 0
  readonly #offsets: number[] = []

  /** The number of truncations so far. */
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

  /** True if a truncation after the first `count` removed records below `offsetEnd`. */
  tookBelow(offsetEnd: number, count: number): boolean {
    return (
      this.#offsets.length > count &&
      this.#offsets.slice(count).some((truncatedTo) => truncatedTo < offsetEnd)
    )
  }
}
