/**
 * Builds the record that changes one partition (PartitionChangeBuilder in Apache Kafka; KIP-455,
 * KIP-858, KIP-966). From the requested change it derives the reassignment, the eligible leader
 * replicas (ELR), the leader and both epochs.
 */
import { isSameList } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import {
  directoryIds,
  LOG_DIRECTORIES_SINCE,
  metadataRecord,
  onlyRemovesReplicas,
  replicationFactorOf,
} from '#kafka/metadata'
import type { MetadataImage, MetadataRecord, PartitionImage } from '#kafka/metadata'
import { electLeader } from './elections.ts'
import type { ElectionKind } from './elections.ts'
import { completedReassignment } from './reassignment-progress.ts'

/** The requested change. Omitted fields keep their value. */
export interface PartitionTarget {
  readonly isr?: readonly number[]
  readonly replicas?: readonly number[]
  readonly addingReplicas?: readonly number[]
  readonly removingReplicas?: readonly number[]
  readonly leaderRecovering?: boolean
  /** Log directory by broker, where it differs from what is recorded. */
  readonly directories?: ReadonlyMap<number, Uuid>
  /** If the partition becomes leaderless and ELR is off, only this broker stays in the ISR. */
  readonly lastLeader?: number | null
  /** A broker that stopped uncleanly: it may lack records, so it is not eligible. */
  readonly uncleanShutdown?: number
  /** The replicas that stay have flushed their logs: see `replica-removals.ts`. */
  readonly isFlushed?: boolean
}

/** The topic settings and cluster state that a partition change depends on. */
export interface PartitionRules {
  readonly metadataVersion: number
  /** `eligible.leader.replicas.version` is finalized. */
  readonly hasElr: boolean
  /** `min.insync.replicas`; null if it is set nowhere. */
  readonly minInSyncReplicas: number | null
  /** No leader commits with fewer replicas in sync, unless the partition has fewer. */
  readonly assuredMinIsr: number
  readonly election: ElectionKind
  /** The broker is active and the replica's directory is online. */
  readonly canLead: (partition: PartitionImage, brokerId: number) => boolean
  /** The directory for a new replica that has none assigned. */
  readonly defaultDirectory: (brokerId: number) => Uuid
}

type Change = Omit<Parameters<typeof metadataRecord<'partitionChange'>>[1], 'topicId'>

/** Up to 3.5, brokers needed a new leader epoch when the ISR shrank (KAFKA-15021). */
const NO_EPOCH_FOR_SHRINK_SINCE = 12

/** Null: nothing changes. */
export function changePartition(
  topicId: Uuid,
  before: PartitionImage,
  target: PartitionTarget,
  topicRules: PartitionRules,
): MetadataRecord | null {
  const placed = withDirectories(before, target)
  const wanted = withReassignment(before, {
    ...target,
    isr: presentIsr(placed, target, topicRules),
  })
  // No more than the leader demands, or a replica would stay eligible while the leader commits.
  const assuredMinIsr = Math.min(topicRules.assuredMinIsr, replicationFactorOf(wanted))
  const rules = { ...topicRules, assuredMinIsr }
  const elr = nextElr(before, wanted, target, rules)
  const elected = electLeader(placed, wanted.replicas, wanted.isr, elr, rules)
  const isElected = elected.leader !== before.leader
  const outcome = isElected
    ? afterElection(elected, wanted.isr, elr, rules)
    : { isr: wanted.isr, elr }
  const isrAfter =
    rules.hasElr || elected.leader >= 0 ? outcome.isr : lastIsr(before, wanted, target)
  const isr = isSameList(isrAfter, before.isr) ? null : isrAfter
  const isShrunk = isr !== null && !before.isr.every((id) => isr.includes(id))
  const needsEpoch =
    !before.replicas.every((id) => wanted.replicas.includes(id)) ||
    (isShrunk && rules.metadataVersion < NO_EPOCH_FOR_SHRINK_SINCE)
  // Naming a leader raises the leader epoch.
  const namedLeader = isElected || needsEpoch ? elected.leader : null
  const change: Change = {
    ...assignmentChanges(before, wanted, target, rules),
    ...(namedLeader === null ? {} : { leader: namedLeader }),
    ...(isr === null ? {} : { isr }),
    ...(isSameList(outcome.elr, before.elr) ? {} : { eligibleLeaderReplicas: outcome.elr }),
    ...lastLeaderChange(before, namedLeader, rules),
    ...recoveryChange(before, target, isElected && elected.unclean),
  }
  if (Object.keys(change).length === 0) return null
  return metadataRecord('partitionChange', { topicId, partitionId: before.index, ...change })
}

/**
 * Clears the eligible leader replicas after the rule for them has changed (KIP-966). If a
 * partition's ISR is empty, they become its ISR: they have all committed records, and no other
 * replica could lead. Such a partition also keeps its last known leader.
 *
 * @param topicName empty for all topics
 */
export function* clearEligible(
  { topics }: MetadataImage,
  topicName: string,
): Generator<MetadataRecord> {
  yield metadataRecord('clearElr', { topicName })
  for (const { id: topicId, name, partitions } of topics) {
    if (topicName !== '' && name !== topicName) continue
    for (const { index: partitionId, isr, elr, lastKnownElr } of partitions) {
      if (isr.length > 0 || elr.length + lastKnownElr.length === 0) continue
      yield metadataRecord('partitionChange', { topicId, partitionId, isr: elr, lastKnownElr })
    }
  }
}

