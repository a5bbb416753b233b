/**
 * AlterShareGroupOffsets, DeleteShareGroupOffsets, and DeleteGroups for a share group. All three
 * require a group without members. A request that has failed halfway can be repeated.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`alterShareGroupOffsets`,
 * `sharePartitionsEligibleForOffsetDeletion`, `shareGroupBuildPartitionDeleteRequest`).
 */
import { ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import { AlterShareGroupOffsetsApi, DeleteShareGroupOffsetsApi, errorCodes } from '#kafka/protocol'
import type { AlterShareGroupOffsetsRequest } from '#kafka/protocol'
import { hasPartition } from '../../runtime/index.ts'
import { deleteGroup } from '../admin.ts'
import { findGroup } from '../kind.ts'
import type { GroupCoordinator, GroupStep } from '../kind.ts'
import { routed } from '../request.ts'
import { checkRoom } from './bounds.ts'
import { groupEpochRecord, statePartitionsRecord } from './records.ts'
import { checkAdminCall, isRefusal, notFound, refusal } from './refusals.ts'
import type { ShareGroupRefusal } from './refusals.ts'
import { decideFor, deleteStates, initialize, summarize } from './state-driver.ts'
import { isListed, nameOf, withDeleting, withInitializing, without } from './state-partitions.ts'
import { findShareGroup, ShareGroup } from './stored.ts'
import { runGroupTask } from './task-driver.ts'
import type { GroupTask } from './task-driver.ts'

type Alter = Decoded<typeof AlterShareGroupOffsetsRequest>

const OK: ShareGroupRefusal = { errorCode: 0, errorMessage: null }
const NOT_EMPTY = refusal(errorCodes.NON_EMPTY_GROUP)
const UNKNOWN = refusal(errorCodes.UNKNOWN_TOPIC_OR_PARTITION)

/** Runs `work` as the group's next task, unless the call is wrong whatever the group's state. */
async function administer<T>(
  groups: GroupCoordinator,
  groupId: string,
  work: (task: GroupTask) => Promise<T | ShareGroupRefusal>,
): Promise<T | ShareGroupRefusal> {
  return (
    checkAdminCall(groups.options.config, groupId) ?? runGroupTask(groups, groupId, 'admin', work)
  )
}

export const alterShareGroupOffsets = routed(AlterShareGroupOffsetsApi, async (groups, call) => {
  const responses = await administer(groups, call.groupId, (task) => alter(task, call))
  return isRefusal(responses) ? { ...responses, responses: [] } : { ...OK, responses }
})

async function alter(task: GroupTask, call: Alter) {
  const planned = await task.decide((step) => planAlter(task.groups, step, call))
  if (isRefusal(planned)) return planned
  const starts = await summarize(task, [...planned.starts.values()])
  const results = await initialize(task, starts)
  const byName = new Map(starts.map((one, index) => [nameOf(one), results[index]]))
  return planned.topics.map(({ topicName, topicId, partitions }) => ({
    topicName,
    topicId,
    partitions: partitions.map(({ problem, ...place }) => {
      const { errorCode, errorMessage } = problem ?? byName.get(nameOf(place)) ?? OK
      return { partitionIndex: place.partition, errorCode, errorMessage }
    }),
  }))
}

/**
 * Lists the partitions in the state partition metadata. Creates the group if there is none, as
 * Apache Kafka does.
 */
function planAlter(groups: GroupCoordinator, step: GroupStep, call: Alter) {
  const { groupId } = call
  const known = findShareGroup(step.state, groupId)
  if (known === undefined && findGroup(step, groupId) !== null) return notFound(step, groupId)
  const noRoom = known ? null : checkRoom(groups, step, groupId)
  if (noRoom !== null) return noRoom
  const { members, statePartitions, epochs } = known ?? new ShareGroup(groupId)
  if (members.size > 0) return NOT_EMPTY
  const topics = call.topics.map(({ topicName, partitions: asked }) => {
    const topic = step.topics.byName(topicName)
    const topicId = topic?.id ?? ZERO_UUID
    const partitions = asked.map(({ partitionIndex: partition, startOffset }) => {
      const problem = hasPartition(topic, partition) ? checkStart(startOffset) : UNKNOWN
      return { topicId, topic: topicName, partition, startOffset, problem }
    })
    return { topicName, topicId, partitions }
  })
  const valid = topics.flatMap(({ partitions }) => partitions.filter((one) => !one.problem))
  const added = valid.filter((place) => !isListed(statePartitions, place))
  if (added.length > 0) {
    if (known === undefined) step.append(groupEpochRecord(groupId, epochs.groupEpoch, epochs.hash))
    // If the reset fails, the next member needs a state sync at once.
    else known.isResting = false
    step.append(statePartitionsRecord(groupId, withInitializing(statePartitions, added)))
  }
  // Of a partition that is named twice, the last offset counts.
  return { topics, starts: new Map(valid.map((one) => [nameOf(one), one])) }
}

function checkStart(offset: number): ShareGroupRefusal | null {
  if (Number.isSafeInteger(offset) && offset >= -1) return null
  return refusal(errorCodes.INVALID_REQUEST, `Cannot start at offset ${offset}.`)
}

export const deleteShareGroupOffsets = routed(DeleteShareGroupOffsetsApi, async (groups, call) => {
  const known = groups.options.topics()
  const topics = [...new Set(call.topics.map(({ topicName }) => topicName))].map((topicName) => ({
    topicName,
    topicId: known.byName(topicName)?.id ?? ZERO_UUID,
  }))
  const wanted = new Set(topics.map(({ topicId }) => topicId))
  const results = await administer(groups, call.groupId, (task) =>
    forget(task, (topicId) => wanted.has(topicId)),
  )
  if (isRefusal(results)) return { ...results, responses: [] }
  const none = refusal(UNKNOWN.errorCode, 'The group has no offsets in this topic.')
  const responses = topics.map((topic) => ({
    ...topic,
    ...(results.get(topic.topicId) ?? (topic.topicId === ZERO_UUID ? UNKNOWN : none)),
  }))
  return { ...OK, responses }
})

/**
 * Deletes the state of the wanted topics among those of the state partition metadata. Resolves with
 * their results.
 */
async function forget(
  task: GroupTask,
  isWanted: (topicId: Uuid) => boolean,
): Promise<Map<Uuid, ShareGroupRefusal> | ShareGroupRefusal> {
  const topicIds = await decideFor(task, (step, { id, members, statePartitions }) => {
    if (members.size > 0) return NOT_EMPTY
    const listed = [...statePartitions.keys()].filter(isWanted)
    if (listed.length > 0)
      step.append(statePartitionsRecord(id, withDeleting(statePartitions, listed)))
    return listed
  })
  if (isRefusal(topicIds)) return topicIds
  const failures = await deleteStates(task, topicIds)
  return decideFor(task, (step, { id, statePartitions }) => {
    const done = topicIds.filter((topicId) => !failures.has(topicId))
    if (done.length > 0) step.append(statePartitionsRecord(id, without(statePartitions, done)))
    return new Map(topicIds.map((topicId) => [topicId, failures.get(topicId) ?? OK]))
  })
}

/** Works at any `share.version`, so that a cluster can be rid of a group that it does not serve. */
export function deleteShareGroup(
  groups: GroupCoordinator,
  groupId: string,
): Promise<ShareGroupRefusal> {
  return runGroupTask(groups, groupId, 'admin', async (task) => {
    const results = await forget(task, () => true)
    const failure = isRefusal(results) ? results : [...results.values()].find(isRefusal)
    return failure ?? task.decide((step) => ({ ...OK, errorCode: deleteGroup(step, groupId) }))
  })
}
