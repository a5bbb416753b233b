/**
 * Serves the members of a consumer group that use the classic protocol. No member is the leader,
 * and no request waits: JoinGroup answers at once with the member's epoch as its generation,
 * SyncGroup returns the coordinator's assignment, and Heartbeat asks the member to join again
 * whenever its epoch or assignment must change.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`classicGroup…ToConsumerGroup`).
 */
import { errorCodes, JoinGroupApi, SyncGroupApi } from '#kafka/protocol'
import { filtered, union } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import { excessOf, inSteps } from '../epochs/heartbeat.ts'
import { AWAY, senderOf } from '../epochs/members.ts'
import type { ClassicHost, GroupStep } from '../kind.ts'
import { forgetRefusedMember, noteRefusedMember } from '../refused-members.ts'
import {
  assignmentBytes,
  byTopicId,
  PROTOCOL_TYPE,
  subscriptionOf,
  unknownTopics,
} from './consumer-protocol.ts'
import type { Named } from './consumer-protocol.ts'
import { downgradeIfAllClassic } from './downgrade.ts'
import type { ConsumerGroup, ConsumerGroupMember } from './group.ts'
import {
  advance,
  awaitRequest,
  addOrUpdateMember,
  isSameSubscription,
  removeMembers,
  sortedNames,
  startSession,
} from './members.ts'
import { migrationPolicy } from './policy.ts'
import { canTakeMore } from './reconcile.ts'
import { NO_PROFILE, UNRELEASED, UNREVOKED } from './records.ts'
import type { Profile } from './records.ts'
import { writtenMember } from './stored.ts'
import { assignIfDue, refreshHash } from './target.ts'

type Joining = Parameters<ClassicHost['join']>[0]
type Beating = Parameters<ClassicHost['heartbeat']>[0]

export function classicHost(step: GroupStep, group: ConsumerGroup): ClassicHost {
  return {
    join: (joining) => join(step, group, joining),
    sync(call) {
      const member = callerOf(group, call)
      if (typeof member === 'number') return SyncGroupApi.refuse(call, member)
      const [protocol] = member.profile.classic?.protocols ?? []
      const isSameType = (call.protocolType ?? PROTOCOL_TYPE) === PROTOCOL_TYPE
      if (
        !isSameType ||
        protocol === undefined ||
        (call.protocolName ?? protocol.name) !== protocol.name
      ) {
        return SyncGroupApi.refuse(call, errorCodes.INCONSISTENT_GROUP_PROTOCOL)
      }
      const { epoch, state, assigned } = member.current
      // A member that must give up partitions learns here which ones.
      if (epoch < group.epochs.assignmentEpoch && state !== UNREVOKED) {
        awaitRequest(step, group.groupId, member, 'join')
        return SyncGroupApi.refuse(call, errorCodes.REBALANCE_IN_PROGRESS)
      }
      if (member.awaited === 'sync') member.awaited = null
      startSession(step, group.groupId, member)
      const assignment = assignmentBytes(assigned, protocol.metadata, step.topics)
      return { errorCode: 0, protocolType: PROTOCOL_TYPE, protocolName: protocol.name, assignment }
    },
    heartbeat: (call) => heartbeat(step, group, call),
    leave(leaving) {
      const found = leaving.map(({ memberId, groupInstanceId: instanceId }) => {
        // Admin tools remove a static member by its instance id, without a member id.
        const known =
          memberId === '' && instanceId !== null ? group.staticMembers.get(instanceId) : undefined
        return known ?? senderOf(group, memberId, instanceId)
      })
      removeMembers(step, group, [...new Set(found.filter((one) => typeof one !== 'number'))])
      return found.map((one) => (typeof one === 'number' ? one : 0))
    },
  }
}

