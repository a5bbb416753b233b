/**
 * Adds, updates and removes the members of a consumer group, whichever protocol they use.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`replaceMember`,
 * `maybeReconcile`, `consumerGroupFenceMembers`).
 */
import { assert } from '#foundation/base'
import { recordTypes } from '#kafka/coordinator-records/consumer-groups'
import { difference } from '../assignment/assignment.ts'
import { count } from '../epochs/target.ts'
import { cancelTimers, removeAfter } from '../epochs/timeouts.ts'
import type { Roster } from '../epochs/timeouts.ts'
import type { GroupStep } from '../kind.ts'
import { downgradeIfAllClassic } from './downgrade.ts'
import type { ConsumerGroup, ConsumerGroupMember } from './group.ts'
import { nextCurrentAssignment } from './reconcile.ts'
import type { Report } from './reconcile.ts'
import {
  currentAssignmentRecord,
  memberTombstones,
  NO_PROFILE,
  profileRecord,
  targetRecord,
  tombstone,
  UNREVOKED,
} from './records.ts'
import type { Profile } from './records.ts'
import { consumerGroup, writtenMember } from './stored.ts'
import { chosenAssignor, raiseGroupEpoch } from './target.ts'

export const roster: Roster<ConsumerGroupMember> = {
  type: 'consumer',
  find: (step, groupId, memberId) => consumerGroup(step, groupId)?.members.get(memberId),
  remove: (step, groupId, { memberId }) => {
    const [group, member] = writtenMember(step, groupId, memberId)
    removeMembers(step, group, [member])
  },
}

/** Sorted as in Kafka's record, and each once. */
export function sortedNames(names: readonly string[]): string[] {
  return [...new Set(names)].sort()
}

export function isSameSubscription(left: Profile, right: Profile): boolean {
  const [names, others] = [left.topicNames, right.topicNames]
  if (left.regex !== right.regex || names.length !== others.length) return false
  return names === others || names.every((name, index) => name === others[index])
}

/**
 * Writes a member's profile if it is new or has changed, and raises the group epoch if that matters
 * to the target.
 *
 * @param former the member as it was. A static one may have had another id: then this one inherits
 *   its target and its partitions.
 */
export function addOrUpdateMember(
  step: GroupStep,
  group: ConsumerGroup,
  memberId: string,
  profile: Profile,
  former: ConsumerGroupMember | undefined,
): void {
  const { groupId } = group
  const before = former?.profile ?? NO_PROFILE
  const hasResubscribed = !isSameSubscription(before, profile)
  const isHeir = former !== undefined && former.memberId !== memberId
  if (former !== undefined && !isHeir && !hasResubscribed && isOtherwiseSame(before, profile))
    return
  if (isHeir) {
    assert(!group.members.has(memberId), `'${memberId}' cannot stand for two members`)
    for (const record of memberTombstones(groupId, former.memberId)) step.append(record)
  }
  step.append(profileRecord(groupId, memberId, profile))
  if (isHeir) {
    step.append(targetRecord(groupId, memberId, former.target))
    step.append(
      currentAssignmentRecord(groupId, memberId, { ...former.current, epoch: 0, previousEpoch: 0 }),
    )
    step.afterAppend((next, errorCode) => {
      if (errorCode === 0) cancelTimers(next, roster.type, groupId, former.memberId)
    })
  }
  if (before.regex !== profile.regex && group.regexCounts.get(before.regex) === 1) {
    step.append(tombstone(recordTypes.regex, groupId, before.regex))
  }
  if (hasResubscribed || changesAssignor(step, group, before, profile)) raiseGroupEpoch(step, group)
  // Even if the rest of the request fails, the member must not stay forever.
  startSession(step, groupId, { memberId, profile })
}

function isOtherwiseSame(left: Profile, right: Profile): boolean {
  const { classic } = left
  const other = right.classic
  const isSameClassic =
    classic === null || other === null
      ? classic === other
      : classic.sessionTimeoutMs === other.sessionTimeoutMs &&
        classic.protocols.length === other.protocols.length &&
        classic.protocols.every(({ name, metadata }, index) => {
          const protocol = other.protocols[index]
          return name === protocol?.name && metadata.equals(protocol.metadata)
        })
  return (
    isSameClassic &&
    left.instanceId === right.instanceId &&
    left.rackId === right.rackId &&
    left.clientId === right.clientId &&
    left.clientHost === right.clientHost &&
    left.rebalanceTimeoutMs === right.rebalanceTimeoutMs &&
    left.assignor === right.assignor
  )
}

