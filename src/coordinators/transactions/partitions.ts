/** Lists of partitions, and their conversion to the nested form of requests and records. */
import type { TopicPartition } from '../../log/index.ts'

/** An error code for each partition, by {@link partitionName}. */
export type PartitionErrors = ReadonlyMap<string, number>

export function partitionName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

export function sameErrorFor(
  partitions: readonly TopicPartition[],
  errorCode: number,
): PartitionErrors {
  return new Map(partitions.map((one) => [partitionName(one), errorCode]))
}

/** The partitions that are not in `excluded`, each once. */
export function without(
  partitions: readonly TopicPartition[],
  excluded: readonly TopicPartition[],
): TopicPartition[] {
  const byName = new Map(partitions.map((one) => [partitionName(one), one]))
  for (const one of excluded) byName.delete(partitionName(one))
  return [...byName.values()]
}

export function byTopic(
  partitions: readonly TopicPartition[],
): Array<{ topic: string; partitions: number[] }> {
  const groups = Map.groupBy(partitions, ({ topic }) => topic)
  return Array.from(groups, ([topic, group]) => ({
    topic,
    partitions: group.map(({ partition }) => partition),
  }))
}

export function partitionsOf(topic: string, indexes: readonly number[]): TopicPartition[] {
  return indexes.map((partition) => ({ topic, partition }))
}
