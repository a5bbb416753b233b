/**
 * The type that identifies a topic's partition, and helpers that name, sort, group and map
 * partitions.
 */
import type { Uuid } from './uuid.ts'

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** Returns a name such as `orders-3`, for messages, as a map key, and for the partition's directory. */
export function partitionName(topic: string, partition: number): string
export function partitionName(which: TopicPartition): string
export function partitionName(which: TopicPartition | string, partition?: number): string {
  return typeof which === 'string' ? `${which}-${partition}` : `${which.topic}-${which.partition}`
}

/**
 * The map key of a partition by its topic's id, which tells a topic from a deleted one of the same
 * name. It stays in memory: no file and no message holds it.
 */
export function partitionKey(topicId: Uuid, partition: number): string {
  return `${topicId}/${partition}`
}

export function partitionsOf(topic: string, indexes: readonly number[]): TopicPartition[] {
  return indexes.map((partition) => ({ topic, partition }))
}

/** By topic, then by partition. */
export function comparePartitions(a: TopicPartition, b: TopicPartition): number {
  if (a.topic !== b.topic) return a.topic < b.topic ? -1 : 1
  return a.partition - b.partition
}

/** Groups partitions by topic, as most requests need them. */
export function byTopic<T extends TopicPartition>(
  items: readonly T[],
): { readonly topic: string; readonly items: T[] }[] {
  const groups = Map.groupBy(items, ({ topic }) => topic)
  return Array.from(groups, ([topic, ofTopic]) => ({ topic, items: ofTopic }))
}

/** Like {@link byTopic}, for the requests and records that list only the partitions' numbers. */
export function indexesByTopic(
  partitions: readonly TopicPartition[],
): { topic: string; partitions: number[] }[] {
  return byTopic(partitions).map(({ topic, items }) => ({
    topic,
    partitions: items.map(({ partition }) => partition),
  }))
}

/** A value for each partition. Unlike a Map by `partitionName`, it builds and hashes no string for a lookup. */
export class PartitionMap<T> {
  readonly #topics = new Map<string, Map<number, T>>()

  /** Holds each item at its own partition. */
  static of<Item extends TopicPartition>(items: readonly Item[]): PartitionMap<Item> {
    const map = new PartitionMap<Item>()
    for (const item of items) map.set(item, item)
    return map
  }

  get({ topic, partition }: TopicPartition): T | undefined {
    return this.#topics.get(topic)?.get(partition)
  }

  set({ topic, partition }: TopicPartition, value: T): void {
    const partitions = this.#topics.get(topic)
    if (partitions === undefined)
      this.#topics.set(topic, new Map<number, T>().set(partition, value))
    else partitions.set(partition, value)
  }
}
