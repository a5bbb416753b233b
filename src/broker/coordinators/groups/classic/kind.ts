/**
 * Implements `GroupKind` for classic groups, whose leader computes the assignment: defines how
 * offset commits, offset expiry and admin requests treat such a group.
 *
 * Rules: org.apache.kafka.coordinator.group.classic.ClassicGroup (`validateOffsetCommit`,
 * `offsetExpirationCondition`), KIP-211, KIP-447.
 */
import { groupTombstone, readGroupMetadata } from '#kafka/coordinator-records'
import { errorCodes } from '#kafka/protocol'
import type { Commit, DescribedGroup, GroupKind, GroupStep, GroupView } from '../kind.ts'
import { describeRefusedMember } from '../refused-members.ts'
import { afterPositionCheck } from '../request.ts'
import { metadataOf, NO_BYTES, usesConsumerProtocol } from './group.ts'
import type { Group, ClassicGroupMember } from './group.ts'
import { heartbeat, leaveGroup, onLeave } from './heartbeat.ts'
import { checkGroups } from './invariants.ts'
import { joinGroup } from './join.ts'
import { validateMember } from './members.ts'
import { failParkedRequests, prepareRebalance, scheduleSession, timerKey } from './rebalance.ts'
import { classicGroup, ClassicGroups } from './stored.ts'
import { syncGroup } from './sync.ts'

export const classic = {
  requests: {
    joinGroup: afterPositionCheck(joinGroup),
    syncGroup,
    heartbeat: afterPositionCheck(heartbeat),
    leaveGroup,
  },
  apply: (state, record) => state.of(ClassicGroups).apply(record),
  loaded,
  *ids(state) {
    const { metadata, live } = state.of(ClassicGroups)
    yield* metadata.keys()
    yield* live.keys()
  },
  find(step, groupId, earlier) {
    const group = classicGroup(step, groupId)
    return group === null ? earlier : viewOf(step, group)
  },
  checkInvariants: (state) => checkGroups(state.of(ClassicGroups)),
} satisfies GroupKind

/** Members are given a full session to find their new coordinator. */
function loaded(step: GroupStep, mayHaveLostRecords: boolean): void {
  for (const [groupId, value] of step.state.of(ClassicGroups).metadata) {
    const group = classicGroup(step, groupId)
    if (group === null) continue
    for (const member of group.members.values()) scheduleSession(step, group, member)
    if (group.members.size > step.config.groupSizeMax) {
      prepareRebalance(step, group, 'group.max.size was lowered')
    } else if (group.members.size > 0 && readGroupMetadata(value).leader === null) {
      // It was a consumer group, and nobody has the partitions of the member that left last.
      prepareRebalance(step, group, 'no member has led it yet')
    }
    if (mayHaveLostRecords) refetchOffsets(step, group)
  }
}

/**
 * A power cut may have taken both the end of a partition and the commits that would show that the
 * group had read it. Consumers that commit leader epochs check their own positions (KIP-320). The
 * others, such as kafkajs, fetch their offsets again after each rebalance. No loss is certain here,
 * so the members stay, unlike in `offsets/stale-members.ts`.
 */
function refetchOffsets(step: GroupStep, group: Group): void {
  if (group.members.size === 0 || !usesConsumerProtocol(group)) return
  const topics = [...(step.state.offsets.committed.get(group.groupId)?.values() ?? [])]
  const offsets = topics.flatMap((partitions) => [...partitions.values()])
  if (offsets.length === 0 || offsets.some(({ leaderEpoch }) => leaderEpoch >= 0)) return
  group.staleGenerationId = group.generationId
  if (group.state === 'Stable') prepareRebalance(step, group, 'its last commits may be lost')
}