function join(step: GroupStep, group: ConsumerGroup, joining: Joining): void {
  const { id, call, context, newMemberId, needsMemberId } = joining
  const { groupId, groupInstanceId: instanceId, sessionTimeoutMs, protocols } = call
  const refuse = (next: GroupStep, errorCode: number): void =>
    next.answer(id, JoinGroupApi.refuse(call, errorCode))
  const subscription = subscriptionOf(protocols)
  if (call.protocolType !== PROTOCOL_TYPE || !sharesProtocol(group, protocols)) {
    const { protocolCounts, classicCount: count } = group
    noteRefusedMember(step, group, joining, { protocolType: PROTOCOL_TYPE, protocolCounts, count })
    return refuse(step, errorCodes.INCONSISTENT_GROUP_PROTOCOL)
  }
  if (call.memberId === '') forgetRefusedMember(group, context, group.classicCount === 0)
  const former = formerOf(step, group, call)
  if (typeof former === 'number') return refuse(step, former)
  if (subscription === null) return refuse(step, errorCodes.INCONSISTENT_GROUP_PROTOCOL)
  if (excessOf(subscription.topics) !== null) return refuse(step, errorCodes.INVALID_REQUEST)
  const memberId = call.memberId || newMemberId
  if (needsMemberId) {
    return step.answer(id, {
      ...JoinGroupApi.refuse(call, errorCodes.MEMBER_ID_REQUIRED),
      memberId,
    })
  }

  const before = former?.profile ?? NO_PROFILE
  const profile: Profile = {
    ...before,
    instanceId: instanceId ?? before.instanceId,
    rackId: subscription.rackId || before.rackId,
    clientId: context.clientId,
    clientHost: `/${context.session.clientHost}`,
    topicNames: sortedNames(subscription.topics),
    regex: '',
    rebalanceTimeoutMs: call.rebalanceTimeoutMs,
    classic: { sessionTimeoutMs, protocols },
  }
  const owned = ownedBy(step, former, subscription.ownedPartitions)
  const report = { owned, mayLag: false, hasResubscribed: !isSameSubscription(before, profile) }
  const answer = (last: GroupStep): void => {
    const [, member] = writtenMember(last, groupId, memberId)
    startSession(last, groupId, member)
    awaitRequest(last, groupId, member, 'sync')
    last.answerWhenCommitted(id, {
      errorCode: 0,
      generationId: member.current.epoch,
      protocolType: PROTOCOL_TYPE,
      protocolName: protocols[0]?.name ?? null,
      leader: '',
      memberId,
      members: [],
    })
    // It may have replaced the last member of the new protocol. That need not hold up the answer.
    if (former !== undefined && before.classic === null) {
      last.afterAppend((next) => downgradeIfAllClassic(next, group))
    }
  }
  inSteps(
    step,
    [
      (next) => addOrUpdateMember(next, group, memberId, profile, former),
      (next) => refreshHash(next, group),
      (next) => assignIfDue(next, group),
      (next) => advance(next, ...writtenMember(next, groupId, memberId), report),
      answer,
    ],
    refuse,
  )
}

/**
 * A new coordinator may not know a topic yet that an earlier one has assigned. It cannot match the
 * name to the id, so a member that names an unknown topic still has all its partitions of such topics.
 */
function ownedBy(
  { topics }: GroupStep,
  member: ConsumerGroupMember | undefined,
  named: Named,
): Assignment {
  const owned = byTopicId(named, topics)
  if (member === undefined || unknownTopics(named, topics).length === 0) return owned
  const held = union(member.current.assigned, member.current.revoking)
  return union(
    owned,
    filtered(held, (topicId) => topics.byId(topicId) === undefined),
  )
}

function sharesProtocol(group: ConsumerGroup, protocols: Joining['call']['protocols']): boolean {
  return protocols.some(({ name }) => (group.protocolCounts.get(name) ?? 0) === group.classicCount)
}

/** Returns the member that joins again or is replaced, undefined for a new one, or an error code. */
function formerOf(
  step: GroupStep,
  group: ConsumerGroup,
  call: Joining['call'],
): ConsumerGroupMember | undefined | number {
  const { memberId, groupInstanceId: instanceId } = call
  if (!migrationPolicy(step).mayMix) return errorCodes.INCONSISTENT_GROUP_PROTOCOL
  // Its epoch is no generation. Without its id it comes back as its own successor.
  if (group.members.get(memberId)?.current.epoch === AWAY) return errorCodes.UNKNOWN_MEMBER_ID
  if (instanceId !== null && memberId !== '') return senderOf(group, memberId, instanceId)
  const former =
    instanceId === null ? group.members.get(memberId) : group.staticMembers.get(instanceId)
  const isFull = group.members.size >= step.config.settings().get('group.consumer.max.size')
  return former === undefined && isFull ? errorCodes.GROUP_MAX_SIZE_REACHED : former
}

function heartbeat(step: GroupStep, group: ConsumerGroup, call: Beating): number {
  const member = callerOf(group, call)
  if (typeof member === 'number') return member
  startSession(step, group.groupId, member)
  // The group may have no other kind of member to do this. The next heartbeat sees the result.
  inSteps(step, [(next) => refreshHash(next, group), (next) => assignIfDue(next, group)], () => {})
  // A newer group epoch alone is no news (KAFKA-20272).
  const { epoch, state } = member.current
  const hasNews =
    epoch < group.epochs.assignmentEpoch ||
    state === UNREVOKED ||
    (state === UNRELEASED && canTakeMore(group, member))
  if (!hasNews) return 0
  awaitRequest(step, group.groupId, member, 'join')
  return errorCodes.REBALANCE_IN_PROGRESS
}

function callerOf(group: ConsumerGroup, call: Beating): ConsumerGroupMember | number {
  const member = senderOf(group, call.memberId, call.groupInstanceId)
  if (typeof member === 'number') return member
  if (member.profile.classic === null) return errorCodes.UNKNOWN_MEMBER_ID
  return call.generationId === member.current.epoch ? member : errorCodes.ILLEGAL_GENERATION
}
