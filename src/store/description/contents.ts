/** The tables and outboxes of a store that was loaded without its program. They do not change. */
import type { ListOptions } from '../contracts.ts'
import {
  isProgramTable,
  MESSAGE_ID,
  outboxTable,
  parseMessageKey,
  SEQUENCES_TABLE,
} from '../outbox/format.ts'
import { growthOf } from '../state.ts'
import type { StoreState } from '../state.ts'
import { rangeOf, Rows } from '../view.ts'

export interface TableSummary {
  readonly name: string
  readonly rowCount: number
  /** As `sizeBytesMax` counts them. */
  readonly sizeBytes: number
}

/** Its rows are the messages that wait, or are being handled. */
export interface OutboxSummary extends TableSummary {
  /** Null if none waits. */
  readonly oldestSentAtMs: number | null
}

export interface StoreSummary {
  /** The rows include exactly the log's records below this offset. */
  readonly end: number
  /** Of rows, messages and ids, as `sizeBytesMax` counts them. */
  readonly sizeBytes: number
  /** That of the instance which wrote last. Null if its record is gone, or does not say. */
  readonly sizeBytesMax: number | null
  readonly idCount: number
  readonly idBytes: number
  /** Sorted by name. A store knows only the tables that have rows. */
  readonly tables: readonly TableSummary[]
  /** Sorted by name. A store knows those that have ever had a message. */
  readonly outboxes: readonly OutboxSummary[]
}

export type RowRange = Omit<ListOptions, 'limit'>

export interface ShownRow {
  readonly key: string
  /** The value's JSON. */
  readonly text: string
  /** Null unless it is in an outbox. The time is that of the sender's clock. */
  readonly message: { id: string; sequence: number; sentAtMs: number } | null
}

/** Its methods take the name of an outbox wherever they take that of a table. */
export class StoreContents extends Rows {
  readonly end: number
  /** The tables that have rows, and then the outboxes. Each group is sorted. */
  readonly names: readonly string[]
  readonly #sizeBytesMax: number | null
  /** The table in which each outbox is stored. */
  readonly #outboxes = new Map<string, string>()

  constructor(state: StoreState, end: number, sizeBytesMax: number | null) {
    super(state, new Set())
    this.end = end
    this.#sizeBytesMax = sizeBytesMax
    for (const [name] of this.entriesFrom(SEQUENCES_TABLE, '')) {
      const table = outboxTable(name)
      // A program that does not know the outbox may have written ordinary rows under its name.
      this.#outboxes.set(state.tables.has(name) ? table : name, table)
    }
    const tables = [...state.tables.keys()].filter(isProgramTable).sort()
    this.names = [...tables, ...this.#outboxes.keys()]
  }

  isOutbox(name: string): boolean {
    return this.#outboxes.has(name)
  }

  /** A message is also found by its id. */
  rowAt(name: string, key: string): ShownRow | undefined {
    if (this.isOutbox(name) && MESSAGE_ID.test(key))
      for (const row of this.rowsOf(name)) if (row.message?.id === key) return row
    const text = this.textAt(this.#tableOf(name), key)
    return text === undefined ? undefined : this.#rowOf(name, key, text)
  }

  /** The rows that a program's `list` would give. */
  *rowsOf(name: string, range: RowRange = {}): Generator<ShownRow, void> {
    const { first, end } = rangeOf(range)
    const table = this.#tableOf(name)
    const entries = range.reverse ? this.entriesBelow(table, end) : this.entriesFrom(table, first)
    for (const [key, text] of entries) {
      if (key < first || (end !== undefined && key >= end)) return
      yield this.#rowOf(name, key, text)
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
      tables: this.names.filter((it) => !this.isOutbox(it)).map((it) => this.#summarizeTable(it)),
      outboxes: Array.from(this.#outboxes.keys(), (name) => {
        const [oldest] = this.rowsOf(name)
        return { ...this.#summarizeTable(name), oldestSentAtMs: oldest?.message?.sentAtMs ?? null }
      }),
    }
  }

  /** The store's own tables are hidden: no table has an empty name. */
  #tableOf(name: string): string {
    return this.#outboxes.get(name) ?? (isProgramTable(name) ? name : '')
  }

  #summarizeTable(name: string): TableSummary {
    const summary = { name, rowCount: 0, sizeBytes: 0 }
    for (const { key, text } of this.rowsOf(name)) {
      summary.rowCount += 1
      summary.sizeBytes += growthOf(key, undefined, text)
    }
    return summary
  }

  #rowOf(name: string, key: string, text: string): ShownRow {
    if (!this.isOutbox(name)) return { key, text, message: null }
    const { id, sequence } = parseMessageKey(key)
    return { key, text, message: { id, sequence, sentAtMs: Math.floor(sequence / 1000) } }
  }
}
