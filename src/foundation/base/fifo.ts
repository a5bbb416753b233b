/** A first-in, first-out queue that allocates nothing while it is short. */

/** A queue that is emptied keeps at most this many slots. */
const KEPT_SLOTS_MAX = 64

/**
 * A first-in, first-out queue that allocates nothing while it is short. An array would: V8 frees its
 * slots when `shift` empties it, and the next `push` allocates 17.
 */
export class Fifo<T> {
  /** A ring. Its size is a power of two. */
  #slots: Array<T | undefined> = [undefined]
  #head = 0
  #length = 0

  get length(): number {
    return this.#length
  }

  get first(): T | undefined {
    return this.#slots[this.#head]
  }

  get last(): T | undefined {
    return this.#slots[this.#slotOf(this.#length - 1)]
  }

  push(item: T): void {
    if (this.#length === this.#slots.length) {
      this.#slots = [...this.toArray(), ...Array.from<undefined>({ length: this.#length })]
      this.#head = 0
    }
    this.#slots[this.#slotOf(this.#length++)] = item
  }

  shift(): T | undefined {
    if (this.#length === 0) return undefined
    const item = this.#slots[this.#head]
    this.#slots[this.#head] = undefined
    this.#head = this.#slotOf(1)
    if (--this.#length === 0 && this.#slots.length > KEPT_SLOTS_MAX) this.removeFrom(0)
    return item
  }

  /** Removes and returns the items from `index` on. */
  removeFrom(index: number): T[] {
    const items = this.toArray()
    this.#slots = [undefined]
    this.#head = this.#length = 0
    for (const kept of items.splice(0, index)) this.push(kept)
    return items
  }

  /** Oldest first. */
  toArray(): T[] {
    return Array.from({ length: this.#length }, (_, index) => this.#slots[this.#slotOf(index)] as T)
  }

  #slotOf(index: number): number {
    return (this.#head + index) & (this.#slots.length - 1)
  }
}
