/** Gives a queue of Highwater 0.3 version 2 of the shared state. */
import { withRetries } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { findUnacquiredRanges } from '../admin/cancel.ts'
import { checkQueueExists } from '../admin/queues.ts'
import { QueueError } from '../errors.ts'
import { formatOf, ROW_FORMAT } from '../state/format.ts'
import { findWorkers } from '../state/members.ts'
import type { SharedState } from '../state/shared-state.ts'
import { readJobs } from '../storage/backlog.ts'

/** A second call finishes what an interrupted one has left. Throws QueueError and the client's errors. */
export async function upgradeQueue(client: ClusterClient, shared: SharedState): Promise<void> {
  const { layout } = shared
  await checkQueueExists(client, layout)
  shared.firstFormat.expectUpgrade()
  await withRetries(client, () => shared.refresh())
  if (shared.current === null || formatOf(shared.current) !== ROW_FORMAT) {
    const { older } = await findWorkers(client, layout)
    if (older.length > 0) {
      const hosts = [...new Set(older.map(({ host }) => host))].join(', ')
      const message = `Cannot upgrade queue '${layout.name}': it has workers of an older Highwater or of another client, at ${hosts}. Replace them first. A killed worker stays a group member for up to 45 s`
      throw new QueueError('REFUSED', message)
    }
    await shared.upgrade()
  }
  for (const list of ['delayed', 'waiting'] as const) {
    for await (const page of readJobs(client, await findUnacquiredRanges(client, shared, list))) {
      await shared.recordStored(page.map(({ job }) => job))
    }
  }
}
