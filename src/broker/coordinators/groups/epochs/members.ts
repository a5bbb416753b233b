/**
 * Membership rules of consumer groups and streams groups: which member has sent a request, whether
 * a member may join, and which member owns which partition or task. A refusal changes no state.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`consumerGroupHeartbeat`,
 * `streamsGroupHeartbeat`).
 */
import { errorCodes } from '#kafka/protocol'
import type { Assignment } from '../assignment/assignment.ts'
import type { GroupStep } from '../kind.ts'
import type { Connection } from './disconnects.ts'

export const JOINS = 0
export const LEAVES = -1
/** The epoch of a static member that has left for a while. */
export const AWAY = -2

/** By topic id or subtopology id, then by partition: the member epoch at which it came (KIP-1251). */
export type Since = ReadonlyMap<string, ReadonlyMap<number, number>>

export interface EpochMember {
  readonly memberId: string
  readonly profile: {
    readonly instanceId: string | null
    readonly rebalanceTimeoutMs: number
    /** Set if it speaks the classic protocol. */
    readonly classic?: object | null
  }
  readonly current: { readonly epoch: number; readonly previousEpoch: number }
  /** Not in the log: the connection of its last heartbeat. */
  connection?: Connection | undefined
}

export interface EpochGroup<Member extends EpochMember> {
  readonly members: ReadonlyMap<string, Member>
  /** By instance id. */
  readonly staticMembers: ReadonlyMap<string, Member>
}

interface Caller {
  readonly groupId: string
  readonly memberId: string
  readonly memberEpoch: number
  readonly instanceId: string | null
  readonly rackId: string | null
}

export interface MemberRefusal {
  readonly errorCode: number
  readonly errorMessage: string
}

export function refusal(name: keyof typeof errorCodes, errorMessage: string): MemberRefusal {
  return { errorCode: errorCodes[name], errorMessage }
}

export function isClassic({ profile }: EpochMember): boolean {
  return (profile.classic ?? null) !== null
}

/** @param getsId the coordinator chooses the member's id */
export function flawInCaller(call: Caller, getsId = false): string | null {
  const ids = [
    ['GroupId', call.groupId],
    ['MemberId', getsId ? null : call.memberId],
    ['InstanceId', call.instanceId],
    ['RackId', call.rackId],
  ] as const
  for (const [name, id] of ids) {
    if (id?.trim() === '') return `${name} can't be empty.`
  }
  if (call.memberEpoch < AWAY) return 'MemberEpoch is invalid.'
  return call.memberEpoch === AWAY && call.instanceId === null ? "InstanceId can't be null." : null
}

/** Returns the member that sent a request, or UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID. */
export function senderOf<Member extends EpochMember>(
  group: EpochGroup<Member>,
  memberId: string,
  instanceId: string | null,
): Member | number {
  const member =
    instanceId === null ? group.members.get(memberId) : group.staticMembers.get(instanceId)
  if (member === undefined) return errorCodes.UNKNOWN_MEMBER_ID
  return member.memberId === memberId ? member : errorCodes.FENCED_INSTANCE_ID
}

/**
 * Returns the member that sent a heartbeat with another epoch than 0.
 *
 * @param ownsOnlyAssigned true if the request says what the member owns, and all of it is still its own
 */
export function identify<Member extends EpochMember>(
  group: EpochGroup<Member>,
  { memberId, instanceId, memberEpoch }: Caller,
  ownsOnlyAssigned: (member: Member) => boolean,
): Member | MemberRefusal {
  const member = senderOf(group, memberId, instanceId)
  if (member === errorCodes.FENCED_INSTANCE_ID) {
    return refusal('FENCED_INSTANCE_ID', 'Another member has taken over the instance id.')
  }
  if (typeof member === 'number')
    return refusal('UNKNOWN_MEMBER_ID', 'The group has no such member.')
  const { epoch, previousEpoch } = member.current
  if (memberEpoch < 0 || memberEpoch === epoch) return member
  const hasMissedAnswer =
    memberEpoch < epoch && memberEpoch === previousEpoch && ownsOnlyAssigned(member)
  if (hasMissedAnswer) return member
  const message = `The member has epoch ${memberEpoch}, and the coordinator ${epoch}. It must give up all its partitions and join again.`
  return refusal('FENCED_MEMBER_EPOCH', message)
}

/** The member that joins again, or whose instance id the joining one takes over. */
export function predecessorOf<Member extends EpochMember>(
  group: EpochGroup<Member>,
  { memberId, instanceId }: Caller,
): Member | undefined {
  return (
    (instanceId === null ? undefined : group.staticMembers.get(instanceId)) ??
    group.members.get(memberId)
  )
}

export function checkJoin(
  step: GroupStep,
  type: 'consumer' | 'streams',
  group: EpochGroup<EpochMember>,
  call: Caller,
): MemberRefusal | null {
  const former = predecessorOf(group, call)
  if (former === undefined) return checkRoom(step, type, group.members.size)
  // A fenced member comes back under its id (KAFKA-19233).
  if (former.memberId === call.memberId) return null
  if (group.members.has(call.memberId)) {
    return refusal('INVALID_REQUEST', 'MemberId and InstanceId belong to different members.')
  }
  // A classic member cannot say that it leaves for a while (KAFKA-17228).
  if (former.current.epoch === AWAY || isClassic(former)) return null
  const message = `The instance id is still in use by the member '${former.memberId.slice(0, 255)}'.`
  return refusal('UNRELEASED_INSTANCE_ID', message)
}

export function checkRoom(
  { config }: GroupStep,
  type: 'consumer' | 'streams',
  memberCount: number,
): MemberRefusal | null {
  const key = type === 'streams' ? 'group.streams.max.size' : 'group.consumer.max.size'
  const sizeMax = config.settings().get(key)
  if (memberCount < sizeMax) return null
  return refusal('GROUP_MAX_SIZE_REACHED', `The group has reached ${key} of ${sizeMax} members.`)
}

/**
 * Notes in `owners` that a member has `after` in place of `before`. While a half compacted log
 * loads, two members may seem to have one partition. The later record wins (KAFKA-19862).
 */
export function changeOwned<Member>(
  owners: Map<string, Map<number, Member>>,
  member: Member,
  before: Since,
  after: Since,
): void {
  for (const [id, partitions] of before) {
    const byIndex = owners.get(id)
    const kept = after.get(id)
    for (const index of partitions.keys()) {
      if (kept?.has(index) !== true && byIndex?.get(index) === member) byIndex.delete(index)
    }
    if (byIndex?.size === 0) owners.delete(id)
  }
  for (const [id, partitions] of after) {
    const byIndex = owners.get(id) ?? new Map<number, Member>()
    for (const index of partitions.keys()) byIndex.set(index, member)
    if (byIndex.size > 0) owners.set(id, byIndex)
  }
}

/** Forgets the epochs of all other partitions: one that comes back counts from its return. */
export function epochsOf(kept: Assignment, since: Since): Since {
  const epochs = new Map<string, Map<number, number>>()
  for (const [id, partitions] of kept) {
    const known = since.get(id)
    epochs.set(id, new Map(partitions.map((index) => [index, known?.get(index) ?? 0])))
  }
  return epochs
}
