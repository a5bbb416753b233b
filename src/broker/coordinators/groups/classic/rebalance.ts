/**
 * The rebalance of a classic group: wait for the members to join, begin the next generation, and
 * wait for the leader's assignment. The expiry of a member's session also starts a rebalance.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`prepareRebalance` and what
 * follows).
 */
import { errorCodes } from '#kafka/protocol'
import type { Action } from '../../runtime/index.ts'
import type { GroupStep } from '../kind.ts'
import {
  beginGeneration,
  canRebalance,
  hasAllJoined,
  isLeader,
  metadataOf,
  NO_BYTES,
  rebalanceTimeoutMsOf,
  transition,
} from './group.ts'
import type { Group, JoinAnswer, ClassicGroupMember, SyncAnswer } from './group.ts'
import { electJoinedLeader, removeMember, setAwaitingJoin } from './members.ts'
import { appendGroup, ClassicGroups } from './stored.ts'

/** Starts a rebalance. If one is already in its join phase, checks whether that phase can end. */
export function rebalanceOrCompleteJoin(step: GroupStep, group: Group, reason: string): void {
  if (canRebalance(group)) prepareRebalance(step, group, reason)
  else completeJoinIfAllJoined(step, group)
}

/** Starts a rebalance: all members must join again. */
export function prepareRebalance(step: GroupStep, group: Group, reason: string): void {
  if (group.state === 'CompletingRebalance') {
    giveAssignments(step, group, new Map(), errorCodes.REBALANCE_IN_PROGRESS)
  }
  group.pendingSync.clear()
  step.cancel(timerKey('sync', group.groupId))
  const { groupId, generationId } = group
  transition(group, 'PreparingRebalance', step.nowMs)
  step.note('info', 'group.rebalance', `Group '${groupId}' rebalances: ${reason}`, {
    group: groupId,
    generation: generationId,
    members: group.members.size,
  })
  if (group.isInitialRebalance) {
    group.newMemberAdded = false
    const delayMs = step.config.initialRebalanceDelayMs
    const remainingMs = Math.max(rebalanceTimeoutMsOf(group) - delayMs, 0)
    scheduleInitialDelay(step, groupId, delayMs, remainingMs)
  } else if (hasAllJoined(group)) completeJoin(step, group)
  else scheduleJoinTimeout(step, group)
}

function scheduleJoinTimeout(step: GroupStep, group: Group): void {
  const { groupId } = group
  step.schedule(
    timerKey('join', groupId),
    rebalanceTimeoutMsOf(group),
    withGroup(groupId, completeJoin),
  )
}

/** Ends the join phase early if all members have joined, except in an initial rebalance. */
export function completeJoinIfAllJoined(step: GroupStep, group: Group): void {
  if (group.state !== 'PreparingRebalance' || group.isInitialRebalance) return
  if (hasAllJoined(group)) completeJoin(step, group)
}

/**
 * The initial delay is extended if a member joins during it.
 *
 * @param remainingMs how much longer it may be extended, within the rebalance timeout
 */
function scheduleInitialDelay(
  step: GroupStep,
  groupId: string,
  delayMs: number,
  remainingMs: number,
): void {
  const onOver = withGroup(groupId, (next, group) => {
    if (!group.newMemberAdded || remainingMs === 0) return completeJoin(next, group)
    group.newMemberAdded = false
    const nextDelayMs = Math.min(next.config.initialRebalanceDelayMs, remainingMs)
    scheduleInitialDelay(next, groupId, nextDelayMs, Math.max(remainingMs - delayMs, 0))
  })
  step.schedule(timerKey('join', groupId), delayMs, onOver)
}

/**
 * Ends the join phase and removes dynamic members that have not rejoined. Static members stay until
 * their sessions expire.
 */
