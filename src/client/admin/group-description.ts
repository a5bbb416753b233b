/**
 * Describes a group of any kind in one common format. Kafka's protocol has a separate request for
 * each kind of group.
 */
import { comparePartitions } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
  DescribeGroupsRequest,
  DescribeGroupsResponse,
  errorCodes,
  ListGroupsRequest,
  ListGroupsResponse,
  readConsumerProtocol,
  ShareGroupDescribeRequest,
  ShareGroupDescribeResponse,
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { askAhead } from '../ask-ahead.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError, KafkaError } from '../errors.ts'
import { askEachNode, GROUPS_PER_REQUEST } from './bulk-offsets.ts'
import { askCoordinator, kindOfType } from './groups.ts'
import type { GroupRef, GroupSummary } from './groups.ts'
import { partitionWaits } from './partition-waits.ts'
import type { PartitionWait } from './partition-waits.ts'
import { StreamsTasks, tasksOf } from './streams-group.ts'
import type { MemberTasks, StreamsTopology } from './streams-group.ts'

export interface GroupMember {
  readonly memberId: string
  readonly instanceId: string | null
  readonly clientId: string
  readonly host: string
  /** Includes those that it is giving up. In a streams group, those that its active tasks read. */
  readonly partitions: readonly TopicPartition[]
  /** Null in a classic group. */
  readonly epoch: number | null
  /** What it will have when the rebalance is over. Only consumer and streams groups tell. */
  readonly target: readonly TopicPartition[] | null
  /** The topics that it has subscribed to by name. */
  readonly topics: readonly string[]
  readonly regex: string | null
  /** It speaks the classic protocol, which members of a consumer group may do too. */
  readonly isClassic: boolean
  /** Only in a streams group. */
  readonly tasks?: MemberTasks
}

export interface GroupDescription extends GroupRef {
  readonly state: string
  /** The partition assignor that the members use. */
  readonly assignor: string
  readonly protocolType: string
  /** Counts the reasons to assign anew. Null in a classic group. */
  readonly groupEpoch: number | null
  /** The group epoch for which the members' targets were computed. */
  readonly assignmentEpoch: number | null
  readonly members: readonly GroupMember[]
  readonly waits: readonly PartitionWait[]
  /** False if the coordinator only keeps the group's records: its members are then unknown. */
  readonly isServed: boolean
  /** Which client a Highwater coordinator has lately refused for its assignors, and why. */
  readonly refusal?: string
  /** Only of a streams group. */
  readonly topology?: StreamsTopology
}

/** Throws KafkaError GROUP_ID_NOT_FOUND if the group does not exist. */
export async function describeGroup(
  client: ClusterClient,
  group: string,
): Promise<GroupDescription> {
  const found = await findGroup(client, group)
  if (found !== null) return found
  throw new KafkaError(errorCodes.GROUP_ID_NOT_FOUND, `describe group '${group}'`)
}

/** Returns null if the group does not exist. */
export async function findGroup(
  client: ClusterClient,
  group: string,
): Promise<GroupDescription | null> {
  if (await client.lacksCoordinatorTopicFor('group')) return null
  return askCoordinator(client, group, async (node) => {
    for (const ask of SEARCH) {
      const found = await ask(node, group)
      if (found !== null) return found
    }
    return null
  })
}

/**
 * As {@link findGroup}, in fewer round trips if the group is of this kind or missing. The caller
 * first checks `lacksCoordinatorTopicFor`.
 */
export function findGroupExpecting(
  client: ClusterClient,
  group: string,
  kind: GroupRef['kind'],
): Promise<GroupDescription | null> {
  return askCoordinator(client, group, async (node) => {
    let found = await BY_KIND[kind](node, group)
    if (found !== null) return found
    // A node serves the requests of a connection in their order.
    for (const answer of SEARCH.map((ask) => askAhead(ask(node, group)))) found ??= await answer
    return found
  })
}

/**
 * Describes listed classic and consumer groups with few requests, by name. A group that fails, or has
 * changed its kind or its coordinator, is left out: {@link findGroup} tells what became of it.
 */
