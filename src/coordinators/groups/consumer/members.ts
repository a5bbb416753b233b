/**
 * Members come, change and go, whichever protocol they speak. Rules:
 * org.apache.kafka.coordinator.group.GroupMetadataManager (`replaceMember`, `maybeReconcile`,
 * `consumerGroupFenceMembers`).
 */
import { assert } from '../../../base/index.ts'
import { errorCodes } from '../../../protocol/index.ts'
import { difference } from '../assignment/assignment.ts'
import { RECONNECT_MS } from '../epochs/disconnects.ts'
import type { Connection } from '../epochs/disconnects.ts'
import { count } from '../epochs/target.ts'
import type { GroupStep } from '../kind.ts'
import { downgradeIfAllClassic } from './downgrade.ts'
import type { ConsumerGroup, Member } from './group.ts'
import { nextCurrentAssignment } from './reconcile.ts'
import type { Report } from './reconcile.ts'
import {
  currentAssignmentRecord,
  memberTombstones,
  NO_PROFILE,
  profileRecord,
  recordTypes,
  targetRecord,
  tombstone,
  UNREVOKED,
} from './records.ts'
import type { Profile } from './records.ts'
import { consumerGroup } from './stored.ts'
import { chosenAssignor, raiseGroupEpoch } from './target.ts'
import { cancelTimers, TIMEOUTS, timerKey } from './group.ts'

/** Pause before a removal that could not be written is tried again. */
const RETRY_MS = 1_000

/** Returns the member that sent a request, or UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID. */
export function senderOf(
  group: ConsumerGroup,
  memberId: string,
  instanceId: string | null,
): Member | number {
  const member =
    instanceId === null ? group.members.get(memberId) : group.staticMembers.get(instanceId)
  if (member === undefined) return errorCodes.UNKNOWN_MEMBER_ID
  return member.memberId === memberId ? member : errorCodes.FENCED_INSTANCE_ID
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
  former: Member | undefined,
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
      if (errorCode === 0) cancelTimers(next, groupId, former.memberId)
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
  member: Member,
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
  { memberId, profile }: Pick<Member, 'memberId' | 'profile'>,
): void {
  const timeoutMs =
    profile.classic?.sessionTimeoutMs ??
    step.config.settingsOf(groupId).get('consumer.session.timeout.ms')
  removeAfter(step, groupId, memberId, 'session', timeoutMs, () => true)
}

/**
 * A member whose connection has closed has its rebalance timeout to come back. With the usual one
 * of minutes, its session ends first. A static member is expected to come back after a restart.
 */
export function awaitReconnect(
  step: GroupStep,
  groupId: string,
  memberId: string,
  closed: Connection,
): void {
  const isLate = ({ connection, profile }: Member): boolean =>
    connection === closed && profile.instanceId === null && profile.classic === null
  const member = consumerGroup(step, groupId)?.members.get(memberId)
  if (member === undefined || !isLate(member)) return
  const timeoutMs = Math.max(RECONNECT_MS, member.profile.rebalanceTimeoutMs)
  removeAfter(step, groupId, memberId, 'connection', timeoutMs, isLate)
}

/** A member that must give up partitions has its rebalance timeout for that. */
export function awaitRevocation(step: GroupStep, groupId: string, member: Member): void {
  const { memberId, profile, current } = member
  if (current.state !== UNREVOKED || profile.classic !== null) return
  const isLate = ({ current: now }: Member) =>
    now.state === UNREVOKED && now.epoch === current.epoch
  removeAfter(step, groupId, memberId, 'revocation', profile.rebalanceTimeoutMs, isLate)
}

/** A classic member has its rebalance timeout for each request of a rebalance. */
export function awaitRequest(
  step: GroupStep,
  groupId: string,
  member: Member,
  request: 'join' | 'sync',
): void {
  // Heartbeats that are told to join again must not put the time off.
  if (request === 'join' && member.awaited === 'join') return
  member.awaited = request
  const isLate = ({ awaited, profile }: Member) => awaited !== null && profile.classic !== null
  removeAfter(step, groupId, member.memberId, 'reply', member.profile.rebalanceTimeoutMs, isLate)
}

/** The timer is never cancelled while the member exists: `isLate` decides when it fires. */
function removeAfter(
  step: GroupStep,
  groupId: string,
  memberId: string,
  timer: keyof typeof TIMEOUTS,
  delayMs: number,
  isLate: (member: Member) => boolean,
): void {
  step.schedule(timerKey(timer, groupId, memberId), delayMs, (next) => {
    const group = consumerGroup(next, groupId)
    const member = group?.members.get(memberId)
    if (group === undefined || member === undefined || !isLate(member)) return
    const message = `Member '${memberId}' ${TIMEOUTS[timer]}`
    const fields = { group: groupId, epoch: member.current.epoch, member: memberId }
    next.note('info', 'group.member.failed', message, fields)
    removeMembers(next, group, [member])
    next.afterAppend((last, errorCode) => {
      if (errorCode !== 0) removeAfter(last, groupId, memberId, timer, RETRY_MS, isLate)
    })
  })
}

/** Frees the members' partitions. The next heartbeat of any other member computes a new target. */
export function removeMembers(
  step: GroupStep,
  group: ConsumerGroup,
  members: readonly Member[],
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
    for (const { memberId } of members) cancelTimers(next, groupId, memberId)
    downgradeIfAllClassic(next, group)
  })
}
