import type { TopicPartition } from './partitions.ts'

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
