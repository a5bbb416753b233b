/**
 * Heartbeat and LeaveGroup: a member of a classic group renews its session, or leaves the group.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`classicGroupHeartbeat...`,
 * `classicGroupLeave...`), KIP-345 for several members in one LeaveGroup.
 */
import type { Decoded } from '#kafka/codec'
import { errorCodes, HeartbeatApi, LeaveGroupApi } from '#kafka/protocol'
import type { HeartbeatRequest, LeaveGroupRequest } from '#kafka/protocol'
import type { GroupStep } from '../kind.ts'
import { checkGroupId, forOneGroup } from '../request.ts'
import type { Group } from './group.ts'
import { removeMember, validateMember } from './members.ts'
import {
  failParkedRequests,
  rebalanceOrCompleteJoin,
  scheduleSession,
  timerKey,
} from './rebalance.ts'
import { classicGroup, hostOf } from './stored.ts'

/** From this version on, LeaveGroup names several members and answers for each. */
const BATCHED_LEAVE_SINCE = 3

export type LeavingMember = Decoded<typeof LeaveGroupRequest>['members'][number]

export const heartbeat = forOneGroup(HeartbeatApi, {
  check: checkGroupId,
  decide: (step, { id, call }) => step.answer(id, { errorCode: onHeartbeat(step, call) }),
  // No session expires during loading, and each member gets a full session timeout afterwards.
  holdMsMax: 0,
  finish: (response) =>
    response.errorCode === errorCodes.COORDINATOR_LOAD_IN_PROGRESS ? { errorCode: 0 } : response,
})

export function onHeartbeat(step: GroupStep, call: Decoded<typeof HeartbeatRequest>): number {
  const host = hostOf(step, call.groupId)
  if (host !== undefined) return host.heartbeat(call)
  const group = classicGroup(step, call.groupId)
  if (group === null) return errorCodes.UNKNOWN_MEMBER_ID
  const member = validateMember(group, call.memberId, call.groupInstanceId)
  if (typeof member === 'number') return member
  if (call.generationId !== group.generationId) return errorCodes.ILLEGAL_GENERATION
  scheduleSession(step, group, member)
  return group.state === 'PreparingRebalance' ? errorCodes.REBALANCE_IN_PROGRESS : 0
}

export const leaveGroup = forOneGroup(LeaveGroupApi, {
  check: checkGroupId,
  decide(step, { id, call, context }) {
    const only = { memberId: call.memberId, groupInstanceId: null, reason: null }
    const leaving = context.apiVersion >= BATCHED_LEAVE_SINCE ? call.members : [only]
    step.answerWhenCommitted(id, onLeave(step, call.groupId, leaving))
  },
  finish(response, apiVersion) {
    if (apiVersion >= BATCHED_LEAVE_SINCE) return response
    return { errorCode: response.members?.[0]?.errorCode ?? response.errorCode }
  },
})

export function onLeave(step: GroupStep, groupId: string, members: readonly LeavingMember[]) {
  const hosted = hostOf(step, groupId)?.leave(members)
  const group = hosted === undefined ? classicGroup(step, groupId) : null
  const results = members.map((leaving, index) => ({
    memberId: leaving.memberId,
    groupInstanceId: leaving.groupInstanceId,
    errorCode:
      group === null
        ? (hosted?.[index] ?? errorCodes.UNKNOWN_MEMBER_ID)
        : leave(step, group, leaving),
  }))
  const leftCount = results.filter(({ errorCode }) => errorCode === 0).length
  if (group !== null && leftCount > 0 && group.state !== 'Empty') {
    rebalanceOrCompleteJoin(step, group, `${leftCount} members leave${reasonOf(members)}`)
  }
  return { errorCode: 0, members: results }
}

function leave(step: GroupStep, group: Group, leaving: LeavingMember): number {
  if (group.pendingJoin.has(leaving.memberId)) {
    remove(step, group, leaving.memberId)
    return 0
  }
  // Admin tools remove a static member by its instance id, without a member id.
  const { groupInstanceId } = leaving
  const isByInstance = leaving.memberId === '' && groupInstanceId !== null
  const memberId = isByInstance ? group.staticMembers.get(groupInstanceId) : leaving.memberId
  const member = validateMember(group, memberId ?? '', groupInstanceId)
  if (typeof member === 'number') return member
  failParkedRequests(step, group, member, errorCodes.UNKNOWN_MEMBER_ID)
  remove(step, group, member.memberId)
  return 0
}

function remove(step: GroupStep, group: Group, memberId: string): void {
  removeMember(group, memberId)
  step.cancel(timerKey('session', group.groupId, memberId))
}

/** For log lines; clients may say why they leave (KIP-800). */
function reasonOf(members: readonly LeavingMember[]): string {
  const reason = members.find((member) => member.reason !== null && member.reason !== '')?.reason
  return reason === null || reason === undefined ? '' : ` (${reason.slice(0, 255)})`
}
