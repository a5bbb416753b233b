import type { ComponentChildren } from 'preact'
import { number } from '../state/format.ts'
import { ROWS_MAX, setParams, useListQuery } from '../state/route.ts'

/** The kind is a class of styles/3-parts.css. */
export type Column<Row> = readonly [
  title: string,
  cell: (row: Row) => ComponentChildren,
  kind?: 'number' | 'code' | 'clip' | 'picture' | 'word' | 'prose',
]

interface Props<Row> {
  label: string
  rows: readonly Row[]
  /** False leaves a column out. */
  columns: ReadonlyArray<Column<Row> | false>
  /** Needed where rows move and hold focus or state. */
  keyOf?: (row: Row) => string | number
  classOf?: (row: Row) => string
  /** Shown in place of a table without rows. */
  empty?: ComponentChildren
}

export function Table<Row>({ label, rows, columns: all, keyOf, classOf, empty }: Props<Row>) {
  if (rows.length === 0) return empty ? <p class="soft">{empty}</p> : null
  const columns = all.filter((column) => column !== false)
  return (
    <div class="scroll" role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map(([title, , kind]) => (
              <th scope="col" class={kind}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={keyOf?.(row) ?? index} class={classOf?.(row)}>
              {columns.map(([, cell, kind]) => (
                <td class={kind}>{cell(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

/** Says how much of a list is left out, and offers more. */
export function More({ total }: { total: number }) {
  const { limit } = useListQuery()
  if (total <= limit) return null
  return (
    <p class="soft">
      {number(limit)} of {number(total)} shown.{' '}
      {limit < ROWS_MAX && (
        <button class="link" onClick={() => setParams({ rows: Math.min(limit * 2, ROWS_MAX) })}>
          Show more
        </button>
      )}
    </p>
  )
}
