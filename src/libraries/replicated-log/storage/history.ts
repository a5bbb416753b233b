/**
 * Creates a replicated log's `Snapshots` and `Retention` objects and connects them, because each
 * needs the other to free space when a broker's disk is full.
 */
import { Retention } from '#libraries/state-machine'
import type { LogEvent } from '#libraries/state-machine'
import type { Partition } from '../partition/partition.ts'
import { ClusterRetention } from './retention.ts'
import { Snapshots } from './snapshots.ts'
import type { SnapshotPartitions } from './snapshots.ts'

/** It sends no request. */
export function openHistory(
  partitions: SnapshotPartitions & { readonly header: Partition },
  report: (event: LogEvent) => void,
): { storage: ClusterRetention; retention: Retention; snapshots: Snapshots } {
  const { records, header, manifests, chunks } = partitions
  const storage = new ClusterRetention(partitions, report)
  const retention = new Retention(storage)
  const snapshots = new Snapshots(partitions, retention, report)
  storage.snapshots = snapshots
  storage.freeSnapshots = () => snapshots.freeChunks()
  storage.olderSnapshot = async () => {
    const older = await snapshots.older()
    // A plain log applies no bytes, and only its program knows which records may go.
    return older !== null && older.appliedBytes > 0 ? older.offset : 0
  }
  for (const partition of [records, header, manifests, chunks]) {
    partition.onDiskMayBeFull = (isLikely) => {
      for (const listener of storage.onDiskFull) listener()
      // Readers write only to the other two, and must not trim. A trim reads a snapshot, which
      // is too costly for each failover.
      if (isLikely && (partition === records || partition === chunks)) retention.onDiskFull()
    }
  }
  return { storage, retention, snapshots }
}
