/**
 * Finds the oldest record that a group has not read. If a record has made the group's consumers
 * crash, it is most likely that record.
 */
import { partitionName } from '#foundation/base'
import { askEachLeader, partitionsInBulk } from '../admin/bulk-offsets.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { batchesOf, fetchOnce, isUnreadable } from '../consumer/fetch.ts'
import type { FetchPosition } from '../consumer/fetch.ts'
import type { PartitionPosition } from './commands.ts'

/** Each takes a request of its own, because only the first batch of an answer may exceed its limit. */
const PARTITIONS_MAX = 32
/** Enough to get past a few markers. */
const FETCH_BYTES = 64 * 1024

type TimedPlace = PartitionPosition & { readonly timestampMs: number }

/** Null unless the next record at every position could be read. */
export async function oldestUnread(
  client: ClusterClient,
  positions: readonly FetchPosition[],
): Promise<PartitionPosition | null> {
  if (positions.length > PARTITIONS_MAX) return null
  const byName = new Map(positions.map((it) => [partitionName(it), it]))
  const all = await partitionsInBulk(client, [...new Set(positions.map(({ topic }) => topic))])
  const found: TimedPlace[] = []
  await askEachLeader(all, async (nodeId, led) => {
    for (const position of led.flatMap((it) => byName.get(partitionName(it)) ?? [])) {
      const next = await nextRecord(client, nodeId, position)
      if (next === null) return
      found.push(next)
    }
  })
  const [oldest] = found.sort((a, b) => a.timestampMs - b.timestampMs)
  if (oldest === undefined || found.length < positions.length) return null
  return { topic: oldest.topic, partition: oldest.partition, offset: oldest.offset }
}

async function nextRecord(
  client: ClusterClient,
  nodeId: number,
  from: FetchPosition,
): Promise<TimedPlace | null> {
  const node = await client.node(nodeId)
  const [answer] = (await fetchOnce(node, [from], 'read_uncommitted', FETCH_BYTES)).partitions
  if (answer === undefined) return null
  try {
    for (const { records } of batchesOf(answer, from.position, nodeId)) {
      const [first] = records
      if (first) return { ...from, offset: first.offset, timestampMs: first.timestampMs }
    }
  } catch (error) {
    if (!isUnreadable(error)) throw error
  }
  return null
}
