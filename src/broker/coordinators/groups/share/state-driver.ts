/**
 * Asks the share coordinator to create or delete the state of a share group, and updates the
 * group's state partition metadata to match.
 */
import type { Uuid } from '#foundation/base'
import { SHARE_STATE_TOPIC } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { StateAnswer } from '../../share-state/index.ts'
import type { GroupStep } from '../kind.ts'
import { groupEpochRecord, statePartitionsRecord } from './records.ts'
import { isRefusal, notFound, refusal } from './refusals.ts'
import type { ShareGroupRefusal } from './refusals.ts'
import { nameOf, withInitialized } from './state-partitions.ts'
import type { SharePartition } from './state-partitions.ts'
import { findShareGroup } from './stored.ts'
import type { ShareGroup } from './stored.ts'
import type { GroupTask } from './task-driver.ts'

/** The group's epoch, an int32, goes on from the highest state epoch and needs room to grow. */
const STATE_EPOCH_MAX = 2 ** 30

/** A partition, and what the share coordinator has for it. */
export interface Summarized extends SharePartition {
  readonly summary: StateAnswer<'summary'>
}

export interface Start extends Summarized {
  /** -1 leaves it to the partition's leader. */
  readonly startOffset: number
}

export function summarize<P extends SharePartition>(task: GroupTask, places: readonly P[]) {
  const { groupId } = task
  const states = task.groups.options.shareStates()
  return task.callEach(places, async (place): Promise<P & Summarized> => {
    const { topicId, partition } = place
    const summary = await states.summary({ groupId, topicId, partition })
    if (summary.stateEpoch <= STATE_EPOCH_MAX) return { ...place, summary }
    const why = `Cannot replace a state of epoch ${summary.stateEpoch}: allowed are at most ${STATE_EPOCH_MAX}. Delete the group.`
    return { ...place, summary: { ...summary, ...refusal(errorCodes.FENCED_STATE_EPOCH, why) } }
  })
}

/** Like {@link GroupTask.decide}, for a group that must exist. */
export function decideFor<T extends object>(
  task: GroupTask,
  decide: (step: GroupStep, group: ShareGroup) => T | ShareGroupRefusal,
): Promise<T | ShareGroupRefusal> {
  return task.decide((step) => {
    const group = findShareGroup(step.state, task.groupId)
    return group === undefined ? notFound(step, task.groupId) : decide(step, group)
  })
}

/**
 * Gives listed partitions a new state. Resolves with a result for each.
 *
 * As in Apache Kafka the state epoch is a group epoch. But each attempt takes a new one, above that
 * of any state there is. So it fences the leaders, and all earlier attempts that are still under way.
 */
export async function initialize(
  task: GroupTask,
  starts: readonly Start[],
): Promise<ShareGroupRefusal[]> {
  const known = starts.filter(({ summary }) => summary.errorCode === 0)
  if (known.length === 0) return starts.map(({ summary }) => summary)
  const raised = await decideFor(task, (step, { id, epochs }) => {
    const highest = known.reduce((max, one) => Math.max(max, one.summary.stateEpoch), 0)
    const stateEpoch = Math.max(epochs.groupEpoch, highest) + 1
    step.append(groupEpochRecord(id, stateEpoch, epochs.hash))
    return { stateEpoch }
  })
  if (isRefusal(raised)) return starts.map(() => raised)

  const { groupId } = task
  const states = task.groups.options.shareStates()
  const results = await task.callEach(starts, async (start): Promise<ShareGroupRefusal> => {
    const { topicId, partition, startOffset, summary } = start
    if (summary.errorCode !== 0) return summary
    return states.initialize(
      { groupId, topicId, partition, startOffset, ...raised },
      task.isCurrent,
    )
  })
  const done = starts.filter((_, index) => results[index]?.errorCode === 0)
  const noted = await decideFor(task, (step, { id, statePartitions, storedStarts }) => {
    if (done.length > 0)
      step.append(statePartitionsRecord(id, withInitialized(statePartitions, done)))
    for (const one of done) storedStarts.set(nameOf(one), one.startOffset)
    return {}
  })
  return isRefusal(noted) ? starts.map(() => noted) : results
}

/** Deletes the state of all partitions of these topics. Resolves with the topics that failed. */
export async function deleteStates(
  task: GroupTask,
  topicIds: readonly Uuid[],
): Promise<Map<Uuid, ShareGroupRefusal>> {
  const { groupId } = task
  const { options } = task.groups
  const failures = new Map<Uuid, ShareGroupRefusal>()
  const topics = options.topics()
  // A cluster that is too small for that topic must still be able to delete the group.
  if (topics.byName(SHARE_STATE_TOPIC) === undefined) return failures
  const keys = topicIds.flatMap((topicId) => {
    const length = topics.byId(topicId)?.partitions.length ?? 0
    return Array.from({ length }, (_, partition) => ({ groupId, topicId, partition }))
  })
  await task.callEach(keys, async (key) => {
    // The request has no epoch: from a former coordinator it would delete what the next has made.
    const { errorCode, errorMessage } = await options.shareStates().delete(key, task.isCurrent)
    // The share coordinator knows no state in a topic that it does not know.
    if (errorCode === 0 || errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return
    failures.set(key.topicId, { errorCode, errorMessage })
  })
  return failures
}
