/** Looks through a queue's lists for a job that has no row. Throws QueueError and the client's errors. */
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
  // A job with an own id has its row while it waits. In this order, one that moves on is not missed.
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
