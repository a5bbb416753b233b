/**
 * Invariants that hold between any two events for a replica with a usable log. The simulator checks
 * them after each step, and they assume a correct controller. The cheap assertions, which run in
 * production and assume nothing about other nodes, are in the code that changes the state.
 */
import { AssertionError } from '#foundation/base'
import type { TopicsImage } from '#kafka/metadata'
import type { Leader } from './leader/leader.ts'
import type { Partition } from './partition.ts'

/** All that {@link checkRole} reads and that can change. The image is immutable. */
interface Role {
  readonly topics: TopicsImage
  readonly leaderEpoch: number
  /** Undefined without a role. */
  readonly leaderId: number | undefined
  readonly partitionEpoch: number | undefined
}

const checkedRoles = new WeakMap<Partition, Role>()

export function checkPartition(partition: Partition): void {
  const { leader, follower, replica, leaderEpoch } = partition
  const { log, highWatermark } = replica
  check(partition, leader === null || follower === null, 'this node is both leader and follower')
  const roleEpoch = leader?.epoch ?? follower?.leaderEpoch ?? leaderEpoch
  check(partition, roleEpoch === leaderEpoch, 'the leader or follower state has another epoch')
  // Skipped during a truncation, which updates the log's offsets first, and the replica's high
  // watermark only when it has finished.
  if (leader !== null || follower?.isReady === true) {
    check(partition, highWatermark === log.highWatermark, "the log's high watermark differs")
    check(partition, highWatermark <= log.logEnd, 'the high watermark is beyond the log end')
  }
  if (leader !== null) return checkLeader(partition, leader)
  // Produce requests that wait for replication (acks=all), or for the local write (acks=1).
  const waitingCount = replica.commitWaiters.count + replica.localWriteWaiters.count
  check(partition, waitingCount === 0, 'a produce is pending on a non-leader')
}

function checkLeader(partition: Partition, { state, replica, initialHighWatermark }: Leader): void {
  const { logEnd } = replica.log
  const { isr } = state
  check(partition, state.epochStartOffset <= logEnd, 'the leader has lost records')
  const hasNoCommittedWaiter = replica.commitWaiters.lowestAwaitedOffset > replica.highWatermark
  check(partition, hasNoCommittedWaiter, 'a produce is still pending although it is committed')
  check(partition, isr.committed.includes(state.nodeId), 'the leader is not in the ISR')
  let memberCount = 1
  // `ackedEnd` is the follower's log end offset as of its last fetch, or -1 before its first fetch.
  for (const { nodeId, ackedEnd, sessionFetchTimes } of state.followersWithoutRefresh) {
    if (isr.isMaximalMember(nodeId)) memberCount += 1
    check(partition, ackedEnd <= logEnd, "a follower's log end is beyond the leader's")
    const isMemberWithoutFetch = ackedEnd < 0 && isr.committed.includes(nodeId)
    const hasAdvancedHighWatermark = replica.highWatermark > initialHighWatermark
    check(
      partition,
      !(isMemberWithoutFetch && hasAdvancedHighWatermark),
      'the high watermark advanced before an ISR member had fetched',
    )
    // If a follower's fetch session skips this partition, each fetch of the session counts as an
    // implicit, caught-up fetch of it. That is only correct if the follower is at the log end.
    check(
      partition,
      sessionFetchTimes === null || ackedEnd === logEnd,
      'a fetch session skips the partition although the follower is behind',
    )
  }
  check(partition, memberCount === isr.maximalIsrSize, 'an ISR member is not an assigned replica')
}

/**
 * Checks the role against the metadata. Call it only after the latest metadata was applied to the
 * partition. The new role need not have started yet. Skips a role that it has checked against this image.
 */
export function checkRole(partition: Partition, topics: TopicsImage, nodeId: number): void {
  const { leader, follower, leaderEpoch } = partition
  const leaderId = leader === null ? follower?.leaderId : nodeId
  const partitionEpoch = leader?.state.isr.partitionEpoch
  const last = checkedRoles.get(partition)
  const isChecked =
    last?.topics === topics &&
    last.leaderEpoch === leaderEpoch &&
    last.leaderId === leaderId &&
    last.partitionEpoch === partitionEpoch
  if (isChecked) return
  const image = topics.partition(partition.topicId, partition.index)
  check(
    partition,
    image?.replicas.includes(nodeId) === true,
    'this node is not an assigned replica',
  )
  check(partition, leaderEpoch === image.leaderEpoch, 'its leader epoch is stale')
  check(partition, (leaderId ?? image.leader) === image.leader, 'the metadata names another leader')
  const isCurrent = (partitionEpoch ?? Infinity) >= image.partitionEpoch
  check(partition, isCurrent, "the leader's partition epoch is stale")
  checkedRoles.set(partition, { topics, leaderEpoch, leaderId, partitionEpoch })
}

/**
 * Builds the message only on failure, because one simulation runs these checks millions of times.
 */
function check({ replica }: Partition, condition: boolean, problem: string): asserts condition {
  if (!condition) throw new AssertionError(`Partition ${replica.name} is broken: ${problem}`)
}
