/** Builds the response to a StreamsGroupHeartbeat. */
import { present } from '#foundation/base'
import type { Draft } from '#kafka/codec'
import type { StreamsGroupHeartbeatResponse } from '#kafka/protocol'
import { hurriedIntervalMs, usualIntervalMs } from '../epochs/heartbeat.ts'
import { JOINS } from '../epochs/members.ts'
import type { CallContext, GroupStep } from '../kind.ts'
import { endpointsOf } from './endpoints.ts'
import type { StreamsGroupMember, StreamsGroup } from './group.ts'
import type { CurrentTasks } from './records.ts'
import { isSameRoles, listsOf } from './roles.ts'
import type { Roles } from './roles.ts'
import type { Configured } from './stored-topology.ts'
import { StreamsGroups } from './stored.ts'
import { nextTargetInMs } from './target.ts'
import { MISSING_INTERNAL_TOPICS } from './topology.ts'
import type { Heartbeat } from './validation.ts'

type Response = Draft<typeof StreamsGroupHeartbeatResponse>
type Status = NonNullable<Response['status']>[number]

/** `missingTopics` is no part of the response: the caller shall have those topics created. */
export type HeartbeatAnswer = Response & { readonly missingTopics?: Configured['missingTopics'] }

// The codes of the statuses. `topology.ts` has 1 to 3.
const STALE_TOPOLOGY = 0
const MISSING_SOURCE_TOPICS = 1
const SHUTDOWN_APPLICATION = 4
const ASSIGNMENT_DELAYED = 5
const MISSING_CLIENT_TAGS = 6
/** An older client fails on that status (KAFKA-20744). */
const MISSING_CLIENT_TAGS_SINCE = 1

interface Asking {
  readonly call: Heartbeat
  readonly context: CallContext
  readonly owned: Roles | null
}

/** @param held the member's tasks before this request */
export function answerOf(
  step: GroupStep,
  { call, context, owned }: Asking,
  group: StreamsGroup,
  member: StreamsGroupMember,
  held: CurrentTasks,
): HeartbeatAnswer {
  const settings = step.config.settingsOf(group.groupId)
  const topology = present(group.topology, 'A group that answers has a topology')
  const configured = topology.configured(step.config.image())
  const { epoch, assigned } = member.current
  // After a lost answer a client names its tasks. Even if they are the right ones, it may be about to
  // take those of an earlier answer. Apache Kafka does not tell it again.
  const isNews =
    call.memberEpoch === JOINS || owned !== null || !isSameRoles(assigned, held.assigned)
  const endpoints = endpointsOf(step, group, configured)
  return {
    errorCode: 0,
    memberId: member.memberId,
    memberEpoch: epoch,
    heartbeatIntervalMs: heartbeatIntervalMs(step, group, member, configured),
    taskOffsetIntervalMs: settings.get('streams.task.offset.interval.ms'),
    acceptableRecoveryLag: settings.get('streams.acceptable.recovery.lag'),
    status: [
      staleStatus(member, topology.value.epoch),
      delayStatus(step, group),
      configured.status,
      shutdownStatus(group),
      context.apiVersion >= MISSING_CLIENT_TAGS_SINCE
        ? tagStatus(member, settings.get('streams.rack.aware.assignment.tags'))
        : null,
    ].filter((status) => status !== null),
    ...(isNews && listsOf(assigned)),
    endpointInformationEpoch: endpoints.epoch,
    partitionsByUserEndpoint:
      call.endpointInformationEpoch === endpoints.epoch ? null : endpoints.entries,
    ...(configured.missingTopics.length > 0 && { missingTopics: configured.missingTopics }),
  }
}

/** The answer to a member that leaves. */
export function farewellOf({ memberId, memberEpoch }: Heartbeat): HeartbeatAnswer {
  const unused = { heartbeatIntervalMs: 0, taskOffsetIntervalMs: 0, endpointInformationEpoch: 0 }
  return { errorCode: 0, memberId, memberEpoch, status: [], ...unused }
}

function staleStatus(
  { profile: { topologyEpoch } }: StreamsGroupMember,
  epoch: number,
): Status | null {
  if (topologyEpoch >= epoch) return null
  const statusDetail = `The member has topology epoch ${topologyEpoch}, and the group ${epoch}.`
  return { statusCode: STALE_TOPOLOGY, statusDetail }
}

function delayStatus(step: GroupStep, group: StreamsGroup): Status | null {
  if (nextTargetInMs(step, group) === null) return null
  const setting = group.delayEndMs === null ? 'assignment.interval' : 'initial.rebalance.delay'
  const statusDetail = `The next assignment waits for streams.${setting}.ms.`
  return { statusCode: ASSIGNMENT_DELAYED, statusDetail }
}

function shutdownStatus({ shutdownBy }: StreamsGroup): Status | null {
  if (shutdownBy === null) return null
  const statusDetail = `The member ${shutdownBy.slice(0, 255)} has failed, and has asked the whole application to shut down.`
  return { statusCode: SHUTDOWN_APPLICATION, statusDetail }
}

function tagStatus({ profile }: StreamsGroupMember, wanted: readonly string[]): Status | null {
  const missing = wanted.filter((name) => !profile.clientTags.some(({ key }) => key === name))
  if (missing.length === 0) return null
  const statusDetail = `The member lacks client tags that streams.rack.aware.assignment.tags names: ${missing.join(', ').slice(0, 1_000)}. Set client.tag.<name> for each.`
  return { statusCode: MISSING_CLIENT_TAGS, statusDetail }
}

/** As in a consumer group, a member that waits for something is asked to come back sooner. */
function heartbeatIntervalMs(
  step: GroupStep,
  group: StreamsGroup,
  member: StreamsGroupMember,
  { status }: Configured,
): number {
  const { groupId, members, epochs } = group
  // Kafka Streams waits for a source topic for two of these intervals, and then fails.
  if (status?.statusCode === MISSING_SOURCE_TOPICS) {
    return step.config.settingsOf(groupId).get('streams.heartbeat.interval.ms')
  }
  const { memberCount } = step.state.of(StreamsGroups)
  const usualMs = usualIntervalMs(step, 'streams', groupId, memberCount)
  const hurried = (wait: Parameters<typeof hurriedIntervalMs>[2]): number =>
    hurriedIntervalMs(usualMs, members.size, wait)
  if (status?.statusCode === MISSING_INTERNAL_TOPICS) {
    return hurried({ waitedMs: step.nowMs - group.raisedAtMs })
  }
  const dueInMs = nextTargetInMs(step, group)
  if (dueInMs !== null) return hurried({ dueInMs })
  if (group.isReconciled(member)) return usualMs
  return hurried({ waitedMs: step.nowMs - epochs.assignedAtMs })
}
