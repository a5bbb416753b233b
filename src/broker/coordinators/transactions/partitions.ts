/**
 * Two helpers for lists of partitions: give each the same error code, and subtract one list from
 * another.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'

/** An error code for each partition, by {@link partitionName}. */
export type PartitionErrors = ReadonlyMap<string, number>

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
