/**
 * Estimates of response sizes, from which the dispatcher reserves memory before it runs a handler
 * (`estimateResponseElements`). An element is a partition, a group or another item of a list in the
 * response. An estimate may be rough, but must grow as the response does.
 */
import type { MetadataImage, PartitionImage } from '#kafka/metadata'
import {
  groupSummary,
  approximateGroupCount,
  sharePartitionCount,
} from '#broker/coordinators/groups'
import type { Broker } from './services.ts'

/** The elements for the configs of one topic, including their synonyms. */
export const TOPIC_CONFIG_ELEMENTS = 60
/** The elements for one group member, including its subscription and its assignment. */
const MEMBER_ELEMENTS = 10
/**
 * The estimate while a coordinator is still loading. Requests wait for the load, and then all build
 * their responses at once.
 */
const LOADING_ELEMENTS = 10_000
/**
 * Only this many groups are sampled, because looking up all of them would cost as much as
 * describing them.
 */
const GROUP_SAMPLE_SIZE = 100

/**
 * An estimate of 0, with which an API opts out of reserving memory for its response. Use it for an
 * API that must not queue behind large responses, such as a heartbeat, or that would keep them
 * waiting, such as a long poll. Its response must be small, or reserve its memory in another pool.
 */
export function skipMemoryReservation(): number {
  return 0
}

export function countPartitions(
  { topics }: MetadataImage,
  isCounted: (partition: PartitionImage) => boolean,
): number {
  let count = 0
  for (const { partitions } of topics)
    for (const partition of partitions) if (isCounted(partition)) count += 1
  return count
}

export function estimateAllGroups({ groups }: Broker): number {
  return groups.isLoading() ? LOADING_ELEMENTS : approximateGroupCount(groups)
}

export function estimateAllTransactions({ transactions }: Broker): number {
  if (transactions.isLoading()) return LOADING_ELEMENTS
  return sumOf(transactions.states(), ({ metadataById }) => metadataById.size)
}

/** Estimates the elements for describing the given groups and their members. */
export function estimateDescribedGroups({ groups }: Broker, groupIds: readonly string[]): number {
  return sumOverGroups(groupIds, (groupId) => {
    if (groups.isLoading(groupId)) return LOADING_ELEMENTS / groupIds.length
    return 1 + (groupSummary(groups, groupId)?.memberCount ?? 0) * MEMBER_ELEMENTS
  })
}

/** Estimates the elements for all committed offsets of the given groups. */
export function estimateCommittedOffsets({ groups }: Broker, groupIds: readonly string[]): number {
  return sumOverGroups(groupIds, (groupId) => {
    if (groups.isLoading(groupId)) return LOADING_ELEMENTS / groupIds.length
    // A shard is the coordinator's state for one `__consumer_offsets` partition. The lookup returns
    // null if this broker does not lead that partition, or cannot confirm that it still does.
    const topics = groups.shardStateIfConfirmedLeader(groupId)?.offsets.committed.get(groupId)
    return sumOf(topics?.values() ?? [], ({ size }) => 1 + size)
  })
}

/** Estimates the number of partitions in which the given share groups have a start offset. */
export function estimateShareOffsets({ groups }: Broker, groupIds: readonly string[]): number {
  return sumOverGroups(groupIds, (groupId) =>
    groups.isLoading(groupId)
      ? LOADING_ELEMENTS / groupIds.length
      : sharePartitionCount(groups, groupId),
  )
}

export function sumOf<Item>(items: Iterable<Item>, countOf: (item: Item) => number): number {
  let sum = 0
  for (const item of items) sum += countOf(item)
  return sum
}

/** Sums `countOf` over a sample of the groups, and extrapolates to all of them. */
function sumOverGroups(groupIds: readonly string[], countOf: (groupId: string) => number): number {
  const sample = groupIds.slice(0, GROUP_SAMPLE_SIZE)
  return Math.ceil((sumOf(sample, countOf) * groupIds.length) / Math.max(1, sample.length))
}
