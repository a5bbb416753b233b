/**
 * Handles a static member that rejoins without a member id: it replaces the member with the same
 * instance id (KIP-345). If the group is stable and its protocol does not change, the coordinator
 * only writes a new record and does not rebalance. From JoinGroup v9, a returning leader gets the
 * member list and `skipAssignment` (KIP-814).
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager
 * (`updateStaticMemberThenRebalanceOrCompleteJoin`).
 */
import { present } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { RequestId } from '../../runtime/index.ts'
import type { GroupStep } from '../kind.ts'
import { isLeader, selectProtocol } from './group.ts'
import type { Group, JoinAnswer, JoinEvent, Protocol } from './group.ts'
import { renameStaticMember, setAwaitingJoin, updateMember } from './members.ts'
import {
  completeJoinIfAllJoined,
  failParkedRequests,
  joined,
  joinRefusal,
  prepareRebalance,
  scheduleSession,
  timerKey,
} from './rebalance.ts'
import { appendGroup, ClassicGroups } from './stored.ts'

/** From this version on, a returning leader gets the member list and `skipAssignment` (KIP-814). */
const SKIP_ASSIGNMENT_SINCE = 9

export interface Replacement {
  readonly event: JoinEvent
  readonly oldId: string
  readonly newId: string
  readonly protocols: readonly Protocol[]
}

/** A group's record was appended because a static member got a new member id. */
interface StaticMemberWritten {
  readonly groupId: string
  readonly generationId: number
  readonly request: RequestId<JoinAnswer>
  readonly apiVersion: number
  readonly oldMemberId: string
  readonly newMemberId: string
  /** The group's leader before the replacement. */
  readonly oldLeaderId: string | null
  readonly oldProtocols: readonly Protocol[]
  readonly oldRebalanceTimeoutMs: number
  readonly oldSessionTimeoutMs: number
}

export function replaceStaticMember(
  step: GroupStep,
  group: Group,
  { event, oldId, newId, protocols }: Replacement,
): void {
  const { id: request, call, context } = event
  const { groupId, leaderId: oldLeaderId, generationId } = group
  const old = present(group.members.get(oldId), `'${oldId}' is no member of '${groupId}'`)
  const before = {
    oldProtocols: old.protocols,
    oldRebalanceTimeoutMs: old.rebalanceTimeoutMs,
    oldSessionTimeoutMs: old.sessionTimeoutMs,
  }
  // If two processes use the same instance id, the older one is fenced.
  failParkedRequests(step, group, old, errorCodes.FENCED_INSTANCE_ID)
  step.cancel(timerKey('session', groupId, oldId))
  const member = renameStaticMember(group, oldId, newId)
  const { rebalanceTimeoutMs, sessionTimeoutMs } = call
  updateMember(group, member, { protocols, rebalanceTimeoutMs, sessionTimeoutMs })
  setAwaitingJoin(group, member, request)
  scheduleSession(step, group, member)

  const who = `static member '${call.groupInstanceId}' returns`
  if (group.state === 'PreparingRebalance') return completeJoinIfAllJoined(step, group)
  if (group.state !== 'Stable' || selectProtocol(group) !== group.protocolName) {
    // In CompletingRebalance the leader may already have the old id, and would assign partitions to
    // a member that no longer exists.
    return prepareRebalance(step, group, who)
  }
  const assignments = new Map([...group.members].map(([id, { assignment }]) => [id, assignment]))
  appendGroup(step, group, assignments)
  const { apiVersion } = context
  const written = {
    groupId,
    generationId,
    request,
    apiVersion,
    oldMemberId: oldId,
    newMemberId: newId,
    oldLeaderId,
    ...before,
  }
  step.continueWith((next, errorCode) => onStaticMemberWritten(next, written, errorCode))
}

function onStaticMemberWritten(
  step: GroupStep,
  followUp: StaticMemberWritten,
  errorCode: number,
): void {
  const group = step.state.of(ClassicGroups).live.get(followUp.groupId)
  const member = group?.members.get(followUp.newMemberId)
  // Stop if the request was already answered, or the member was replaced again.
  if (group === undefined || member === undefined || member.awaitingJoin !== followUp.request)
    return
  // If a rebalance has started since, it uses the member's new protocols and answers this request.
  if (group.state !== 'Stable' || group.generationId !== followUp.generationId) return
  if (errorCode !== 0) return undoReplacement(step, group, followUp, errorCode)
  step.answer(followUp.request, answerOf(group, followUp))
  setAwaitingJoin(group, member, null)
  // Restart the session: its expiry was ignored while the request was parked.
  scheduleSession(step, group, member)
}

function answerOf(group: Group, followUp: StaticMemberWritten): JoinAnswer {
  const member = present(group.members.get(followUp.newMemberId), 'The caller has seen the member')
  const answer = joined(group, member)
  if (followUp.apiVersion >= SKIP_ASSIGNMENT_SINCE) {
    return { ...answer, skipAssignment: isLeader(group, member.memberId) }
  }
  // Name the old leader id, so that a returning leader does not compute a new assignment.
  return { ...answer, leader: followUp.oldLeaderId ?? '', members: [] }
}

/** Restores the old member after a failed write. The client gets an error and must join again. */
function undoReplacement(
  step: GroupStep,
  group: Group,
  followUp: StaticMemberWritten,
  errorCode: number,
): void {
  const { groupId, newMemberId, oldMemberId, request } = followUp
  const member = present(group.members.get(newMemberId), 'The caller has seen the member')
  setAwaitingJoin(group, member, null)
  updateMember(group, member, {
    protocols: followUp.oldProtocols,
    rebalanceTimeoutMs: followUp.oldRebalanceTimeoutMs,
    sessionTimeoutMs: followUp.oldSessionTimeoutMs,
  })
  step.cancel(timerKey('session', groupId, newMemberId))
  scheduleSession(step, group, renameStaticMember(group, newMemberId, oldMemberId))
  step.answer(request, {
    ...joinRefusal('', errorCode),
    generationId: group.generationId,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: followUp.oldLeaderId ?? '',
  })
}