function completeJoin(step: GroupStep, group: Group): void {
  const { groupId } = group
  if (group.state !== 'PreparingRebalance') return
  step.cancel(timerKey('join', groupId))
  for (const member of group.members.values()) {
    if (member.awaitingJoin !== null || member.groupInstanceId !== null) continue
    removeMember(group, member.memberId)
    step.cancel(timerKey('session', groupId, member.memberId))
  }
  if (!electJoinedLeader(group) && group.members.size > 0) {
    // Only absent static members remain, so there is no leader. Wait until they return or their
    // sessions expire.
    return scheduleJoinTimeout(step, group)
  }
  beginGeneration(group, step.nowMs)
  if (group.members.size === 0) becomeEmpty(step, group)
  else startSyncPhase(step, group)
}

function becomeEmpty(step: GroupStep, group: Group): void {
  const { groupId, generationId } = group
  step.note('info', 'group.empty', `Group '${groupId}' is empty`, {
    group: groupId,
    generation: generationId,
  })
  appendGroup(step, group, new Map())
  step.continueWith((next, errorCode) => onEmptyWritten(next, groupId, errorCode))
}

/**
 * A failed write loses nothing. The log keeps the previous generation until the next record, and
 * after a failover that generation's members simply time out.
 */
function onEmptyWritten(step: GroupStep, groupId: string, errorCode: number): void {
  if (errorCode === 0) return
  const message = `Group '${groupId}' is empty, unwritten`
  step.note('info', 'group.empty.unwritten', message, { group: groupId, errorCode })
}

function startSyncPhase(step: GroupStep, group: Group): void {
  const { groupId, generationId } = group
  step.note('info', 'group.generation', `Group '${groupId}' has a new generation`, {
    group: groupId,
    generation: generationId,
    members: group.members.size,
    protocol: group.protocolName,
  })
  for (const member of group.members.values()) {
    answerJoin(step, group, member, joined(group, member))
    scheduleSession(step, group, member)
    member.isNew = false
    group.pendingSync.add(member.memberId)
  }
  const onTimeout = withGroup(groupId, (next, found) => onSyncTimedOut(next, found, generationId))
  step.schedule(timerKey('sync', groupId), rebalanceTimeoutMsOf(group), onTimeout)
}

/** Removes the members that did not send SyncGroup in time, and starts a rebalance. */
function onSyncTimedOut(step: GroupStep, group: Group, generationId: number): void {
  const isSyncing = group.state === 'CompletingRebalance' || group.state === 'Stable'
  if (!isSyncing || generationId !== group.generationId || group.pendingSync.size === 0) return
  const missing = [...group.pendingSync]
  for (const memberId of missing) {
    removeMember(group, memberId)
    step.cancel(timerKey('session', group.groupId, memberId))
  }
  prepareRebalance(step, group, `${missing.length} members did not ask for their assignment`)
}

/** Records that a member has sent its SyncGroup. */
export function noteSynced(step: GroupStep, group: Group, memberId: string): void {
  group.pendingSync.delete(memberId)
  if (group.pendingSync.size === 0) step.cancel(timerKey('sync', group.groupId))
}

/** Gives each member its assignment (empty if it has none) and answers parked SyncGroups. */
export function giveAssignments(
  step: GroupStep,
  group: Group,
  assignments: ReadonlyMap<string, Buffer>,
  errorCode: number,
): void {
  for (const member of group.members.values()) {
    member.assignment = assignments.get(member.memberId) ?? NO_BYTES
    if (member.awaitingSync === null) continue
    answerSync(step, member, errorCode === 0 ? synced(group, member) : syncRefusal(errorCode))
    // Restart the session: its expiry was ignored while the request was parked.
    scheduleSession(step, group, member)
  }
}

/** Starts or restarts the session timer of a member, or of a pending one. */
export function scheduleSession(
  step: GroupStep,
  { groupId }: Group,
  { memberId, sessionTimeoutMs }: Pick<ClassicGroupMember, 'memberId' | 'sessionTimeoutMs'>,
): void {
  const onExpired = withGroup(groupId, (next, group) => onSessionExpired(next, group, memberId))
  step.schedule(timerKey('session', groupId, memberId), sessionTimeoutMs, onExpired)
}

