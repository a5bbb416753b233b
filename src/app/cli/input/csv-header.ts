/**
 * Finds the separator and the columns of a CSV file in its first rows, and refuses a first row that
 * is not a valid header.
 */
import { InputError } from '#foundation/base/text-files'
import { SEPARATORS, splitCsv } from '#client/csv'

/** The cells of a row, without the spaces around them. */
type Cells = readonly string[]

const NUMBER = /^[-+]?\d[\d.,]*$/
const YEAR = /^(19|20)\d\d$/
/** A Markdown fence, or a comment such as `# Exported: Monday`. */
const REMARK = /^(```|#.*: )/
const REMOVE_TITLE = 'Remove all that stands above the header'

/** Each record repeats the names. The questions of a survey, which are the longest names, fit. */
const NAME_LENGTH_MAX = 10_000

/**
 * The separator that gives the most rows the same number of cells. Throws InputError if two do.
 * `delimiter_auto` of csv-parse cannot replace this: it throws for non-ASCII text and quoted cells.
 *
 * @param keyField a first row that has only this name is the header of the only column
 */
export function separatorOf(head: Buffer, keyField: string | null): string {
  const fits = SEPARATORS.map((separator) => {
    const { rows, fault } = splitCsv(head, separator)
    const widths = rows.map(({ cells }) => cells.length).filter((width) => width > 1)
    const counts = Array.from(Map.groupBy(widths, Number).values(), ({ length }) => length)
    const fitsHeader = (rows[0]?.cells.length ?? 0) > 1
    // The header counts most: cells such as `3,50` may have another separator in each row.
    const score = Math.max(0, ...counts) + Number(fitsHeader) * 1.5
    return { separator, rows, score, fitsHeader, isClean: fault === null }
  }).sort((a, b) => b.score - a.score || Number(b.isClean) - Number(a.isClean))
  const [best, next] = fits
  if (best?.fitsHeader && next?.score === best.score && next.isClean === best.isClean) {
    const [one, other] = [best, next].map(({ separator }) => JSON.stringify(separator))
    throw new InputError(
      `both ${one} and ${other} could separate its cells. Name the right one in a first line such as sep=;`,
    )
  }
  if (best === undefined) return ','
  if (best.fitsHeader) return best.separator
  // The first row has one cell: a title, or the name of the only column, whose cells may have `;`.
  const [first, ...below] = best.rows.map(({ cells }) => cells)
  return first?.[0]?.trim() !== keyField && seemsTable(below) ? best.separator : ','
}

/** False if the separators in these rows seem to be part of their text. */
function seemsTable(rows: readonly Cells[]): boolean {
  const wide = rows.filter(({ length }) => length > 1)
  const byWidth = Map.groupBy(wide, ({ length }) => length)
  const [alike = []] = [...byWidth.values()].sort((a, b) => b.length - a.length)
  if (alike.length < 2) return false
  const share = alike.length / (rows.length - rows.findIndex(({ length }) => length > 1))
  if (alike.some((cells) => cells.some((cell) => NUMBER.test(cell.trim())))) return share > 0.5
  const isProse = alike.every((cells) => cells.slice(1).every((cell) => cell.startsWith(' ')))
  return share >= 0.75 && !isProse
}

/**
 * The names in the first row that has any. A column without a name has an empty one. Throws InputError.
 *
 * @param rows from that row on, with the empty ones
 * @param keyField a row that has this name is the header, however it looks
 */
export function columnsOf(rows: readonly Cells[], keyField: string | null): Cells {
  const [names = [], ...below] = rows.map((cells) => cells.map((cell) => cell.trim()))
  const longAt = names.findIndex(({ length }) => length > NAME_LENGTH_MAX)
  if (longAt >= 0)
    throw new InputError(
      `the name of column ${longAt + 1} has over ${NAME_LENGTH_MAX} characters. The first row must be a header`,
    )
  const named = names.filter((name) => name !== '')
  const shown = JSON.stringify(named.join(', ').slice(0, 60))
  if (keyField === null || !named.includes(keyField)) {
    const next = below.find(hasText) ?? []
    const isWider = (cells: Cells): boolean => cells.some((cell, at) => cell !== '' && !names[at])
    const isAboveTable =
      named.length === 1
        ? isWider(next) || isWider(below.findLast(hasText) ?? [])
        : isWider(next) && isNames(next)
    const ifOneColumn =
      named.length === 1 ? '. If it names the only column, put the cells below in quotes' : ''
    if (isAboveTable)
      throw new InputError(
        `${shown} seems to be a title, since the rows below have more cells. ${REMOVE_TITLE}${ifOneColumn}`,
      )
    if (keyField !== null && below.some((cells) => cells.includes(keyField)))
      throw new InputError(
        `${shown} seems to be a title, since a later row has '${keyField}'. ${REMOVE_TITLE}`,
      )
    const way = 'If it is the header, name a column with --key-field'
    if (seemsTitle(below) || (named.length === 1 && REMARK.test(named[0] ?? '')))
      throw new InputError(
        `${shown} seems to be a title, or a header above a row of units. Keep only one row of names above the data. ${way}`,
      )
    if (named.some((name, at) => NUMBER.test(name) && (at === 0 || !YEAR.test(name))))
      throw new InputError(`${shown} seems to be data. Add a header that names the columns. ${way}`)
    if (keyField !== null) {
      const all = named.slice(0, 20).join(', ')
      throw new InputError(`found no column '${keyField}' for the key; there are: ${all}`)
    }
  }
  const seen = new Set<string>()
  for (const name of named) {
    if (seen.has(name)) throw new InputError(`two columns have the name '${name}'`)
    seen.add(name)
  }
  return names.slice(0, names.findLastIndex((name) => name !== '') + 1)
}

/** For a first row that is as wide as the table: true if the next one looks more like the header. */
function seemsTitle(below: readonly Cells[]): boolean {
  const at = below.findIndex(hasText)
  const next = below[at]
  if (next === undefined || !isNames(next)) return false
  const data = below.slice(at + 1).filter(hasText)
  const isSetOff = at > 0 && hasText(below[at + 1] ?? [])
  const headsNumbers = next.some(
    (name, column) => name !== '' && data.every((cells) => NUMBER.test(cells[column] ?? '')),
  )
  return data.length > 0 && (isSetOff || headsNumbers)
}

function isNames(cells: Cells): boolean {
  return !cells.some((cell) => /^[-+]?\d/.test(cell))
}

function hasText(cells: Cells): boolean {
  return cells.some((cell) => cell !== '')
}
