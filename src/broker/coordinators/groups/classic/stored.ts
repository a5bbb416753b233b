/**
 * Holds the classic groups of one `__consumer_offsets` partition, writes their GroupMetadata
 * records, and rebuilds a group from its record on first use.
 */
import { assert } from '#foundation/base'
import {
  groupMetadataRecord,
  readGroupKey,
  readGroupMetadata,
  readKey,
} from '#kafka/coordinator-records'
import type { DraftRecord } from '#kafka/coordinator-records'
import type { LoggedRecord } from '../../runtime/index.ts'
import { findGroup } from '../kind.ts'
import type { ClassicHost, GroupStep } from '../kind.ts'
import { computeSubscribedTopics, metadataOf, newGroup, NO_BYTES } from './group.ts'
import type { Group } from './group.ts'
import { addMember } from './members.ts'

/** Each consumer group and each streams group has a record of one of these types. */
const GROUP_EPOCH_TYPES = [3, 17]

export class ClassicGroups {
  /** Value of each group's newest GroupMetadata record, undecoded. Only {@link apply} changes it. */
  readonly metadata = new Map<string, Buffer>()
  /** Groups that have or once had members, until their tombstone is applied. */
  readonly live = new Map<string, Group>()

  apply({ key, value }: LoggedRecord): void {
    if (value !== null && GROUP_EPOCH_TYPES.includes(key.readInt16BE(0))) {
      // Compaction can remove the tombstone after the load has read the record (KAFKA-21117).
      if (this.metadata.size > 0) this.metadata.delete(readGroupKey(key))
      return
    }
    const parsed = readKey(key)
    if (parsed?.kind !== 'group') return
    const groupId = parsed.group
    // Copied: the buffer is a view on a whole batch.
    if (value !== null) return void this.metadata.set(groupId, Buffer.from(value))
    this.metadata.delete(groupId)
    // A group with members is written again right after its tombstone, or ends in `dissolve`.
    if (this.live.get(groupId)?.state === 'Empty') this.live.delete(groupId)
  }
}

/** Returns the classic group with this id. One from the log becomes live on its first use. */
export function classicGroup({ state }: GroupStep, groupId: string): Group | null {
  const { live, metadata } = state.of(ClassicGroups)
  const known = live.get(groupId)
  if (known !== undefined) return known
  const value = metadata.get(groupId)
  if (value === undefined) return null
  const group = groupFromLog(groupId, value)
  live.set(groupId, group)
  return group
}

/** Returns the group of another kind that serves the classic members of this id, if there is one. */
export function hostOf(step: GroupStep, groupId: string): ClassicHost | undefined {
  const hasMembers = (step.state.of(ClassicGroups).live.get(groupId)?.members.size ?? 0) > 0
  return hasMembers ? undefined : findGroup(step, groupId)?.classicHost?.()
}

/**
 * Appends the group's GroupMetadata record. If the id still belongs to a group of another kind,
 * that one is deleted first.
 */
export function appendGroup(
  step: GroupStep,
  group: Group,
  assignments: ReadonlyMap<string, Buffer>,
): void {
  const { groupId, generationId } = group
  const logged = step.state.of(ClassicGroups).metadata.get(groupId)
  assert(
    logged === undefined || readGroupMetadata(logged).generation <= generationId,
    `Cannot write generation ${generationId} of group '${groupId}': the log has a later one`,
  )
  findGroup(step, groupId)?.makeWayFor('classic')
  step.append(recordOf(group, assignments))
}

/**
 * Rebuilds a group from its latest GroupMetadata record
 * (org.apache.kafka.coordinator.group.GroupMetadataManager, `replay`).
 */
export function groupFromLog(groupId: string, value: Buffer): Group {
  const stored = readGroupMetadata(value)
  const group = newGroup(groupId, 0)
  group.state = stored.members.length === 0 ? 'Empty' : 'Stable'
  group.stateSinceMs = stored.currentStateTimestamp === -1 ? null : stored.currentStateTimestamp
  group.protocolType = stored.protocolType === '' ? null : stored.protocolType
  group.protocolName = stored.protocol
  group.generationId = stored.generation
  group.leaderId = stored.leader
  for (const member of stored.members) {
    const { memberId, groupInstanceId, clientId, clientHost, sessionTimeout } = member
    addMember(group, {
      memberId,
      groupInstanceId,
      clientId,
      clientHost,
      protocolType: stored.protocolType,
      // Version 0 records have no rebalance timeout.
      rebalanceTimeoutMs: member.rebalanceTimeout === -1 ? sessionTimeout : member.rebalanceTimeout,
      sessionTimeoutMs: sessionTimeout,
      protocols: [{ name: stored.protocol ?? '', metadata: member.subscription }],
      assignment: member.assignment,
      awaitingJoin: null,
      awaitingSync: null,
      isNew: false,
    })
  }
  group.subscribedTopics = computeSubscribedTopics(group)
  return group
}

/** Builds the group's GroupMetadata record. Members missing from `assignments` get empty bytes. */
function recordOf(group: Group, assignments: ReadonlyMap<string, Buffer>): DraftRecord {
  const members = [...group.members.values()].map((member) => ({
    memberId: member.memberId,
    groupInstanceId: member.groupInstanceId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    rebalanceTimeout: member.rebalanceTimeoutMs,
    sessionTimeout: member.sessionTimeoutMs,
    subscription: metadataOf(member, group.protocolName ?? ''),
    assignment: assignments.get(member.memberId) ?? NO_BYTES,
  }))
  return groupMetadataRecord(group.groupId, {
    protocolType: group.protocolType ?? '',
    generation: group.generationId,
    protocol: group.protocolName,
    leader: group.leaderId,
    currentStateTimestamp: group.stateSinceMs ?? -1,
    members,
  })
}
