/** Splits CSV into rows. The library loads at the first use. */
import type * as CsvParse from 'csv-parse/sync'
import { loadPackage } from '../../base/index.ts'

/** What spreadsheets put between cells. */
export const SEPARATORS = [',', ';', '\t', '|']

const [LF, CR] = [0x0a, 0x0d]

export interface CsvRow {
  /** The line in which it begins. */
  readonly line: number
  readonly cells: readonly Buffer[]
}

export interface CsvRows {
  /** Empty ones too. They end before a fault. */
  readonly rows: readonly CsvRow[]
  /** The position and the line after them. */
  readonly end: number
  readonly endLine: number
  /** What is wrong with the next row. More text may still close an open quote. */
  readonly fault: 'open quote' | 'misplaced quote' | null
}

/**
 * Quotes are those of RFC 4180. Lines may end in any way, and rows may differ in length.
 *
 * @param trims which spaces of a cell to remove, other than those within quotes. `both` needs valid UTF-8
 */
export function splitCsv(
  bytes: Buffer,
  separator: string,
  { firstLine = 1, trims }: { firstLine?: number; trims?: 'leading' | 'both' | undefined } = {},
): CsvRows {
  const { parse, CsvError } = loadPackage('csv-parse/sync') as typeof CsvParse
  const rows: CsvRow[] = []
  let [end, endLine] = [0, firstLine]
  const onRow = (cells: unknown, info: { readonly bytes: number }): null => {
    rows.push({
      line: endLine,
      cells:
        trims === 'both' ? (cells as string[]).map((it) => Buffer.from(it)) : (cells as Buffer[]),
    })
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
      ltrim: trims !== undefined,
      rtrim: trims === 'both',
      // The library trims only the end of a string.
      encoding: trims === 'both' ? 'utf8' : null,
      on_record: onRow,
    })
    return { rows, end, endLine, fault: null }
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    const fault = error.code === 'CSV_QUOTE_NOT_CLOSED' ? 'open quote' : 'misplaced quote'
    return { rows, end, endLine, fault }
  }
}
