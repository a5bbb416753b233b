/**
 * StreamsGroupHeartbeat: with this one request a stream thread joins, stays, learns its tasks,
 * confirms that it has revoked tasks, and leaves (KIP-1071).
 *
 * A heartbeat's records share a batch if they fit, because Apache Kafka cannot serve a member if
 * the log holds only that member's metadata record (its profile). In a stable group a heartbeat
 * writes no records.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`streamsGroupHeartbeat`).
 */
import { assert, present } from '#foundation/base'
import { errorCodes, StreamsGroupHeartbeatApi } from '#kafka/protocol'
import { isSubset, union } from '../assignment/assignment.ts'
import { disconnectUnheard, watchConnection } from '../epochs/disconnects.ts'
import { inSteps, UNWRITTEN } from '../epochs/heartbeat.ts'
import { checkJoin, identify, JOINS, LEAVES, predecessorOf, refusal } from '../epochs/members.ts'
import type { MemberRefusal } from '../epochs/members.ts'
import { awaitReconnect } from '../epochs/timeouts.ts'
import { findGroup } from '../kind.ts'
import type { CallContext, GroupCoordinator, GroupStep } from '../kind.ts'
import type { Asked } from '../request.ts'
import { answerOf, farewellOf } from './answer.ts'
import type { HeartbeatAnswer } from './answer.ts'
import { newMember, StreamsGroup } from './group.ts'
import type { StreamsGroupMember } from './group.ts'
import {
  awaitRevocation,
  isSameForAssignor,
  isSameProfile,
  leaveForAWhile,
  removeMembers,
  replaceMember,
  roster,
  startSession,
} from './members.ts'
import { nextCurrentTasks } from './reconcile.ts'
import { currentTasksRecord, profileRecord, topologyRecord } from './records.ts'
import type { CurrentTasks, Profile } from './records.ts'
import { NO_TASKS } from './roles.ts'
import type { Roles } from './roles.ts'
import { sortedBy } from './stored-topology.ts'
import type { StoredTopology } from './stored-topology.ts'
import { streamsGroup } from './stored.ts'
import {
  assign,
  basisOf,
  isSameBasis,
  nextTargetInMs,
  raiseGroupEpoch,
  startDelay,
} from './target.ts'
import { topologyAfterJoin } from './topology-change.ts'
import { checkForm, checkOwned, offsetsOfTasks, ownedIn } from './validation.ts'
import type { Heartbeat } from './validation.ts'

type Beat = Asked<Heartbeat, HeartbeatAnswer>

/** A heartbeat that has been accepted. */
interface Accepted extends Beat {
  /** A blank one if the heartbeat's records will create it. */
  readonly group: StreamsGroup
  readonly topology: StoredTopology
  /** The member before this request, or the static member that it replaces. */
  readonly former: StreamsGroupMember | undefined
  readonly owned: Roles | null
}

const api = StreamsGroupHeartbeatApi

export async function streamsGroupHeartbeat(
  groups: GroupCoordinator,
  call: Heartbeat,
  context: CallContext,
): Promise<HeartbeatAnswer> {
  const refused = checkForm(call)
  if (refused !== null) return api.refuse(call, refused.errorCode, refused.errorMessage)
  const outcome = await groups.handle<HeartbeatAnswer>(call.groupId, (step, id) =>
    onHeartbeat(step, { id, call, context }),
  )
  if (!outcome.ok) return failure(call, outcome.errorCode)
  if (outcome.response.errorCode === 0) {
    // The connection remembers this function, so it must not hold the request.
    watchConnection(groups, context.onDisconnect, call, onDisconnectOf(call))
  }
  return outcome.response
}

function onDisconnectOf({ groupId, memberId }: Heartbeat): Parameters<typeof watchConnection>[3] {
  return (step, closed) => awaitReconnect(step, roster, groupId, memberId, closed)
}

function failure(call: Heartbeat, errorCode: number): HeartbeatAnswer {
  const isVague = errorCode === errorCodes.UNKNOWN_SERVER_ERROR
  return isVague ? api.refuse(call, errorCode, UNWRITTEN) : api.refuse(call, errorCode)
}

