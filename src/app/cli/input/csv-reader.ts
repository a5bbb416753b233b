/** Reads a stream of CSV, and makes a JSON object of each row, with the names of the header. */
import { isUtf8 } from 'node:buffer'
import { decodeUtf8, InputError } from '#foundation/base/text-files'
import { COLUMNS_MAX, SEPARATORS, splitCsv } from '#client/csv'
import type { CsvRows } from '#client/csv'
import type { FieldType } from '#client/decoding'
import { jsonOfCell } from './csv-cells.ts'
import { columnsOf, separatorOf } from './csv-header.ts'
import { ROW_BYTES_MAX, RowCutter } from './csv-rows.ts'
import type { RawRow } from './csv-rows.ts'
import type { InputPosition } from './json-reader.ts'

/** The separator and the header are judged by so many rows, or by fewer that have so many bytes. */
const [HEAD_ROWS, HEAD_BYTES] = [20, 1024 * 1024]
/** Later rows are parsed together until they have so many bytes. */
const BATCH_BYTES = 16 * 1024
const LINE_END = Buffer.from('\n')
/** Excel takes such a line for the separator. */
const SEPARATOR_LINE = /^"?sep=([^\r\n])"?[^\w\r\n]*$/i
const FAULTS = {
  'misplaced quote': 'a quote stands within a cell. Put that cell in quotes, and double its own',
  'open quote': 'a quote is not closed',
  'too many cells': `the row has over ${COLUMNS_MAX} cells`,
}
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
  readonly #place: InputPosition
  readonly #options: CsvOptions
  readonly #cutter = new RowCutter()
  /** Whole rows that are not parsed yet. */
  #batch: RawRow[] = []
  #batchBytes = 0
  #separator: string | null = null
  /** A header with a space after each separator shows that such spaces are only layout. */
  #isSpaced = false
  #lastFirstCell = ''
  #columns: readonly Column[] | null = null

  /** @param place follows the line of the row that is being read */
  constructor(place: InputPosition, options: CsvOptions) {
    this.#place = place
    this.#options = options
  }

  /**
   * Yields the rows that the chunk completes. Throws InputError.
   *
   * @param chunk UTF-8; null at the end
   */
  *read(chunk: Buffer | null): Generator<CsvRecord> {
    for (const row of this.#cutter.cut(chunk)) {
      if (row.bytes.length > ROW_BYTES_MAX) yield* this.#rejectLong(row)
      if (this.#isLayout(row)) continue
      this.#batch.push(row)
      this.#batchBytes += row.bytes.length
      const isFull =
        this.#columns === null
          ? this.#batch.length >= HEAD_ROWS || this.#batchBytes >= HEAD_BYTES
          : this.#batchBytes >= BATCH_BYTES
      if (isFull) yield* this.#readBatch()
    }
    if (chunk === null || this.#columns !== null) yield* this.#readBatch()
  }

  /** True for the line that names the separator, and for rows of bare separators outside the head. */
  #isLayout({ bytes }: RawRow): boolean {
    if (this.#columns === null && this.#batch.length > 0) return false
    const separators = this.#separator ?? SEPARATORS.join('')
    if (bytes.every((byte) => byte <= 0x20 || separators.includes(String.fromCharCode(byte))))
      return true
    if (this.#separator !== null) return false
    this.#separator = SEPARATOR_LINE.exec(bytes.toString())?.[1] ?? null
    return this.#separator !== null
  }

  /** Yields the rows before the long one. */
  *#rejectLong({ line, bytes }: RawRow): Generator<CsvRecord, never> {
    yield* this.#readBatch()
    this.#place.number = line
    // After a stray quote, all further lines seem to be one row.
    const fault = this.#separator === null ? null : this.#split(bytes, this.#separator).fault
    if (fault !== null && fault !== 'open quote') throw new InputError(FAULTS[fault])
    const cause = fault === null ? '' : '. It may lack a closing quote'
    throw new InputError(`the row has over ${ROW_BYTES_MAX} bytes${cause}`)
  }

  *#readBatch(): Generator<CsvRecord> {
    const [batch, first] = [this.#batch, this.#batch[0]]
    if (first === undefined) return
    this.#batch = []
    this.#batchBytes = 0
    const bytes = Buffer.concat(batch.flatMap((row) => [row.bytes, LINE_END]))
    this.#place.number = first.line
    const separator = (this.#separator ??= separatorOf(bytes, this.#options.keyField))
    if (this.#columns === null) {
      const names = first.bytes.toString().split(separator, COLUMNS_MAX).slice(1)
      this.#isSpaced = names.length > 0 && names.every((name) => name.startsWith(' '))
    }
    const { rows, fault } = this.#split(bytes, separator)
    const isValid = isUtf8(bytes)
    for (const [at, raw] of batch.entries()) {
      this.#place.number = raw.line
      const cells = rows[at]?.cells
      if (cells === undefined) throw new InputError(FAULTS[fault ?? 'misplaced quote'])
      if (!isValid) decodeUtf8(raw.bytes)
      if (cells.every(isBlank)) continue
      if (this.#columns !== null) yield this.#recordOf(cells, this.#columns)
      else {
        const head = rows.flatMap((row, index) =>
          index > at && batch[index]?.followsBlankLine ? [[], row.cells] : [row.cells],
        )
        this.#columns = this.#columnsIn(head.slice(at))
      }
    }
  }

  #split(bytes: Buffer, separator: string): CsvRows {
    return splitCsv(bytes, separator, { trims: this.#isSpaced ? 'leading' : undefined })
  }

  #columnsIn(rows: ReadonlyArray<readonly string[]>): Column[] {
    const { keyField, typeOfField } = this.#options
    return columnsOf(rows, keyField).map((name) => ({
      name,
      label: `${JSON.stringify(name)}:`,
      type: typeOfField?.(name) ?? TEXT,
    }))
  }

  #recordOf(cells: readonly string[], columns: readonly Column[]): CsvRecord {
    let [key, json, isHeader] = [null as string | null, '', columns.length > 1]
    for (let at = 0; at < cells.length || at < columns.length; at++) {
      const [cell, column] = [cells[at], columns[at]]
      if (column === undefined || column.name === '') {
        if (cell === undefined || isBlank(cell)) continue
        throw new InputError(`it has a cell in column ${at + 1}, for which the header has no name`)
      }
      if (cell === undefined) throw new InputError(`it ends before the column '${column.name}'`)
      isHeader &&= cell === column.name
      if (column.name === this.#options.keyField) key = cell
      const value = jsonOfCell(cell, column.name, column.type, this.#separator !== ',')
      if (value !== null) json += `${json === '' ? '' : ','}${column.label}${value}`
    }
    if (isHeader)
      throw new InputError('it repeats the header. Give each table as a file of its own')
    if (TOTAL.test(cells[0] ?? '') && /^\d+$/.test(this.#lastFirstCell))
      throw new InputError('it seems to be a sum of the rows above. Remove it')
    this.#lastFirstCell = cells[0] ?? ''
    return { key, json: `{${json}}` }
  }
}

function isBlank(cell: string): boolean {
  return !/[!-\uffff]/.test(cell)
}
