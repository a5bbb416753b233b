/**
 * ConsumerGroupDescribe. Rules: org.apache.kafka.coordinator.group.modern.consumer.ConsumerGroup
 * (`asDescribedGroup`).
 */
import type { Draft } from '#kafka/codec'
import { ConsumerGroupDescribeApi, errorCodes } from '#kafka/protocol'
import type { ConsumerGroupDescribeResponse } from '#kafka/protocol'
import { ALL_GROUP_OPERATIONS } from '../admin.ts'
import { union } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import { findGroup } from '../kind.ts'
import type { GroupStep } from '../kind.ts'
import { describeRefusedMember } from '../refused-members.ts'
import { routed } from '../request.ts'
import { consumerGroup } from './stored.ts'
import { chosenAssignor } from './target.ts'
import { whyNotServed } from './validation.ts'

type Described = Draft<typeof ConsumerGroupDescribeResponse>['groups'][number]

const CLASSIC_MEMBER = 0
const CONSUMER_MEMBER = 1

export const consumerGroupDescribe = routed(ConsumerGroupDescribeApi, async (groups, call) => {
  const closed = whyNotServed(groups.options.config)
  if (closed !== null) {
    return {
      groups: call.groupIds.map((id) => refused(id, errorCodes.UNSUPPORTED_VERSION, closed)),
    }
  }
  const described = await groups.handleEach(
    call.groupIds,
    describeConsumerGroup,
    (groupIds, errorCode) => groupIds.map((groupId) => refused(groupId, errorCode, null)),
  )
  if (!call.includeAuthorizedOperations) return { groups: described }
  const authorizedOperations = ALL_GROUP_OPERATIONS
  return {
    groups: described.map((one) => (one.errorCode === 0 ? { ...one, authorizedOperations } : one)),
  }
})

export function describeConsumerGroup(step: GroupStep, groupId: string): Described {
  if (groupId === '') return refused(groupId, errorCodes.INVALID_GROUP_ID, null)
  const group = consumerGroup(step, groupId)
  if (group === undefined) {
    const why = findGroup(step, groupId) === null ? 'not found' : 'is not a consumer group'
    return refused(groupId, errorCodes.GROUP_ID_NOT_FOUND, `Group ${groupId.slice(0, 255)} ${why}.`)
  }
  const named = (assignment: Assignment) => ({
    topicPartitions: [...assignment].flatMap(([topicId, partitions]) => {
      const topicName = step.topics.byId(topicId)?.name
      return topicName === undefined ? [] : [{ topicId, topicName, partitions }]
    }),
  })
  return {
    errorCode: 0,
    ...(group.classicCount > 0 && describeRefusedMember(step, group)),
    groupId,
    groupState: group.state,
    groupEpoch: group.epochs.groupEpoch,
    assignmentEpoch: group.epochs.assignmentEpoch,
    assignorName: chosenAssignor(step, group.assignorCounts),
    members: Array.from(group.members.values(), ({ memberId, profile, current, target }) => ({
      memberId,
      instanceId: profile.instanceId,
      rackId: profile.rackId,
      memberEpoch: current.epoch,
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      subscribedTopicNames: profile.topicNames,
      subscribedTopicRegex: profile.regex,
      assignment: named(union(current.assigned, current.revoking)),
      targetAssignment: named(target),
      memberType: profile.classic === null ? CONSUMER_MEMBER : CLASSIC_MEMBER,
    })),
  }
}

function refused(groupId: string, errorCode: number, errorMessage: string | null): Described {
  const call = { groupIds: [groupId], includeAuthorizedOperations: false }
  return ConsumerGroupDescribeApi.refuse(call, errorCode, errorMessage).groups[0] as Described
}
