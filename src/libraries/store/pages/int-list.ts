/** A list of 32-bit integers that lies outside the JavaScript heap once it is long. */

/** The runtime keeps a typed array of this length in the heap, where it is cheap to make. */
const CAPACITY_MIN = 16

export class IntList {
  length = 0
  #items = new Int32Array(CAPACITY_MIN)

  at(index: number): number {
    return this.#items[index] as number
  }

  /** @param index at most the length, which adds an item */
  set(index: number, item: number): void {
    if (index === this.length) this.resize(index + 1)
    this.#items[index] = item
  }

  push(item: number): void {
    this.set(this.length, item)
  }

  pop(): number {
    const item = this.at(this.length - 1)
    this.resize(this.length - 1)
    return item
  }

  /** Replaces `count` items from `index` on. */
  splice(index: number, count: number, items: readonly number[]): void {
    const { length } = this
    const newLength = length - count + items.length
    if (newLength > length) this.resize(newLength)
    if (newLength !== length) this.#items.copyWithin(index + items.length, index + count, length)
    if (newLength < length) this.resize(newLength)
    for (let at = 0; at < items.length; at++) this.#items[index + at] = items[at] as number
  }

  copy(): Int32Array {
    return this.#items.slice(0, this.length)
  }

  /** New items have any value. A list that has become much shorter gives memory back. */
  resize(length: number): void {
    const capacity = this.#items.length
    if (length > capacity || (4 * length < capacity && capacity > CAPACITY_MIN)) {
      const items = new Int32Array(Math.max(CAPACITY_MIN, Math.ceil(1.5 * length)))
      items.set(this.#items.subarray(0, Math.min(length, this.length)))
      this.#items = items
    }
    this.length = length
  }
}
