/**
 * A state sync makes the share coordinator's state match a group's state partition metadata.
 * Heartbeats start it, so it resumes by itself after a failure or under a new coordinator, and an
 * empty group costs nothing.
 *
 * The sync initializes the partitions that wait for state. If no partition waits, it checks that
 * the initialized partitions still have their state. A power cut without flushes, or the deletion
 * of `__share_group_state`, can destroy that state, and the partitions' leaders would then refuse
 * the group for ever.
 */
import { partitionName, retryDelayMs } from '#foundation/base'
import { contain } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import type { GroupCoordinator, GroupStep } from '../kind.ts'
import { offsetOf } from './first-starts.ts'
import type { StatePartitions } from './records.ts'
import { isRefusal } from './refusals.ts'
import type { ShareGroupRefusal } from './refusals.ts'
import { decideFor, initialize, summarize } from './state-driver.ts'
import type { Start } from './state-driver.ts'
import { nameOf, partitionsIn } from './state-partitions.ts'
import type { SharePartition } from './state-partitions.ts'
import { findShareGroup } from './stored.ts'
import type { ShareGroup } from './stored.ts'
import { hasGroupTask, runGroupTask } from './task-driver.ts'
import type { GroupTask } from './task-driver.ts'

const CHECK_INTERVAL_MS = 60_000
const BACKOFF_MS_MAX = 5_000

export function startStateSync(groups: GroupCoordinator, groupId: string): void {
  if (hasGroupTask(groups, groupId)) return
  contain(groups.options.telemetry, `the state sync of the share group '${groupId}'`, () =>
    runGroupTask(groups, groupId, 'sync', syncState),
  )
}

async function syncState(task: GroupTask): Promise<void> {
  const found = await decideFor(task, (_step, group) => ({
    group,
    statePartitions: group.statePartitions,
  }))
  if (isRefusal(found)) return
  const { group, statePartitions } = found
  const waiting = partitionsIn(statePartitions, 'initializing')
  const starts =
    waiting.length > 0
      ? await firstStarts(task, statePartitions, waiting)
      : await lostStarts(task, group, partitionsIn(statePartitions, 'initialized'))
  const results = await initialize(task, starts)
  await decideFor(task, (step) => {
    if (waiting.length === 0 && starts.length > 0) noteLoss(step, group, starts)
    rest(step, group, results.find(isRefusal))
    return {}
  })
}

/**
 * Leaves out the partitions whose start cannot be found yet. They stay in the state partition
 * metadata as they are.
 */
async function firstStarts(
  task: GroupTask,
  statePartitions: StatePartitions,
  places: SharePartition[],
): Promise<Start[]> {
  const { groups, groupId } = task
  const chosen = await task.callEach(places, async (place) => {
    const stored = statePartitions.get(place.topicId)?.starts.get(place.partition)
    const startOffset = await offsetOf(groups.options, groupId, place, stored)
    return startOffset === null ? [] : [{ ...place, startOffset, isListed: stored !== undefined }]
  })
  // Whoever has listed a partition without a start may have given it one at the share coordinator.
  return (await summarize(task, chosen.flat())).map((one) => {
    const { startOffset } = one.summary
    return !one.isListed && startOffset >= 0 ? { ...one, startOffset } : one
  })
}

/** They go on from where they were last seen, because `latest` would skip all that was not done. */
async function lostStarts(
  task: GroupTask,
  group: ShareGroup,
  places: SharePartition[],
): Promise<Start[]> {
  const starts = (await summarize(task, places)).map((one) => {
    const { errorCode, startOffset } = one.summary
    const isKnown = errorCode === 0 && startOffset >= 0
    return {
      ...one,
      startOffset: isKnown ? startOffset : (group.storedStarts.get(nameOf(one)) ?? -1),
    }
  })
  group.storedStarts = new Map(starts.map((one) => [nameOf(one), one.startOffset]))
  return starts
    .filter(({ summary }) => summary.errorCode === 0)
    .filter(({ summary }) => summary.stateEpoch === 0 && summary.startOffset < 0)
}

function noteLoss(step: GroupStep, { id }: ShareGroup, lost: readonly SharePartition[]): void {
  const names = lost.slice(0, 10).map(({ topic, partition }) => partitionName(topic, partition))
  const message = `The share group '${id}' has lost its state in ${lost.length} partitions (${names.join(', ')}). They go on from the last start that this node saw, or else as share.auto.offset.reset says`
  step.note('warn', 'group.share.state_lost', message, { group: id, partitions: lost.length })
}

/** Decides when a heartbeat may start the next state sync. */
function rest(step: GroupStep, group: ShareGroup, failure: ShareGroupRefusal | undefined): void {
  const { id } = group
  const isComplete = partitionsIn(group.statePartitions, 'initializing').length === 0
  group.failureCount = failure === undefined ? 0 : group.failureCount + 1
  // The share coordinator may learn of a new topic a moment after this node.
  if (failure !== undefined && failure.errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION) {
    const message = `Cannot initialize partitions of the share group '${id}', so its members wait for them. ${failure.errorMessage}`
    step.note('warn', 'group.share.not_initialized', message, { group: id })
  }
  if (failure === undefined && !isComplete) return
  group.isResting = true
  const restMs = failure ? retryDelayMs(group.failureCount, BACKOFF_MS_MAX) : CHECK_INTERVAL_MS
  step.schedule(`share state sync ${id}`, restMs, (next) => {
    const rested = findShareGroup(next.state, id)
    if (rested !== undefined) rested.isResting = false
  })
}