export async function describeInBulk(
  client: ClusterClient,
  groups: readonly GroupSummary[],
): Promise<Map<string, GroupDescription>> {
  const found = new Map<string, GroupDescription>()
  const isThere = (it: DescribedGroupFields): boolean =>
    it.errorCode === 0 && it.groupState !== 'Dead'
  const byCoordinator = Map.groupBy(groups, ({ coordinator }) => coordinator)
  await askEachNode(byCoordinator, GROUPS_PER_REQUEST, async (nodeId, some) => {
    const node = await client.node(nodeId)
    const namesOf = (kind: GroupRef['kind']): string[] =>
      some.filter((it) => it.kind === kind).map(({ group }) => group)
    const [classic, consumer] = [namesOf('classic'), namesOf('consumer')]
    if (classic.length > 0) {
      const answer = await node.send(DescribeGroupsRequest, DescribeGroupsResponse, {
        groups: classic,
      })
      for (const it of answer.groups.filter(isThere)) found.set(it.groupId, classicOf(it))
    }
    if (consumer.length > 0) {
      const request = about(...consumer)
      const answer = await node.send(
        ConsumerGroupDescribeRequest,
        ConsumerGroupDescribeResponse,
        request,
      )
      for (const it of answer.groups.filter(isThere)) found.set(it.groupId, consumerOf(it))
    }
  })
  return found
}

type Ask = (node: NodeConnection, group: string) => Promise<GroupDescription | null>

interface DescribedGroupFields {
  readonly groupId: string
  readonly groupState: string
  readonly errorCode: number
  readonly errorMessage: string | null
}

/** Null if the group is not of the kind that was asked for, or that kind is turned off. */
function foundIn<T extends DescribedGroupFields>({
  groups: [found],
}: {
  groups: readonly T[]
}): T | null {
  if (found === undefined) return null
  const { GROUP_ID_NOT_FOUND, UNSUPPORTED_VERSION } = errorCodes
  if (found.errorCode === GROUP_ID_NOT_FOUND || found.errorCode === UNSUPPORTED_VERSION) return null
  checkError(found.errorCode, `describe group '${found.groupId}'`, found.errorMessage)
  // Before version 6, DescribeGroups says this of every group that is not classic.
  return found.groupState === 'Dead' ? null : found
}

const asClassic: Ask = async (node, group) => {
  const request = { groups: [group] }
  const found = foundIn(await node.send(DescribeGroupsRequest, DescribeGroupsResponse, request))
  return found && classicOf(found)
}

function classicOf(
  found: Decoded<typeof DescribeGroupsResponse>['groups'][number],
): GroupDescription {
  const members = found.members.map((member) => {
    // These are null if the bytes are not a consumer's, as in the groups of Kafka Connect.
    const assigned = readConsumerProtocol(ConsumerProtocolAssignment, member.memberAssignment)
    const subscribed = readConsumerProtocol(ConsumerProtocolSubscription, member.memberMetadata)
    const topics = assigned?.assignedPartitions ?? []
    return {
      ...plainMember(member),
      instanceId: member.groupInstanceId,
      partitions: flattened(topics.map(({ topic, ...rest }) => ({ topicName: topic, ...rest }))),
      topics: subscribed?.topics ?? [],
      isClassic: true,
    }
  })
  const { protocolData: assignor, protocolType } = found
  return { ...plainGroup(found, 'classic'), assignor, protocolType, members }
}

/** The `memberType` of ConsumerGroupDescribe. */
const CLASSIC_MEMBER = 0

const asConsumer: Ask = async (node, group) => {
  if (node.versionOf(ConsumerGroupDescribeRequest) === null) return null
  const found = foundIn(
    await node.send(ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, about(group)),
  )
  return found && consumerOf(found)
}

function consumerOf(
  found: Decoded<typeof ConsumerGroupDescribeResponse>['groups'][number],
): GroupDescription {
  const members = found.members.map((member) => ({
    ...plainMember(member),
    partitions: flattened(member.assignment.topicPartitions),
    target: flattened(member.targetAssignment.topicPartitions),
    topics: member.subscribedTopicNames,
    regex: member.subscribedTopicRegex || null,
    isClassic: member.memberType === CLASSIC_MEMBER,
  }))
  return { ...plainGroup(found, 'consumer'), members, waits: partitionWaits(members) }
}

