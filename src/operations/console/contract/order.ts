/**
 * The sort order of a table's rows. The page sorts complete lists by these rules, and the back end
 * sorts the lists that it truncates. Pure.
 */

/** What a row is sorted by. Null and undefined mean "unknown". */
export type SortKey = string | number | null | undefined

/** `order` names a column. A leading `-` means descending. */
export function parseOrder(order = ''): { column: string; isDescending: boolean } {
  const isDescending = order.startsWith('-')
  return { column: isDescending ? order.slice(1) : order, isDescending }
}

/**
 * Unknown keys come last in both directions, and rows with equal keys keep their order. In text,
 * digits count as numbers: `orders-2` comes before `orders-10`.
 */
export function sortedBy<Row>(
  rows: readonly Row[],
  keyOf: (row: Row) => SortKey,
  isDescending: boolean,
): Row[] {
  // The first one takes tens of milliseconds to load, and numbers need none.
  let collator: Intl.Collator | undefined
  const compare = (a: string | number, b: string | number): number =>
    typeof a === 'number' && typeof b === 'number'
      ? Number(a > b) - Number(a < b)
      : (collator ??= new Intl.Collator('en', { numeric: true })).compare(String(a), String(b))
  return rows
    .map((row) => ({ row, key: keyOf(row) ?? null }))
    .sort(({ key: a }, { key: b }) => {
      if (a === null || b === null) return Number(a === null) - Number(b === null)
      return isDescending ? compare(b, a) : compare(a, b)
    })
    .map(({ row }) => row)
}
