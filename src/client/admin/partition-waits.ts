/**
 * Finds the members of a KIP-848 group that wait for a partition, and the member that still holds
 * each such partition.
 */
import { comparePartitions, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'

export interface PartitionWait extends TopicPartition {
  /** The member that is to get the partition. */
  readonly memberId: string
  /** The member that has yet to give it up. Null: it is free, and comes with the next heartbeat. */
  readonly heldBy: string | null
}

interface Holder {
  readonly memberId: string
  /** Includes what the member is giving up. */
  readonly partitions: readonly TopicPartition[]
  readonly target: readonly TopicPartition[] | null
}

/** Returns the partitions that a member has in its target but not yet in its hands, sorted. */
export function partitionWaits(members: readonly Holder[]): PartitionWait[] {
  const holders = new Map(
    members.flatMap(({ memberId, partitions }) =>
      partitions.map((partition) => [partitionName(partition), memberId]),
    ),
  )
  return members
    .flatMap(({ memberId, target }) =>
      (target ?? []).map((it) => ({
        ...it,
        memberId,
        heldBy: holders.get(partitionName(it)) ?? null,
      })),
    )
    .filter(({ memberId, heldBy }) => heldBy !== memberId)
    .sort(comparePartitions)
}
