/** Keeps the first rows of a list that arrives in any order, with bounded memory. */
export class FirstRows<Row> {
  readonly #compare: (a: Row, b: Row) => number
  readonly #lengthOf: (row: Row) => number
  readonly #max: { count: number; length: number }
  readonly #rows: Row[] = []
  #length = 0
  /** The first row that was left out. No later row may be kept, or the list would have a gap. */
  #firstOmitted: Row | null = null

  /** @param max the rows end at this count, or before their total length passes this length */
  constructor(
    compare: (a: Row, b: Row) => number,
    lengthOf: (row: Row) => number,
    max: { count: number; length: number },
  ) {
    this.#compare = compare
    this.#lengthOf = lengthOf
    this.#max = max
  }

  /** Returns false if the row sorts behind all rows that are kept, and is left out. */
  add(row: Row): boolean {
    if (this.#firstOmitted !== null && this.#compare(row, this.#firstOmitted) >= 0) return false
    const rows = this.#rows
    let [index, end] = [0, rows.length]
    while (index < end) {
      const middle = (index + end) >>> 1
      if (this.#compare(rows[middle] as Row, row) <= 0) index = middle + 1
      else end = middle
    }
    rows.splice(index, 0, row)
    this.#length += this.#lengthOf(row)
    while (rows.length > this.#max.count || this.#length > this.#max.length) {
      this.#firstOmitted = rows.pop() as Row
      this.#length -= this.#lengthOf(this.#firstOmitted)
    }
    return index < rows.length
  }

  get rows(): readonly Row[] {
    return this.#rows
  }

  get hasMore(): boolean {
    return this.#firstOmitted !== null
  }
}
