/**
 * Searches a queue's delayed jobs, waiting jobs and dead letters for a job that has no row in the
 * shared state. Throws QueueError and the client's errors.
 */
import type { ClusterClient } from '../../client/index.ts'
import type { JobStatus } from '../api.ts'
import type { StoredJob } from '../storage/backlog.ts'
import { readDeadLetters } from '../storage/dead-letters.ts'
import { isGeneratedId } from '../storage/job-record.ts'
import type { QueueLayout } from '../storage/layout.ts'
import type { QueueAdmin } from './queue-admin.ts'

/** Null if it is in none of them: it runs, has ended, or never existed. */
export async function findListedJob(
  client: ClusterClient,
  layout: QueueLayout,
  admin: QueueAdmin,
  id: string,
  signal: AbortSignal,
): Promise<JobStatus | null> {
  // A waiting job with a custom id has a row. This order finds a job that moves during the search.
  const states = isGeneratedId(id) ? (['delayed', 'waiting', 'dead'] as const) : (['dead'] as const)
  for (const state of states) {
    const list: AsyncIterable<Pick<StoredJob, 'job' | 'timestampMs'>> =
      state === 'dead' ? readDeadLetters(client, layout) : admin.jobs(state)
    for await (const { job, timestampMs: sinceMs } of list) {
      signal.throwIfAborted()
      const dueMs = state === 'delayed' ? job.dueMs : null
      if (job.id === id) return { id, state, attempts: job.attempts, sinceMs, dueMs }
    }
  }
  return null
}
