/**
 * ConsumerGroupHeartbeat: with this one request a member joins, renews its session, learns its
 * partitions, confirms that it has revoked partitions, and leaves (KIP-848).
 *
 * An accepted heartbeat passes the stages in {@link stay}. Each stage appends records only if it
 * has something to change, and the group is consistent after each stage. In a stable group no stage
 * appends anything.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`consumerGroupHeartbeat`).
 */
import { randomUuid } from '#foundation/base'
import type { Draft } from '#kafka/codec'
import { ConsumerGroupHeartbeatApi, errorCodes } from '#kafka/protocol'
import type { ConsumerGroupHeartbeatResponse } from '#kafka/protocol'
import {
  assignmentOf,
  isSame,
  isSubset,
  NO_PARTITIONS,
  topicsOf,
} from '../assignment/assignment.ts'
import { disconnectUnheard, watchConnection } from '../epochs/disconnects.ts'
import { hurriedIntervalMs, inSteps, UNWRITTEN, usualIntervalMs } from '../epochs/heartbeat.ts'
import {
  AWAY,
  checkJoin,
  checkRoom,
  identify,
  JOINS,
  LEAVES,
  predecessorOf,
  refusal,
} from '../epochs/members.ts'
import type { MemberRefusal } from '../epochs/members.ts'
import { awaitReconnect } from '../epochs/timeouts.ts'
import { findGroup } from '../kind.ts'
import type { GroupStep } from '../kind.ts'
import { routed } from '../request.ts'
import type { Asked } from '../request.ts'
import { ConsumerGroup } from './group.ts'
import type { ConsumerGroupMember } from './group.ts'
import {
  advance,
  addOrUpdateMember,
  isSameSubscription,
  removeMembers,
  roster,
  sortedNames,
  startSession,
} from './members.ts'
import { currentAssignmentRecord, NO_CURRENT_ASSIGNMENT, NO_PROFILE } from './records.ts'
import type { CurrentAssignment, Profile } from './records.ts'
import { searchIfDue } from './regex.ts'
import { consumerGroup, ConsumerGroups, writtenMember } from './stored.ts'
import { assignIfDue, nextTargetInMs, refreshHash } from './target.ts'
import { appendUpgrade, awaitsTopics, planUpgrade } from './upgrade.ts'
import { checkForm, checkRegex } from './validation.ts'
import type { Heartbeat } from './validation.ts'

export type HeartbeatAnswer = Draft<typeof ConsumerGroupHeartbeatResponse>
type Beat = Asked<Heartbeat, HeartbeatAnswer>

const api = ConsumerGroupHeartbeatApi
/**
 * librdkafka gives up on an answer after one heartbeat interval, and does not ask for everything
 * again (`rd_kafka_ConsumerGroupHeartbeatRequest`). So an unconfirmed assignment is repeated.
 */
const REPEAT_MS = 2_000

export const consumerGroupHeartbeat = routed(api, async (groups, request, context) => {
  const { config, entropy } = groups.options
  const refused = checkForm(request, context.apiVersion, config)
  if (refused !== null) return api.refuse(request, refused.errorCode, refused.errorMessage)
  const call =
    request.memberId === ''
      ? { ...request, memberId: randomUuid((size) => entropy.randomBytes(size)) }
      : request
  const outcome = await groups.handle<HeartbeatAnswer>(call.groupId, (step, id) =>
    onHeartbeat(step, { id, call, context }),
  )
  if (!outcome.ok) return api.refuse(call, outcome.errorCode)
  if (outcome.response.errorCode === 0) {
    const { groupId, memberId } = call
    watchConnection(groups, context.onDisconnect, call, (step, closed) =>
      awaitReconnect(step, roster, groupId, memberId, closed),
    )
  }
  return outcome.response
})

export function onHeartbeat(step: GroupStep, beat: Beat): void {
  const refused = decide(step, beat)
  if (refused === null) return
  // Most refusals end the consumer, so they must not come from a node that has been replaced.
  step.answerWhenCommitted(beat.id, api.refuse(beat.call, refused.errorCode, refused.errorMessage))
}