function viewOf(step: GroupStep, group: Group): GroupView {
  const { groupId, state } = group
  const isEmpty = state === 'Empty'
  return {
    type: 'classic',
    state,
    protocolType: group.protocolType ?? '',
    memberCount: group.members.size,
    metadata: step.state.of(ClassicGroups).metadata.get(groupId) ?? null,
    describe: () => ({ ...describe(group), ...(!isEmpty && describeRefusedMember(step, group)) }),
    checkCommit: (commit) => checkCommit(step, group, commit),
    knowsTopics: isEmpty || usesConsumerProtocol(group),
    // If the consumers' subscriptions are unknown, they may read any topic.
    isSubscribedTo: (topic) => group.subscribedTopics?.has(topic) ?? usesConsumerProtocol(group),
    retentionStart: retentionStartOf(group),
    isEmpty,
    // A new group is empty until its first member joins again with the id that it was given.
    mayExpire: isEmpty && group.pendingJoin.size === 0,
    delete: () => step.append(groupTombstone(groupId)),
    admits: (type) => type === 'classic' || isEmpty,
    makeWayFor(type) {
      if (type === 'classic') return
      step.append(groupTombstone(groupId))
      step.afterAppend((next) => dissolve(next, group))
    },
    removeMembers(reason) {
      const members = [...group.members.values()]
      const leaving = members.map(({ memberId, groupInstanceId }) => ({
        memberId,
        groupInstanceId,
        reason,
      }))
      onLeave(step, groupId, leaving)
    },
    classic: {
      generation: group.generationId,
      members: group.members,
      restart(reason) {
        for (const member of group.members.values()) scheduleSession(step, group, member)
        prepareRebalance(step, group, reason)
      },
    },
  }
}

/** Forgets a group whose id another kind has taken. Members that wait are told to join again. */
function dissolve(step: GroupStep, group: Group): void {
  const { groupId } = group
  const { metadata, live } = step.state.of(ClassicGroups)
  // The tombstone was not written.
  if (metadata.has(groupId)) return
  live.delete(groupId)
  for (const member of group.members.values()) {
    failParkedRequests(step, group, member, errorCodes.REBALANCE_IN_PROGRESS)
  }
  for (const memberId of [...group.members.keys(), ...group.pendingJoin]) {
    step.cancel(timerKey('session', groupId, memberId))
  }
  step.cancel(timerKey('join', groupId))
  step.cancel(timerKey('sync', groupId))
}

function describe(group: Group): DescribedGroup {
  // During a rebalance, some members may not support the group's previous protocol.
  const protocolName = group.state === 'Stable' ? (group.protocolName ?? '') : null
  return {
    errorCode: 0,
    groupId: group.groupId,
    groupState: group.state,
    protocolType: group.protocolType ?? '',
    protocolData: protocolName ?? '',
    members: [...group.members.values()].map((member) => describeMember(member, protocolName)),
  }
}

function describeMember(
  member: ClassicGroupMember,
  protocolName: string | null,
): DescribedGroup['members'][number] {
  return {
    memberId: member.memberId,
    groupInstanceId: member.groupInstanceId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    memberMetadata: protocolName === null ? NO_BYTES : metadataOf(member, protocolName),
    memberAssignment: member.assignment,
  }
}

/** An OffsetCommit also counts as a heartbeat. */
function checkCommit(step: GroupStep, group: Group, commit: Commit): number {
  // A producer need not say which consumer it works for. Then only its own epoch can fence it.
  if (commit.isTransactional && isAnonymous(commit)) return 0
  const member = memberOf(group, commit)
  if (typeof member === 'number') return member
  // A producer may commit during a rebalance, and is no sign that the consumer is alive.
  if (commit.isTransactional) return 0
  const isStale = member !== null && group.generationId === group.staleGenerationId
  if (isStale || group.state === 'CompletingRebalance') return errorCodes.REBALANCE_IN_PROGRESS
  if (member !== null) scheduleSession(step, group, member)
  return 0
}

/**
 * Returns the committing member, null if a non-member commits to an empty group, or an error code.
 */
function memberOf(group: Group, call: Commit): ClassicGroupMember | null | number {
  const { memberId, groupInstanceId, generationIdOrMemberEpoch: generationId } = call
  if (generationId < 0 && group.state === 'Empty') return null
  if (isAnonymous(call)) return errorCodes.UNKNOWN_MEMBER_ID
  const member = validateMember(group, memberId, groupInstanceId)
  if (typeof member === 'number') return member
  return generationId === group.generationId ? member : errorCodes.ILLEGAL_GENERATION
}

function isAnonymous(call: Commit): boolean {
  return call.generationIdOrMemberEpoch < 0 && call.memberId === '' && call.groupInstanceId === null
}

function retentionStartOf(group: Group): GroupView['retentionStart'] {
  // A group that has never had members.
  if (group.protocolType === null) return 'commit'
  // Count from when the group became empty. Old records lack that time.
  if (group.state === 'Empty') return group.stateSinceMs ?? 'commit'
  // A stable consumer group: only offsets of topics that it no longer reads can expire.
  const knowsTopics = usesConsumerProtocol(group) && group.subscribedTopics !== null
  return group.state === 'Stable' && knowsTopics ? 'commit' : 'never'
}
