/**
 * Assembles the share coordinator and its state machine for one `__share_group_state` partition.
 * Deletes the state of deleted topics, and carries out log pruning and dead-letter reminders.
 */
import type { Uuid } from '#foundation/base'
import { snapshotRecord } from '#kafka/coordinator-records/share-state'
import { coordinatorTopics } from '#kafka/metadata'
import { Coordinator } from '../runtime/index.ts'
import type { Machine } from '../runtime/index.ts'
import { keepPruned } from './pruning.ts'
import { awaitingLetters, remindLater } from './reminders.ts'
import { ShareStates, ShareStateStep } from './state.ts'
import type { ShareCoordinator, ShareStateOptions } from './state.ts'

export function shareCoordinator(options: ShareStateOptions): ShareCoordinator {
  return new Coordinator(
    {
      topic: coordinatorTopics['share partition'],
      machine: shareStateMachine(options),
      onEmitted(work, shard) {
        if ('remindOf' in work) options.deadLetters.remind(work.remindOf)
        else shard.deleteBefore(work.pruneBefore)
      },
    },
    options,
  )
}

function shareStateMachine(options: ShareStateOptions): Machine<ShareStateStep> {
  return {
    blank: () => new ShareStates(),
    apply: (state, record) => state.apply(record),
    step: (state, nowMs) => new ShareStateStep(state, nowMs, options),
    loaded(step) {
      // Topics may have been deleted while this partition had no leader.
      forgetTopics(step, (topicId) => step.topics.byId(topicId) === undefined)
      if (awaitingLetters(step).length > 0) remindLater(step)
    },
    topicsDeleted(step, topics) {
      const deleted = new Set(topics.map(({ id }) => id))
      forgetTopics(step, (topicId) => deleted.has(topicId))
    },
    checkInvariants: (state) => state.checkInvariants(),
  }
}

function forgetTopics(step: ShareStateStep, isDeleted: (topicId: Uuid) => boolean): void {
  step.isDivisible = true
  for (const { key } of step.state.stored.values()) {
    if (isDeleted(key.topicId)) step.append(snapshotRecord(key, null))
  }
  keepPruned(step)
}
