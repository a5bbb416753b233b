/** Lists groups, and reads their committed offsets. */
import { comparePartitions, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import {
  ListGroupsRequest,
  ListGroupsResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { withRetries } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'
import { nullOnError } from '../partial.ts'
import type { OnMissing } from '../partial.ts'

/** The last OffsetFetch version that uses topic names instead of ids. */
export const OFFSET_VERSION_MAX = 9

/** The protocol of a group: JoinGroup, KIP-848, KIP-932 (a queue) or KIP-1071. */
export type GroupKind = (typeof GROUP_KINDS)[number]
const GROUP_KINDS = ['classic', 'consumer', 'share', 'streams'] as const

/** @param type as ListGroups names it; brokers that name none have only classic groups */
export function kindOfType(type: string): GroupKind {
  return GROUP_KINDS.find((kind) => kind === type.toLowerCase()) ?? 'classic'
}

export interface GroupRef {
  readonly group: string
  readonly kind: GroupKind
}

export interface GroupSummary extends GroupRef {
  /** Empty if the broker is too old to report it. */
  readonly state: string
  readonly type: string
  readonly protocolType: string
  /** Id of the coordinator. */
  readonly coordinator: number
}

/**
 * Returns the groups of all brokers, sorted by name.
 *
 * @param onMissing is told of each broker that does not list its groups
 */
export async function listGroups(
  client: ClusterClient,
  onMissing?: OnMissing,
): Promise<GroupSummary[]> {
  const { brokers } = await client.metadata([])
  const lists = await Promise.all(
    brokers.map(async ({ nodeId }) => {
      const groups = (await nullOnError(groupsOf(client, nodeId), onMissing)) ?? []
      return groups.map(({ groupId, groupState, groupType, protocolType }) => ({
        group: groupId,
        state: groupState,
        type: groupType,
        protocolType,
        coordinator: nodeId,
        kind: kindOfType(groupType),
      }))
    }),
  )
  return lists.flat().sort((a, b) => (a.group < b.group ? -1 : 1))
}

async function groupsOf(
  client: ClusterClient,
  nodeId: number,
): Promise<ReturnType<typeof ListGroupsResponse.decode>['groups']> {
  return withRetries(client, async () => {
    const node = await client.node(nodeId)
    const { errorCode, groups } = await node.send(ListGroupsRequest, ListGroupsResponse, {})
    checkError(errorCode, `list the groups of node ${nodeId}`)
    return groups
  })
}

/** Runs `ask` on the group's coordinator. Retries while the coordinator is loading or moving. */
export function askCoordinator<T>(
  client: ClusterClient,
  group: string,
  ask: (node: NodeConnection) => Promise<T>,
): Promise<T> {
  return withRetries(client, async () => ask(await client.coordinator(group)))
}

export interface CommittedPartitionOffset extends TopicPartition {
  readonly offset: number
  readonly metadata: string | null
  /** Only in share groups, where records beyond `offset` may be done: how many are not. */
  readonly lag?: number
}

/**
 * Returns the group's committed offsets for `partitions`, or for all partitions if null. Partitions
 * without a commit are left out.
 *
 * @param requireStable wait for offsets that are part of an open transaction (KIP-447)
 */
export function committedOffsets(
  client: ClusterClient,
  group: string,
  partitions: readonly TopicPartition[] | null,
  { requireStable = false } = {},
): Promise<CommittedPartitionOffset[]> {
  return askCoordinator(client, group, async (node) => {
    const answers = await fetchOffsets(node, group, partitions, requireStable)
    const committed: CommittedPartitionOffset[] = []
    for (const { errorCode, ...answer } of answers) {
      checkError(errorCode, `read the offset of ${partitionName(answer)}`)
      if (answer.offset >= 0) committed.push(answer)
    }
    return committed.sort(comparePartitions)
  })
}

/** Sends one OffsetFetch, without retries. Each answer has its own error code. */
export async function fetchOffsets(
  node: NodeConnection,
  group: string,
  partitions: readonly TopicPartition[] | null,
  requireStable: boolean,
): Promise<Array<CommittedPartitionOffset & { readonly errorCode: number }>> {
  const topics = partitions === null ? null : topicsOf(partitions)
  const answer = await node.send(
    OffsetFetchRequest,
    OffsetFetchResponse,
    { groupId: group, topics, groups: [{ groupId: group, topics }], requireStable },
    { versionMax: OFFSET_VERSION_MAX },
  )
  // Old versions put the result at the top level; new versions return a list of groups.
  const found = answer.groups[0] ?? answer
  checkError(found.errorCode, `read the offsets of group '${group}'`)
  return found.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex, committedOffset, metadata, errorCode }) => ({
      topic,
      partition: partitionIndex,
      offset: committedOffset,
      metadata,
      errorCode,
    })),
  )
}

function topicsOf(
  partitions: readonly TopicPartition[],
): { readonly name: string; readonly partitionIndexes: number[] }[] {
  const topics = new Map<string, number[]>()
  for (const { topic, partition } of partitions) {
    const numbers = topics.get(topic)
    if (numbers === undefined) topics.set(topic, [partition])
    else numbers.push(partition)
  }
  return [...topics].map(([name, partitionIndexes]) => ({ name, partitionIndexes }))
}
