/**
 * ShareGroupDescribe and DescribeShareGroupOffsets (KIP-932, KIP-1226). Rules:
 * org.apache.kafka.coordinator.group.GroupCoordinatorService.
 */
import { ZERO_UUID } from '#foundation/base'
import type { Decoded, Draft } from '#kafka/codec'
import { DescribeShareGroupOffsetsApi, ShareGroupDescribeApi } from '#kafka/protocol'
import type {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
  ShareGroupDescribeResponse,
} from '#kafka/protocol'
import { ALL_GROUP_OPERATIONS } from '../admin.ts'
import { topicsOf } from '../assignment/assignment.ts'
import type { GroupCoordinator, GroupStep } from '../kind.ts'
import { routed } from '../request.ts'
import { checkAdminCall, isRefusal, notFound, refusal } from './refusals.ts'
import type { ShareGroupRefusal } from './refusals.ts'
import { findShareGroup } from './stored.ts'
import type { ShareGroupMember, ShareGroup } from './stored.ts'
import { ASSIGNOR } from './target.ts'
import { GroupTask } from './task-driver.ts'

type Described = Draft<typeof ShareGroupDescribeResponse>['groups'][number]
type AskedOffsets = Decoded<typeof DescribeShareGroupOffsetsRequest>['groups'][number]
type Offsets = Draft<typeof DescribeShareGroupOffsetsResponse>['groups'][number]

const NO_START = { startOffset: -1, leaderEpoch: 0, lag: -1, errorCode: 0 }

export function stateOf(group: ShareGroup): string {
  return group.members.size === 0 ? 'Empty' : 'Stable'
}

export const shareGroupDescribe = routed(ShareGroupDescribeApi, async (groups, call) => {
  const refuse = (groupIds: string[], { errorCode, errorMessage }: ShareGroupRefusal) =>
    ShareGroupDescribeApi.refuse({ ...call, groupIds }, errorCode, errorMessage).groups
  const operations = call.includeAuthorizedOperations && {
    authorizedOperations: ALL_GROUP_OPERATIONS,
  }
  const refused: Described[] = []
  const valid = [...new Set(call.groupIds)].filter((groupId) => {
    const problem = checkAdminCall(groups.options.config, groupId)
    if (problem !== null) refused.push(...refuse([groupId], problem))
    return problem === null
  })
  const described = await groups.handleEach<readonly Described[]>(
    valid,
    (step, groupId) => {
      const group = findShareGroup(step.state, groupId)
      if (group === undefined) return refuse([groupId], notFound(step, groupId))
      return [{ ...describe(step, group), ...operations }]
    },
    (groupIds, errorCode) => refuse(groupIds, refusal(errorCode)).map((one) => [one]),
  )
  return { groups: [...described.flat(), ...refused] }
})

function describe(step: GroupStep, group: ShareGroup): Described {
  const { groupEpoch, assignmentEpoch } = group.epochs
  return {
    errorCode: 0,
    groupId: group.id,
    groupState: stateOf(group),
    groupEpoch,
    assignmentEpoch,
    assignorName: ASSIGNOR,
    members: Array.from(group.members.values(), (member) => describeMember(step, member)),
  }
}

function describeMember(step: GroupStep, { memberId, subscription, current }: ShareGroupMember) {
  const { topics: subscribedTopicNames, ...client } = subscription
  const topicPartitions = topicsOf(current.assigned).flatMap((one) => {
    const topic = step.topics.byId(one.topicId)
    return topic === undefined ? [] : [{ ...one, topicName: topic.name }]
  })
  const { memberEpoch } = current
  return { memberId, memberEpoch, ...client, subscribedTopicNames, assignment: { topicPartitions } }
}

export const describeShareGroupOffsets = routed(
  DescribeShareGroupOffsetsApi,
  async (groups, call) => {
    // Each group once: an answer may be a thousand times as large as the question.
    const distinct = new Map(call.groups.map((asked) => [asked.groupId, asked]))
    const described = Array.from(distinct.values(), (asked) => describeOffsets(groups, asked))
    return { groups: await Promise.all(described) }
  },
)

/** A group that does not exist has no offsets, which is no error. */
async function describeOffsets(groups: GroupCoordinator, asked: AskedOffsets): Promise<Offsets> {
  const { groupId } = asked
  // It changes nothing, so it need not wait for the group's other tasks.
  const task = new GroupTask(groups, groupId)
  const found =
    checkAdminCall(groups.options.config, groupId) ??
    (await task.decide((step) => topicsAskedFor(step, asked)))
  if (isRefusal(found)) return { groupId, topics: [], ...found }
  const topics = await task.callEach(found, async ({ topicName, topicId, ...topic }) => {
    const partitions = await task.callEach(topic.partitions, async (partitionIndex) => {
      const key = { groupId, topicId, partition: partitionIndex }
      const hasState = topic.initialized?.has(partitionIndex) === true
      return { partitionIndex, ...(hasState ? await progressOf(groups, topicName, key) : NO_START) }
    })
    return { topicName, topicId, partitions }
  })
  return { groupId, topics, errorCode: 0 }
}

function topicsAskedFor(step: GroupStep, { groupId, topics }: AskedOffsets) {
  const statePartitions = findShareGroup(step.state, groupId)?.statePartitions
  const asked =
    topics ??
    [...(statePartitions ?? [])]
      .filter(([topicId, { initialized }]) => initialized.size > 0 && step.topics.byId(topicId))
      .map(([, { name, initialized }]) => ({ topicName: name, partitions: [...initialized] }))
  return Array.from(
    Map.groupBy(asked, ({ topicName }) => topicName),
    ([topicName, own]) => {
      const topicId = step.topics.byName(topicName)?.id ?? ZERO_UUID
      const partitions = [...new Set(own.flatMap((one) => one.partitions))]
      return {
        topicName,
        topicId,
        partitions,
        initialized: statePartitions?.get(topicId)?.initialized,
      }
    },
  )
}

/** The lag counts the records that are not done. It is -1 if the partition's leader is silent. */
async function progressOf(
  { options }: GroupCoordinator,
  topic: string,
  key: { readonly groupId: string; readonly topicId: string; readonly partition: number },
) {
  const summary = await options.shareStates().summary(key)
  const { errorCode, errorMessage, startOffset, leaderEpoch, deliveryCompleteCount } = summary
  if (errorCode !== 0) return { ...NO_START, errorCode, errorMessage }
  const isCounted = startOffset >= 0 && deliveryCompleteCount >= 0
  const end = isCounted ? await options.endOffsetOf(topic, key.partition) : -1
  const lag = end < 0 ? -1 : Math.max(0, end - startOffset - deliveryCompleteCount)
  return { startOffset, leaderEpoch, lag, errorCode }
}
