/** The types that all list views share. */

export interface ListQuery {
  search: string
  limit: number
  /** A column's name, after `-` for descending. Without one, the list has its own order. */
  order?: string | undefined
}

/** The first rows of a list, and how many rows match in all. */
export interface Listed<Row> {
  rows: readonly Row[]
  total: number
}
