/**
 * Counts the committed records that a power failure would lose, as far as the leader knows. Pure.
 *
 * The leader knows its own fsynced offset, but only the acknowledged offset of each follower. With
 * `flush.before.ack`, a follower has fsynced the records that it acknowledges. Without it, they may
 * be only in the follower's page cache, so they count as lost.
 */

export interface ReplicaOffsets {
  readonly nodeId: number
  /** Records before this offset are in the replica's page cache or on its disk. */
  readonly ackedEnd: number
  /** Records before this offset are on the replica's disk; -1 if unknown. */
  readonly durableEnd: number
}

/**
 * Counts the committed records that are lost if the selected nodes all lose power now and the
 * others keep running.
 *
 * @param logStart first offset that counts
 */
export function countRecordsLostOnPowerLoss(
  replicas: readonly ReplicaOffsets[],
  losesPower: (nodeId: number) => boolean,
  logStart: number,
  highWatermark: number,
): number {
  let survivingEnd = logStart
  for (const { nodeId, ackedEnd, durableEnd } of replicas) {
    survivingEnd = Math.max(survivingEnd, losesPower(nodeId) ? durableEnd : ackedEnd)
  }
  return Math.max(0, highWatermark - survivingEnd)
}

/** Counts the committed records that are fsynced on fewer than `diskCount` replicas. */
export function countRecordsFsyncedOnFewerReplicas(
  replicas: readonly ReplicaOffsets[],
  diskCount: number,
  logStart: number,
  highWatermark: number,
): number {
  const fsyncedEnds = replicas.map(({ durableEnd }) => durableEnd).sort((a, b) => b - a)
  const endOnEnoughDisks = Math.max(logStart, fsyncedEnds[diskCount - 1] ?? -1)
  return Math.max(0, highWatermark - endOnEnoughDisks)
}
