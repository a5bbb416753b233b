/**
 * Reads the offsets of many groups and partitions with few requests. The requests are small, and a
 * node gets at most two at a time, so that the broker can serve other clients.
 *
 * Nothing is retried here. An offset that cannot be read is left out of the result, and the caller
 * asks for that offset separately.
 */
import { PartitionMap, partitionName, slices } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
} from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { isRetriable } from '../errors.ts'
import { END, offsetsOnNode, START } from '../offsets/list-offsets.ts'
import type { LogEnds } from '../offsets/offset-spec.ts'
import { OFFSET_VERSION_MAX } from './groups.ts'
import type { CommittedPartitionOffset, GroupSummary } from './groups.ts'

export const GROUPS_PER_REQUEST = 25
const TOPICS_PER_REQUEST = 50
const PARTITIONS_PER_REQUEST = 250
/** The first OffsetFetch version that takes several groups (KIP-709). */
const SEVERAL_GROUPS_SINCE = 8

/** The committed offsets by group name. */
export async function committedInBulk(
  client: ClusterClient,
  groups: readonly GroupSummary[],
): Promise<Map<string, CommittedPartitionOffset[]>> {
  const found = new Map<string, CommittedPartitionOffset[]>()
  const byCoordinator = Map.groupBy(groups, ({ coordinator }) => coordinator)
  await askEachNode(byCoordinator, GROUPS_PER_REQUEST, async (nodeId, some) => {
    const node = await client.node(nodeId)
    if ((node.versionOf(OffsetFetchRequest) ?? 0) < SEVERAL_GROUPS_SINCE) return
    const request = { groups: some.map(({ group }) => ({ groupId: group, topics: null })) }
    const answer = await node.send(OffsetFetchRequest, OffsetFetchResponse, request, {
      versionMax: OFFSET_VERSION_MAX,
    })
    for (const { groupId, errorCode, topics } of answer.groups) {
      const hasError = topics.some(({ partitions }) => partitions.some((it) => it.errorCode !== 0))
      if (errorCode !== 0 || hasError) continue
      const committed = topics.flatMap(({ name: topic, partitions }) =>
        partitions
          .filter(({ committedOffset }) => committedOffset >= 0)
          .map((it) => ({
            topic,
            partition: it.partitionIndex,
            offset: it.committedOffset,
            metadata: it.metadata,
          })),
      )
      found.set(groupId, committed)
    }
  })
  return found
}

/** The start offsets of share groups, by group name. */
export async function startOffsetsInBulk(
  client: ClusterClient,
  groups: readonly GroupSummary[],
): Promise<Map<string, CommittedPartitionOffset[]>> {
  const found = new Map<string, CommittedPartitionOffset[]>()
  const byCoordinator = Map.groupBy(groups, ({ coordinator }) => coordinator)
  await askEachNode(byCoordinator, GROUPS_PER_REQUEST, async (nodeId, some) => {
    const node = await client.node(nodeId)
    if (node.versionOf(DescribeShareGroupOffsetsRequest) === null) return
    const answer = await node.send(
      DescribeShareGroupOffsetsRequest,
      DescribeShareGroupOffsetsResponse,
      { groups: some.map(({ group }) => ({ groupId: group, topics: null })) },
    )
    for (const { groupId, errorCode, topics } of answer.groups) {
      const hasError = topics.some(({ partitions }) => partitions.some((it) => it.errorCode !== 0))
      if (errorCode !== 0 || hasError) continue
      const starts = topics.flatMap(({ topicName: topic, partitions }) =>
        partitions
          .filter(({ startOffset }) => startOffset >= 0)
          .map(({ partitionIndex: partition, startOffset: offset, lag }) => ({
            topic,
            partition,
            offset,
            metadata: null,
            ...(lag >= 0 && { lag }),
          })),
      )
      found.set(groupId, starts)
    }
  })
  return found
}

export interface LedPartition extends TopicPartition {
  /** -1 if the partition has no leader. */
  readonly leader: number
}

/** The partitions of the topics. Leaves out the topics that do not exist or that the user may not see. */
export async function partitionsInBulk(
  client: ClusterClient,
  topics: readonly string[],
): Promise<LedPartition[]> {
  const found: LedPartition[] = []
  for (const some of slices(topics, TOPICS_PER_REQUEST)) {
    for (const { name, partitions } of (await client.metadata(some)).topics) {
      for (const { partitionIndex: partition, leaderId: leader } of partitions) {
        found.push({ topic: name ?? '', partition, leader })
      }
    }
  }
  return found
}

/** The start and the high watermark of each partition. */
export async function logEndsInBulk(
  client: ClusterClient,
  partitions: readonly LedPartition[],
): Promise<PartitionMap<LogEnds>> {
  const found = new PartitionMap<LogEnds>()
  await askEachLeader(partitions, async (nodeId, some) => {
    const node = await client.node(nodeId)
    const [first, last] = await Promise.all([
      offsetsOnNode(client, node, some, START),
      offsetsOnNode(client, node, some, END),
    ])
    const starts = PartitionMap.of(first)
    for (const it of last) {
      const start = starts.get(it)
      if (it.errorCode === 0 && start?.errorCode === 0)
        found.set(it, { start: start.offset, end: it.offset })
    }
  })
  return found
}

/** The last stable offsets by {@link partitionName}: where a read_committed consumer has to stop. */
export async function stableEndsInBulk(
  client: ClusterClient,
  partitions: readonly LedPartition[],
): Promise<Map<string, number>> {
  const found = new Map<string, number>()
  await askEachLeader(partitions, async (nodeId, some) => {
    const node = await client.node(nodeId)
    for (const it of await offsetsOnNode(client, node, some, END, 'read_committed')) {
      if (it.errorCode === 0) found.set(partitionName(it), it.offset)
    }
  })
  return found
}

/** Leaves out the partitions without a leader. */
export function askEachLeader<T extends LedPartition>(
  partitions: readonly T[],
  ask: (nodeId: number, some: readonly T[]) => Promise<void>,
): Promise<void> {
  const byLeader = Map.groupBy(partitions, ({ leader }) => leader)
  byLeader.delete(-1)
  return askEachNode(byLeader, PARTITIONS_PER_REQUEST, ask)
}

/** Asks all nodes at the same time. A node that does not answer is not asked for the rest. */
export async function askEachNode<T>(
  byNode: ReadonlyMap<number, readonly T[]>,
  perRequest: number,
  ask: (nodeId: number, some: readonly T[]) => Promise<void>,
): Promise<void> {
  const asked = Array.from(byNode, async ([nodeId, items]) => {
    try {
      for (const some of slices(items, perRequest)) await ask(nodeId, some)
    } catch (error) {
      if (!isRetriable(error)) throw error
    }
  })
  await Promise.all(asked)
}