/** Returns null if it has seen to the answer. */
function decide(step: GroupStep, beat: Beat): MemberRefusal | null {
  const { call } = beat
  const group = consumerGroup(step, call.groupId)
  if (call.memberEpoch === JOINS) {
    if (group === undefined) return found(step, beat)
    disconnectUnheard(group, (other, closed) =>
      awaitReconnect(step, roster, call.groupId, other, closed),
    )
    return (
      checkJoin(step, 'consumer', group, call) ??
      stay(step, beat, group, predecessorOf(group, call))
    )
  }
  if (group === undefined) return refusal('GROUP_ID_NOT_FOUND', 'There is no such consumer group.')
  const member = identify(
    group,
    call,
    ({ current }) =>
      call.topicPartitions !== null &&
      isSubset(assignmentOf(call.topicPartitions), current.assigned),
  )
  if ('errorCode' in member) return member
  if (call.memberEpoch > 0) return stay(step, beat, group, member)
  if (call.memberEpoch === LEAVES) removeMembers(step, group, [member])
  else {
    // Its partitions wait for its successor, whose commits count from any epoch.
    const kept = { epoch: AWAY, revoking: NO_PARTITIONS, since: NO_CURRENT_ASSIGNMENT.since }
    step.append(
      currentAssignmentRecord(group.groupId, member.memberId, { ...member.current, ...kept }),
    )
  }
  const { memberId, memberEpoch } = call
  step.answerWhenCommitted(beat.id, { errorCode: 0, memberId, memberEpoch, heartbeatIntervalMs: 0 })
  return null
}

/** The first member of the new protocol joins. The id may have a group of another kind. */
function found(step: GroupStep, beat: Beat): MemberRefusal | null {
  const { groupId, instanceId, subscribedTopicRegex } = beat.call
  const blank = new ConsumerGroup(groupId)
  const refused = checkRegex(blank, subscribedTopicRegex ?? '')
  if (refused !== null) return refused
  const other = findGroup(step, groupId)
  if (other === null || other.admits('consumer')) {
    other?.makeWayFor('consumer')
    return stay(step, beat, blank, undefined)
  }
  if (other.classic === undefined) {
    return refusal('GROUP_ID_NOT_FOUND', `The id belongs to a ${other.type} group.`)
  }
  const upgrade = planUpgrade(step, other.protocolType, other.classic)
  if (typeof upgrade === 'string') {
    return refusal('GROUP_ID_NOT_FOUND', `Cannot upgrade the classic group: ${upgrade}.`)
  }
  const { members } = upgrade
  const replaces = members.some(
    ({ profile }) => instanceId !== null && profile.instanceId === instanceId,
  )
  const full = replaces ? null : checkRoom(step, 'consumer', members.length)
  if (full !== null) return full
  if (awaitsTopics(step, other.classic, upgrade)) {
    const reason = 'A classic member has partitions of a topic that this node does not know yet.'
    return refusal('COORDINATOR_LOAD_IN_PROGRESS', reason)
  }
  other.makeWayFor('consumer')
  appendUpgrade(step, groupId, upgrade)
  inSteps(step, [(next) => onHeartbeat(next, beat)], failing(beat))
  return null
}

/**
 * @param known the group, or a blank one that the member's first record will create
 * @param former the member before this request, or the static member that it replaces
 */
function stay(
  step: GroupStep,
  beat: Beat,
  known: ConsumerGroup,
  former: ConsumerGroupMember | undefined,
): MemberRefusal | null {
  const { call, context } = beat
  const { groupId, memberId, topicPartitions } = call
  const before = former?.profile ?? NO_PROFILE
  const profile = merged(before, beat)
  const refused = checkRegex(known, profile.regex)
  if (refused !== null) return refused
  const held = former?.current ?? NO_CURRENT_ASSIGNMENT
  const report = {
    owned: topicPartitions === null ? null : assignmentOf(topicPartitions),
    mayLag: call.memberEpoch !== JOINS,
    hasResubscribed: !isSameSubscription(before, profile),
  }
  const withMember =
    (stage: (next: GroupStep, group: ConsumerGroup, member: ConsumerGroupMember) => void) =>
    (next: GroupStep) =>
      stage(next, ...writtenMember(next, groupId, memberId))
  addOrUpdateMember(step, known, memberId, profile, former)
  inSteps(
    step,
    [
      withMember((next, group) => searchIfDue(next, group, profile.regex, context)),
      withMember(refreshHash),
      withMember((next, group) => {
        // A target without the member's topics would hold up the one with them.
        const isFirstSearch =
          !group.matches.has(profile.regex) && group.searches.get(profile.regex)?.isRunning
        if (isFirstSearch !== true) assignIfDue(next, group)
      }),
      withMember((next, group, member) => advance(next, group, member, report)),
      withMember((next, group, member) => answer(next, beat, group, member, held)),
    ],
    failing(beat),
  )
  return null
}

