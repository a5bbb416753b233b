/**
 * Types and message texts for degraded disks and stalled commits, shared by a node's log lines, the
 * commands and the console.
 */
import { formatAgo } from './readable.ts'

export type DiskState = 'ok' | 'slow' | 'hanging'

export interface DiskReading {
  readonly state: DiskState
  /** Of the oldest pending operation; 0 if there is none. */
  readonly oldestWaitMs: number
  /** The median of the last flushes; null if there was none for ten seconds. */
  readonly recentFlushMs: number | null
}

/** Completes "The disk ...". */
export function diskStateText({ state, oldestWaitMs, recentFlushMs }: DiskReading): string {
  if (state === 'ok') return 'works'
  const wait = `its oldest operation has waited ${formatAgo(oldestWaitMs)}`
  if (state === 'hanging') return `hangs: ${wait}`
  const flushes = recentFlushMs === null ? '' : `flushes take ${recentFlushMs} ms, and `
  return `is slow: ${flushes}${oldestWaitMs > 0 ? wait : 'no operation waits now'}`
}

/** A partition with uncommitted records, whose high watermark has not moved for seconds. */
export interface StalledCommits {
  readonly topic: string
  readonly partition: number
  readonly stalledMs: number
  /** The in-sync replicas that have not acknowledged the next record. The leader may be one. */
  readonly waitsFor: readonly number[]
}

export function stalledCommitsText({
  topic,
  partition,
  stalledMs,
  waitsFor,
}: StalledCommits): string {
  const cause = waitsFor.length > 0 ? ` (waiting for broker ${waitsFor.join(' and ')})` : ''
  return `${topic}-${partition} for ${formatAgo(stalledMs)}${cause}`
}
