/** Replicated logs. An error's text may quote a change, so only {@link LogCalls} have it. */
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
}
