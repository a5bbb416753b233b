/** Keeps a batch's pending writes in the order of their keys: a B+ tree of two levels, in the heap. */

const LEAF_SIZE_MAX = 512

interface Leaf<Value> {
  readonly keys: string[]
  readonly values: Value[]
}

export class SortedMap<Value> {
  /** No leaf is empty, except the only one of an empty map. */
  readonly #leaves: Leaf<Value>[] = [{ keys: [], values: [] }]
  /** Bound `i` is the highest key that leaf `i` may have. The last leaf has none. */
  readonly #bounds: string[] = []
  size = 0

  get(key: string): Value | undefined {
    const { keys, values } = this.#leaves[this.#leafOf(key)] as Leaf<Value>
    const index = countBelow(keys, key)
    return keys[index] === key ? values[index] : undefined
  }

  /** Sets the value, or with undefined removes the key. Returns the former value. */
  put(key: string, value: Value | undefined): Value | undefined {
    const leafIndex = this.#leafOf(key)
    const { keys, values } = this.#leaves[leafIndex] as Leaf<Value>
    const index = countBelow(keys, key)
    const former = keys[index] === key ? values[index] : undefined
    if (value !== undefined && former !== undefined) values[index] = value
    else if (value !== undefined) {
      keys.splice(index, 0, key)
      values.splice(index, 0, value)
      this.size += 1
      if (keys.length > LEAF_SIZE_MAX) this.#split(leafIndex)
    } else if (former !== undefined) {
      keys.splice(index, 1)
      values.splice(index, 1)
      this.size -= 1
      if (keys.length === 0 && this.size > 0) {
        this.#leaves.splice(leafIndex, 1)
        this.#bounds.splice(Math.min(leafIndex, this.#bounds.length - 1), 1)
      }
    }
    return former
  }

  /** The entries from `first` on. The map must not change meanwhile. */
  *from(first: string): Generator<readonly [string, Value], undefined> {
    for (let at = this.#leafOf(first); at < this.#leaves.length; at++) {
      const { keys, values } = this.#leaves[at] as Leaf<Value>
      for (let index = countBelow(keys, first); index < keys.length; index++)
        yield [keys[index] as string, values[index] as Value]
    }
    return undefined
  }

  /** The entries below `end`, or all, from the last to the first. The map must not change meanwhile. */
  *below(end: string | undefined): Generator<readonly [string, Value], undefined> {
    for (let at = this.#leafOf(end); at >= 0; at--) {
      const { keys, values } = this.#leaves[at] as Leaf<Value>
      for (let index = countBelow(keys, end) - 1; index >= 0; index--)
        yield [keys[index] as string, values[index] as Value]
    }
    return undefined
  }

  /** Counts the keys from `first` on that lie below `end`, by adding up the sizes of leaves. */
  count(first: string, end: string | undefined): number {
    if (end === undefined && first === '') return this.size
    if (end !== undefined && end <= first) return 0
    const keysAt = (at: number): string[] => (this.#leaves[at] as Leaf<Value>).keys
    const last = this.#leafOf(end)
    let at = this.#leafOf(first)
    let count = countBelow(keysAt(last), end) - countBelow(keysAt(at), first)
    for (; at < last; at++) count += keysAt(at).length
    return count
  }

  #leafOf(key: string | undefined): number {
    return countBelow(this.#bounds, key)
  }

  #split(leafIndex: number): void {
    const { keys, values } = this.#leaves[leafIndex] as Leaf<Value>
    const half = keys.length >>> 1
    const lower = { keys: keys.slice(0, half), values: values.slice(0, half) }
    this.#leaves.splice(leafIndex, 1, lower, { keys: keys.slice(half), values: values.slice(half) })
    this.#bounds.splice(leafIndex, 0, keys[half - 1] as string)
  }
}

/** Undefined stands for a key above all others. */
function countBelow(keys: readonly string[], key: string | undefined): number {
  // Messages and many rows come in ascending order.
  if (key === undefined || (keys.at(-1) ?? key) < key) return keys.length
  let low = 0
  for (let high = keys.length; low < high;) {
    const middle = (low + high) >>> 1
    if ((keys[middle] as string) < key) low = middle + 1
    else high = middle
  }
  return low
}
