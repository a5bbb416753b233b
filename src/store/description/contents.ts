/** The tables of a store that was loaded without its program. They do not change. */
import { growthOf } from '../state.ts'
import type { StoreState } from '../state.ts'
import { Rows } from '../view.ts'

export interface TableSummary {
  readonly name: string
  readonly rowCount: number
  /** As `sizeBytesMax` counts them. */
  readonly sizeBytes: number
}

export interface StoreSummary {
  /** The rows include exactly the log's records below this offset. */
  readonly end: number
  /** Of rows and ids, as `sizeBytesMax` counts them. */
  readonly sizeBytes: number
  /** That of the instance which wrote last. Null if its record is gone, or does not say. */
  readonly sizeBytesMax: number | null
  readonly idCount: number
  readonly idBytes: number
  /** Sorted by name. A store knows only the tables that have rows. */
  readonly tables: readonly TableSummary[]
}

export interface KeyRange {
  readonly prefix?: string | undefined
  readonly after?: string | undefined
}

/** `text` is the value's JSON. */
export type RowText = readonly [key: string, text: string]

export class StoreContents extends Rows {
  readonly end: number
  readonly #sizeBytesMax: number | null

  constructor(state: StoreState, end: number, sizeBytesMax: number | null) {
    super(state, new Set())
    this.end = end
    this.#sizeBytesMax = sizeBytesMax
  }

  /** Those that have rows, sorted. */
  get tableNames(): string[] {
    return [...this.state.tables.keys()].sort()
  }

  /** The JSON of a row's value. */
  textOf(table: string, key: string): string | undefined {
    return this.textAt(table, key)
  }

  /** The rows that a program's `list` would give. */
  *rowsOf(table: string, { prefix = '', after }: KeyRange = {}): Generator<RowText, void> {
    const first = after === undefined || after < prefix ? prefix : `${after}\0`
    for (const row of this.entriesFrom(table, first)) {
      if (!row[0].startsWith(prefix)) return
      yield row
    }
  }

  /** It visits every row. */
  summarize(): StoreSummary {
    const { sizeBytes, answers } = this.state
    return {
      end: this.end,
      sizeBytes,
      sizeBytesMax: this.#sizeBytesMax,
      idCount: answers.count,
      idBytes: answers.sizeBytes,
      tables: this.tableNames.map((name) => this.#summarizeTable(name)),
    }
  }

  #summarizeTable(name: string): TableSummary {
    const summary = { name, rowCount: 0, sizeBytes: 0 }
    for (const [key, text] of this.rowsOf(name)) {
      summary.rowCount += 1
      summary.sizeBytes += growthOf(key, undefined, text)
    }
    return summary
  }
}
