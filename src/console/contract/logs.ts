/** Replicated logs. An error's text may quote a change, so only {@link LogCalls} have it. */
import type { JobValue } from './job-queues.ts'
import type { Listed, ListQuery } from './lists.ts'

export interface LogViews {
  logs: { query: ListQuery; value: Listed<LogRow> }
  log: { query: { log: string }; value: LogDetail }
  stoppedLogs: { query: object; value: { rows: LogRow[]; unchecked: number } }
}

export interface LogCalls {
  logChanges: {
    query: { log: string; from: number | null; limit: number }
    value: {
      cause: string | null
      snapshotCause: string | null
      changes: readonly LogChange[]
      unknown: readonly string[]
    }
  }
  store: {
    query: StoreQuery
    value: { shown: StoreShown; tooLarge: null } | { shown: null; tooLarge: StoreTooLarge }
  }
}

export interface LogRow {
  log: string
  state: 'ok' | 'stopped' | 'diverged' | 'moved' | 'incomplete' | 'unknown'
  /** Explains each state but `ok` and `stopped`. */
  problem: string | null
  stop: { offset: number; code: string; atMs: number } | null
  start: number | null
  end: number | null
  sizeBytes: number | null
  readers: ReadonlyArray<{ name: string; offset: number; lag: number; isLost: boolean }> | null
}

export interface LogDetail extends LogRow {
  start: number
  end: number
  version: number | null
  keepChangesMs: number
  /** Why it is not trimmed. */
  growth: ReadonlyArray<{ kind: string; text: string; advice: string }>
  snapshots: ReadonlyArray<{ offset: number; sizeBytes: number; storedAtMs: number }>
  unknown: readonly string[]
}

export interface LogChange {
  offset: number
  timestampMs: number
  kind: 'change' | 'upgrade' | 'ignored'
  version: number
  value: { text: string; encoding: 'utf8' | 'hex'; sizeBytes: number; isCut: boolean } | null
  /** Only in a store: what it does, with a line for each transaction. */
  summary?: string
}

export interface StoreQuery {
  log: string
  /** Or an outbox. Empty for all. */
  table: string
  /** A part of the key. */
  search: string
  limit: number
}

/** As the store's limit counts them. The limit is that of the instance which wrote last. */
export interface StoreFill {
  sizeBytes: number
  sizeBytesMax: number | null
}

interface StoreTooLarge {
  reason: string
  /** Before its last write. Null if unknown. */
  fill: StoreFill | null
}

export interface StoreShown extends StoreFill {
  /** By the node's clock. */
  readAtMs: number
  /** The rows include exactly the log's records below this offset. */
  end: number
  idCount: number
  idBytes: number
  /** Without the messages. */
  rowCount: number
  tables: Listed<StoreTable>
  outboxes: Listed<StoreOutbox>
  found: Listed<StoreRow>
}

interface StoreTable {
  name: string
  rowCount: number
  sizeBytes: number
}

export interface StoreOutbox extends StoreTable {
  oldestSentAtMs: number | null
}

export interface StoreRow {
  table: string
  /** As the command line writes it, and cut if it is long. For a message, its id. */
  key: string
  value: JobValue
  /** Null unless it is a message of an outbox. */
  sentAtMs: number | null
}
