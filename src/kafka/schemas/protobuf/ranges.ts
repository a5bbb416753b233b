import { countWhile } from '#foundation/base'
import type { Range } from './tree.ts'

/** Sorts once, so that a message with many fields and many ranges takes no quadratic time. */
export function rangeFinder(ranges: readonly Range[]): (number: number) => Range | undefined {
  // A range that lies within another would hide the rest of that one from the search.
  let reach = -Infinity
  const sorted = ranges
    .toSorted((a, b) => a.first - b.first)
    .filter(({ last }) => last > reach && (reach = last) === last)
  return (number) => {
    const range = sorted[countWhile(sorted, (it) => it.first <= number) - 1]
    return range && number <= range.last ? range : undefined
  }
}
