/**
 * The state machine for the groups of one `__consumer_offsets` partition: it passes each event to
 * its handler. It uses no clock, I/O or randomness. The shard (`runtime/`) carries out its
 * decisions.
 */
import { unreachable } from '../../base/index.ts'
import type { Machine } from '../runtime/index.ts'
import { onHeartbeat, onSessionExpired } from './classic/heartbeat.ts'
import { onGroupWritten, onJoin } from './classic/join.ts'
import { onLeave } from './classic/leave.ts'
import {
  completeJoin,
  onInitialDelayOver,
  onSyncTimedOut,
  prepareRebalance,
  scheduleSession,
} from './classic/rebalance.ts'
import { onStaticMemberWritten } from './classic/static-member.ts'
import { onAssignmentWritten, onSync } from './classic/sync.ts'
import type { GroupConfig } from './config.ts'
import { onDelete } from './delete.ts'
import { onDescribe, onList } from './describe.ts'
import type { GroupAnswer, GroupEvent, GroupFollowUp, TimerEvent } from './events.ts'
import { onRemoveLeftovers, scheduleLeftoverRemoval } from './foreign/leftovers.ts'
import { onCommit } from './offsets/commit.ts'
import {
  deleteOrphanedOffsets,
  onDeleteOffsets,
  onTombstonesWritten,
  onTopicsDeleted,
} from './offsets/delete.ts'
import { onExpireOffsets, scheduleExpiry } from './offsets/expiry.ts'
import { onFetch } from './offsets/fetch.ts'
import { blankGroups, findGroup, GroupStep } from './state.ts'
import type { GroupsState, TopicExists } from './state.ts'

export type GroupMachine = Machine<GroupsState, GroupEvent, GroupFollowUp, GroupAnswer>

/** @param topicExists looks a topic up in the current metadata */
export function groupMachine(config: GroupConfig, topicExists: TopicExists): GroupMachine {
  const stepFor = (state: GroupsState, nowMs: number): GroupStep =>
    new GroupStep(state, config, topicExists, nowMs)
  return {
    blank: blankGroups,
    apply({ stored, live }, record) {
      const deletedId = stored.apply(record)
      // A group with members gets a tombstone only to be written again: see foreign/leftovers.ts.
      if (deletedId !== null && live.get(deletedId)?.state === 'Empty') live.delete(deletedId)
    },
    applyMarker: ({ stored }, marker) => stored.applyMarker(marker),
    loaded(state, nowMs) {
      const step = stepFor(state, nowMs)
      onLoaded(step)
      return step
    },
    decide(state, event, nowMs) {
      const step = stepFor(state, nowMs)
      decide(step, event)
      return step
    },
    finish(state, followUp, errorCode, nowMs) {
      const step = stepFor(state, nowMs)
      finish(step, followUp, errorCode)
      return step
    },
  }
}

/** Members are given a full session to find their new coordinator. */
function onLoaded(step: GroupStep): void {
  for (const groupId of step.stored.metadata.keys()) {
    const group = findGroup(step, groupId)
    if (group === null) continue
    for (const member of group.members.values()) scheduleSession(step, group, member)
    if (group.members.size > step.config.groupSizeMax) {
      prepareRebalance(step, group, 'group.max.size was lowered')
    }
  }
  scheduleExpiry(step)
  scheduleLeftoverRemoval(step)
  // Topics may have been deleted while this partition had no leader.
  deleteOrphanedOffsets(step)
}

function decide(step: GroupStep, event: GroupEvent): void {
  switch (event.kind) {
    case 'join':
      return onJoin(step, event)
    case 'sync':
      return onSync(step, event)
    case 'heartbeat':
      return onHeartbeat(step, event)
    case 'leave':
      return onLeave(step, event)
    case 'commit':
      return onCommit(step, event)
    case 'fetch':
      return onFetch(step, event)
    case 'deleteOffsets':
      return onDeleteOffsets(step, event)
    case 'describe':
      return onDescribe(step, event)
    case 'list':
      return onList(step, event)
    case 'delete':
      return onDelete(step, event)
    case 'topicsDeleted':
      return onTopicsDeleted(step, event)
    default:
      return onTimer(step, event)
  }
}

/** Timers of deleted groups are ignored. */
function onTimer(step: GroupStep, event: TimerEvent): void {
  if (event.kind === 'expireOffsets') {
    // This retries removals that have failed or had to wait.
    scheduleLeftoverRemoval(step)
    return onExpireOffsets(step)
  }
  if (event.kind === 'removeLeftovers') return onRemoveLeftovers(step, event.groupId)
  if (event.kind === 'checkTopics') return deleteOrphanedOffsets(step)
  const group = step.live.get(event.groupId)
  if (group === undefined) return
  switch (event.kind) {
    case 'sessionExpired':
      return onSessionExpired(step, group, event.memberId)
    case 'initialDelayOver':
      return onInitialDelayOver(step, group, event)
    case 'joinTimedOut':
      return completeJoin(step, group)
    case 'syncTimedOut':
      return onSyncTimedOut(step, group, event.generationId)
    default:
      return unreachable(event)
  }
}

function finish(step: GroupStep, followUp: GroupFollowUp, errorCode: number): void {
  switch (followUp.kind) {
    case 'assignmentWritten':
      return onAssignmentWritten(step, followUp, errorCode)
    case 'staticMemberWritten':
      return onStaticMemberWritten(step, followUp, errorCode)
    case 'groupWritten':
      return onGroupWritten(step, followUp, errorCode)
    case 'tombstonesWritten':
      return onTombstonesWritten(step, errorCode)
    case 'emptyGroupWritten':
      // A failed write loses nothing. The log keeps the previous generation until the next record,
      // and after a failover that generation's members simply time out.
      if (errorCode !== 0) {
        step.note(
          'warn',
          'group.empty.unwritten',
          `Group '${followUp.groupId}' is empty, unwritten`,
          {
            group: followUp.groupId,
            errorCode,
          },
        )
      }
      return
    default:
      return unreachable(followUp)
  }
}
