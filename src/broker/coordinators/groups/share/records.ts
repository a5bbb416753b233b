/**
 * Converts the state of a share group to records and back, as Apache Kafka's coordinator does.
 * `kafka/coordinator-records/share-groups/` has the schemas of those records.
 */
import type { Uuid } from '#foundation/base'
import { keyOf, readValue, valueOf } from '#kafka/coordinator-records'
import type { DraftRecord } from '#kafka/coordinator-records'
import {
  CurrentValue,
  GroupEpochValue,
  StatePartitionsValue,
  SubscriptionValue,
  TYPES,
} from '#kafka/coordinator-records/share-groups'
import { assignmentOf, topicsOf } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'

/** A member of a share group has no other state: it gives nothing back, and waits for nobody. */
const STABLE = 0
/** The starts of so many partitions take a third of the largest batch. More are not stored. */
const STARTS_MAX = 20_000

export interface Subscription {
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** Sorted, without duplicates. */
  readonly topics: readonly string[]
}

/** What a member was told last. */
export interface Current {
  readonly memberEpoch: number
  readonly previousEpoch: number
  readonly assigned: Assignment
}

/** The topics for which the share coordinator may have state of the group, by id. */
export type StatePartitions = ReadonlyMap<Uuid, TopicStatePartitions>

/** Where a partition starts: at `offset`, or where `leaderEpoch` ends if that is lower. */
export interface FirstStart {
  /** -1 leaves it to the partition's leader. */
  readonly offset: number
  readonly leaderEpoch: number
}

export interface TopicStatePartitions {
  readonly name: string
  /** These partitions have state. Only they are assigned. */
  readonly initialized: ReadonlySet<number>
  /** These shall get state, and may have it already. */
  readonly initializing: ReadonlySet<number>
  /** Of those that are initializing. Apache Kafka lists them without, and so does a reset. */
  readonly starts: ReadonlyMap<number, FirstStart>
  /** The deletion of the topic's state has begun, and is not known to be complete. */
  readonly isDeleting: boolean
}

export function subscriptionRecord(
  groupId: string,
  memberId: string,
  subscription: Subscription,
): DraftRecord {
  const value = valueOf(SubscriptionValue, subscription)
  return { key: keyOf(TYPES.subscription, groupId, memberId), value }
}

export function readSubscription(value: Buffer): Subscription {
  const stored = readValue(SubscriptionValue, value)
  return { ...stored, topics: sortedNames(stored.topics) }
}

export function sortedNames(names: readonly string[]): string[] {
  return [...new Set(names)].sort()
}

export function groupEpochRecord(groupId: string, groupEpoch: number, hash: bigint): DraftRecord {
  const value = valueOf(GroupEpochValue, { groupEpoch, hash })
  return { key: keyOf(TYPES.groupEpoch, groupId), value }
}

export function readGroupEpoch(value: Buffer): { groupEpoch: number; hash: bigint } {
  return readValue(GroupEpochValue, value)
}

export function currentRecord(groupId: string, memberId: string, current: Current): DraftRecord {
  const stored = { ...current, state: STABLE, assigned: topicsOf(current.assigned) }
  return { key: keyOf(TYPES.current, groupId, memberId), value: valueOf(CurrentValue, stored) }
}

export function readCurrent(value: Buffer): Current {
  const { memberEpoch, previousEpoch, assigned } = readValue(CurrentValue, value)
  return { memberEpoch, previousEpoch, assigned: assignmentOf(assigned) }
}

export function statePartitionsRecord(
  groupId: string,
  statePartitions: StatePartitions,
): DraftRecord {
  const entries = Array.from(statePartitions, ([topicId, entry]) => ({ topicId, ...entry }))
  const listOf = (part: 'initializing' | 'initialized') =>
    entries
      .filter((entry) => entry[part].size > 0)
      .map((entry) => ({ ...entry, partitions: [...entry[part]].sort((a, b) => a - b) }))
  const hasRoom = entries.reduce((sum, { starts }) => sum + starts.size, 0) <= STARTS_MAX
  const value = valueOf(StatePartitionsValue, {
    initializing: listOf('initializing').map((entry) => ({
      ...entry,
      starts: Array.from(hasRoom ? entry.starts : [], ([partition, one]) => ({
        partition,
        ...one,
      })),
    })),
    initialized: listOf('initialized'),
    deleting: entries.filter(({ isDeleting }) => isDeleting),
  })
  return { key: keyOf(TYPES.statePartitions, groupId), value }
}

export function readStatePartitions(value: Buffer): StatePartitions {
  const { initializing, initialized, deleting } = readValue(StatePartitionsValue, value)
  const statePartitions = new Map<Uuid, TopicStatePartitions>()
  const entryOf = (topicId: Uuid, name: string) => statePartitions.get(topicId) ?? blankEntry(name)
  for (const { topicId, name, partitions } of initialized) {
    statePartitions.set(topicId, { ...blankEntry(name), initialized: new Set(partitions) })
  }
  for (const { topicId, name, partitions, starts } of initializing) {
    // During a reset Apache Kafka lists a partition twice. It has state, which must not be replaced.
    const entry = entryOf(topicId, name)
    const others = partitions.filter((partition) => !entry.initialized.has(partition))
    const byPartition = new Map(starts.map(({ partition, ...start }) => [partition, start]))
    statePartitions.set(topicId, { ...entry, initializing: new Set(others), starts: byPartition })
  }
  for (const { topicId, name } of deleting) {
    statePartitions.set(topicId, { ...entryOf(topicId, name), isDeleting: true })
  }
  return statePartitions
}

export function blankEntry(name: string): TopicStatePartitions {
  return {
    name,
    initialized: new Set(),
    initializing: new Set(),
    starts: new Map(),
    isDeleting: false,
  }
}

/** Apache Kafka loads the tombstones of a member only in this order. */
export function memberTombstones(groupId: string, memberId: string): DraftRecord[] {
  const types = [TYPES.current, TYPES.target, TYPES.subscription]
  return types.map((type) => ({ key: keyOf(type, groupId, memberId), value: null }))
}

/** For a group without members, likewise in Apache Kafka's order. */
export function groupTombstones(groupId: string): DraftRecord[] {
  const types = [TYPES.targetEpoch, TYPES.statePartitions, TYPES.groupEpoch]
  return types.map((type) => ({ key: keyOf(type, groupId), value: null }))
}