export function onHeartbeat(step: GroupStep, beat: Beat): void {
  const refused = beat.call.memberEpoch === JOINS ? join(step, beat) : stayOrLeave(step, beat)
  if (refused === null) return
  // Most refusals end the application, so they must not come from a node that has been replaced.
  step.answerWhenCommitted(beat.id, api.refuse(beat.call, refused.errorCode, refused.errorMessage))
}

/** Like the next function, returns null if it has seen to the answer. */
function join(step: GroupStep, beat: Beat): MemberRefusal | null {
  const { call } = beat
  const { groupId } = call
  const known = streamsGroup(step, groupId)
  const other = known === undefined ? findGroup(step, groupId) : null
  if (other !== null && !other.admits('streams')) {
    const way = other.type === 'classic' ? 'Stop all its members' : 'Delete it'
    const message = `The id belongs to a ${other.type} group. ${way}, or use another application.id.`
    return refusal('GROUP_ID_NOT_FOUND', message)
  }
  const group = known ?? new StreamsGroup(groupId)
  disconnectUnheard(group, (id, closed) => awaitReconnect(step, roster, groupId, id, closed))
  const refused = checkJoin(step, 'streams', group, call)
  if (refused !== null) return refused
  const topology = topologyAfterJoin(step, group, call)
  if ('errorCode' in topology) return topology
  other?.makeWayFor('streams')
  accept(step, { ...beat, group, topology, former: predecessorOf(group, call), owned: NO_TASKS })
  return null
}

function stayOrLeave(step: GroupStep, beat: Beat): MemberRefusal | null {
  const { call } = beat
  const group = streamsGroup(step, call.groupId)
  if (group === undefined) return refusal('GROUP_ID_NOT_FOUND', 'There is no such streams group.')
  const owned = ownedIn(call)
  const member = identify(group, call, (it) => owned !== null && isWithin(owned, it.current))
  if ('errorCode' in member) return member
  if (call.memberEpoch < 0) {
    if (call.shutdownApplication) group.shutdownBy = member.memberId
    if (call.memberEpoch === LEAVES) removeMembers(step, group, [member])
    else leaveForAWhile(step, group, member)
    step.answerWhenCommitted(beat.id, farewellOf(call))
    return null
  }
  const { topology } = group
  if (topology === null) {
    return refusal('FENCED_MEMBER_EPOCH', 'The group has no topology. The member must join again.')
  }
  const refused = checkOwned(owned, member, topology.configured(step.config.image()))
  if (refused === null) accept(step, { ...beat, group, topology, former: member, owned })
  return refused
}

/** The answer that the member has missed may have made a standby active. */
function isWithin(owned: Roles, { assigned }: CurrentTasks): boolean {
  return (
    isSubset(owned.active, assigned.active) &&
    isSubset(owned.standby, union(assigned.standby, assigned.active)) &&
    isSubset(owned.warmup, assigned.warmup)
  )
}

/** Appends what the heartbeat changes, in Apache Kafka's order: member, epoch, target, tasks. */
function accept(step: GroupStep, beat: Accepted): void {
  const { call, group, topology, former, owned } = beat
  const { groupId, memberId } = call
  const { member, groupEpoch } = updateMember(step, beat)
  const isFirst = group.members.size === 0 && group.delayEndMs === null
  const delayMs = isFirst
    ? step.config.settingsOf(groupId).get('streams.initial.rebalance.delay.ms')
    : 0
  let targetEpoch = group.epochs.assignmentEpoch
  if (delayMs === 0 && nextTargetInMs(step, group, groupEpoch) === 0) {
    const members = Array.from(group.members.values(), (one) => (one === former ? member : one))
    if (former === undefined) members.push(member)
    const configured = topology.configured(step.config.image())
    const targets = assign(step, groupId, groupEpoch, members, configured)
    member.target = present(targets[members.indexOf(member)], 'The caller has a target')
    targetEpoch = groupEpoch
  }
  const report = { owned, mayLag: call.memberEpoch !== JOINS }
  const current = nextCurrentTasks(group, member, former, targetEpoch, report)
  if (current !== null) {
    assertSoleOwner(beat, current)
    step.append(currentTasksRecord(groupId, memberId, current))
  }
  const hasRaised = groupEpoch > group.epochs.groupEpoch
  const answer = (next: GroupStep): void => {
    const written = present(streamsGroup(next, groupId), 'A written group is in the state')
    const stored = present(written.members.get(memberId), 'A written member is in its group')
    if (hasRaised) written.raisedAtMs = next.nowMs
    if (delayMs > 0) startDelay(next, written, delayMs)
    if (current !== null) awaitRevocation(next, groupId, stored)
    if (call.shutdownApplication) written.shutdownBy = memberId
    startSession(next, groupId, memberId)
    const response = answerOf(next, beat, written, stored, member.current)
    const { taskOffsets, taskEndOffsets } = member
    const connection = beat.context.onDisconnect
    Object.assign(stored, { taskOffsets, taskEndOffsets, connection })
    next.answerWhenCommitted(beat.id, response)
  }
  inSteps(step, [answer], (next, errorCode) => {
    // A part of the records may be in the log, and the member must not stay forever.
    if (roster.find(next, groupId, memberId) !== undefined) startSession(next, groupId, memberId)
    next.answer(beat.id, failure(call, errorCode))
  })
}

