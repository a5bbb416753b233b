/**
 * JoinGroup. Rules: org.apache.kafka.coordinator.group.GroupMetadataManager
 * (`classicGroupJoin...`), KIP-394 (member ids), KIP-345 (static members), KIP-389
 * (group.max.size).
 */
import type { Entropy } from '#foundation/io'
import { cutString, STRING_BYTES_MAX } from '#kafka/codec'
import { emptyGroupRecord } from '#kafka/coordinator-records'
import { errorCodes, JoinGroupApi } from '#kafka/protocol'
import type { RequestId } from '../../runtime/index.ts'
import { findGroup } from '../kind.ts'
import type { GroupStep } from '../kind.ts'
import { forgetRefusedMember, noteRefusedMember } from '../refused-members.ts'
import { checkGroupId, routed } from '../request.ts'
import { isLeader, newGroup, NO_BYTES, supportsProtocols } from './group.ts'
import type { Group, JoinAnswer, JoinEvent, ClassicGroupMember, Protocol } from './group.ts'
import {
  addMember,
  hasSameProtocols,
  removeMember,
  setAwaitingJoin,
  updateMember,
  validateMember,
} from './members.ts'
import {
  answerJoin,
  completeJoinIfAllJoined,
  failParkedRequests,
  joined,
  joinRefusal,
  rebalanceOrCompleteJoin,
  scheduleSession,
  timerKey,
} from './rebalance.ts'
import { replaceStaticMember } from './static-member.ts'
import { classicGroup, ClassicGroups } from './stored.ts'

/**
 * From this version on, a new member first gets an id and must join again with it (KIP-394). A
 * client that never returns then leaves no member behind.
 */
const MEMBER_ID_REQUIRED_SINCE = 4
/** Before this version, the session timeout is also the rebalance timeout. */
const REBALANCE_TIMEOUT_SINCE = 1
/** From this version on, a refusal has a null protocol name instead of an empty one. */
const NULLABLE_PROTOCOL_SINCE = 7
/**
 * How long the JoinGroup of a new member may be parked before the member counts as gone. Not
 * configurable in Kafka.
 */
const NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60_000

/** Answered when the member's rebalance is over, which may take the group's rebalance timeout. */
export const joinGroup = routed(JoinGroupApi, async (groups, request, context) => {
  const { config, entropy } = groups.options
  const { memberId, sessionTimeoutMs } = request
  const { apiVersion } = context
  const isAllowed =
    sessionTimeoutMs >= config.sessionTimeoutMsMin && sessionTimeoutMs <= config.sessionTimeoutMsMax
  const errorCode = checkGroupId(request) || (isAllowed ? 0 : errorCodes.INVALID_SESSION_TIMEOUT)
  if (errorCode !== 0) return inVersion(joinRefusal(memberId, errorCode), apiVersion)
  const rebalanceTimeoutMs =
    apiVersion < REBALANCE_TIMEOUT_SINCE ? sessionTimeoutMs : request.rebalanceTimeoutMs
  const call = { ...request, rebalanceTimeoutMs }
  const outcome = await groups.handle<JoinAnswer>(call.groupId, (step, id) =>
    onJoin(step, { id, call, context, uniqueId: randomUniqueId(entropy) }),
  )
  const answer = outcome.ok ? outcome.response : JoinGroupApi.refuse(request, outcome.errorCode)
  return inVersion(answer, apiVersion)
})

/** Follows org.apache.kafka.common.requests.JoinGroupResponse. */
function inVersion(answer: JoinAnswer, apiVersion: number): JoinAnswer {
  const none = apiVersion < NULLABLE_PROTOCOL_SINCE ? '' : null
  return { ...answer, protocolName: answer.protocolName || none }
}

/**
 * Returns a random version 4 UUID, the suffix of a new member's id. Kafka's clients and tools show
 * ids of this form.
 */
