/** A priority queue: a binary heap in an array, where the children of `i` are `2i + 1` and `2i + 2`. */
export class MinHeap<T> {
  readonly #items: T[] = []
  readonly #compare: (a: T, b: T) => number

  /** @param compare as for `Array.sort`. Equal items come out in no particular order. */
  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare
  }

  /** The least item. */
  peek(): T | undefined {
    return this.#items[0]
  }

  push(item: T): void {
    const items = this.#items
    let index = items.length
    while (index > 0) {
      const parent = (index - 1) >> 1
      if (this.#compare(items[parent] as T, item) <= 0) break
      items[index] = items[parent] as T
      index = parent
    }
    items[index] = item
  }

  /** Removes and returns the least item. */
  pop(): T | undefined {
    const items = this.#items
    const least = items[0]
    const last = items.pop() as T
    if (items.length === 0) return least
    let index = 0
    for (let child = 1; child < items.length; child = 2 * index + 1) {
      const hasSibling = child + 1 < items.length
      if (hasSibling && this.#compare(items[child + 1] as T, items[child] as T) < 0) child += 1
      if (this.#compare(last, items[child] as T) <= 0) break
      items[index] = items[child] as T
      index = child
    }
    items[index] = last
    return least
  }
}
