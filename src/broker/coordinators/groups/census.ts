/**
 * Lists the groups that this node coordinates, and their offsets, for metrics. The caller may yield
 * to the event loop between two items: no item is listed twice, even if groups are created or
 * deleted meanwhile.
 */
import { findGroup, GroupStep } from './kind.ts'
import type { GroupCoordinator, GroupsState, GroupView } from './kind.ts'

/** A topic in which a group has committed offsets. */
export interface ConsumedTopic {
  readonly groupId: string
  readonly topic: string
  /**
   * By partition, without those of open transactions. It stays the same object until the group has
   * no offset in the topic, or the coordinator changes.
   */
  readonly offsets: ReadonlyMap<
    number,
    { readonly offset: number; readonly commitTimestampMs: number }
  >
}

export function* consumedTopics(groups: GroupCoordinator): Generator<ConsumedTopic> {
  for (const { offsets: stored } of groups.confirmedShardStates()) {
    for (const groupId of Array.from(stored.committed.keys())) {
      const topics = Array.from(stored.committed.get(groupId) ?? [])
      for (const [topic, offsets] of topics) yield { groupId, topic, offsets }
    }
  }
}

export function consumedTopic(
  groups: GroupCoordinator,
  groupId: string,
  topic: string,
): ConsumedTopic | undefined {
  const offsets = groups
    .shardStateIfConfirmedLeader(groupId)
    ?.offsets.committed.get(groupId)
    ?.get(topic)
  return offsets && { groupId, topic, offsets }
}

export interface GroupSummary extends Pick<GroupView, 'type' | 'state' | 'memberCount'> {
  readonly groupId: string
}

export function* groupSummaries(groups: GroupCoordinator): Generator<GroupSummary> {
  for (const state of groups.confirmedShardStates()) {
    const step = readingStep(groups, state)
    const seen = new Set<string>()
    for (const groupId of state.ids()) {
      const group = seen.has(groupId) ? undefined : countIn(step, groupId)
      seen.add(groupId)
      if (group !== undefined) yield group
    }
  }
}

/** Roughly the number of groups. One with both members and offsets counts twice. */
export function approximateGroupCount(groups: GroupCoordinator): number {
  let count = 0
  for (const state of groups.states()) {
    count += state.offsets.committed.size
    // V8 copies the keys of a Map much faster than `state.ids()` yields them.
    for (const kind of state.kinds) count += [...kind.ids(state)].length
  }
  return count
}

/** The partitions in which a share group has a start offset. */
export function sharePartitionCount(groups: GroupCoordinator, groupId: string): number {
  const state = groups.shardStateIfConfirmedLeader(groupId)
  return (state && findGroup(readingStep(groups, state), groupId)?.countPositions?.()) ?? 0
}

export function groupSummary(groups: GroupCoordinator, groupId: string): GroupSummary | undefined {
  const state = groups.shardStateIfConfirmedLeader(groupId)
  return state === null ? undefined : countIn(readingStep(groups, state), groupId)
}

/** No shard performs this step. */
function readingStep({ options }: GroupCoordinator, state: GroupsState): GroupStep {
  return new GroupStep(state, options.clock.wallMs(), options.config, options.topics())
}

function countIn(step: GroupStep, groupId: string): GroupSummary | undefined {
  const group = findGroup(step, groupId)
  if (group === null) return undefined
  return { groupId, type: group.type, state: group.state, memberCount: group.memberCount }
}
