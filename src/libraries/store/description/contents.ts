/**
 * Summarizes and reads the tables and outboxes of a store that was loaded for inspection, without
 * its program. The loaded contents do not change.
 */
import type { ListOptions } from '../contracts.ts'
import { inboxTable, parsePosition } from '../inbox/format.ts'
import type { Position } from '../inbox/format.ts'
import { parseEnvelope } from '../outbox/envelope.ts'
import type { Envelope } from '../outbox/envelope.ts'
import {
  dueMsOf,
  isProgramTable,
  MESSAGE_ID,
  messageTables,
  outboxTable,
  parseMessageKey,
  SEQUENCES_TABLE,
  timersTable,
} from '../outbox/format.ts'
import { growthOf } from '../state.ts'
import type { StoreState } from '../state.ts'
import { rangeOf, Rows } from '../view.ts'
import { isCounted, WaitCounter } from './waits.ts'
import type { StoreBacklog, Wait } from './waits.ts'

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
  readonly waits: readonly Wait[]
}

export type RowRange = Omit<ListOptions, 'limit'>

export interface ShownRow {
  readonly key: string
  /** The value's JSON. */
  readonly text: string
  /** Null unless it is in an outbox. The time is that of the sender's clock. */
  readonly message: ShownMessage | null
}

/** Its row's text is the value. That of bytes is `{"base64": ...}`. */
interface ShownMessage extends Pick<Envelope, 'key' | 'headers'> {
  readonly id: string
  readonly sequence: number
  readonly sentAtMs: number
  /** Only while it waits for this time. */
  readonly dueMs?: number
}

/** Its methods take the name of an outbox, or `timers:` and that name, wherever they take that of a table. */
export class StoreContents extends Rows {
  readonly end: number
  /** The tables that have rows, the outboxes, and the timers of those that have any. Each group is sorted. */
  readonly names: readonly string[]
  readonly #sizeBytesMax: number | null
  /** The outbox that each name stands for. */
  readonly #outboxes = new Map<string, string>()
  readonly #timers: readonly string[]

  constructor(state: StoreState, end: number, sizeBytesMax: number | null) {
    super(state, new Set())
    this.end = end
    this.#sizeBytesMax = sizeBytesMax
    for (const [name] of this.entriesFrom(SEQUENCES_TABLE, '')) {
      // A program that does not know the outbox may have written ordinary rows under its name.
      this.#outboxes.set(state.tables.has(name) ? outboxTable(name) : name, name)
    }
    this.#timers = [...this.#outboxes.values()]
      .map(timersTable)
      .filter((it) => state.tables.has(it))
    const tables = [...state.tables.keys()].filter(isProgramTable).sort()
    this.names = [...tables, ...this.#outboxes.keys(), ...this.#timers]
  }

  /** Whether its rows are messages. */
  isOutbox(name: string): boolean {
    return this.#outboxes.has(name) || this.#timers.includes(name)
  }

  /** A message is also found by its id. */
  rowAt(name: string, key: string): ShownRow | undefined {
    if (this.isOutbox(name) && MESSAGE_ID.test(key))
      for (const row of this.rowsOf(name)) if (row.message?.id === key) return row
    for (const table of this.#tablesOf(name)) {
      const text = this.textAt(table, key)
      if (text !== undefined) return rowOf(table, key, text)
    }
    return undefined
  }

  /** Also a timed one. */
  messageAt(outbox: string, id: string): ShownMessage | undefined {
    const names = [outbox, outboxTable(outbox), timersTable(outbox)]
    for (const name of names.filter((it) => this.isOutbox(it))) {
      const message = this.rowAt(name, id)?.message
      if (message?.id === id) return message
    }
    return undefined
  }

  /** The rows that a program's `list` would give. */
  *rowsOf(name: string, range: RowRange = {}): Generator<ShownRow, void> {
    const [plain = '', envelopes = ''] = this.#tablesOf(name)
    const others = this.#rowsIn(envelopes, range)
    let other = others.next().value
    for (const row of this.#rowsIn(plain, range)) {
      for (; other && other.key < row.key !== Boolean(range.reverse); other = others.next().value)
        yield other
      yield row
    }
    if (other) yield other
    yield* others
  }

  /** By partition, also of an inbox that was dropped. */
  positionsIn(topic: string): Map<number, Position> {
    const rows = [...this.entriesFrom(inboxTable(topic), '')]
    return new Map(rows.map(([key, text]) => [Number(key), parsePosition(text)]))
  }

  /** It visits every message. */
  backlog(): StoreBacklog & { readonly sizeBytes: number } {
    const counter = new WaitCounter()
    for (const table of [...this.state.tables.keys()].filter(isCounted))
      for (const [key, text] of this.entriesFrom(table, '')) counter.add(table, key, text)
    const { sizeBytes } = this.state
    return { sizeBytes, sizeBytesMax: this.#sizeBytesMax, waits: counter.waits() }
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
      waits: this.backlog().waits,
    }
  }

  /** The store's own tables are hidden. */
  #tablesOf(name: string): string[] {
    const outbox = this.#outboxes.get(name)
    if (outbox !== undefined) return messageTables(outbox)
    return isProgramTable(name) || this.#timers.includes(name) ? [name] : []
  }

  /** No table has an empty name. */
  *#rowsIn(table: string, range: RowRange): Generator<ShownRow, void> {
    const { first, end } = rangeOf(range)
    const entries = range.reverse ? this.entriesBelow(table, end) : this.entriesFrom(table, first)
    for (const [key, text] of entries) {
      if (key < first || (end !== undefined && key >= end)) return
      yield rowOf(table, key, text)
    }
  }

  #summarizeTable(name: string): TableSummary {
    const summary = { name, rowCount: 0, sizeBytes: 0 }
    for (const table of this.#tablesOf(name)) {
      for (const [key, text] of this.entriesFrom(table, '')) {
        summary.rowCount += 1
        summary.sizeBytes += growthOf(key, undefined, text)
      }
    }
    return summary
  }
}

function rowOf(table: string, key: string, text: string): ShownRow {
  if (isProgramTable(table)) return { key, text, message: null }
  const [prefix] = table.split(':')
  const parsed = parseMessageKey(key)
  // A timer's key has its due time first, and its sequence in place of the id.
  const sequence = prefix === 'timers' ? Number(parsed.id) : parsed.sequence
  const message = { id: parsed.id, sequence, sentAtMs: Math.floor(sequence / 1000) }
  if (prefix === 'outbox') return { key, text, message }
  const { value = null, base64, ...fields } = parseEnvelope(text)
  return {
    key,
    text: JSON.stringify(base64 === undefined ? value : { base64 }),
    message: { ...message, ...fields, ...(prefix === 'timers' && { dueMs: dueMsOf(key) }) },
  }
}
