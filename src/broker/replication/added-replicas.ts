/**
 * Makes sure that a replica which a reassignment adds starts with an empty log. The broker may
 * still have the partition's directory from an earlier assignment. But the leaders have not kept
 * tombstones and transaction markers for that old copy, so using the copy would bring deleted keys
 * back. The old directory becomes a stray, and a stray is never reused for an added replica.
 */
import { directoryIds } from '#kafka/metadata'
import type { PartitionImage } from '#kafka/metadata'

/** True if a reassignment is adding the replica, and no election relies on its records yet. */
export function isBeingAdded(partition: PartitionImage, nodeId: number): boolean {
  const { addingReplicas, isr, elr, lastKnownElr } = partition
  return addingReplicas.includes(nodeId) && ![...isr, ...elr, ...lastKnownElr].includes(nodeId)
}

/**
 * True if the broker has not reported a log for the added replica. Apache Kafka's controllers
 * wait for that report only from a broker with several log dirs.
 */
export function awaitsNewLog(partition: PartitionImage, nodeId: number): boolean {
  const directory = partition.directories[partition.replicas.indexOf(nodeId)]
  return directory === directoryIds.UNASSIGNED && isBeingAdded(partition, nodeId)
}

/** True if the replica was added between two images, which need not show its earlier removal. */
export function wasAddedBetween(
  before: PartitionImage,
  after: PartitionImage,
  nodeId: number,
): boolean {
  if (!before.addingReplicas.includes(nodeId)) return isBeingAdded(after, nodeId)
  const directory = before.directories[before.replicas.indexOf(nodeId)]
  return directory !== directoryIds.UNASSIGNED && awaitsNewLog(after, nodeId)
}
