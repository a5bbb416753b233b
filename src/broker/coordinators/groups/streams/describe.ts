/**
 * StreamsGroupDescribe. Rules: org.apache.kafka.coordinator.group.streams.StreamsGroup
 * (`asDescribedGroup`).
 */
import type { Draft } from '#kafka/codec'
import { errorCodes, StreamsGroupDescribeApi } from '#kafka/protocol'
import type { StreamsGroupDescribeResponse } from '#kafka/protocol'
import { ALL_GROUP_OPERATIONS } from '../admin.ts'
import { findGroup } from '../kind.ts'
import type { GroupStep } from '../kind.ts'
import { routed } from '../request.ts'
import { listsOf, NO_TASKS } from './roles.ts'
import { sortedBy } from './stored-topology.ts'
import type { StoredTopology } from './stored-topology.ts'
import { streamsGroup } from './stored.ts'

type Described = Draft<typeof StreamsGroupDescribeResponse>['groups'][number]

/** Only a plug-in of Apache Kafka stores descriptions of topologies (KIP-1331). */
const DESCRIPTION_NOT_STORED = 1

export const streamsGroupDescribe = routed(StreamsGroupDescribeApi, async (groups, call) => {
  const described = await groups.handleEach(
    call.groupIds,
    describeStreamsGroup,
    (groupIds, errorCode) => groupIds.map((groupId) => refused(groupId, errorCode, null)),
  )
  const asked = {
    ...(call.includeAuthorizedOperations && { authorizedOperations: ALL_GROUP_OPERATIONS }),
    ...(call.includeTopologyDescription && { topologyDescriptionStatus: DESCRIPTION_NOT_STORED }),
  }
  return { groups: described.map((one) => (one.errorCode === 0 ? { ...one, ...asked } : one)) }
})

export function describeStreamsGroup(step: GroupStep, groupId: string): Described {
  if (groupId === '') return refused(groupId, errorCodes.INVALID_GROUP_ID, null)
  const group = streamsGroup(step, groupId)
  if (group === undefined) {
    const why = findGroup(step, groupId) === null ? 'not found' : 'is not a streams group'
    return refused(groupId, errorCodes.GROUP_ID_NOT_FOUND, `Group ${groupId.slice(0, 255)} ${why}.`)
  }
  return {
    errorCode: 0,
    groupId,
    groupState: group.state,
    groupEpoch: group.epochs.groupEpoch,
    assignmentEpoch: group.epochs.assignmentEpoch,
    topology: group.topology && describeTopology(step, group.topology),
    members: Array.from(group.members.values(), (member) => ({
      ...member.profile,
      memberId: member.memberId,
      memberEpoch: member.current.epoch,
      taskOffsets: member.taskOffsets,
      taskEndOffsets: member.taskEndOffsets,
      assignment: listsOf(member.current.assigned),
      targetAssignment: listsOf(member.target ?? NO_TASKS),
      isClassic: false,
    })),
    assignorName: 'sticky',
  }
}

/** A topology that is ready shows the partition counts that were decided for its internal topics. */
function describeTopology(step: GroupStep, topology: StoredTopology) {
  const { status, subtopologies } = topology.configured(step.config.image())
  const { epoch, subtopologies: stored } = topology.value
  return {
    epoch,
    subtopologies: sortedBy(stored, 'subtopologyId').map(({ subtopologyId, ...asStored }) => {
      const one = (status === null ? subtopologies?.get(subtopologyId) : undefined) ?? asStored
      return {
        subtopologyId,
        sourceTopics: [...one.sourceTopics].sort(),
        repartitionSinkTopics: [...one.repartitionSinkTopics].sort(),
        stateChangelogTopics: sortedBy(one.stateChangelogTopics, 'name'),
        repartitionSourceTopics: sortedBy(one.repartitionSourceTopics, 'name'),
      }
    }),
  }
}

function refused(groupId: string, errorCode: number, errorMessage: string | null): Described {
  const flags = { includeAuthorizedOperations: false, includeTopologyDescription: false }
  const call = { groupIds: [groupId], ...flags }
  return StreamsGroupDescribeApi.refuse(call, errorCode, errorMessage).groups[0] as Described
}
