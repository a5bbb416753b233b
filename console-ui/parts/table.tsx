import type { ComponentChildren } from 'preact'
import { parseOrder, sortedBy } from '../state/contract.ts'
import type { SortKey } from '../state/contract.ts'
import { number } from '../state/format.ts'
import { ROWS_MAX, setParams, useListQuery, useParam } from '../state/route.ts'

/**
 * The kind is a class of styles/3-parts.css. `sort` lets the user sort by the column. For a whole
 * list it is a function, and the table sorts. For a list that the back end cuts it is the name
 * that the back end's `inOrder` knows the column by, and `useListQuery` passes it on.
 */
export type Column<Row> = readonly [
  title: string,
  cell: (row: Row) => ComponentChildren,
  kind?: 'number' | 'code' | 'clip' | 'picture' | 'word' | 'prose' | 'name' | 'actions' | undefined,
  sort?: string | ((row: Row) => SortKey),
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
  /** The parameter of the address that holds the order. A page's second table needs its own. */
  orderParam?: string
  /** On a phone, each row becomes a block of labelled cells, and nothing is out of sight. */
  isStacked?: boolean
}

/**
 * No table draws all of a long list, even if the back end has sent it whole. A list that the back end
 * cuts stays below this, also with a row for each replica.
 */
const DRAWN_PER_LISTED = 20

export function Table<Row>(props: Props<Row>) {
  const { label, rows, keyOf, classOf, empty, orderParam = 'order', isStacked } = props
  const { column: chosen, isDescending } = parseOrder(useParam(orderParam))
  const drawnMax = DRAWN_PER_LISTED * useListQuery().limit
  if (rows.length === 0) return empty ? <p class="soft">{empty}</p> : null
  const columns = props.columns.filter((column) => column !== false)
  const sort = columns.find((column) => nameOf(column) === chosen)?.[3]
  const sorted = typeof sort === 'function' ? sortedBy(rows, sort, isDescending) : rows
  return (
    <div class="scroll" role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label} class={isStacked ? 'stacked' : undefined}>
        <thead>
          <tr>
            {columns.map((column) => (
              <Heading column={column} orderParam={orderParam} />
            ))}
          </tr>
        </thead>
        <tbody>
          {sorted.slice(0, drawnMax).map((row, index) => (
            <tr key={keyOf?.(row) ?? index} class={classOf?.(row)}>
              {columns.map(([title, cell, kind]) => (
                <td class={kind} data-title={isStacked && title}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <More total={rows.length} shown={drawnMax} />
    </div>
  )
}

/** What the address calls a column. Null: it cannot be sorted. */
function nameOf<Row>([title, , , sort]: Column<Row>): string | null {
  return typeof sort === 'function' ? title.toLowerCase().replaceAll(/\W+/g, '-') : (sort ?? null)
}

/** One click sorts, figures with the largest first. The second reverses, the third restores the list's own order. */
function Heading<Row>({ column, orderParam }: { column: Column<Row>; orderParam: string }) {
  const [title, , kind] = column
  const name = nameOf(column)
  const order = useParam(orderParam)
  const orders = kind === 'number' ? [`-${name}`, name] : [name, `-${name}`]
  const step = name === null ? -1 : orders.indexOf(order)
  const direction = order === name ? 'ascending' : 'descending'
  return (
    <th scope="col" class={kind} aria-sort={step < 0 ? undefined : direction}>
      {name === null ? (
        title
      ) : (
        <button type="button" onClick={() => setParams({ [orderParam]: orders[step + 1] ?? null })}>
          {title}
        </button>
      )}
    </th>
  )
}

/** Says how much of a list is left out, and offers more. The total `more` means that the rest was not counted. */
export function More({ total, shown }: { total: number | 'more'; shown?: number }) {
  const { limit } = useListQuery()
  if (total !== 'more' && total <= (shown ?? limit)) return null
  return (
    <p class="soft">
      {total === 'more'
        ? `The first ${number(shown ?? limit)} are shown.`
        : `${number(shown ?? limit)} of ${number(total)} shown.`}{' '}
      {limit < ROWS_MAX && (
        <button class="link" onClick={() => setParams({ rows: Math.min(limit * 2, ROWS_MAX) })}>
          Show more
        </button>
      )}
    </p>
  )
}
