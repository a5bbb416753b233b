/**
 * Handles Heartbeat requests and expired sessions.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`classicGroupHeartbeat...`).
 */
import { errorCodes } from '../../../protocol/index.ts'
import type { Heartbeat } from '../api.ts'
import { findGroup } from '../state.ts'
import type { GroupStep } from '../state.ts'
import type { HeartbeatEvent } from './events.ts'
import { hasAllJoined } from './group.ts'
import type { Group, Member } from './group.ts'
import { removeMember, validateMember } from './members.ts'
import {
  completeJoin,
  failParkedRequests,
  rebalanceOrCompleteJoin,
  scheduleSession,
} from './rebalance.ts'

export function onHeartbeat(step: GroupStep, { request, call }: HeartbeatEvent): void {
  step.answer(request, { errorCode: beat(step, call) })
}

function beat(step: GroupStep, call: Heartbeat): number {
  const group = findGroup(step, call.groupId)
  if (group === null) return errorCodes.UNKNOWN_MEMBER_ID
  const member = validateMember(group, call.memberId, call.groupInstanceId)
  if (typeof member === 'number') return member
  if (call.generationId !== group.generationId) return errorCodes.ILLEGAL_GENERATION
  scheduleSession(step, group, member)
  return group.state === 'PreparingRebalance' ? errorCodes.REBALANCE_IN_PROGRESS : 0
}

/** Removes a member or pending member that sent nothing within its session timeout. */
export function onSessionExpired(step: GroupStep, group: Group, memberId: string): void {
  if (group.pendingJoin.has(memberId)) {
    removeMember(group, memberId)
    if (group.state === 'PreparingRebalance' && hasAllJoined(group)) completeJoin(step, group)
    return
  }
  const member = group.members.get(memberId)
  if (member === undefined || isExemptFromExpiry(member)) return
  step.note('info', 'group.member.failed', `Member '${memberId}' was not heard of in time`, {
    group: group.groupId,
    generation: group.generationId,
    member: memberId,
  })
  removeFailedMember(step, group, member)
}

/**
 * A member cannot send heartbeats while it waits for a response, so its session does not expire. A
 * new member is the exception: its timer limits how long its first JoinGroup may wait.
 */
function isExemptFromExpiry(member: Member): boolean {
  return !member.isNew && (member.awaitingJoin !== null || member.awaitingSync !== null)
}

function removeFailedMember(step: GroupStep, group: Group, member: Member): void {
  failParkedRequests(step, group, member, errorCodes.UNKNOWN_MEMBER_ID)
  removeMember(group, member.memberId)
  if (group.state === 'Stable' || group.state === 'CompletingRebalance') {
    rebalanceOrCompleteJoin(step, group, `member '${member.memberId}' has failed`)
  } else if (group.state === 'PreparingRebalance' && hasAllJoined(group)) {
    completeJoin(step, group)
  }
}
