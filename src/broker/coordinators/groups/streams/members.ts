/**
 * Adds, updates and removes the members of a streams group.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`replaceStreamsMember`,
 * `streamsGroupFenceMember`, `streamsGroupStaticMemberGroupLeave`).
 */
import { assert, present } from '#foundation/base'
import { AWAY } from '../epochs/members.ts'
import { cancelTimers, removeAfter } from '../epochs/timeouts.ts'
import type { Roster } from '../epochs/timeouts.ts'
import type { GroupStep } from '../kind.ts'
import type { StreamsGroupMember, StreamsGroup } from './group.ts'
import {
  currentTasksRecord,
  memberTombstones,
  NO_CURRENT_TASKS,
  profileRecord,
  targetEpochRecord,
  targetRecord,
} from './records.ts'
import type { Profile } from './records.ts'
import { hasTasks, NO_TASKS } from './roles.ts'
import { streamsGroup } from './stored.ts'
import { raiseGroupEpoch } from './target.ts'

export const roster: Roster<StreamsGroupMember> = {
  type: 'streams',
  find: (step, groupId, memberId) => streamsGroup(step, groupId)?.members.get(memberId),
  remove: (step, groupId, member) =>
    removeMembers(step, present(streamsGroup(step, groupId), 'A member has a group'), [member]),
}

/**
 * Gives a static member's target and tasks to the one that has come back with its instance id.
 * Returns that one, as the records describe it.
 */
export function replaceMember(
  step: GroupStep,
  { groupId, members }: StreamsGroup,
  former: StreamsGroupMember,
  memberId: string,
): StreamsGroupMember {
  assert(!members.has(memberId), `'${memberId}' cannot stand for two members`)
  const current = { ...former.current, epoch: 0, previousEpoch: 0 }
  const target = former.target ?? NO_TASKS
  for (const record of memberTombstones(groupId, former.memberId)) step.append(record)
  step.append(profileRecord(groupId, memberId, former.profile))
  step.append(targetRecord(groupId, memberId, target))
  step.append(currentTasksRecord(groupId, memberId, current))
  step.afterAppend((next, errorCode) => {
    if (errorCode === 0) cancelTimers(next, roster.type, groupId, former.memberId)
  })
  return { ...former, memberId, current, target, taskOffsets: [], taskEndOffsets: [] }
}

/** True if both agree in all that an assignor may read. */
export function isSameForAssignor(a: Profile, b: Profile): boolean {
  return (
    a.topologyEpoch === b.topologyEpoch &&
    a.rackId === b.rackId &&
    a.processId === b.processId &&
    a.clientTags.length === b.clientTags.length &&
    a.clientTags.every(
      ({ key, value }, index) =>
        key === b.clientTags[index]?.key && value === b.clientTags[index].value,
    )
  )
}

export function isSameProfile(a: Profile, b: Profile): boolean {
  return (
    isSameForAssignor(a, b) &&
    a.instanceId === b.instanceId &&
    a.clientId === b.clientId &&
    a.clientHost === b.clientHost &&
    a.rebalanceTimeoutMs === b.rebalanceTimeoutMs &&
    a.userEndpoint?.host === b.userEndpoint?.host &&
    a.userEndpoint?.port === b.userEndpoint?.port
  )
}

/** Starts or restarts the member's session. */
export function startSession(step: GroupStep, groupId: string, memberId: string): void {
  const timeoutMs = step.config.settingsOf(groupId).get('streams.session.timeout.ms')
  removeAfter(step, roster, groupId, memberId, 'session', timeoutMs)
}

/** A member that must give up tasks has its rebalance timeout for that. */
export function awaitRevocation(
  step: GroupStep,
  groupId: string,
  member: StreamsGroupMember,
): void {
  const { memberId, profile, current } = member
  if (!hasTasks(current.revoking)) return
  const isLate = ({ current: now }: StreamsGroupMember) =>
    hasTasks(now.revoking) && now.epoch === current.epoch
  removeAfter(step, roster, groupId, memberId, 'revocation', profile.rebalanceTimeoutMs, isLate)
}

/** A static member's tasks wait for its successor, whose commits count from any epoch. */
export function leaveForAWhile(
  step: GroupStep,
  group: StreamsGroup,
  member: StreamsGroupMember,
): void {
  const kept = { epoch: AWAY, revoking: NO_TASKS, since: NO_CURRENT_TASKS.since }
  step.append(currentTasksRecord(group.groupId, member.memberId, { ...member.current, ...kept }))
  // Otherwise an application of static members would be shut down at each start.
  if (group.shutdownBy === null) return
  const isLast = [...group.members.values()].every(
    (other) => other === member || other.current.epoch === AWAY,
  )
  if (isLast) group.shutdownBy = null
}

/** Frees the members' tasks. The next heartbeat of any other member computes a new target. */
export function removeMembers(
  step: GroupStep,
  group: StreamsGroup,
  members: readonly StreamsGroupMember[],
): void {
  if (members.length === 0) return
  const { groupId } = group
  for (const { memberId } of members) {
    for (const record of memberTombstones(groupId, memberId)) step.append(record)
  }
  const epoch = raiseGroupEpoch(step, group, group.basis)
  // An empty group has its target, and its next member need not wait for the assignment interval.
  if (members.length === group.members.size) step.append(targetEpochRecord(groupId, epoch, 0))
  step.afterAppend((next, errorCode) => {
    if (errorCode !== 0) return
    for (const { memberId } of members) cancelTimers(next, roster.type, groupId, memberId)
  })
}
