/** Erases from an embedded log's files the records and snapshots that the log has deleted. */
import type { LogManager, PartitionLog } from '#storage/log'
import type { SnapshotStore } from './snapshot-store.ts'

/** No truncation of the end and no snapshot may run meanwhile. Rejects with LogError. */
export async function eraseFiles(
  manager: LogManager,
  log: PartitionLog,
  snapshots: SnapshotStore,
): Promise<void> {
  const { topic, partition, logStart: start, logEnd: end } = log
  try {
    await manager.eraser.erase([{ topic, partition, log, start, end }])
  } catch (error) {
    // `truncateBefore` or retention has moved the log's start while the first segment was being
    // copied. Begin again.
    if (log.isUsable && log.logStart > start) return eraseFiles(manager, log, snapshots)
    throw error
  }
  await snapshots.dropBelow(start)
}
