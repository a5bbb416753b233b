/**
 * Reports records that were deleted from the queue's source topic (the option `topic`) before they
 * ran. Highwater's partition leader names their offsets in its fetch response. Apache Kafka skips
 * such records silently.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { withRetries } from '#client'
import { groupOffsets } from '#client/admin'
import type { AssignedPartition } from '#client/consumer'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import { QueueError } from '../errors.ts'
import { lastMarksOf } from '../state/emptying.ts'
import type { SharedState } from '../state/shared-state.ts'
import type { WorkerContext } from './loop-backoff.ts'

/** Says nothing of jobs that `cancelAll` has cancelled. Never rejects. */
export async function reportUnlessCancelled(
  context: WorkerContext,
  shared: SharedState,
  partition: AssignedPartition,
  details: string,
): Promise<void> {
  if (partition.topic === shared.layout.name) {
    await withRetries(shared.client, () => shared.refresh()).catch(() => {})
    const name = partitionName(partition.topicId, partition.partition)
    const mark = lastMarksOf(shared.current).find((it) => it.partition === name)
    if (Number(/^Offsets \d+ to (\d+) /.exec(details)?.[1]) < (mark?.end ?? 0)) return
  }
  reportDeletedRecords(context, partition, details)
}

function reportDeletedRecords(
  { store, report }: WorkerContext,
  partition: TopicPartition,
  details: string,
): void {
  const message = `Queue '${store.layout.name}' cannot run some records of ${partitionName(partition)}. ${details}. Retention, trimming and a state machine's snapshots delete records`
  report(new QueueError('RECORDS_DELETED', message))
}

/** On Apache Kafka, finds those that were deleted while no worker ran. Throws the client's errors. */
export async function findDeletedRecords(context: WorkerContext, topic: string): Promise<void> {
  const { client, layout } = context.store
  if ((await client.any()).isHighwater) return
  const partitions = await partitionsOf(client, [topic], null)
  // In this order, because other workers may finish records meanwhile.
  const ends = await listStartAndEndOffsets(client, partitions)
  const offsets = await groupOffsets(client, { group: layout.name, kind: 'share' })
  const groupStarts = new Map(offsets.map((it) => [partitionName(it), it.offset]))
  for (const partition of partitions) {
    const first = groupStarts.get(partitionName(partition)) ?? 0
    const end = ends.get(partitionName(partition))?.start ?? 0
    if (first >= end) continue
    const details = `Offsets ${first} to ${end - 1} were deleted before all of them were finished`
    reportDeletedRecords(context, partition, details)
  }
}