/** Null and -1 in the request mean that nothing has changed. */
function merged(before: Profile, { call, context }: Beat): Profile {
  const { subscribedTopicNames: names, rebalanceTimeoutMs } = call
  return {
    instanceId: call.instanceId ?? before.instanceId,
    rackId: call.rackId ?? before.rackId,
    clientId: context.clientId,
    // Kafka stores the address as Java prints it.
    clientHost: `/${context.session.clientHost}`,
    topicNames: names === null ? before.topicNames : sortedNames(names),
    regex: call.subscribedTopicRegex ?? before.regex,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : rebalanceTimeoutMs,
    assignor: call.serverAssignor ?? before.assignor,
    classic: null,
  }
}

/** @param held the member's current assignment before this request */
function answer(
  step: GroupStep,
  { id, call, context }: Beat,
  group: ConsumerGroup,
  member: ConsumerGroupMember,
  held: CurrentAssignment,
): void {
  startSession(step, group.groupId, member)
  member.connection = context.onDisconnect
  const { epoch, assigned } = member.current
  // After an error a client sends all fields, and needs to be told everything again.
  const isFull =
    call.rebalanceTimeoutMs !== -1 &&
    call.topicPartitions !== null &&
    (call.subscribedTopicNames !== null || call.subscribedTopicRegex !== null)
  const hasChanged = !isSame(assigned, held.assigned)
  const isConfirmed =
    call.topicPartitions !== null && isSame(assignmentOf(call.topicPartitions), assigned)
  const isOverdue = !isConfirmed && step.nowMs - (member.toldAtMs ?? Infinity) >= REPEAT_MS
  if (isConfirmed) member.toldAtMs = null
  else if (hasChanged || isOverdue) member.toldAtMs = step.nowMs
  const isNews = isFull || hasChanged || isOverdue || call.memberEpoch !== held.epoch
  step.answerWhenCommitted(id, {
    errorCode: 0,
    memberId: member.memberId,
    memberEpoch: epoch,
    heartbeatIntervalMs: heartbeatIntervalMs(step, group, member),
    assignment: isNews ? { topicPartitions: topicsOf(assigned) } : null,
  })
}

function failing({ id, call }: Beat) {
  return (step: GroupStep, errorCode: number): void => {
    const isVague = errorCode === errorCodes.UNKNOWN_SERVER_ERROR
    step.answer(id, isVague ? api.refuse(call, errorCode, UNWRITTEN) : api.refuse(call, errorCode))
  }
}

/**
 * When a member shall send its next heartbeat.
 *
 * A partition moves in two waits: its owner must hear that it is to give it up, and then the new
 * owner must hear that it is free. The second is short, because a waiting member is hurried. The
 * first depends on an interval that was named before there was any news, so small groups beat
 * faster all the time, unless somebody has chosen an interval.
 *
 * Holding the answer back until there is news would need no heartbeats at all. But a
 * connection serves one request at a time, so the member's commits would wait behind it.
 */
function heartbeatIntervalMs(
  step: GroupStep,
  group: ConsumerGroup,
  member: ConsumerGroupMember,
): number {
  const usualMs = usualIntervalMs(
    step,
    'consumer',
    group.groupId,
    step.state.of(ConsumerGroups).memberCount,
  )
  const hurried = (wait: Parameters<typeof hurriedIntervalMs>[2]): number =>
    hurriedIntervalMs(usualMs, group.members.size, wait)
  const dueInMs = nextTargetInMs(step, group)
  if (dueInMs !== null) return hurried({ dueInMs })
  const search = group.searches.get(member.profile.regex)
  if (search?.isRunning === true) return hurried({ waitedMs: step.nowMs - search.beganAtMs })
  if (group.isReconciled(member)) return usualMs
  return hurried({ waitedMs: step.nowMs - group.epochs.assignedAtMs })
}
