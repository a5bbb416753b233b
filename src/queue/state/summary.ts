/**
 * What counting needs of the shared state. Workers append it to the state's log soon after each
 * change, so that other programs need not load the state. It travels in a `claim` without jobs,
 * which has no effect in any version.
 */
import type { Clock } from '../../io/index.ts'
import type { LogRecord, ReplicatedLog } from '../../replicated/client/index.ts'
import { OLD_FORMAT } from '../old-format/format.ts'
import { lastMarksOf } from './emptying.ts'
import type { Mark } from './emptying.ts'
import { formatOf, ROW_FORMAT } from './format.ts'
import type { DiscardCounts, QueueFormat } from './format.ts'
import { loadReplicatedLog } from './replicated-log.ts'
import type { RowState } from './rows.ts'

interface Figures extends DiscardCounts {
  readonly isPaused: boolean
  readonly scheduleCount: number
  readonly entryCount: number
  /** The last ones of `cancelAll`. Earlier releases write none. */
  readonly marks?: readonly Mark[]
}

export interface Summary extends Figures {
  /** That of the state. In the log, the version of the summary's record tells it. */
  readonly format: QueueFormat
}

/** It includes the changes below the offset `at`. */
export type StoredSummary = Figures & { readonly at: number }

/** A shorter log gets no summary, because it is quickly read. */
export const SUMMARY_OFFSET_MIN = 64
const WAIT_MS = 3_000

export function summarize(state: Readonly<RowState>, nowMs: number): Summary {
  const [format, marks] = [formatOf(state), lastMarksOf(state)]
  return {
    ...format.countDiscards(state, nowMs),
    isPaused: state.isPaused,
    scheduleCount: state.schedules.size,
    entryCount: state.rows.size + state.winners.size + state.discards.size,
    ...(marks.length > 0 && { marks }),
    format,
  }
}

export function toStoredSummary(summary: Summary, at: number): StoredSummary {
  const { waiting, delayed, untilMs, isPaused, scheduleCount, entryCount, marks } = summary
  return {
    at,
    waiting,
    delayed,
    untilMs,
    isPaused,
    scheduleCount,
    entryCount,
    ...(marks && { marks }),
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
  let [changedEnd, newest] = [end, null as (Summary & StoredSummary) | null]
  while (changedEnd > log.start) {
    const [record] = await log.read(changedEnd - 1, { maxBytes: 1 })
    const summary = await summaryIn(record)
    if (summary === null) break
    if (newest === null || summary.at > newest.at) newest = summary
    if (newest.at >= --changedEnd) return newest
  }
  if (!(await hasWorkers())) return null
  const waiting = new AbortController()
  const timer = clock.after(WAIT_MS, () => waiting.abort())
  try {
    for await (const record of log.tail(end, { signal: waiting.signal })) {
      const summary = await summaryIn(record)
      if (summary !== null && summary.at >= changedEnd) return summary
    }
    return null
  } finally {
    timer.cancel()
  }
}

async function summaryIn(record: LogRecord | undefined): Promise<(Summary & StoredSummary) | null> {
  if (!record?.value?.toString('latin1', 0, 40).startsWith('{"type":"claim","jobs":[],"summary":'))
    return null
  const { summary } = JSON.parse(record.value.toString()) as { summary: StoredSummary }
  const version = (await loadReplicatedLog()).builtInMachines.versionOf(record)
  return { ...summary, format: version === 1 ? OLD_FORMAT : ROW_FORMAT }
}