/** Applies the new directories for the election. New replicas have no data and are left out. */
function withDirectories(before: PartitionImage, { directories }: PartitionTarget): PartitionImage {
  if (directories === undefined) return before
  const moved = before.replicas.map((id, i) => directories.get(id) ?? before.directories[i] ?? '')
  return { ...before, directories: moved }
}

/**
 * Once an ISR member of a leaderless partition can lead, drops the members that are still down, so
 * that they do not delay commits.
 */
function presentIsr(
  before: PartitionImage,
  { isr = before.isr }: PartitionTarget,
  { canLead }: PartitionRules,
): readonly number[] {
  if (before.leader >= 0) return isr
  const present = isr.filter((id) => canLead(before, id))
  return present.length > 0 ? present : isr
}

/**
 * The ISR of a leaderless partition when ELR is off. Nothing more is committed, so the last members
 * stay, and the first to return may lead. If `lastLeader` is given, only it stays.
 */
function lastIsr(
  { isr: last }: PartitionImage,
  { replicas, isr }: Wanted,
  { lastLeader = null }: PartitionTarget,
): readonly number[] {
  const members = last.filter((id) => replicas.includes(id))
  if (lastLeader !== null && members.includes(lastLeader)) return [lastLeader]
  return members.length > 0 ? members : isr
}

interface Wanted {
  readonly isr: readonly number[]
  readonly replicas: readonly number[]
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
}

function withReassignment(before: PartitionImage, target: PartitionTarget): Wanted {
  const { isr, replicas, addingReplicas, removingReplicas } = { ...before, ...target }
  const wanted = { isr, replicas, addingReplicas, removingReplicas }
  if (onlyRemovesReplicas(wanted) && target.isFlushed !== true) return wanted
  const completed = completedReassignment(wanted)
  return completed === null ? wanted : { ...completed, addingReplicas: [], removingReplicas: [] }
}

/**
 * While the ISR is below min.insync.replicas nothing is committed, so replicas that leave it stay
 * eligible (KIP-966), unless they stopped uncleanly. After ELR is turned off, they stay eligible
 * only while the ISR is empty.
 */
function nextElr(
  before: PartitionImage,
  { isr, replicas }: Wanted,
  { uncleanShutdown }: PartitionTarget,
  { hasElr, assuredMinIsr }: PartitionRules,
): readonly number[] {
  // With ELR off, a non-empty ISR may have committed records that the eligible replicas lack.
  const areCurrent = hasElr || before.isr.length === 0
  if (!areCurrent || isr.length >= (hasElr ? assuredMinIsr : 1)) return []
  const candidates = new Set([...before.elr, ...(hasElr ? before.isr : [])])
  return [...candidates].filter(
    (id) => replicas.includes(id) && !isr.includes(id) && id !== uncleanShutdown,
  )
}

/** A leader from outside the ISR becomes its only member. An unclean election clears the ELR. */
function afterElection(
  { leader, unclean }: { readonly leader: number; readonly unclean: boolean },
  isr: readonly number[],
  elr: readonly number[],
  { hasElr, assuredMinIsr }: PartitionRules,
): { readonly isr: readonly number[]; readonly elr: readonly number[] } {
  if (unclean) return { isr: [leader], elr: [] }
  if (!elr.includes(leader)) return { isr, elr }
  // If the leader can commit alone, the other replicas fall behind and stop being eligible.
  const staysEligible = hasElr && assuredMinIsr > 1
  return { isr: [leader], elr: staysEligible ? elr.filter((id) => id !== leader) : [] }
}

/**
 * Records the last leader when the partition becomes leaderless, and clears it at the next
 * election. It is cleared even with ELR off: otherwise it could be elected with stale data once ELR
 * is on again.
 */
function lastLeaderChange(
  before: PartitionImage,
  namedLeader: number | null,
  { hasElr }: PartitionRules,
): Change {
  if (namedLeader === null) return {}
  const isKnown = before.lastKnownElr.length > 0
  if (namedLeader >= 0) return isKnown ? { lastKnownElr: [] } : {}
  return !hasElr || isKnown || before.leader < 0 ? {} : { lastKnownElr: [before.leader] }
}

function recoveryChange(
  before: PartitionImage,
  { leaderRecovering = before.leaderRecovering }: PartitionTarget,
  isUnclean: boolean,
): Change {
  const after = isUnclean || leaderRecovering
  return after === before.leaderRecovering ? {} : { leaderRecoveryState: after ? 1 : 0 }
}

function assignmentChanges(
  before: PartitionImage,
  wanted: Wanted,
  { directories }: PartitionTarget,
  { metadataVersion }: PartitionRules,
): Change {
  const { replicas, addingReplicas, removingReplicas } = wanted
  const recorded = new Map(before.replicas.map((id, i) => [id, before.directories[i]]))
  // An added replica has no directory until its broker reports one. By that the broker tells the
  // folder of an earlier assignment from the copy that it has begun for this one.
  const after = replicas.map(
    (id) => directories?.get(id) ?? recorded.get(id) ?? directoryIds.UNASSIGNED,
  )
  const areRecorded = metadataVersion >= LOG_DIRECTORIES_SINCE
  return {
    ...(areRecorded && !isSameList(after, before.directories) ? { directories: after } : {}),
    ...(isSameList(replicas, before.replicas) ? {} : { replicas }),
    ...(isSameList(removingReplicas, before.removingReplicas) ? {} : { removingReplicas }),
    ...(isSameList(addingReplicas, before.addingReplicas) ? {} : { addingReplicas }),
  }
}