const asShare: Ask = async (node, group) => {
  if (node.versionOf(ShareGroupDescribeRequest) === null) return null
  const found = foundIn(
    await node.send(ShareGroupDescribeRequest, ShareGroupDescribeResponse, about(group)),
  )
  if (found === null) return null
  const members = found.members.map((member) => ({
    ...plainMember(member),
    partitions: flattened(member.assignment.topicPartitions),
    topics: member.subscribedTopicNames,
  }))
  return { ...plainGroup(found, 'share'), members }
}

const asStreams: Ask = async (node, group) => {
  if (node.versionOf(StreamsGroupDescribeRequest) === null) return null
  const found = foundIn(
    await node.send(StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, about(group)),
  )
  if (found === null) return null
  const tasks = await StreamsTasks.of(node, found)
  const { topology } = tasks
  const topics = [...new Set(topology.subtopologies.flatMap(({ sourceTopics }) => sourceTopics))]
  const members = found.members.map((member) => ({
    ...plainMember(member),
    partitions: tasks.partitionsOf(member.assignment.activeTasks),
    target: tasks.partitionsOf(member.targetAssignment.activeTasks),
    topics,
    tasks: tasksOf(member),
  }))
  return { ...plainGroup(found, 'streams'), members, waits: partitionWaits(members), topology }
}

/** The first ListGroups version that names types (KIP-848). */
const TYPES_SINCE = 5

/** A coordinator lists the groups that it has taken over, even of a kind that it does not serve. */
const asListed: Ask = async (node, group) => {
  if ((node.versionOf(ListGroupsRequest) ?? 0) < TYPES_SINCE) return null
  const { errorCode, groups } = await node.send(ListGroupsRequest, ListGroupsResponse, {
    typesFilter: ['consumer', 'share', 'streams'],
  })
  checkError(errorCode, `describe group '${group}'`)
  const found = groups.find(({ groupId }) => groupId === group)
  if (found === undefined) return null
  // The group may have been created since it was asked for.
  const kind = kindOfType(found.groupType)
  return (await BY_KIND[kind](node, group)) ?? { ...plainGroup(found, kind), isServed: false }
}

const BY_KIND = { classic: asClassic, consumer: asConsumer, share: asShare, streams: asStreams }
/** A running group can change between classic and consumer, and so slip between two requests. */
const SEARCH = [asClassic, asConsumer, asClassic, asShare, asStreams, asListed]

function about(...groupIds: string[]): {
  groupIds: string[]
  includeAuthorizedOperations: boolean
} {
  return { groupIds, includeAuthorizedOperations: false }
}

interface AnyGroup extends Pick<DescribedGroupFields, 'groupId' | 'groupState'> {
  readonly groupEpoch?: number
  readonly assignmentEpoch?: number
  readonly assignorName?: string | null
  readonly errorMessage?: string | null
}

function plainGroup(found: AnyGroup, kind: GroupRef['kind']): GroupDescription {
  return {
    group: found.groupId,
    kind,
    state: found.groupState,
    assignor: found.assignorName ?? '',
    protocolType: kind,
    groupEpoch: found.groupEpoch ?? null,
    assignmentEpoch: found.assignmentEpoch ?? null,
    members: [],
    waits: [],
    isServed: true,
    ...(found.errorMessage && { refusal: found.errorMessage }),
  }
}

interface AnyMember {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
  readonly instanceId?: string | null
  readonly memberEpoch?: number
}

function plainMember(member: AnyMember): GroupMember {
  return {
    memberId: member.memberId,
    instanceId: member.instanceId ?? null,
    clientId: member.clientId,
    host: member.clientHost,
    partitions: [],
    epoch: member.memberEpoch ?? null,
    target: null,
    topics: [],
    regex: null,
    isClassic: false,
  }
}

function flattened(
  topics: ReadonlyArray<{ readonly topicName: string; readonly partitions: readonly number[] }>,
): TopicPartition[] {
  return topics
    .flatMap(({ topicName: topic, partitions }) =>
      partitions.map((partition) => ({ topic, partition })),
    )
    .sort(comparePartitions)
}
