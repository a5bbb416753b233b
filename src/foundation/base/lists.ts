/**
 * Helpers that compare, search, split and sort lists, and that reduce the memory of the lists which
 * a node keeps for each partition.
 */

/** The empty list that everybody shares. */
export const NO_ITEMS: readonly never[] = []

/**
 * Copies a list without its spare capacity. V8 reserves at least 16 more slots (128 bytes) when an
 * array grows, as it does in `push`, `filter` and a spread, but not in `concat`.
 */
export function shrinkToFit<T>(items: readonly T[]): readonly T[] {
  return items.length === 0 ? NO_ITEMS : items.slice()
}

/** Whether both have the same items, by `===`, in the same order. */
export function isSameList<T>(a: readonly T[], b: readonly T[]): boolean {
  if (a === b) return true
  if (a.length !== b.length) return false
  for (let index = 0; index < a.length; index++) if (a[index] !== b[index]) return false
  return true
}

/** How many items pass the test, by binary search. Those that pass must all come first. */
export function countWhile<T>(items: readonly T[], passes: (item: T) => boolean): number {
  let [low, high] = [0, items.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (passes(items[middle] as T)) low = middle + 1
    else high = middle
  }
  return low
}

/** The items in lists of `size`; the last may be shorter. */
export function* slices<T>(items: readonly T[], size: number): Generator<T[]> {
  for (let first = 0; first < items.length; first += size) yield items.slice(first, first + size)
}

/** Sorts in the order of the user's language. It builds each text once, and not for each comparison. */
export function sortedByText<T>(items: readonly T[], textOf: (item: T) => string): T[] {
  return items
    .map((item) => ({ item, text: textOf(item) }))
    .sort((a, b) => a.text.localeCompare(b.text))
    .map(({ item }) => item)
}
