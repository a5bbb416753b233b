/**
 * Queries and updates a share group's state partition metadata: its record of the partitions that
 * have state at the share coordinator. An entry is written before the partition's state is created,
 * and is removed after that state is deleted. So even after a failure in between, the metadata
 * lists every partition in which the group has state.
 */
import { partitionKey } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { GroupStep } from '../kind.ts'
import { blankEntry, statePartitionsRecord } from './records.ts'
import type { FirstStart, StatePartitions } from './records.ts'
import { shareGroupsOf } from './stored.ts'

export interface SharePartition {
  readonly topicId: Uuid
  readonly topic: string
  readonly partition: number
}

export function nameOf({ topicId, partition }: SharePartition): string {
  return partitionKey(topicId, partition)
}

/** The partitions that are in one part of the state partition metadata. */
export function partitionsIn(
  statePartitions: StatePartitions,
  part: 'initializing' | 'initialized',
): SharePartition[] {
  return [...statePartitions].flatMap(([topicId, entry]) =>
    Array.from(entry[part], (partition) => ({ topicId, topic: entry.name, partition })),
  )
}

export function isListed(
  statePartitions: StatePartitions,
  { topicId, partition }: SharePartition,
): boolean {
  const entry = statePartitions.get(topicId)
  return (
    entry !== undefined && (entry.initialized.has(partition) || entry.initializing.has(partition))
  )
}

/** The partitions of these topics that the state partition metadata lacks. */
export function unlisted(
  step: GroupStep,
  statePartitions: StatePartitions,
  topics: Iterable<string>,
): SharePartition[] {
  const places: SharePartition[] = []
  for (const name of topics) {
    const topic = step.topics.byName(name)
    const entry = topic && statePartitions.get(topic.id)
    const count = (entry?.initialized.size ?? 0) + (entry?.initializing.size ?? 0)
    if (topic === undefined || count >= topic.partitions.length) continue
    for (let partition = 0; partition < topic.partitions.length; partition++) {
      const place = { topicId: topic.id, topic: name, partition }
      if (!isListed(statePartitions, place)) places.push(place)
    }
  }
  return places
}

/** Adds partitions that are not listed yet. That also ends an unfinished deletion of their topic. */
export function withInitializing(
  statePartitions: StatePartitions,
  places: ReadonlyArray<SharePartition & { readonly start?: FirstStart | undefined }>,
): StatePartitions {
  const next = new Map(statePartitions)
  for (const [topicId, own] of Map.groupBy(places, (place) => place.topicId)) {
    const entry = statePartitions.get(topicId) ?? blankEntry(own[0]?.topic ?? '')
    const initializing = new Set([...entry.initializing, ...own.map(({ partition }) => partition)])
    const starts = new Map(entry.starts)
    for (const { partition, start } of own) if (start !== undefined) starts.set(partition, start)
    next.set(topicId, { ...entry, initializing, starts, isDeleting: false })
  }
  return next
}

/** Passes over the partitions of a topic that was deleted meanwhile. */
export function withInitialized(
  statePartitions: StatePartitions,
  places: readonly SharePartition[],
): StatePartitions {
  const next = new Map(statePartitions)
  for (const [topicId, own] of Map.groupBy(places, (place) => place.topicId)) {
    const entry = statePartitions.get(topicId)
    if (entry === undefined) continue
    const initialized = new Set([...entry.initialized, ...own.map(({ partition }) => partition)])
    const initializing = entry.initializing.difference(initialized)
    const starts = new Map([...entry.starts].filter(([one]) => initializing.has(one)))
    next.set(topicId, { ...entry, initialized, initializing, starts })
  }
  return next
}

export function withDeleting(
  statePartitions: StatePartitions,
  topicIds: readonly Uuid[],
): StatePartitions {
  const next = new Map(statePartitions)
  for (const topicId of topicIds) {
    const entry = statePartitions.get(topicId)
    if (entry !== undefined) next.set(topicId, { ...blankEntry(entry.name), isDeleting: true })
  }
  return next
}

export function without(
  statePartitions: StatePartitions,
  topicIds: readonly Uuid[],
): StatePartitions {
  const next = new Map(statePartitions)
  for (const topicId of topicIds) next.delete(topicId)
  return next
}

/** The share coordinator drops the state of a deleted topic by itself. */
export function forgetDeletedTopics(step: GroupStep): void {
  for (const { id, statePartitions } of shareGroupsOf(step.state)) {
    const deleted = [...statePartitions.keys()].filter(
      (topicId) => step.topics.byId(topicId) === undefined,
    )
    if (deleted.length === 0) continue
    step.append(statePartitionsRecord(id, without(statePartitions, deleted)))
    step.isDivisible = true
  }
}
