/**
 * What counting needs of the shared state. Workers append it to the state's log soon after each
 * change, so that other programs need not load the state. It travels in a `claim` without jobs,
 * which has no effect in any version.
 */
import type { Clock } from '../../io/index.ts'
import type { ReplicatedLog } from '../../replicated/client/index.ts'
import type { QueueState } from './machine.ts'
import { hasRows, mustNotRun } from './rows.ts'

export interface Summary {
  /** The cancelled jobs and duplicates in each topic. */
  readonly waiting: number
  readonly delayed: number
  /** Version 1 tells their topic by the time, so its figures end. Null if they do not. */
  readonly untilMs: number | null
  readonly isPaused: boolean
  readonly scheduleCount: number
  readonly entryCount: number
}

/** It includes the changes below the offset `at`. */
export type StoredSummary = Summary & { readonly at: number }

/** A shorter log gets no summary, because it is quickly read. */
export const SUMMARY_OFFSET_MIN = 64
const WAIT_MS = 3_000

export function summarize(state: Readonly<QueueState>, nowMs: number): Summary {
  const rows = hasRows(state) ? state.rows : null
  const countIn = (place: string) => rows?.count((it) => mustNotRun(it) && it.place === place) ?? 0
  let [waiting, delayed, untilMs] = [countIn('waiting'), countIn('delayed'), Infinity]
  for (const { status, dueMs } of state.discards.values()) {
    if (status !== 'waiting') continue
    if (dueMs > (rows === null ? nowMs : 0)) delayed += 1
    else waiting += 1
    if (rows === null && dueMs > nowMs) untilMs = Math.min(untilMs, dueMs)
  }
  return {
    waiting,
    delayed,
    untilMs: untilMs < Infinity ? untilMs : null,
    isPaused: state.isPaused,
    scheduleCount: state.schedules.size,
    entryCount: (rows?.size ?? 0) + state.winners.size + state.discards.size,
  }
}

/** One that includes all changes before the call. Null if none comes. Rejects with LogError. */
export async function readSummary(
  log: ReplicatedLog,
  clock: Clock,
  hasWorkers: () => Promise<boolean>,
): Promise<Summary | null> {
  await log.sync()
  const { end } = log
  if (end < SUMMARY_OFFSET_MIN) return null
  let [changedEnd, newest] = [end, null as StoredSummary | null]
  while (changedEnd > log.start) {
    const [record] = await log.read(changedEnd - 1, { maxBytes: 1 })
    const summary = summaryIn(record?.value)
    if (summary === null) break
    if (newest === null || summary.at > newest.at) newest = summary
    if (newest.at >= --changedEnd) return newest
  }
  if (!(await hasWorkers())) return null
  const waiting = new AbortController()
  const timer = clock.after(WAIT_MS, () => waiting.abort())
  try {
    for await (const { value } of log.tail(end, { signal: waiting.signal })) {
      const summary = summaryIn(value)
      if (summary !== null && summary.at >= changedEnd) return summary
    }
    return null
  } finally {
    timer.cancel()
  }
}

function summaryIn(value: Buffer | null | undefined): StoredSummary | null {
  if (!value?.toString('latin1', 0, 40).startsWith('{"type":"claim","jobs":[],"summary":'))
    return null
  return (JSON.parse(value.toString()) as { summary: StoredSummary }).summary
}
