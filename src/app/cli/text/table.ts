/**
 * Formats rows as a text table without borders. Each column is as wide as its widest cell, also
 * with characters of other widths.
 */
import type * as StringWidth from 'string-width'
import { loadPackage } from '#foundation/base'
import { oneLine } from '../output.ts'

export type Cell = string | number | boolean | null | undefined

export interface Column<Row> {
  readonly title: string
  readonly align?: 'left' | 'right'
  cell(row: Row): Cell
}

const GAP = '  '
const ASCII = /^[ -~]*$/

let stringWidth: typeof StringWidth.default | undefined

/**
 * The lines of a table, its titles first, each ending in a newline. An empty cell is `-`, so that
 * every line has as many words.
 */
export function formatTable<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string {
  const padded = columns.map((column) =>
    toSameWidth(
      [column.title.toUpperCase(), ...rows.map((row) => cellText(column.cell(row)))],
      column.align,
    ),
  )
  let text = ''
  for (let line = 0; line <= rows.length; line++) {
    const cells = padded.map((column) => column[line])
    text += `${cells.join(GAP).trimEnd()}\n`
  }
  return text
}

function toSameWidth(cells: readonly string[], align: Column<never>['align']): string[] {
  const widths = cells.map(widthOf)
  const widest = widths.reduce((a, b) => Math.max(a, b))
  return cells.map((cell, index) => {
    const blanks = ' '.repeat(widest - (widths[index] ?? 0))
    return align === 'right' ? blanks + cell : cell + blanks
  })
}

/** The library takes long to load, and nearly all cells are ASCII. */
function widthOf(text: string): number {
  if (ASCII.test(text)) return text.length
  stringWidth ??= (loadPackage('string-width') as typeof StringWidth).default
  return stringWidth(text)
}

function cellText(cell: Cell): string {
  return cell === null || cell === undefined || cell === '' ? '-' : oneLine(String(cell))
}
