/**
 * Finds the separator and the columns of a CSV file in its first rows, and refuses a first row that
 * is not a valid header.
 */
import { decodeUtf8, InputError } from '../../base/text-files/index.ts'
import { SEPARATORS, splitCsv } from '../../client/csv/index.ts'

/** The cells of a row, without the spaces around them. */
type Cells = readonly string[]

const NUMBER = /^[-+]?\d[\d.,]*$/
const YEAR = /^(19|20)\d\d$/
const REMOVE_TITLE = 'Remove all that stands above the header'

/** The one that gives the most rows the same number of cells. Throws InputError if two do. */
export function separatorOf(head: Buffer): string {
  const fits = SEPARATORS.map((separator) => {
    const { rows, fault } = splitCsv(head, separator)
    const widths = rows.map(({ cells }) => cells.length).filter((width) => width > 1)
    const counts = Array.from(Map.groupBy(widths, Number).values(), ({ length }) => length)
    const fitsHeader = (rows[0]?.cells.length ?? 0) > 1
    // The header counts most: cells such as `3,50` may have another separator in each row.
    const score = Math.max(0, ...counts) + Number(fitsHeader) * 1.5
    return { separator, score, fitsHeader, isClean: fault === null }
  }).sort((a, b) => b.score - a.score || Number(b.isClean) - Number(a.isClean))
  const [best, next] = fits
  if (best?.fitsHeader && next?.score === best.score && next.isClean === best.isClean) {
    const [one, other] = [best, next].map(({ separator }) => JSON.stringify(separator))
    throw new InputError(
      `both ${one} and ${other} could separate its cells. Name the right one in a first line such as sep=;`,
    )
  }
  return best?.separator ?? ','
}

/**
 * The names in the first row that has any. A column without a name has an empty one. Throws InputError.
 *
 * @param rows from that row on, with the empty ones
 * @param keyField a row that has this name is the header, however it looks
 */
export function columnsOf(rows: ReadonlyArray<readonly Buffer[]>, keyField: string | null): Cells {
  const names = (rows[0] ?? []).map((cell) => decodeUtf8(cell).trim())
  const below = rows.slice(1).map((cells) => cells.map((cell) => cell.toString().trim()))
  const named = names.filter((name) => name !== '')
  const shown = JSON.stringify(named.join(', ').slice(0, 60))
  if (keyField === null || !named.includes(keyField)) {
    const next = below.find(hasText) ?? []
    const isWider = (cells: Cells): boolean => cells.some((cell, at) => cell !== '' && !names[at])
    const isAboveTable =
      named.length === 1
        ? isWider(next) || isWider(below.findLast(hasText) ?? [])
        : isWider(next) && isNames(next)
    if (isAboveTable)
      throw new InputError(
        `${shown} seems to be a title, since the rows below have more cells. ${REMOVE_TITLE}`,
      )
    if (keyField !== null && below.some((cells) => cells.includes(keyField)))
      throw new InputError(
        `${shown} seems to be a title, since a later row has '${keyField}'. ${REMOVE_TITLE}`,
      )
    const way = 'If it is the header, name a column with --key-field'
    if (seemsTitle(below))
      throw new InputError(`${shown} seems to be a title. ${REMOVE_TITLE}. ${way}`)
    if (named.some((name, at) => NUMBER.test(name) && (at === 0 || !YEAR.test(name))))
      throw new InputError(`${shown} seems to be data. Add a header that names the columns. ${way}`)
    if (keyField !== null) {
      const all = named.slice(0, 20).join(', ')
      throw new InputError(`found no column '${keyField}' for the key; there are: ${all}`)
    }
  }
  const twice = named.find((name, at) => named.indexOf(name) !== at)
  if (twice !== undefined) throw new InputError(`two columns have the name '${twice}'`)
  return names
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
