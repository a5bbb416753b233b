/**
 * The types for replicated logs. An error's text may quote a log's data, so only {@link LogCalls}
 * return such texts.
 */
import type { JobValue, ListedJob } from './job-queues.ts'
import type { Listed, ListQuery } from './lists.ts'
import type { Service } from './topics.ts'

export interface LogViews {
  logs: { query: ListQuery; value: Listed<LogRow> }
  log: { query: { log: string }; value: LogDetail }
  /** `stores` are those that are nearly full, or in which something is overdue or fails. */
  stoppedLogs: { query: object; value: { rows: LogRow[]; stores: LogRow[]; unchecked: number } }
}

export interface LogCalls {
  logChanges: {
    query: { log: string; from: number | null; before?: number | undefined; limit: number }
    value: {
      cause: string | null
      snapshotCause: string | null
      /** The last errors of a store. */
      errors: readonly StoreErrorView[]
      changes: readonly LogChange[]
      unknown: readonly string[]
    }
  }
  store: {
    query: StoreQuery
    value: { shown: StoreShown; tooLarge: null } | { shown: null; tooLarge: string }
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
  service: Service
  /** Null until it is known. */
  isStore: boolean | null
  /** Null unless it is a store that was read. */
  store: StoreState | null
  /** Why it could not be found out whether it is a store, or what waits in it. */
  unread: string | null
}

/** Of a large store, the size is that before its last write. The limit is that of the instance which wrote last. */
export interface StoreState {
  /** By the node's clock. */
  readAtMs: number
  sizeBytes: number | null
  sizeBytesMax: number | null
  percentFull: number | null
  isFilling: boolean
  waits: readonly StoreWait[]
  unknown: readonly string[]
}

export interface StoreWait {
  kind: 'outbox' | 'timers' | 'inbox'
  name: string
  count: number | null
  /** When the oldest was sent or made, or the first timer is due. */
  sinceMs: number | null
  isOverdue: boolean
  failsSinceMs: number | null
}

export interface StoreErrorView extends Pick<StoreWait, 'kind' | 'name'> {
  /** Null unless one partition of an inbox fails. */
  partition: number | null
  sinceMs: number
  message: string
  /** The record that an inbox cannot apply. */
  record: { topic: string; partition: number; offset: number } | null
  remedies: ReadonlyArray<{ purpose: string; command: string }>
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

export interface StoreShown {
  /** By the node's clock. */
  readAtMs: number
  /** The rows include exactly the log's records below this offset. */
  end: number
  idCount: number
  idBytes: number
  /** Without the messages. */
  rowCount: number
  tables: Listed<StoreTable>
  /** All that can be listed: tables, outboxes and timers. */
  names: readonly string[]
  found: Listed<StoreRow>
}

interface StoreTable {
  name: string
  rowCount: number
  sizeBytes: number
}

export interface StoreRow {
  table: string
  /** As the command line writes it, and cut if it is long. For a message, its id. */
  key: string
  value: JobValue
  /** Null unless it is a message of an outbox. */
  sentAtMs: number | null
  /** Null unless it is a timed message. */
  dueMs: number | null
  /** Null unless it is a message with a key. Cut if it is long. Bytes are in hex. */
  messageKey: string | null
  /** The first headers of a message. Long names and values are cut. */
  headers: ListedJob['headers']
}
