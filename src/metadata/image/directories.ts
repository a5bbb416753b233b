/** Whether the log dirs that the metadata names are online (KIP-858). */
import type { Uuid } from '../../base/index.ts'
import type { ClusterImage } from './brokers.ts'
import { directoryIds } from './partition.ts'
import type { PartitionImage } from './partition.ts'

/** The log directory that holds the replica is online, as far as the controller was told. */
export function isDirectoryOnline(
  cluster: ClusterImage,
  { replicas, directories }: PartitionImage,
  brokerId: number,
): boolean {
  const directory = directories[replicas.indexOf(brokerId)]
  if (directory === undefined || directory === directoryIds.LOST) return false
  if (directory === directoryIds.MIGRATING || directory === directoryIds.UNASSIGNED) return true
  return hasDirectory(cluster, brokerId, directory)
}

/**
 * A broker that registered before metadata.version 17 lists no directories. All count as online
 * until it registers again (KAFKA-16162).
 */
export function hasDirectory(cluster: ClusterImage, brokerId: number, directory: Uuid): boolean {
  const directories = cluster.broker(brokerId)?.directories
  return directories?.length === 0 || directories?.includes(directory) === true
}