function changesAssignor(
  step: GroupStep,
  group: ConsumerGroup,
  from: Profile,
  to: Profile,
): boolean {
  if (from.assignor === to.assignor) return false
  const votes = new Map(group.assignorCounts)
  if (from.assignor !== null) count(votes, from.assignor, -1)
  if (to.assignor !== null) count(votes, to.assignor, 1)
  return chosenAssignor(step, votes) !== chosenAssignor(step, group.assignorCounts)
}

/** Takes the member as far towards its target as it can go now. */
export function advance(
  step: GroupStep,
  group: ConsumerGroup,
  member: ConsumerGroupMember,
  report: Report,
): void {
  const current = nextCurrentAssignment(group, member, report, step.topics)
  if (current === null) return
  for (const [topicId, partitions] of difference(current.assigned, member.current.assigned)) {
    const owners = group.owners.get(topicId)
    const areFree = partitions.every((index) => (owners?.get(index) ?? member) === member)
    assert(areFree, `'${member.memberId}' must not get a partition that another member has`)
  }
  step.append(currentAssignmentRecord(group.groupId, member.memberId, current))
  awaitRevocation(step, group.groupId, { ...member, current })
}

/** Starts or restarts the member's session. */
export function startSession(
  step: GroupStep,
  groupId: string,
  { memberId, profile }: Pick<ConsumerGroupMember, 'memberId' | 'profile'>,
): void {
  const timeoutMs =
    profile.classic?.sessionTimeoutMs ??
    step.config.settingsOf(groupId).get('consumer.session.timeout.ms')
  removeAfter(step, roster, groupId, memberId, 'session', timeoutMs)
}

/** A member that must give up partitions has its rebalance timeout for that. */
export function awaitRevocation(
  step: GroupStep,
  groupId: string,
  member: ConsumerGroupMember,
): void {
  const { memberId, profile, current } = member
  if (current.state !== UNREVOKED || profile.classic !== null) return
  const isLate = ({ current: now }: ConsumerGroupMember) =>
    now.state === UNREVOKED && now.epoch === current.epoch
  removeAfter(step, roster, groupId, memberId, 'revocation', profile.rebalanceTimeoutMs, isLate)
}

/** A classic member has its rebalance timeout for each request of a rebalance. */
export function awaitRequest(
  step: GroupStep,
  groupId: string,
  member: ConsumerGroupMember,
  request: 'join' | 'sync',
): void {
  // Heartbeats that are told to join again must not put the time off.
  if (request === 'join' && member.awaited === 'join') return
  member.awaited = request
  const isLate = ({ awaited, profile }: ConsumerGroupMember) =>
    awaited !== null && profile.classic !== null
  removeAfter(
    step,
    roster,
    groupId,
    member.memberId,
    'reply',
    member.profile.rebalanceTimeoutMs,
    isLate,
  )
}

/** Frees the members' partitions. The next heartbeat of any other member computes a new target. */
export function removeMembers(
  step: GroupStep,
  group: ConsumerGroup,
  members: readonly ConsumerGroupMember[],
): void {
  if (members.length === 0) return
  const { groupId } = group
  const regexes = new Map<string, number>()
  for (const { memberId, profile } of members) {
    for (const record of memberTombstones(groupId, memberId)) step.append(record)
    count(regexes, profile.regex, 1)
  }
  for (const [regex, memberCount] of regexes) {
    const isLast = group.regexCounts.get(regex) === memberCount
    if (isLast) step.append(tombstone(recordTypes.regex, groupId, regex))
  }
  raiseGroupEpoch(step, group)
  step.afterAppend((next, errorCode) => {
    if (errorCode !== 0) return
    for (const { memberId } of members) cancelTimers(next, roster.type, groupId, memberId)
    downgradeIfAllClassic(next, group)
  })
}
