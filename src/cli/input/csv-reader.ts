/** Reads a stream of CSV, and makes a JSON object of each row, with the names of the header. */
import { decodeUtf8, InputError } from '../../base/text-files/index.ts'
import { splitCsv } from '../../client/csv/index.ts'
import type { CsvRow } from '../../client/csv/index.ts'
import type { FieldType } from '../../client/decoding/index.ts'
import { jsonOfCell } from './csv-cells.ts'
import { columnsOf, separatorOf } from './csv-header.ts'
import type { Place } from './json-reader.ts'

/** The separator and the header are judged by so many lines. */
const HEAD_LINES = 20
/** A quote that is never closed would take the whole file into one row. */
const ROW_BYTES_MAX = 4 * 1024 * 1024
const [LF, CR, QUOTE] = [0x0a, 0x0d, 0x22]
const TOTAL = /^(sub|grand )?total:?$/i
const TEXT: FieldType = { kind: 'text', isNullable: false }

interface CsvOptions {
  readonly keyField: string | null
  readonly typeOfField: ((name: string) => FieldType | undefined) | undefined
}

interface Column {
  /** Empty if the header has none for it. */
  readonly name: string
  /** The name as it stands before a value in JSON. */
  readonly label: string
  readonly type: FieldType
}

export interface CsvRecord {
  readonly key: string | null
  readonly json: string
}

export class CsvReader {
  readonly #place: Place
  readonly #options: CsvOptions
  /** What is not a whole row yet, and the line in which it begins. */
  #pending: Buffer = Buffer.alloc(0)
  #line = 1
  #separator: string | null = null
  /** A header with a space after each separator shows that such spaces are only layout. */
  #isSpaced = false
  #lastFirstCell: Buffer | undefined
  #columns: readonly Column[] | null = null
  /** So many pending bytes end within quotes. Only a later quote can end their row. */
  #quotedBytes = 0

  /** @param place follows the line of the row that is being read */
  constructor(place: Place, options: CsvOptions) {
    this.#place = place
    this.#options = options
  }

  /**
   * Yields the rows that the chunk completes. Throws InputError.
   *
   * @param chunk UTF-8; null at the end
   */
  *read(chunk: Buffer | null): Generator<CsvRecord> {
    if (chunk !== null) this.#pending = Buffer.concat([this.#pending, chunk])
    const separator = (this.#separator ??= this.#findSeparator(chunk === null))
    const mayEndRow =
      chunk === null || this.#quotedBytes === 0 || this.#pending.includes(QUOTE, this.#quotedBytes)
    if (separator !== null && mayEndRow) yield* this.#readRows(separator, chunk === null)
    if (this.#pending.length <= ROW_BYTES_MAX) return
    this.#place.number = this.#line
    throw new InputError(`the row has over ${ROW_BYTES_MAX} bytes. It may lack a closing quote`)
  }

  /** Null until enough has come. */
  #findSeparator(isLast: boolean): string | null {
    const text = this.#pending.toString('latin1')
    // Excel takes such a line for the separator.
    const [start = '', named] =
      /^(?:"?sep=([^\r\n])"?[^\w\r\n]*(?=[\r\n]))?[\r\n]*/i.exec(text) ?? []
    const lines = Array.from(text.slice(start.length).matchAll(/[\r\n]+/g)).slice(0, HEAD_LINES)
    if (lines.length < HEAD_LINES && !isLast) return null
    this.#line += start.match(/\r\n?|\n/g)?.length ?? 0
    this.#pending = this.#pending.subarray(start.length)
    this.#place.number = this.#line
    const separator = named ?? separatorOf(this.#pending.subarray(0, lines[HEAD_LINES - 1]?.index))
    const names = this.#pending.toString('latin1', 0, lines[0]?.index).split(separator).slice(1)
    this.#isSpaced = names.length > 0 && names.every((name) => name.startsWith(' '))
    return separator
  }

  *#readRows(separator: string, isLast: boolean): Generator<CsvRecord> {
    const pending = this.#pending
    // A CR at the very end may be half of a CRLF.
    const linesEnd = Math.max(pending.lastIndexOf(LF), pending.subarray(0, -1).lastIndexOf(CR)) + 1
    const whole = isLast ? pending : pending.subarray(0, linesEnd)
    const { rows, end, endLine, fault } = splitCsv(whole, separator, {
      firstLine: this.#line,
      trims: this.#isSpaced ? 'leading' : undefined,
    })
    for (const [at, row] of rows.entries()) {
      if (row.cells.every(isBlank)) continue
      this.#place.number = row.line
      if (this.#columns === null)
        this.#columns = this.#columnsIn(rows.slice(at, at + 2 * HEAD_LINES))
      else yield this.#recordOf(row, this.#columns)
    }
    this.#pending = pending.subarray(end)
    this.#place.number = this.#line = endLine
    this.#quotedBytes = whole.length - end
    if (fault === 'misplaced quote')
      throw new InputError(
        'a quote stands within a cell. Put that cell in quotes, and double its own',
      )
    if (fault !== null && isLast) throw new InputError('a quote is not closed')
  }

  #columnsIn(rows: readonly CsvRow[]): Column[] {
    const { keyField, typeOfField } = this.#options
    return columnsOf(
      rows.map(({ cells }) => cells),
      keyField,
    ).map((name) => ({
      name,
      label: `${JSON.stringify(name)}:`,
      type: typeOfField?.(name) ?? TEXT,
    }))
  }

  #recordOf({ cells }: CsvRow, columns: readonly Column[]): CsvRecord {
    let [key, json, isHeader] = [null as string | null, '', columns.length > 1]
    for (let at = 0; at < cells.length || at < columns.length; at++) {
      const [cell, column] = [cells[at], columns[at]]
      if (column === undefined || column.name === '') {
        if (cell === undefined || isBlank(cell)) continue
        throw new InputError(`it has a cell in column ${at + 1}, for which the header has no name`)
      }
      if (cell === undefined) throw new InputError(`it ends before the column '${column.name}'`)
      const text = decodeUtf8(cell)
      isHeader &&= text === column.name
      if (column.name === this.#options.keyField) key = text
      const value = jsonOfCell(text, column.name, column.type, this.#separator !== ',')
      if (value !== null) json += `${json === '' ? '' : ','}${column.label}${value}`
    }
    if (isHeader)
      throw new InputError('it repeats the header. Give each table as a file of its own')
    if (TOTAL.test(String(cells[0])) && /^\d+$/.test(String(this.#lastFirstCell)))
      throw new InputError('it seems to be a sum of the rows above. Remove it')
    this.#lastFirstCell = cells[0]
    return { key, json: `{${json}}` }
  }
}

function isBlank(cell: Buffer): boolean {
  return cell.every((byte) => byte <= 0x20)
}