/**
 * Appends the member's profile, the topology and the group epoch, as far as they are new. Returns a
 * copy of the member as it will be, but for its target and tasks.
 */
function updateMember(
  step: GroupStep,
  beat: Accepted,
): { member: StreamsGroupMember; groupEpoch: number } {
  const { call, group, topology, former } = beat
  const { groupId, memberId } = call
  const before =
    former === undefined || former.memberId === memberId
      ? (former ?? newMember(memberId))
      : replaceMember(step, group, former, memberId)
  const profile = merged(before.profile, beat)
  const hasChanged = former === undefined || !isSameProfile(before.profile, profile)
  if (hasChanged) step.append(profileRecord(groupId, memberId, profile))
  if (group.topology !== topology) step.append(topologyRecord(groupId, topology.value))
  const basis = basisOf(step, group, topology)
  const { groupEpoch, assignmentEpoch } = group.epochs
  const needsTarget =
    (call.instanceId === null ? hasChanged : !isSameForAssignor(before.profile, profile)) ||
    former === undefined ||
    // The log has taken only the first of the records with which it joined.
    (before.target === null && assignmentEpoch >= groupEpoch) ||
    !isSameBasis(group.basis, basis)
  const known = (offsets: Heartbeat['taskOffsets']) =>
    offsets && offsetsOfTasks(offsets, topology, topology.configured(step.config.image()))
  const member = {
    ...before,
    profile,
    taskOffsets: known(call.taskOffsets) ?? before.taskOffsets,
    taskEndOffsets: known(call.taskEndOffsets) ?? before.taskEndOffsets,
  }
  return { member, groupEpoch: needsTarget ? raiseGroupEpoch(step, group, basis) : groupEpoch }
}

/** Null and -1 in the request mean that nothing has changed. */
function merged(before: Profile, { call, context }: Beat): Profile {
  const { rebalanceTimeoutMs, clientTags } = call
  const tags = clientTags && [...new Map(clientTags.map((tag) => [tag.key, tag])).values()]
  return {
    instanceId: call.instanceId ?? before.instanceId,
    rackId: call.rackId ?? before.rackId,
    clientId: context.clientId,
    // Kafka stores the address as Java prints it.
    clientHost: `/${context.session.clientHost}`,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topologyEpoch: call.topology?.epoch ?? before.topologyEpoch,
    processId: call.processId ?? before.processId,
    userEndpoint: call.userEndpoint ?? (call.memberEpoch === JOINS ? null : before.userEndpoint),
    clientTags: tags === null ? before.clientTags : sortedBy(tags, 'key'),
  }
}

function assertSoleOwner({ call, group, former }: Accepted, { assigned }: CurrentTasks): void {
  for (const [subtopologyId, partitions] of assigned.active) {
    const owners = group.owners.get(subtopologyId)
    const had = former?.current.since.get(subtopologyId)
    const areFree = partitions.every((index) => had?.has(index) || owners?.has(index) !== true)
    assert(areFree, `'${call.memberId}' must not get a task that is active at another member`)
  }
}