function randomUniqueId(entropy: Entropy): string {
  const bytes = Buffer.from(entropy.randomBytes(16))
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x40
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

export function onJoin(step: GroupStep, event: JoinEvent): void {
  const { groupId, memberId } = event.call
  const refuse = (errorCode: number, id = memberId): void =>
    step.answer(event.id, joinRefusal(id, errorCode))
  const known = findGroup(step, groupId)
  if (known?.classicHost !== undefined) {
    const newcomer = { newMemberId: newMemberIdOf(event), needsMemberId: needsMemberId(event) }
    return known.classicHost().join({ ...event, ...newcomer })
  }
  if (known?.admits('classic') === false) return refuse(errorCodes.INCONSISTENT_GROUP_PROTOCOL)
  // An empty group of another kind goes at once, or members of both protocols could fill both groups.
  const isNew = known === null || known.type !== 'classic'
  if (isNew && memberId !== '') return refuse(errorCodes.UNKNOWN_MEMBER_ID)
  const group = classicGroup(step, groupId) ?? newGroup(groupId, step.nowMs)
  if (!hasRoomFor(group, memberId, step.config.groupSizeMax)) {
    removeMember(group, memberId)
    step.cancel(timerKey('session', groupId, memberId))
    // The removed member may have been the last one that the rebalance was waiting for.
    completeJoinIfAllJoined(step, group)
    return refuse(errorCodes.GROUP_MAX_SIZE_REACHED, '')
  }
  if (!supportsProtocols(group, event.call.protocolType, event.call.protocols)) {
    const { protocolType, protocolCounts, members } = group
    const present = { protocolType: protocolType ?? '', protocolCounts, count: members.size }
    if (members.size > 0) noteRefusedMember(step, group, event, present)
    return refuse(errorCodes.INCONSISTENT_GROUP_PROTOCOL)
  }
  if (memberId === '') forgetRefusedMember(group, event.context, group.members.size === 0)
  step.state.of(ClassicGroups).live.set(groupId, group)
  if (memberId === '') joinAsNew(step, group, event)
  else joinAsKnown(step, group, event)
  if (isNew && step.records.length === 0) {
    // A new group needs a record in the log.
    known?.makeWayFor('classic')
    step.append(emptyGroupRecord(groupId, step.nowMs))
    step.continueWith((next, errorCode) => onGroupWritten(next, groupId, errorCode))
  }
}

/**
 * Removes a new group if its first record could not be appended. The group stays if the record is
 * in the log and only its commit timed out.
 */
function onGroupWritten(step: GroupStep, groupId: string, errorCode: number): void {
  const { live, metadata } = step.state.of(ClassicGroups)
  const group = live.get(groupId)
  if (errorCode === 0 || group === undefined || metadata.has(groupId)) return
  for (const member of group.members.values()) {
    failParkedRequests(step, group, member, errorCode)
    step.cancel(timerKey('session', groupId, member.memberId))
  }
  for (const memberId of group.pendingJoin) step.cancel(timerKey('session', groupId, memberId))
  step.cancel(timerKey('join', groupId))
  live.delete(groupId)
}

/**
 * During a rebalance, only members that have rejoined count towards `group.max.size`. So if the
 * limit was lowered, the last members to rejoin are rejected.
 */
function hasRoomFor(group: Group, memberId: string, groupSizeMax: number): boolean {
  const member = group.members.get(memberId)
  if (group.state === 'Empty') return true
  if (group.state !== 'PreparingRebalance') {
    return member !== undefined || group.members.size < groupSizeMax
  }
  const hasJoined = member !== undefined && member.awaitingJoin !== null
  return hasJoined || group.awaitingJoinCount < groupSizeMax
}

/** The name in front is only for people, so it gives way if the id would be too long to store. */
function newMemberIdOf({ call, context, uniqueId }: JoinEvent): string {
  const suffix = `-${uniqueId}`
  const name = call.groupInstanceId ?? context.clientId
  return cutString(name, STRING_BYTES_MAX - suffix.length) + suffix
}

function needsMemberId({ call, context }: JoinEvent): boolean {
  const isNameless = call.memberId === '' && call.groupInstanceId === null
  return isNameless && context.apiVersion >= MEMBER_ID_REQUIRED_SINCE
}

function joinAsNew(step: GroupStep, group: Group, event: JoinEvent): void {
  const { id: request, call } = event
  const { groupInstanceId } = call
  const newId = newMemberIdOf(event)
  if (groupInstanceId !== null) {
    const oldId = group.staticMembers.get(groupInstanceId)
    if (oldId === undefined) addAndRebalance(step, group, event, newId)
    else replaceStaticMember(step, group, { event, oldId, newId, protocols: copyProtocols(event) })
  } else if (needsMemberId(event)) {
    group.pendingJoin.add(newId)
    scheduleSession(step, group, { memberId: newId, sessionTimeoutMs: call.sessionTimeoutMs })
    step.answer(request, joinRefusal(newId, errorCodes.MEMBER_ID_REQUIRED))
  } else addAndRebalance(step, group, event, newId)
}

function joinAsKnown(step: GroupStep, group: Group, event: JoinEvent): void {
  const { id: request, call } = event
  const { memberId, groupInstanceId } = call
  if (group.pendingJoin.has(memberId)) {
    // Only dynamic members can be pending, so a static member must not use this id.
    if (groupInstanceId === null) return addAndRebalance(step, group, event, memberId)
    return step.answer(request, joinRefusal(memberId, errorCodes.UNKNOWN_SERVER_ERROR))
  }
  const member = validateMember(group, memberId, groupInstanceId)
  if (typeof member === 'number') return step.answer(request, joinRefusal(memberId, member))
  switch (group.state) {
    case 'PreparingRebalance':
      return rejoin(step, group, member, event)
    case 'CompletingRebalance':
      // Unchanged protocols mean that the member missed its last JoinGroup response: repeat it.
      if (!hasSameProtocols(member, call.protocols)) return rejoin(step, group, member, event)
      return step.answer(request, joined(group, member))
    case 'Stable':
      // The leader may want a rebalance for reasons that its metadata does not show.
      if (isLeader(group, memberId) || !hasSameProtocols(member, call.protocols)) {
        return rejoin(step, group, member, event)
      }
      return step.answer(request, { ...joined(group, member), members: [] })
    case 'Empty':
      return step.answer(request, joinRefusal(memberId, errorCodes.UNKNOWN_MEMBER_ID))
  }
}

function rejoin(step: GroupStep, group: Group, member: ClassicGroupMember, event: JoinEvent): void {
  const { rebalanceTimeoutMs, sessionTimeoutMs } = event.call
  const protocols = copyProtocols(event)
  updateMember(group, member, { protocols, rebalanceTimeoutMs, sessionTimeoutMs })
  park(step, group, member, event.id)
  rebalanceOrCompleteJoin(step, group, `member '${member.memberId}' rejoins${reasonOf(event)}`)
}

function addAndRebalance(step: GroupStep, group: Group, event: JoinEvent, memberId: string): void {
  const { call, context } = event
  const member: ClassicGroupMember = {
    memberId,
    groupInstanceId: call.groupInstanceId,
    clientId: context.clientId,
    // Kafka stores the address as Java prints it.
    clientHost: `/${context.session.clientHost}`,
    protocolType: call.protocolType,
    rebalanceTimeoutMs: call.rebalanceTimeoutMs,
    sessionTimeoutMs: call.sessionTimeoutMs,
    protocols: copyProtocols(event),
    assignment: NO_BYTES,
    awaitingJoin: event.id,
    awaitingSync: null,
    isNew: true,
  }
  if (group.state === 'PreparingRebalance' && group.isInitialRebalance) group.newMemberAdded = true
  addMember(group, member)
  // A new member may not know its id yet, and sends no heartbeats. If its connection breaks, it may
  // return under another id. So limit how long this JoinGroup stays parked.
  scheduleSession(step, group, { memberId, sessionTimeoutMs: NEW_MEMBER_JOIN_TIMEOUT_MS })
  rebalanceOrCompleteJoin(step, group, `member '${memberId}' joins${reasonOf(event)}`)
}

/** Parks the member's JoinGroup. An earlier parked one gets an error: the client abandoned it. */
function park(
  step: GroupStep,
  group: Group,
  member: ClassicGroupMember,
  request: RequestId<JoinAnswer>,
): void {
  const { memberId } = member
  answerJoin(step, group, member, joinRefusal(memberId, errorCodes.REBALANCE_IN_PROGRESS))
  setAwaitingJoin(group, member, request)
}

/** Copies the metadata. A view would keep the whole request in memory while the member exists. */
function copyProtocols({ call }: JoinEvent): readonly Protocol[] {
  return call.protocols.map(({ name, metadata }) => ({ name, metadata: Buffer.from(metadata) }))
}

/** For log lines; clients may say why they join (KIP-800). */
function reasonOf({ call }: JoinEvent): string {
  return call.reason === null || call.reason === '' ? '' : ` (${call.reason.slice(0, 255)})`
}
