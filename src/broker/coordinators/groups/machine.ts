/**
 * Assembles the group coordinator and its state machine for one `__consumer_offsets` partition. The
 * machine passes each record to the offset store or to the kinds of group, and starts offset expiry
 * and cleanup after loading.
 */
import { coordinatorTopics } from '#kafka/metadata'
import { Coordinator } from '../runtime/index.ts'
import type { Machine } from '../runtime/index.ts'
import { findGroup, GroupsState, GroupStep } from './kind.ts'
import type { GroupCoordinator, GroupOptions } from './kind.ts'
import { groupKinds } from './kinds.ts'
import { addMissingTopicIds, deleteOrphanedOffsets, onTopicsDeleted } from './offsets/delete.ts'
import { scheduleExpiry } from './offsets/expiry.ts'

export function groupCoordinator(options: GroupOptions): GroupCoordinator {
  return new Coordinator(
    { topic: coordinatorTopics.group, machine: groupMachine(options) },
    options,
  )
}

export function groupMachine(options: Pick<GroupOptions, 'config' | 'topics'>): Machine<GroupStep> {
  return {
    blank: () => new GroupsState(groupKinds),
    apply(state, record) {
      if (state.offsets.apply(record)) return
      for (const kind of state.kinds) kind.apply(state, record)
    },
    applyMarker: ({ offsets }, marker) => offsets.applyMarker(marker),
    missingCode(state) {
      const imports = state.kinds.flatMap((kind) => kind.missingCode?.(state) ?? [])
      return imports.length === 0 ? null : Promise.all(imports)
    },
    step: (state, nowMs) => new GroupStep(state, nowMs, options.config, options.topics()),
    loaded(step, mayHaveLostRecords = false) {
      for (const kind of step.state.kinds) kind.loaded(step, mayHaveLostRecords)
      scheduleExpiry(step)
      // Topics may have been deleted while this partition had no leader.
      deleteOrphanedOffsets(step)
      addMissingTopicIds(step)
    },
    topicsDeleted(step, topics) {
      onTopicsDeleted(step, topics)
      for (const kind of step.state.kinds) kind.topicsDeleted?.(step)
    },
    checkInvariants(state) {
      for (const kind of state.kinds) kind.checkInvariants(state)
    },
  }
}

/**
 * Starts a member's session anew and changes nothing else, which no heartbeat of a consumer or
 * share group can do. `highwater/testing` needs it while it skips time. Does nothing if this node
 * does not know the member.
 */
export async function renewSession(
  groups: GroupCoordinator,
  groupId: string,
  memberId: string,
): Promise<void> {
  await groups.handle<null>(groupId, (step, request) => {
    findGroup(step, groupId)?.renewSession?.(memberId)
    step.answer(request, null)
  })
}
