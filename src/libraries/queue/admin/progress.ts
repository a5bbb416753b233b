/**
 * Reads a queue's running totals of added and processed records, from which the console computes
 * rates. Throws QueueError and the client's errors.
 */
import { partitionName } from '#foundation/base'
import { withRetries } from '#client'
import type { ClusterClient } from '#client'
import { groupLag, unreadRecords } from '#client/admin'
import type { PartitionLag } from '#client/admin'
import type { SharedState } from '../state/shared-state.ts'
import { backlogLag } from '../storage/backlog.ts'

export interface QueueProgress {
  /** Those that the workers read. */
  readonly partitions: readonly PartitionLag[]
  /** The records that have ever reached them. */
  readonly incoming: number
  /** The records that need no worker any more, also those of cancelled jobs and duplicates. */
  readonly passed: number
  /** The cancelled jobs and duplicates that workers have yet to pass. */
  readonly discards: number
  /** Counts the calls of `cancelAll`, at which `passed` jumps. */
  readonly emptyings: number
  /** The records of topics that the workers subscribe to and have not begun. `status` leaves them out. */
  readonly unbegun: number
}

/** @param subscribed the topics of the workers */
export async function readProgress(
  client: ClusterClient,
  shared: SharedState,
  subscribed: readonly string[],
): Promise<QueueProgress> {
  const begun = await backlogLag(client, shared.layout, 'waiting')
  const others = subscribed
    .filter((topic) => !begun.some((it) => it.topic === topic))
    .map((topic) => ({ topic, partition: 0 }))
  const unbegun = others.length === 0 ? [] : await groupLag(client, [], [], others)
  const partitions = [...begun, ...unbegun]
  // Second, because marks are stored before their records are deleted.
  const { marks = [], waiting = 0 } = (await withRetries(client, () => shared.summary())) ?? {}
  const { name } = shared.layout
  const topicId = marks.length === 0 ? '' : (await client.topic(name)).topicId
  const passedIn = (it: PartitionLag): number => {
    const own = it.topic === name && partitionName(topicId, it.partition)
    const markedEnd = marks.find(({ partition }) => partition === own)?.end ?? 0
    return Math.max(markedEnd, (it.end ?? 0) - unreadRecords([it]))
  }
  return {
    partitions,
    incoming: partitions.reduce((sum, { end }) => sum + (end ?? 0), 0),
    passed: partitions.reduce((sum, it) => sum + passedIn(it), 0),
    discards: waiting,
    emptyings: Math.max(0, ...marks.map(({ number }) => number)),
    unbegun: unreadRecords(unbegun),
  }
}
