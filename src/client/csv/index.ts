/** Splits CSV into rows. The CSV parser library is imported at the first use. */
import type * as CsvParse from 'csv-parse/sync'
import { loadPackage } from '#foundation/base'

/** What spreadsheets put between cells. */
export const SEPARATORS = [',', ';', '\t', '|']

/** A spreadsheet has at most 16,384 columns. Each cell takes memory, even an empty one. */
export const COLUMNS_MAX = 100_000

const [LF, CR] = [0x0a, 0x0d]

export interface CsvRow {
  /** The line in which it begins. */
  readonly line: number
  readonly cells: readonly string[]
}

export interface CsvRows {
  /** Empty ones too. They end before a fault. */
  readonly rows: readonly CsvRow[]
  /** The line after them. */
  readonly endLine: number
  /** What is wrong with the next row. */
  readonly fault: 'open quote' | 'misplaced quote' | 'too many cells' | null
}

/**
 * Quotes are those of RFC 4180. Lines may end in any way, and rows may differ in length.
 *
 * @param bytes UTF-8; the caller checks that
 * @param trims which spaces of a cell to remove, other than those within quotes
 */
export function splitCsv(
  bytes: Buffer,
  separator: string,
  { trims }: { trims?: 'leading' | 'both' | undefined } = {},
): CsvRows {
  const { parse, CsvError } = loadPackage('csv-parse/sync') as typeof CsvParse
  const rows: CsvRow[] = []
  let [end, endLine] = [0, 1]
  const onRow = (cells: string[], info: { readonly bytes: number }): null => {
    if (cells.length > COLUMNS_MAX)
      throw new CsvError('CSV_MAX_RECORD_SIZE', 'too many cells', undefined, { index: COLUMNS_MAX })
    rows.push({ line: endLine, cells })
    // The library counts CRLF within quotes as two lines.
    for (; end < info.bytes; end++)
      if (bytes[end] === LF || (bytes[end] === CR && bytes[end + 1] !== LF)) endLine += 1
    return null
  }
  try {
    parse(bytes, {
      delimiter: separator,
      record_delimiter: ['\r\n', '\n', '\r'],
      relax_column_count: true,
      // The rest of a row with too many cells becomes one cell.
      ignore_last_delimiters: COLUMNS_MAX + 1,
      ltrim: trims !== undefined,
      rtrim: trims === 'both',
      on_record: onRow,
    })
    return { rows, endLine, fault: null }
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    if (error['index'] === COLUMNS_MAX) return { rows, endLine, fault: 'too many cells' }
    const fault = error.code === 'CSV_QUOTE_NOT_CLOSED' ? 'open quote' : 'misplaced quote'
    return { rows, endLine, fault }
  }
}
