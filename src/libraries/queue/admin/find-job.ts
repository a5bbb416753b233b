/**
 * Searches a queue's delayed jobs, waiting jobs and dead letters for an id. The shared state
 * describes only the newest job with a custom id, and no job with a generated id.
 */
import type { JobStatus } from '../api.ts'
import type { StoredJob } from '../storage/backlog.ts'

type ListName = 'delayed' | 'waiting' | 'dead'
type JobList = AsyncIterable<Pick<StoredJob, 'job' | 'timestampMs'>>

export interface FoundJobs {
  /** The newest job's row, or else the first job that is in a list. */
  status: JobStatus | null
  /** How many other jobs with that id each list has. */
  readonly others: Record<ListName, number>
}

/**
 * Adds the jobs of one list to `found`. Throws the signal's reason and the list's errors.
 *
 * @param token that of the row which `found.status` describes, if it has one
 */
export async function searchList(
  found: FoundJobs,
  { id, token }: { id: string; token: number | undefined },
  state: ListName,
  list: JobList,
  signal?: AbortSignal,
): Promise<void> {
  // A job that has left a dead letter can still succeed, if a crash has duplicated the job.
  let maySeeItself = found.status !== null && (state !== 'dead' || found.status.state === 'dead')
  for await (const { job, timestampMs: sinceMs } of list) {
    signal?.throwIfAborted()
    if (job.id !== id) continue
    const isItself =
      token === undefined ? state === found.status?.state : job.claim?.token === token
    if (found.status === null) {
      const dueMs = state === 'delayed' ? job.dueMs : null
      found.status = { id, state, attempts: job.attempts, sinceMs, dueMs }
    } else if (maySeeItself && isItself) maySeeItself = false
    else found.others[state] += 1
  }
}
