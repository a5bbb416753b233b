/**
 * Adds, removes and updates the members of a classic group, and keeps the counters of {@link Group}
 * correct.
 */
import { assert, present } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { RequestId } from '../../runtime/index.ts'
import type { Group, JoinAnswer, ClassicGroupMember, Protocol } from './group.ts'

/** Adds a member. The first one gives an empty group its protocol type, and leads it. */
export function addMember(group: Group, member: ClassicGroupMember): void {
  const { memberId, groupInstanceId } = member
  if (groupInstanceId !== null) {
    const isKnown = group.staticMembers.has(groupInstanceId)
    assert(!isKnown, `Instance '${groupInstanceId}' is a member of '${group.groupId}' already`)
    group.staticMembers.set(groupInstanceId, memberId)
  }
  assert(!group.members.has(memberId), `'${memberId}' is a member of '${group.groupId}' already`)
  if (group.members.size === 0) group.protocolType = member.protocolType
  group.leaderId ??= memberId
  group.members.set(memberId, member)
  countProtocols(group, member.protocols, 1)
  if (member.awaitingJoin !== null) group.awaitingJoinCount += 1
  group.pendingJoin.delete(memberId)
}

/** Removes a member or pending member. If it was the leader, the oldest member takes over. */
export function removeMember(group: Group, memberId: string): void {
  const member = group.members.get(memberId)
  if (member !== undefined) {
    group.members.delete(memberId)
    countProtocols(group, member.protocols, -1)
    if (member.awaitingJoin !== null) group.awaitingJoinCount -= 1
    if (member.groupInstanceId !== null) group.staticMembers.delete(member.groupInstanceId)
  }
  if (group.leaderId === memberId) group.leaderId = firstMemberId(group)
  group.pendingJoin.delete(memberId)
  group.pendingSync.delete(memberId)
}

function firstMemberId(group: Group): string | null {
  for (const memberId of group.members.keys()) return memberId
  return null
}

/**
 * Replaces the member id of a static member. The caller must first answer the member's parked
 * requests.
 *
 * @returns the member under its new id
 */
export function renameStaticMember(group: Group, oldId: string, newId: string): ClassicGroupMember {
  const old = present(group.members.get(oldId), `'${oldId}' is no member of '${group.groupId}'`)
  assert(old.groupInstanceId !== null, `Member '${oldId}' of '${group.groupId}' is not static`)
  assert(old.awaitingJoin === null && old.awaitingSync === null, `'${oldId}' awaits an answer`)
  const renamed: ClassicGroupMember = { ...old, memberId: newId, isNew: false }
  // Rebuild the map so that the member keeps its position in the join order.
  const members = [...group.members.values()]
  group.members.clear()
  for (const member of members) {
    const next = member === old ? renamed : member
    group.members.set(next.memberId, next)
  }
  if (group.leaderId === oldId) group.leaderId = newId
  group.staticMembers.set(old.groupInstanceId, newId)
  group.pendingSync.delete(oldId)
  return renamed
}

/** Makes sure that the leader is a member that has rejoined. Returns false if none has. */
export function electJoinedLeader(group: Group): boolean {
  if (group.leaderId === null) return false
  const leader = group.members.get(group.leaderId)
  if (leader !== undefined && leader.awaitingJoin !== null) return true
  for (const member of group.members.values()) {
    if (member.awaitingJoin === null) continue
    group.leaderId = member.memberId
    return true
  }
  return false
}

export function setAwaitingJoin(
  group: Group,
  member: ClassicGroupMember,
  request: RequestId<JoinAnswer> | null,
): void {
  group.awaitingJoinCount += (request === null ? 0 : 1) - (member.awaitingJoin === null ? 0 : 1)
  member.awaitingJoin = request
}

/** Updates a member from its latest JoinGroup request. */
export function updateMember(
  group: Group,
  member: ClassicGroupMember,
  update: Pick<ClassicGroupMember, 'protocols' | 'rebalanceTimeoutMs' | 'sessionTimeoutMs'>,
): void {
  countProtocols(group, member.protocols, -1)
  member.protocols = update.protocols
  countProtocols(group, member.protocols, 1)
  member.rebalanceTimeoutMs = update.rebalanceTimeoutMs
  member.sessionTimeoutMs = update.sessionTimeoutMs
}

function countProtocols(group: Group, protocols: readonly Protocol[], by: 1 | -1): void {
  const { protocolCounts } = group
  // A protocol that a member lists twice counts once.
  for (const name of new Set(protocols.map((protocol) => protocol.name))) {
    const count = (protocolCounts.get(name) ?? 0) + by
    if (count === 0) protocolCounts.delete(name)
    else protocolCounts.set(name, count)
  }
}

/**
 * Returns the member that sent a request, or an error code: UNKNOWN_MEMBER_ID, or
 * FENCED_INSTANCE_ID if the instance id now belongs to another member id.
 */
export function validateMember(
  group: Group,
  memberId: string,
  groupInstanceId: string | null,
): ClassicGroupMember | number {
  if (groupInstanceId !== null) {
    const current = group.staticMembers.get(groupInstanceId)
    if (current === undefined) return errorCodes.UNKNOWN_MEMBER_ID
    if (current !== memberId) return errorCodes.FENCED_INSTANCE_ID
  }
  return group.members.get(memberId) ?? errorCodes.UNKNOWN_MEMBER_ID
}

/** True if `protocols` equal the member's current protocols, including order and metadata. */
export function hasSameProtocols(
  member: ClassicGroupMember,
  protocols: readonly Protocol[],
): boolean {
  return (
    member.protocols.length === protocols.length &&
    member.protocols.every((known, index) => {
      const other = protocols[index]
      return known.name === other?.name && known.metadata.equals(other.metadata)
    })
  )
}
