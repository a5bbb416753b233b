/**
 * Lets a log begin anew at a snapshot beyond its end, as a Raft follower must when its leader sends
 * one. The snapshot and the records are separate files, so this takes three durable steps:
 *
 * 1. Store the snapshot as *pending*. This is the commit point.
 * 2. Remove all records, and start the log at the snapshot's offset.
 * 3. Give the snapshot its usual name.
 *
 * A crash before the first step leaves the old log. After it, opening the log finishes the others.
 * The usual name could not serve as the commit point, because any other snapshot beyond the end may
 * belong to another history, and is deleted.
 */
import type { PartitionLog } from '../partition-log.ts'
import type { SnapshotStore } from './snapshot-store.ts'

/** Half of the safe integers, so that the offsets of later records stay exact. */
export const RESTART_OFFSET_MAX = 2 ** 52

/** Performs steps 2 and 3 if a snapshot is pending. Rejects with LogError. */
export async function finishRestart(
  partition: PartitionLog,
  snapshots: SnapshotStore,
): Promise<void> {
  const offset = snapshots.pending
  if (offset === null) return
  // The old log ended below the snapshot, so records beyond it are new ones. They meet a pending
  // snapshot if a killed process did not sync step 3, and a later power cut undid it.
  if (partition.logEnd <= offset) {
    // A killed process may not have synced step 1 either.
    await snapshots.sync()
    await partition.truncateFully(offset)
  }
  await snapshots.confirmPending()
  snapshots.prune(partition.logStart)
}
