/**
 * A queue has the present format, or that of Highwater 0.3 (../old-format). All that depends on which
 * is behind {@link QueueFormat}. Both have the same state in memory, but the old one never has a row.
 */
import type { JobState } from '../storage/backlog.ts'
import type { QueueLayout } from '../storage/layout.ts'
import type { SetupOptions } from '../storage/setup.ts'
import { UNCOUNTED } from './emptying.ts'
import type { JobRef } from './machine.ts'
import { discardKey } from './machine.ts'
import { isGeneratedId } from '../storage/job-record.ts'
import { mustNotRun, rowOfId } from './rows.ts'
import type { RowState } from './rows.ts'

/** A number for each list. Null if it is unknown. */
export type Counts = Readonly<Record<JobState, number | null>>

/** The cancelled jobs and duplicates in each topic. */
export interface DiscardCounts extends Readonly<Record<JobState, number>> {
  /** When these figures end. Null if they do not. */
  readonly untilMs: number | null
}

export interface QueueFormat {
  /** With these a worker recreates the queue's topics. */
  readonly setupOptions: Pick<SetupOptions, 'keepsOldFormat'>
  /** Whether workers compare the rows with the topics (upkeep.ts). */
  readonly needsUpkeep: boolean
  /** Whether workers must record their member ids now. */
  needsEnrolment(state: Readonly<RowState>): boolean
  /** Whether the job gets a row, by which it is cancelled. */
  givesRowTo(job: JobRef): boolean
  /** Whether the state must be told when the job moves or ends. */
  tracks(state: Readonly<RowState>, job: JobRef): boolean
  /** True if the id's row may not be that of its only job, so that `cancel` must scan. */
  mayLackRow(state: Readonly<RowState>, id: string): boolean
  /** For a call that needs rows. Throws QueueError if the format has none. */
  checkHasRows(action: string, layout: QueueLayout): void
  countDiscards(state: Readonly<RowState>, nowMs: number): DiscardCounts
  /** How many of the topics' records are jobs. */
  subtractDiscards(records: Counts, discards: DiscardCounts): Counts
}

/** Only a state of the old format names its format. That field is not stored. */
export function formatOf(state: Readonly<RowState & { format?: QueueFormat }>): QueueFormat {
  return state.format ?? ROW_FORMAT
}

export const ROW_FORMAT: QueueFormat = {
  setupOptions: { keepsOldFormat: false },
  needsUpkeep: true,
  needsEnrolment: () => true,
  givesRowTo: ({ claim }) => claim !== null,
  tracks: ({ discards }, job) => job.claim !== null || discards.has(discardKey(job)),

  mayLackRow(state, id) {
    const { winners, hasForgottenJobs } = state
    if (winners.has(id) || winners.has(`schedule ${id}`)) return true
    const found = rowOfId(state, id)
    if (found === null) return hasForgottenJobs || isGeneratedId(id)
    return found.row.otherCount > 0 || (!found.row.isOwn && isGeneratedId(id))
  },

  checkHasRows() {},

  countDiscards({ rows, discards }) {
    const countIn = (list: JobState) => rows.count((it) => mustNotRun(it) && it.place === list)
    const counts = { waiting: countIn('waiting'), delayed: countIn('delayed'), untilMs: null }
    for (const { status, dueMs } of discards.values())
      if (status === 'waiting' && dueMs !== UNCOUNTED)
        counts[dueMs > 0 ? 'delayed' : 'waiting'] += 1
    return counts
  },

  subtractDiscards: ({ waiting, delayed }, discards) => ({
    waiting: waiting === null ? null : Math.max(0, waiting - discards.waiting),
    delayed: delayed === null ? null : Math.max(0, delayed - discards.delayed),
  }),
}
