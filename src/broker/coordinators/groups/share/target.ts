/**
 * Decides when a share group gets a new target assignment, and which partitions can be assigned.
 */
import { TYPES } from '#kafka/coordinator-records/share-groups'
import { assignSimple } from '../assignment/simple.ts'
import { appendTarget, targetDueInMs } from '../epochs/target.ts'
import type { GroupStep } from '../kind.ts'
import { raiseEpoch } from './members.ts'
import type { ShareGroup } from './stored.ts'

export const ASSIGNOR = 'simple'

/** Null if the target is up to date. */
export function nextTargetInMs(step: GroupStep, group: ShareGroup): number | null {
  const intervalMs = step.config.settingsOf(group.id).get('share.assignment.interval.ms')
  return targetDueInMs(group.epochs, intervalMs, step.nowMs)
}

/**
 * Appends a new target if one is due. Partitions that have just got their state do not wait for the
 * assignment interval. They raise the epoch only if it is not ahead already (KAFKA-20291).
 */
export function updateTarget(step: GroupStep, group: ShareGroup): void {
  group.isTargetWhole ||= coversStatePartitions(step, group)
  const dueInMs = nextTargetInMs(step, group)
  if (group.isTargetWhole && dueInMs !== 0) return
  if (dueInMs === null) raiseEpoch(step, group, group.epochs.hash)
  const groupEpoch = group.epochs.groupEpoch + (dueInMs === null ? 1 : 0)
  const members = Array.from(group.members.values(), ({ memberId, subscription, target }) => ({
    memberId,
    topics: subscription.topics,
    target,
  }))
  const targets = assignSimple(members, (name) => assignableTopic(step, group, name))
  appendTarget(step, TYPES, group.id, groupEpoch, members, targets)
}

function assignableTopic(step: GroupStep, group: ShareGroup, name: string) {
  const topic = step.topics.byName(name)
  const assignable = topic && group.statePartitions.get(topic.id)?.initialized
  if (topic === undefined || assignable === undefined) return undefined
  return { id: topic.id, partitionCount: topic.partitions.length, assignable }
}

/** True if each partition that can be assigned is in some member's target. */
function coversStatePartitions(step: GroupStep, group: ShareGroup): boolean {
  const members = [...group.members.values()]
  return [...group.subscribed.names()].every((name) => {
    const topic = assignableTopic(step, group, name)
    if (topic === undefined) return true
    const taken = new Set(members.flatMap(({ target }) => target.get(topic.id) ?? []))
    return [...topic.assignable].every((one) => taken.has(one) || one >= topic.partitionCount)
  })
}
