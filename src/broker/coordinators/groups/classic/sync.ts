/**
 * SyncGroup: the leader sends every member's assignment, and the other members wait for theirs.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`classicGroupSync...`).
 */
import type { Decoded } from '#kafka/codec'
import { errorCodes, SyncGroupApi } from '#kafka/protocol'
import type { SyncGroupRequest } from '#kafka/protocol'
import type { GroupStep } from '../kind.ts'
import { checkGroupId, forOneGroup } from '../request.ts'
import type { Asked } from '../request.ts'
import { isLeader, transition } from './group.ts'
import type { Group, ClassicGroupMember, SyncAnswer } from './group.ts'
import { validateMember } from './members.ts'
import {
  answerSync,
  giveAssignments,
  noteSynced,
  rebalanceOrCompleteJoin,
  synced,
  syncRefusal,
} from './rebalance.ts'
import { appendGroup, classicGroup, ClassicGroups, hostOf } from './stored.ts'

/** From this version on, the request must repeat the protocol type and name (KIP-559). */
const NAMES_PROTOCOL_SINCE = 5

export type Sync = Decoded<typeof SyncGroupRequest>

/** Answered when the leader's assignment is committed. */
export const syncGroup = forOneGroup(SyncGroupApi, {
  check(call, { apiVersion }) {
    const isIncomplete = call.protocolType === null || call.protocolName === null
    return apiVersion >= NAMES_PROTOCOL_SINCE && isIncomplete
      ? errorCodes.INCONSISTENT_GROUP_PROTOCOL
      : checkGroupId(call)
  },
  decide: onSync,
})

export function onSync(step: GroupStep, { id, call }: Asked<Sync, SyncAnswer>): void {
  const refuse = (errorCode: number): void => step.answer(id, SyncGroupApi.refuse(call, errorCode))
  const host = hostOf(step, call.groupId)
  if (host !== undefined) return step.answerWhenCommitted(id, host.sync(call))
  const group = classicGroup(step, call.groupId)
  if (group === null || group.state === 'Empty') return refuse(errorCodes.UNKNOWN_MEMBER_ID)
  const member = check(group, call)
  if (typeof member === 'number') return refuse(member)
  switch (group.state) {
    case 'PreparingRebalance':
      return refuse(errorCodes.REBALANCE_IN_PROGRESS)
    case 'CompletingRebalance':
      // If an earlier SyncGroup is still parked, the client has abandoned it.
      answerSync(step, member, syncRefusal(errorCodes.REBALANCE_IN_PROGRESS))
      member.awaitingSync = id
      noteSynced(step, group, member.memberId)
      if (isLeader(group, member.memberId)) writeAssignment(step, group, call)
      return
    case 'Stable':
      noteSynced(step, group, member.memberId)
      return step.answer(id, synced(group, member))
  }
}

function check(group: Group, call: Sync): ClassicGroupMember | number {
  const member = validateMember(group, call.memberId, call.groupInstanceId)
  if (typeof member === 'number') return member
  if (call.generationId !== group.generationId) return errorCodes.ILLEGAL_GENERATION
  return conflicts(call.protocolType, group.protocolType) ||
    conflicts(call.protocolName, group.protocolName)
    ? errorCodes.INCONSISTENT_GROUP_PROTOCOL
    : member
}

/** True if both values are given and they differ. */
function conflicts(named: string | null, known: string | null): boolean {
  return named !== null && known !== null && named !== known
}

function writeAssignment(step: GroupStep, group: Group, call: Sync): void {
  // Copy the bytes. A view would keep the whole request in memory for the whole generation.
  const assignments = new Map(
    call.assignments.map(({ memberId, assignment }) => [memberId, Buffer.from(assignment)]),
  )
  const { groupId, generationId } = group
  group.pendingAssignments = assignments
  appendGroup(step, group, assignments)
  const written = { groupId, generationId, assignments }
  step.continueWith((next, errorCode) => onAssignmentWritten(next, written, errorCode))
}

interface AssignmentWritten {
  readonly groupId: string
  readonly generationId: number
  /** memberId → assignment */
  readonly assignments: ReadonlyMap<string, Buffer>
}

/**
 * Makes the group stable when its assignment is committed, or rebalances if the write failed. Does
 * nothing if the generation has ended, a newer assignment has arrived, or the group was recreated.
 */
function onAssignmentWritten(
  step: GroupStep,
  { groupId, generationId, assignments }: AssignmentWritten,
  errorCode: number,
): void {
  const group = step.state.of(ClassicGroups).live.get(groupId)
  if (group?.state !== 'CompletingRebalance' || group.generationId !== generationId) return
  if (group.pendingAssignments !== assignments) return
  group.pendingAssignments = null
  giveAssignments(step, group, errorCode === 0 ? assignments : new Map(), errorCode)
  if (errorCode === 0) {
    transition(group, 'Stable', step.nowMs)
    step.count('classic rebalances')
  } else rebalanceOrCompleteJoin(step, group, 'the assignment could not be written')
}
