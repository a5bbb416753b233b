/**
 * Assertions on the controller's metadata, such as the consistency of each partition's broker
 * lists.
 *
 * {@link checkBatch} runs in production, before every append. Another controller, such as Apache
 * Kafka's, may have left anything in the log, and a check that failed on such state would stop each
 * controller in turn. So `checkBatch` checks only what a batch changes, in partitions that were
 * valid before.
 *
 * {@link checkImage} checks the whole image, and runs only in the simulator.
 */
import { assert, AssertionError, partitionName } from '#foundation/base'
import { isDirectoryOnline } from '#kafka/metadata'
import type {
  ClusterImage,
  MetadataDelta,
  MetadataImage,
  MetadataRecord,
  PartitionImage,
  TopicImage,
} from '#kafka/metadata'
import { isAlone } from './brokers/leaderships.ts'
import { PRODUCER_ID_BLOCK_SIZE } from './cluster/producer-ids.ts'
import { isReassigning } from './partitions/reassignment-progress.ts'

/** Asserts that a decision's `records`, which cause `delta`, may be appended. */
export function checkBatch(records: readonly MetadataRecord[], delta: MetadataDelta): void {
  for (const { topic, partition, before } of delta.topics.partitions) {
    if (before !== undefined && membershipProblem(before) !== null) continue
    const problem = membershipProblem(partition) ?? changeProblem(delta, before, partition)
    if (problem !== null) throw broken(topic, partition, problem)
  }
  let { next } = delta.before.producerIds
  for (const { type, value } of records) {
    if (type !== 'producerIds') continue
    const isFree = value.nextProducerId >= next + PRODUCER_ID_BLOCK_SIZE
    assert(isFree, `Cannot end a block of producer ids at ${value.nextProducerId}: ${next} is next`)
    next = value.nextProducerId
  }
}

function membershipProblem({ leader, replicas, isr, elr }: PartitionImage): string | null {
  if (leader >= 0 && !isr.includes(leader)) return 'the leader is not in the ISR'
  if (!isr.every((id) => replicas.includes(id))) return 'a member of the ISR is no replica'
  if (!elr.every((id) => replicas.includes(id))) return 'an eligible leader is no replica'
  if (elr.some((id) => isr.includes(id))) return 'a replica is both in sync and eligible'
  return null
}

/** @param before undefined for a new partition */
function changeProblem(
  delta: MetadataDelta,
  before: PartitionImage | undefined,
  after: PartitionImage,
): string | null {
  const { cluster } = delta.image
  const { leader } = after
  const hasNewLeader = leader !== before?.leader
  const isElected = hasNewLeader && leader >= 0
  if (isElected && !cluster.isActive(leader)) return 'the new leader is fenced or shutting down'
  if (before === undefined) return null
  if (after.partitionEpoch <= before.partitionEpoch) return 'the partition epoch does not rise'
  if (after.leaderEpoch < before.leaderEpoch + (hasNewLeader ? 1 : 0)) {
    return 'the leader epoch does not rise'
  }
  if (!isElected || before.isr.includes(leader) || before.elr.includes(leader)) return null
  if (after.leaderRecovering && after.isr.length === 1) return null
  // One record can add a replica to the ISR and elect it. A leader's proposal does that if it
  // completes a reassignment, or if that leader may not go on. So does an unclean cancellation.
  if (isReassigning(before) && !isReassigning(after)) return null
  if (before.leader >= 0 && !isDirectoryOnline(delta.before.cluster, before, before.leader))
    return null
  return 'an unclean election passes for clean'
}

/** Asserts that all partitions are sound. It holds if only this code has written the metadata. */
export function checkImage(image: MetadataImage): void {
  const { topics, cluster } = image
  for (const topic of topics) {
    for (const partition of topic.partitions) {
      // The only broker of a cluster keeps its leaderships while it is down.
      const mayBeDown = partition.replicas.length === 1 || isAlone(image, partition.leader)
      const problem =
        assignmentProblem(partition) ?? (mayBeDown ? null : presenceProblem(cluster, partition))
      if (problem !== null) throw broken(topic, partition, problem)
    }
  }
}

/** What is wrong with a partition's lists of brokers, or null. */
export function assignmentProblem(partition: PartitionImage): string | null {
  const { replicas, isr, elr, directories, addingReplicas, removingReplicas } = partition
  if (replicas.length === 0) return 'it has no replicas'
  if (directories.length !== replicas.length) return 'the directories do not fit the replicas'
  if ([replicas, isr, elr].some((ids) => new Set(ids).size !== ids.length)) {
    return 'a list names a broker twice'
  }
  if ([...addingReplicas, ...removingReplicas].some((id) => !replicas.includes(id))) {
    return 'a broker that is being added or removed is no replica'
  }
  return membershipProblem(partition)
}

/** What is wrong with the brokers that serve a partition, or null. */
export function presenceProblem(cluster: ClusterImage, partition: PartitionImage): string | null {
  const { leader, isr } = partition
  if (leader < 0) return null
  if (!isDirectoryOnline(cluster, partition, leader)) return "the leader's directory is offline"
  return isr.every((id) => cluster.isActive(id)) ? null : 'a member of the ISR is not active'
}

function broken({ name }: TopicImage, partition: PartitionImage, problem: string): AssertionError {
  const { index, leader, replicas, isr, elr } = partition
  const found = JSON.stringify({ leader, replicas, isr, elr })
  return new AssertionError(`Cannot have ${partitionName(name, index)} as ${found}: ${problem}`)
}
