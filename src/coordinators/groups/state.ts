/** The groups of one `__consumer_offsets` partition: their stored and their in-memory state. */
import type { Uuid } from '../../base/index.ts'
import { Step } from '../runtime/index.ts'
import { groupFromLog } from './classic/group-record.ts'
import { newGroup } from './classic/group.ts'
import type { Group } from './classic/group.ts'
import type { GroupConfig } from './config.ts'
import type { GroupAnswer, GroupEvent, GroupFollowUp } from './events.ts'
import { foreignProtocol } from './foreign/group.ts'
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
 * `live` on first use. A foreign group, or one that only stores offsets, gets a temporary empty
 * object, which is kept only if a member joins.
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
  const exists = storesOffsets || foreignProtocol(stored, groupId) !== null
  return exists ? newGroup(groupId, nowMs) : null
}

/** True if the partition has any group or offset. */
export function hasGroups({ stored, live }: GroupsState): boolean {
  const { metadata, offsets, pending, foreign } = stored
  return [metadata, offsets, pending, foreign, live].some(({ size }) => size > 0)
}

/** The ids of all groups. */
export function groupIds({ stored, live }: Pick<GroupStep, 'stored' | 'live'>): Set<string> {
  const ids = new Set(stored.metadata.keys())
  for (const groupId of stored.offsets.keys()) ids.add(groupId)
  for (const offsets of stored.pending.values())
    for (const groupId of offsets.keys()) ids.add(groupId)
  for (const groupId of stored.foreign.keys())
    if (foreignProtocol(stored, groupId) !== null) ids.add(groupId)
  for (const groupId of live.keys()) ids.add(groupId)
  return ids
}