/** Removes a member or pending member that sent nothing within its session timeout. */
function onSessionExpired(step: GroupStep, group: Group, memberId: string): void {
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
function isExemptFromExpiry(member: ClassicGroupMember): boolean {
  return !member.isNew && (member.awaitingJoin !== null || member.awaitingSync !== null)
}

function removeFailedMember(step: GroupStep, group: Group, member: ClassicGroupMember): void {
  failParkedRequests(step, group, member, errorCodes.UNKNOWN_MEMBER_ID)
  removeMember(group, member.memberId)
  if (group.state === 'Stable' || group.state === 'CompletingRebalance') {
    rebalanceOrCompleteJoin(step, group, `member '${member.memberId}' has failed`)
  } else if (group.state === 'PreparingRebalance' && hasAllJoined(group)) {
    completeJoin(step, group)
  }
}

/** Answers the member's parked JoinGroup, if it has one. */
export function answerJoin(
  step: GroupStep,
  group: Group,
  member: ClassicGroupMember,
  answer: JoinAnswer,
): void {
  if (member.awaitingJoin === null) return
  step.answer(member.awaitingJoin, answer)
  setAwaitingJoin(group, member, null)
}

/** Answers the member's parked SyncGroup, if it has one. */
export function answerSync(step: GroupStep, member: ClassicGroupMember, answer: SyncAnswer): void {
  if (member.awaitingSync === null) return
  step.answer(member.awaitingSync, answer)
  member.awaitingSync = null
}

/** Answers the member's parked JoinGroup and SyncGroup with an error. */
export function failParkedRequests(
  step: GroupStep,
  group: Group,
  member: ClassicGroupMember,
  errorCode: number,
): void {
  const knowsId = errorCode !== errorCodes.UNKNOWN_MEMBER_ID
  answerJoin(step, group, member, joinRefusal(knowsId ? member.memberId : '', errorCode))
  answerSync(step, member, syncRefusal(errorCode))
}

export function joinRefusal(memberId: string, errorCode: number): JoinAnswer {
  return { errorCode, protocolName: null, leader: '', memberId, members: [] }
}

export function syncRefusal(errorCode: number): SyncAnswer {
  return { errorCode, assignment: NO_BYTES }
}

/** A successful JoinGroup response. Only the leader gets the list of members. */
export function joined(group: Group, member: ClassicGroupMember): JoinAnswer {
  return {
    errorCode: 0,
    generationId: group.generationId,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: group.leaderId ?? '',
    memberId: member.memberId,
    members: isLeader(group, member.memberId) ? membersForLeader(group) : [],
  }
}

function membersForLeader(group: Group): JoinAnswer['members'] {
  return [...group.members.values()].map((member) => ({
    memberId: member.memberId,
    groupInstanceId: member.groupInstanceId,
    metadata: metadataOf(member, group.protocolName ?? ''),
  }))
}

/** The answer of a SyncGroup: the member's assignment. */
export function synced(group: Group, member: ClassicGroupMember): SyncAnswer {
  return {
    errorCode: 0,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    assignment: member.assignment,
  }
}

/** The action of a group's timer. It does nothing if the group has been deleted. */
function withGroup(
  groupId: string,
  act: (step: GroupStep, group: Group) => void,
): Action<GroupStep> {
  return (step) => {
    const group = step.state.of(ClassicGroups).live.get(groupId)
    if (group !== undefined) act(step, group)
  }
}

/** Key of a timer. It includes the group id's length, so ids that contain `/` cannot collide. */
export function timerKey(
  kind: 'session' | 'join' | 'sync',
  groupId: string,
  memberId = '',
): string {
  return `${kind}/${groupId.length}/${groupId}/${memberId}`
}
