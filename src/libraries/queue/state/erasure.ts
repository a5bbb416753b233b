/**
 * Decides which records have content that an erasure removes, and strips that content from their
 * copies. The workers and `erase` (admin/erase.ts) must apply the same rules.
 */
import type { JobRecord } from '../storage/job-record.ts'
import { originalOf } from './lost-jobs.ts'
import { discardKey } from './machine.ts'
import { mustNotRun, rowOfJob } from './rows.ts'
import type { RowState } from './rows.ts'

/** True if the record has content that no handler will get. A duplicate may yet replace its original. */
export function isErasable(state: Readonly<RowState> | null, job: JobRecord): boolean {
  const hasContent = job.value !== null || job.key !== null || job.headers.length > 0
  return (
    hasContent && state !== null && hasDropVerdict(state, job) && originalOf(state, job) === null
  )
}

/** The next copy of a job. A cancelled one travels on without content, so its row and the counts stay right. */
export function nextCopyOf(state: Readonly<RowState> | null, job: JobRecord): JobRecord {
  return isErasable(state, job) ? { ...job, key: null, value: null, headers: [] } : job
}

/** Unlike `isDiscarded`, it predicts no duplicate: the id may be free by the time the job is judged. */
function hasDropVerdict(state: Readonly<RowState>, job: JobRecord): boolean {
  const found = rowOfJob(state, job)
  if (found !== null) return mustNotRun(found.row)
  const status = state.discards.get(discardKey(job))?.status
  return status === 'waiting' || status === 'dropped'
}
