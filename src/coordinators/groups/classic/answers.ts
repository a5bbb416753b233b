/** Adapts JoinGroup and LeaveGroup to the request's API version. */
import type { JoinAnswer, LeaveAnswer, LeavingMember } from '../api.ts'

/**
 * From this version on, a failed JoinGroup returns a null protocol name instead of an empty one.
 */
const NULLABLE_PROTOCOL_SINCE = 7
/** From this version on LeaveGroup answers for each member. */
const BATCHED_LEAVE_SINCE = 3

/** Follows org.apache.kafka.common.requests.JoinGroupResponse. */
export function finishJoin(answer: JoinAnswer, apiVersion: number): JoinAnswer {
  const protocolName = answer.protocolName ?? ''
  if (apiVersion < NULLABLE_PROTOCOL_SINCE) return { ...answer, protocolName }
  return { ...answer, protocolName: protocolName === '' ? null : protocolName }
}

/** The members that a LeaveGroup names; versions before 3 name one. */
export function leavingMembers(
  call: { readonly memberId: string; readonly members: readonly LeavingMember[] },
  apiVersion: number,
): readonly LeavingMember[] {
  if (apiVersion >= BATCHED_LEAVE_SINCE) return call.members
  return [{ memberId: call.memberId, groupInstanceId: null, reason: null }]
}

/** Versions before 3 report the error of their single member as the top-level error. */
export function finishLeave(answer: LeaveAnswer, apiVersion: number): LeaveAnswer {
  if (apiVersion >= BATCHED_LEAVE_SINCE) return answer
  const [only] = answer.members ?? []
  return { errorCode: answer.errorCode === 0 ? (only?.errorCode ?? 0) : answer.errorCode }
}
