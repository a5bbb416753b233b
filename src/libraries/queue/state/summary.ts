/**
 * Computes and reads the summary: the figures of the shared state that are needed to count jobs.
 * Workers append a summary to the state's log soon after each change, so that other programs need
 * not load the state.
 */
import type { Clock } from '#foundation/io'
import type { LogRecord, ReplicatedLog } from '#libraries/replicated-log/client'
import type { JobState } from '../storage/backlog.ts'
import { lastMarksOf } from './emptying.ts'
import { loadReplicatedLog } from './replicated-log.ts'
import { mustNotRun } from './rows.ts'
import type { RowState } from './rows.ts'
import { COMMAND_FORMAT, countedIn, isSummary } from './stored.ts'
import type { Mark } from './stored.ts'

/** `waiting` and `delayed` count the cancelled jobs and duplicates in each topic. */
export interface Summary extends Readonly<Record<JobState, number>> {
  readonly isPaused: boolean
  readonly scheduleCount: number
  readonly entryCount: number
  /** The last ones of `cancelAll`, if there are any. */
  readonly marks?: readonly Mark[]
}

/** It includes the changes below the offset `at`. */
export type PublishedSummary = Summary & { readonly at: number }

/** A shorter log gets no summary, because it is quickly read. */
export const SUMMARY_OFFSET_MIN = 64
const WAIT_MS = 3_000

export function summarize(state: Readonly<RowState>): Summary {
  const countIn = (list: JobState) => state.rows.count((it) => mustNotRun(it) && it.place === list)
  const counts = { waiting: countIn('waiting'), delayed: countIn('delayed') }
  for (const discard of state.discards.values()) {
    const list = countedIn(discard)
    if (list !== null) counts[list] += 1
  }
  const marks = lastMarksOf(state)
  return {
    ...counts,
    isPaused: state.isPaused,
    scheduleCount: state.schedules.size,
    entryCount: entryCountOf(state),
    ...(marks.length > 0 && { marks }),
  }
}

export function entryCountOf({ rows, dedupEntries, discards }: Readonly<RowState>): number {
  return rows.size + dedupEntries.size + discards.size
}

/**
 * One that includes all changes before the call. Null if none comes, or if the state is at version 1,
 * whose figures end with time. Rejects with LogError.
 */
export async function readSummary(
  log: ReplicatedLog,
  clock: Clock,
  hasWorkers: () => Promise<boolean>,
): Promise<Summary | null> {
  await log.sync()
  const { end } = log
  if (end < SUMMARY_OFFSET_MIN) return null
  const { versionOf } = (await loadReplicatedLog()).builtInMachines
  let [changedEnd, newest] = [end, null as PublishedSummary | null]
  while (changedEnd > log.start) {
    const [record] = await log.read(changedEnd - 1, { maxBytes: 1 })
    const summary = record && summaryIn(record)
    if (!summary) break
    if (versionOf(record) === 1) return null
    if (newest === null || summary.at > newest.at) newest = summary
    if (newest.at >= --changedEnd) return newest
  }
  if (!(await hasWorkers())) return null
  const waiting = new AbortController()
  const timer = clock.after(WAIT_MS, () => waiting.abort())
  try {
    for await (const record of log.tail(end, { signal: waiting.signal })) {
      const summary = summaryIn(record)
      if (summary !== null && versionOf(record) === 1) return null
      if (summary !== null && summary.at >= changedEnd) return summary
    }
    return null
  } finally {
    timer.cancel()
  }
}

function summaryIn({ value }: LogRecord): PublishedSummary | null {
  if (value === null || !isSummary(value)) return null
  return (COMMAND_FORMAT.decode(value) as { summary?: PublishedSummary }).summary ?? null
}
