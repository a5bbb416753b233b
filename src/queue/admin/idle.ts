/** Finds out whether a queue has anything to do. */
import type { ClusterClient } from '../../client/index.ts'
import { listStartAndEndOffsets, partitionsOf } from '../../client/offsets/index.ts'
import { unreadRecords } from '../../client/admin/index.ts'
import { backlogLag } from '../storage/backlog.ts'
import type { QueueLayout } from '../storage/layout.ts'
import type { QueueAdmin } from './queue-admin.ts'

/** True if no job waits, runs, or is due by `dueMs`. Throws QueueError and the client's errors. */
export async function isIdle(
  client: ClusterClient,
  layout: QueueLayout,
  admin: QueueAdmin,
  { dueMs, topic }: { dueMs: number; topic: string | undefined },
): Promise<boolean> {
  const partitions = await partitionsOf(client, [layout.name, layout.delayed], null)
  const countWritten = async (): Promise<number> => {
    const offsets = await listStartAndEndOffsets(client, partitions)
    return [...offsets.values()].reduce((sum, { end }) => sum + end, 0)
  }
  const writtenCount = await countWritten()
  if (unreadRecords(await backlogLag(client, layout, 'waiting', topic)) > 0) return false
  for await (const { job } of admin.jobs('delayed')) if (job.dueMs <= dueMs) return false
  // A job that has gone from one topic to the other meanwhile was seen in neither.
  return (await countWritten()) === writtenCount
}
