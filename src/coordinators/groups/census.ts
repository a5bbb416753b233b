/**
 * The groups of this node, for metrics. The caller may yield to the event loop between two items:
 * nothing comes twice, although groups come and go meanwhile.
 */
import { findGroup, GroupStep } from './kind.ts'
import type { GroupCoordinator, GroupView } from './kind.ts'

/** A topic in which a group has committed offsets. */
export interface ConsumedTopic {
  readonly groupId: string
  readonly topic: string
  /**
   * By partition, without those of open transactions. It stays the same object until the group has
   * no offset in the topic, or the coordinator changes.
   */
  readonly offsets: ReadonlyMap<number, { readonly offset: number }>
}

export function* consumedTopics(groups: GroupCoordinator): Generator<ConsumedTopic> {
  for (const { offsets: stored } of groups.statesBeyondDoubt()) {
    for (const groupId of Array.from(stored.committed.keys())) {
      const topics = Array.from(stored.committed.get(groupId) ?? [])
      for (const [topic, offsets] of topics) yield { groupId, topic, offsets }
    }
  }
}

export interface CountedGroup extends Pick<GroupView, 'type' | 'state' | 'memberCount'> {
  readonly groupId: string
}

export function* groupCensus(groups: GroupCoordinator): Generator<CountedGroup> {
  const { options } = groups
  for (const state of groups.statesBeyondDoubt()) {
    const step = new GroupStep(state, options.clock.wallMs(), options.config, options.topics())
    const seen = new Set<string>()
    for (const groupId of state.ids()) {
      const group = seen.has(groupId) ? null : findGroup(step, groupId)
      seen.add(groupId)
      if (group === null) continue
      yield { groupId, type: group.type, state: group.state, memberCount: group.memberCount }
    }
  }
}
