import type { Effort } from '../../format.ts'

/** Gives items on the left a partner of their own on the right, for as many as is possible. */
export class Matching<T> {
  /** The items on the right that have no partner. */
  readonly free: Set<T>
  readonly #leftOf = new Map<T, T>()
  readonly #fits: (left: T, right: T) => boolean
  readonly #effort: Effort

  constructor(right: readonly T[], fits: (left: T, right: T) => boolean, effort: Effort) {
    this.free = new Set(right)
    this.#fits = fits
    this.#effort = effort
  }

  /** Tries one likely partner. Good guesses keep the whole matching linear. */
  guess(left: T, right: T | undefined): boolean {
    if (right === undefined || !this.free.has(right) || !this.#fits(left, right)) return false
    this.free.delete(right)
    this.#leftOf.set(right, left)
    return true
  }

  /** Finds a partner, if need be by moving other items to new ones (an augmenting path). */
  add(left: T): boolean {
    // Each item that could give way, with the partner that it would pass on, and to whom.
    const yielding = new Map<T, { right: T; to: T } | null>([[left, null]])
    for (const item of yielding.keys()) {
      for (const right of this.free) {
        if (!this.guess(item, right)) continue
        for (let move = yielding.get(item); move; move = yielding.get(move.to)) {
          this.#leftOf.set(move.right, move.to)
        }
        return true
      }
      this.#effort.spend(this.#leftOf.size)
      for (const [right, owner] of this.#leftOf) {
        if (!yielding.has(owner) && this.#fits(item, right))
          yielding.set(owner, { right, to: item })
      }
    }
    return false
  }
}
