/**
 * OffsetDelete (KIP-496), and offsets of topics that were deleted. Rules:
 * org.apache.kafka.coordinator.group.OffsetMetadataManager.
 */
import { ZERO_UUID } from '../../../base/index.ts'
import { errorCodes } from '../../../protocol/index.ts'
import type { DeletingTopic, OffsetDeleteAnswer } from '../api.ts'
import { isSubscribedTo, usesConsumerProtocol } from '../classic/group.ts'
import type { Group } from '../classic/group.ts'
import type { DeleteOffsetsEvent, TopicsDeletedEvent } from '../events.ts'
import { offsetTombstone } from '../records.ts'
import { findGroup } from '../state.ts'
import type { GroupStep } from '../state.ts'
import { isPending } from '../stored.ts'
import type { TopicOffsets } from '../stored.ts'

/** Pause before retrying tombstones that could not be written. */
const RETRY_MS = 5_000

export function onDeleteOffsets(step: GroupStep, event: DeleteOffsetsEvent): void {
  const { request, groupId, topics } = event
  const group = findGroup(step, groupId)
  const errorCode = checkDeletion(group)
  const answer: OffsetDeleteAnswer = {
    errorCode,
    topics:
      group === null || errorCode !== 0
        ? []
        : topics.map((topic) => deleteFromTopic(step, group, topic)),
  }
  step.answerWhenCommitted(request, answer)
}

/**
 * A group with members may delete offsets only for topics that no member reads. The coordinator
 * knows those topics only if the members use the consumer protocol.
 */
function checkDeletion(group: Group | null): number {
  if (group === null) return errorCodes.GROUP_ID_NOT_FOUND
  return group.state === 'Empty' || usesConsumerProtocol(group) ? 0 : errorCodes.NON_EMPTY_GROUP
}

function deleteFromTopic(step: GroupStep, group: Group, { name, partitions }: DeletingTopic) {
  const isRead = isSubscribedTo(group, name)
  return {
    name,
    partitions: partitions.map(({ partitionIndex, refusal }) => {
      if (refusal !== 0) return { partitionIndex, errorCode: refusal }
      if (isRead) return { partitionIndex, errorCode: errorCodes.GROUP_SUBSCRIBED_TO_TOPIC }
      deleteOffset(step, group.groupId, name, partitionIndex)
      return { partitionIndex, errorCode: 0 }
    }),
  }
}

/** Writes a tombstone if the partition has a stored or pending offset. */
function deleteOffset(step: GroupStep, groupId: string, topic: string, partition: number): void {
  const isStored = step.stored.offsets.get(groupId)?.get(topic)?.has(partition) === true
  if (!isStored && !isPending(step.stored, groupId, topic, partition)) return
  step.append(offsetTombstone(groupId, topic, partition))
}

/**
 * Deletes the offsets of deleted topics, so that a new topic of the same name starts without them.
 */
export function onTopicsDeleted(step: GroupStep, { topics }: TopicsDeletedEvent): void {
  for (const [groupId, byTopic] of storedOffsets(step)) {
    for (const { name, topicId } of topics) {
      for (const [partition, stored] of byTopic.get(name) ?? []) {
        const isOfDeleted = stored.topicId === ZERO_UUID || stored.topicId === topicId
        if (isOfDeleted) step.append(offsetTombstone(groupId, name, partition))
      }
    }
  }
  awaitTombstones(step)
}

/** Deletes offsets whose topic no longer exists. This covers missed deletions and failed writes. */
export function deleteOrphanedOffsets(step: GroupStep): void {
  for (const [groupId, byTopic] of storedOffsets(step)) {
    for (const [name, partitions] of byTopic) {
      for (const [partition, { topicId }] of partitions) {
        if (!step.topicExists(name, topicId)) step.append(offsetTombstone(groupId, name, partition))
      }
    }
  }
  awaitTombstones(step)
}

/** Yields the offsets of each group, including those in open transactions. */
function* storedOffsets({ stored }: GroupStep): Generator<readonly [string, TopicOffsets]> {
  yield* stored.offsets
  for (const offsets of stored.pending.values()) yield* offsets
}

function awaitTombstones(step: GroupStep): void {
  if (step.records.length === 0) return
  step.isDivisible = true
  step.continueWith({ kind: 'tombstonesWritten' })
}

export function onTombstonesWritten(step: GroupStep, errorCode: number): void {
  if (errorCode !== 0) step.schedule('topics', RETRY_MS, { kind: 'checkTopics' })
}
