/**
 * A partition's state in the metadata image: builds it from records, and answers questions about
 * its reassignment and its replicas' disks.
 */
import { NO_ITEMS, shrinkToFit, ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { inconsistent } from '../error.ts'
import type { RecordValue } from '../records/record.ts'
import { SharedValues } from './shared-values.ts'

/** Everything the cluster has agreed on about one partition. */
export interface PartitionImage {
  /** Number of the partition within its topic. */
  readonly index: number
  /** Broker ids; the preferred leader comes first. */
  readonly replicas: readonly number[]
  /** The log directory of each replica, in the order of `replicas`. See {@link directoryIds}. */
  readonly directories: readonly Uuid[]
  readonly isr: readonly number[]
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
  /** Replicas outside the ISR that hold everything committed (KIP-966). */
  readonly elr: readonly number[]
  /** The last leader, remembered when ISR and ELR ran empty. */
  readonly lastKnownElr: readonly number[]
  /** Broker id, or -1: nobody leads. */
  readonly leader: number
  /** True while the leader still recovers from an unclean election. */
  readonly leaderRecovering: boolean
  /** Grows with every change of the leader. */
  readonly leaderEpoch: number
  /** Grows with every change of anything. */
  readonly partitionEpoch: number
}

/** The number of replicas, without those that a reassignment is still adding. */
export function replicationFactorOf({
  replicas,
  addingReplicas,
}: Pick<PartitionImage, 'replicas' | 'addingReplicas'>): number {
  return Math.max(1, replicas.length - addingReplicas.length)
}

/** True during a reassignment that removes replicas, and adds none. */
export function onlyRemovesReplicas({
  addingReplicas,
  removingReplicas,
}: Pick<PartitionImage, 'addingReplicas' | 'removingReplicas'>): boolean {
  return removingReplicas.length > 0 && addingReplicas.length === 0
}

/**
 * The replicas that must be in sync before a reassignment ends: the added ones. Where the replication
 * factor shrinks, all that stay, so that the partition loses no safety (KAFKA-15665, KAFKA-19975).
 */
export function replicasAwaitedBy({
  replicas,
  addingReplicas,
  removingReplicas,
}: Pick<PartitionImage, 'replicas' | 'addingReplicas' | 'removingReplicas'>): readonly number[] {
  const isShrinking = removingReplicas.length > addingReplicas.length
  return isShrinking ? replicas.filter((id) => !removingReplicas.includes(id)) : addingReplicas
}

/** Reserved directory ids (DirectoryId in Apache Kafka). */
export const directoryIds = {
  /** Written before directories were recorded: any directory of the broker. Counts as online. */
  MIGRATING: ZERO_UUID,
  /** Not chosen yet. Counts as online. */
  UNASSIGNED: 'AAAAAAAAAAAAAAAAAAAAAQ',
  /** The broker lost the directory. Counts as offline. */
  LOST: 'AAAAAAAAAAAAAAAAAAAAAg',
  /**
   * Our own: the replica lacks records that another one may have, and must not be elected. No
   * broker registers this id, so every controller counts it as offline.
   */
  MISSING_RECORDS: 'highwater-short-log-AA',
  /** Our own, and offline too: the replica's disk has no room for more records. */
  FULL: 'highwater-full-disk-AA',
  /** The same for a disk that hangs. */
  HANGING: 'highwater-hung-disk-AA',
  /** The same for a disk that is much slower than those of the other replicas. */
  SLOW: 'highwater-slow-disk-AA',
} as const

/** The disk problem for which a replica has left the ISR, so as not to delay the other replicas. */
export type ReplicaDiskFault = 'full' | 'hanging' | 'slow'

const DISK_FAULTS = new Map<Uuid | undefined, ReplicaDiskFault>([
  [directoryIds.FULL, 'full'],
  [directoryIds.HANGING, 'hanging'],
  [directoryIds.SLOW, 'slow'],
])

/**
 * Null unless the broker's replica has left the ISR because of its disk. `full` shows only while it
 * leaves the ISR.
 */
export function diskFaultOf(
  { replicas, directories }: Pick<PartitionImage, 'replicas' | 'directories'>,
  brokerId: number,
): ReplicaDiskFault | null {
  return diskFaultOfDirectory(directories[replicas.indexOf(brokerId)])
}

export function diskFaultOfDirectory(directoryId: Uuid | undefined): ReplicaDiskFault | null {
  return DISK_FAULTS.get(directoryId) ?? null
}

/**
 * How many replicas must stay in sync when a replica leaves the ISR because of its disk. A disk
 * that is merely slow does not justify running on a single copy.
 */
export function replicasToRemain(cause: ReplicaDiskFault, minInsyncReplicas: number): number {
  return Math.max(minInsyncReplicas, cause === 'slow' ? 2 : 1)
}

/**
 * True if this broker leads, and could leave the ISR for a hanging disk only after another replica
 * has caught up. That replica cannot read from a hanging disk, so another in-sync replica should
 * lead.
 */
export function blocksCatchingUp(
  { leader, isr, replicas }: PartitionImage,
  brokerId: number,
  minInsyncReplicas: number,
): boolean {
  const remaining = replicasToRemain('hanging', minInsyncReplicas)
  return (
    leader === brokerId && isr.length > 1 && isr.length <= remaining && replicas.length > remaining
  )
}

const NO_LEADER_CHANGE = -2

const brokerLists = new SharedValues<readonly number[]>()
const directoryLists = new SharedValues<readonly Uuid[]>()

function brokers(ids: readonly number[] | null): readonly number[] {
  return ids === null || ids.length === 0
    ? NO_ITEMS
    : brokerLists.share(ids.join(), shrinkToFit(ids))
}

function changed(to: readonly number[] | null, from: readonly number[]): readonly number[] {
  return to === null ? from : brokers(to)
}

export function partitionFromRecord(value: RecordValue<'partition'>): PartitionImage {
  const replicas = brokers(value.replicas)
  return {
    index: value.partitionId,
    replicas,
    directories: directoriesFor(value.directories, replicas.length),
    isr: brokers(value.isr),
    addingReplicas: brokers(value.addingReplicas),
    removingReplicas: brokers(value.removingReplicas),
    elr: brokers(value.eligibleLeaderReplicas),
    lastKnownElr: brokers(value.lastKnownElr),
    leader: value.leader,
    leaderRecovering: value.leaderRecoveryState === 1,
    leaderEpoch: value.leaderEpoch,
    partitionEpoch: value.partitionEpoch,
  }
}

/** The partition after a change record (PartitionRegistration.merge in Apache Kafka). */
export function changedPartition(
  before: PartitionImage,
  value: RecordValue<'partitionChange'>,
): PartitionImage {
  const replicas = changed(value.replicas, before.replicas)
  const leaderChanges = value.leader !== NO_LEADER_CHANGE
  return {
    index: before.index,
    replicas,
    directories: directoriesFor(value.directories ?? before.directories, replicas.length),
    isr: changed(value.isr, before.isr),
    addingReplicas: changed(value.addingReplicas, before.addingReplicas),
    removingReplicas: changed(value.removingReplicas, before.removingReplicas),
    elr: changed(value.eligibleLeaderReplicas, before.elr),
    lastKnownElr: changed(value.lastKnownElr, before.lastKnownElr),
    leader: leaderChanges ? value.leader : before.leader,
    leaderRecovering:
      value.leaderRecoveryState < 0 ? before.leaderRecovering : value.leaderRecoveryState === 1,
    leaderEpoch: leaderChanges ? before.leaderEpoch + 1 : before.leaderEpoch,
    partitionEpoch: before.partitionEpoch + 1,
  }
}

/** The partition without eligible leader replicas, or itself if it has none. */
export function withoutElr(before: PartitionImage): PartitionImage {
  if (before.elr.length === 0 && before.lastKnownElr.length === 0) return before
  return {
    ...before,
    elr: NO_ITEMS,
    lastKnownElr: NO_ITEMS,
    partitionEpoch: before.partitionEpoch + 1,
  }
}

/** One directory per replica: records older than metadata.version 17 name none. */
function directoriesFor(named: readonly Uuid[], replicaCount: number): readonly Uuid[] {
  const directories = named.every((id) => id === directoryIds.MIGRATING)
    ? Array.from({ length: replicaCount }, () => directoryIds.MIGRATING)
    : named
  if (directories.length !== replicaCount) {
    throw inconsistent(
      'change the replicas of a partition',
      `${directories.length} log directories for ${replicaCount} replicas`,
    )
  }
  return directoryLists.share(directories.join(), shrinkToFit(directories))
}
