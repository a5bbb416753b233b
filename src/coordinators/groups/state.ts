/** The groups of one `__consumer_offsets` partition: their stored and their in-memory state. */
import type { Uuid } from '../../base/index.ts'
import { Step } from '../runtime/index.ts'
import type { DraftRecord } from '../runtime/index.ts'
import type { GroupConfig } from './config.ts'
import type { GroupAnswer, GroupEvent, GroupFollowUp } from './events.ts'
import { computeSubscribedTopics, metadataOf, newGroup } from './classic/group.ts'
import type { Group } from './classic/group.ts'
import { addMember } from './classic/members.ts'
import { groupMetadataRecord, readGroupMetadata } from './records.ts'
import { hasOpenTransaction, StoredGroups } from './stored.ts'
import type { StoredView } from './stored.ts'

export interface GroupsState {
  /** Changed only by applying records of the log. */
  readonly stored: StoredGroups
  /**
   * Groups that have or once had members, until their tombstone is applied. Excludes groups that
   * only store offsets.
   */
  readonly live: Map<string, Group>
}

export function blankGroups(): GroupsState {
  return { stored: new StoredGroups(), live: new Map() }
}

/**
 * Whether the current metadata has a topic with this name and id. Old offsets have the zero id,
 * which matches any topic of that name.
 */
export type TopicExists = (name: string, topicId: Uuid) => boolean

/** Gives an event handler its context, and collects the handler's decision. */
export class GroupStep extends Step<GroupEvent, GroupFollowUp, GroupAnswer> {
  readonly stored: StoredView
  readonly live: Map<string, Group>
  readonly config: GroupConfig
  readonly topicExists: TopicExists
  /** Wall clock. */
  readonly nowMs: number

  constructor(state: GroupsState, config: GroupConfig, topicExists: TopicExists, nowMs: number) {
    super()
    this.stored = state.stored
    this.live = state.live
    this.config = config
    this.topicExists = topicExists
    this.nowMs = nowMs
  }
}

/**
 * Returns the group, or null if it does not exist. A group with a record in the log is added to
 * `live` on first use. A group that only stores offsets gets a temporary object, which is kept only
 * if a member joins.
 */
export function findGroup({ stored, live, nowMs }: GroupStep, groupId: string): Group | null {
  const known = live.get(groupId)
  if (known !== undefined) return known
  const metadata = stored.metadata.get(groupId)
  if (metadata !== undefined) {
    const group = groupFromLog(groupId, metadata)
    live.set(groupId, group)
    return group
  }
  const storesOffsets = stored.offsets.has(groupId) || hasOpenTransaction(stored, groupId)
  return storesOffsets ? newGroup(groupId, nowMs) : null
}

/** True if the partition has any group or offset. */
export function hasGroups({ stored, live }: GroupsState): boolean {
  return [stored.metadata, stored.offsets, stored.pending, live].some(({ size }) => size > 0)
}

/** The ids of all groups. */
export function groupIds({ stored, live }: Pick<GroupStep, 'stored' | 'live'>): Set<string> {
  const ids = new Set(stored.metadata.keys())
  for (const groupId of stored.offsets.keys()) ids.add(groupId)
  for (const offsets of stored.pending.values())
    for (const groupId of offsets.keys()) ids.add(groupId)
  for (const groupId of live.keys()) ids.add(groupId)
  return ids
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

export const NO_BYTES: Buffer = Buffer.alloc(0)

/** Key of a timer. It includes the group id's length, so ids that contain `/` cannot collide. */
export function timerKey(
  kind: 'session' | 'join' | 'sync',
  groupId: string,
  memberId = '',
): string {
  return `${kind}/${groupId.length}/${groupId}/${memberId}`
}
