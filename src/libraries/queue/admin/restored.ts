/**
 * Updates a queue's shared state after a restore. A restored topic has a new topic id, but the
 * shared state identifies the records of cancelled jobs by the old topic id.
 */
import { slices } from '#foundation/base'
import type { ClusterClient } from '#client'
import { discardKey } from '../state/machine.ts'
import type { JobRef } from '../state/machine.ts'
import { SharedState } from '../state/shared-state.ts'
import { uncounted } from '../state/stored.ts'
import type { QueueLayout } from '../storage/layout.ts'

const JOBS_PER_COMMIT = 1_000

/**
 * Lets what the state says of the old topics hold for their copies too. Call it before a worker can
 * read those. It can be repeated. Throws QueueError and the client's errors.
 *
 * @param newIds by each topic's old id
 */
export async function adoptRestoredTopics(
  client: ClusterClient,
  layout: QueueLayout,
  newIds: ReadonlyMap<string, string>,
): Promise<void> {
  const shared = new SharedState(client, layout)
  try {
    await shared.load()
    const { checksAllJobs, positions, discards } = shared.loaded
    if (!checksAllJobs) return
    await shared.advance([...newIds].flatMap(([old, id]) => positions.forCopy(old, id)))
    // The id of another producer's job begins with that of its topic.
    const jobs = [...newIds].flatMap(([old, id]) => {
      const prefix = discardKey(jobOf(`${old}-`))
      return [...discards].flatMap(([key, { status }]) =>
        status === 'waiting' && key.startsWith(prefix)
          ? [old, id].map((it) => jobOf(`${it}-${key.slice(prefix.length)}`))
          : [],
      )
    })
    for (const some of slices(jobs, JOBS_PER_COMMIT)) {
      await shared.commit('beginCancel', { jobs: some, nowMs: client.io.clock.wallMs() })
      await shared.commit('endCancel', { jobs: some, duplicates: [], isWaiting: true })
    }
  } finally {
    await shared.close()
  }
}

/** A copy of the job has kept the old id, so it is unknown which of the two is in the topic. */
function jobOf(id: string): JobRef {
  return uncounted({ id, claim: null, dueMs: 0 })
}
