/** Converts between a classic group and its GroupMetadata record. */
import type { DraftRecord } from '../../runtime/index.ts'
import { groupMetadataRecord, readGroupMetadata } from '../records.ts'
import { computeSubscribedTopics, metadataOf, newGroup, NO_BYTES } from './group.ts'
import type { Group } from './group.ts'
import { addMember } from './members.ts'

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
export function recordOf(group: Group, assignments: ReadonlyMap<string, Buffer>): DraftRecord {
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

/** The first record of a group, before any generation. */
export function firstRecordOf(group: Group): DraftRecord {
  return groupMetadataRecord(group.groupId, {
    protocolType: '',
    generation: 0,
    protocol: null,
    leader: null,
    currentStateTimestamp: group.stateSinceMs ?? -1,
    members: [],
  })
}
