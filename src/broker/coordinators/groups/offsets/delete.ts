/**
 * Deletes committed offsets: on request (OffsetDelete, KIP-496), and when their topic is deleted.
 * Also adds topic ids to offsets that were stored without one. Rules:
 * org.apache.kafka.coordinator.group.OffsetMetadataManager.
 */
import { ZERO_UUID } from '#foundation/base'
import { offsetCommitRecord, offsetTombstone } from '#kafka/coordinator-records'
import { errorCodes, OffsetDeleteApi } from '#kafka/protocol'
import { hasPartition } from '../../runtime/index.ts'
import type { KnownTopic } from '../../runtime/index.ts'
import { findGroup } from '../kind.ts'
import type { GroupStep } from '../kind.ts'
import { routed } from '../request.ts'
import { isOffsetOf } from './stored.ts'

/** Pause before retrying tombstones that could not be written. */
const RETRY_MS = 5_000

/** A topic of the response. A partition with error code 0 is yet to be deleted, or has been. */
interface DeletingTopic {
  readonly name: string
  readonly partitions: ReadonlyArray<{
    readonly partitionIndex: number
    readonly errorCode: number
  }>
}

export const offsetDelete = routed(OffsetDeleteApi, async (groups, call) => {
  const known = groups.options.topics()
  const topics = call.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => {
      const exists = hasPartition(known.byName(name), partitionIndex)
      return { partitionIndex, errorCode: exists ? 0 : errorCodes.UNKNOWN_TOPIC_OR_PARTITION }
    }),
  }))
  const hasAny = topics.some(({ partitions }) => partitions.some((one) => one.errorCode === 0))
  if (!hasAny) return { errorCode: 0, topics }
  if (call.groupId === '') return OffsetDeleteApi.refuse(call, errorCodes.INVALID_GROUP_ID)
  const outcome = await groups.handle<DeletingTopic[] | number>(call.groupId, (step, id) =>
    step.answerWhenCommitted(id, deleteOffsets(step, call.groupId, topics)),
  )
  const result = outcome.ok ? outcome.response : outcome.errorCode
  if (typeof result === 'number') return OffsetDeleteApi.refuse(call, result)
  return { errorCode: 0, topics: result }
})

/**
 * Returns the results, or an error code for the whole request. A group with members may delete
 * offsets only for topics that no member reads.
 */
export function deleteOffsets(
  step: GroupStep,
  groupId: string,
  topics: readonly DeletingTopic[],
): DeletingTopic[] | number {
  const group = findGroup(step, groupId)
  if (group === null) return errorCodes.GROUP_ID_NOT_FOUND
  if (!group.knowsTopics) return errorCodes.NON_EMPTY_GROUP
  const { offsets } = step.state
  return topics.map(({ name, partitions }) => {
    const refusal = group.isSubscribedTo(name) ? errorCodes.GROUP_SUBSCRIBED_TO_TOPIC : 0
    const results = partitions.map((one) => ({ ...one, errorCode: one.errorCode || refusal }))
    const committed = offsets.committed.get(groupId)?.get(name)
    for (const { partitionIndex: index, errorCode } of results) {
      const hasOffset = committed?.has(index) === true || offsets.isPending(groupId, name, index)
      if (errorCode === 0 && hasOffset) step.append(offsetTombstone(groupId, name, index))
    }
    return { name, partitions: results }
  })
}

/**
 * Deletes the offsets of deleted topics, so that a new topic of the same name starts without them.
 */
export function onTopicsDeleted(step: GroupStep, topics: readonly KnownTopic[]): void {
  for (const [groupId, byTopic] of step.state.offsets.all()) {
    for (const topic of topics) {
      for (const [partition, stored] of byTopic.get(topic.name) ?? []) {
        if (isOffsetOf(topic, stored)) step.append(offsetTombstone(groupId, topic.name, partition))
      }
    }
  }
  awaitTombstones(step)
}

/** Deletes offsets whose topic no longer exists. This covers missed deletions and failed writes. */
export function deleteOrphanedOffsets(step: GroupStep): void {
  for (const [groupId, byTopic] of step.state.offsets.all()) {
    for (const [name, partitions] of byTopic) {
      const topic = step.topics.byName(name)
      for (const [partition, stored] of partitions) {
        if (isOffsetOf(topic, stored)) continue
        // The tombstone would also take an offset of the new topic, if one of the two is pending.
        const sameKey = step.state.offsets.allOf(groupId, name, partition)
        if (sameKey.some((other) => isOffsetOf(topic, other))) continue
        step.append(offsetTombstone(groupId, name, partition))
      }
    }
  }
  awaitTombstones(step)
}

/**
 * Gives the offsets of older brokers their topic's id. Otherwise a later topic of that name would get
 * them, if a power cut takes their tombstone. The format of an offset with its own expiry has no id.
 */
export function addMissingTopicIds(step: GroupStep): void {
  const { offsets } = step.state
  for (const [groupId, byTopic] of offsets.committed) {
    for (const [name, partitions] of byTopic) {
      const topicId = step.topics.byName(name)?.id ?? ZERO_UUID
      if (topicId === ZERO_UUID) continue
      for (const [partition, stored] of partitions) {
        if (stored.topicId !== ZERO_UUID || stored.expireTimestampMs !== -1) continue
        // A later record would win over the transaction's offset.
        if (offsets.isPending(groupId, name, partition)) continue
        step.append(offsetCommitRecord(groupId, name, partition, { ...stored, topicId }))
        step.isDivisible = true
      }
    }
  }
}

function awaitTombstones(step: GroupStep): void {
  if (step.records.length === 0) return
  step.isDivisible = true
  step.continueWith((next, errorCode) => {
    if (errorCode !== 0) next.schedule('topics', RETRY_MS, deleteOrphanedOffsets)
  })
}
