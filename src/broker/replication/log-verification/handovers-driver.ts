/**
 * Hands the leadership over from an elected replica that has lost records, and has not started to
 * lead, to a successor with a more complete log. A handover consists of two ordinary AlterPartition
 * requests: the first adds the successor to the ISR, and the second removes this node.
 *
 * A handover is one outcome of log verification, in which a newly elected replica that may have
 * lost records compares its log with those of the other replicas before it leads.
 */
import { AssertionError } from '#foundation/base'
import type { MetadataImage, PartitionImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { AlterPartitionEnv } from '../leader/isr-driver.ts'
import type { AlterPartitionRequestData } from '../messages.ts'
import type { Partition } from '../partition.ts'
import { activeBrokerEpoch } from './unverified-replica.ts'

type IsrChange = AlterPartitionRequestData['topics'][number]['partitions'][number]

export interface HandoverEnv extends AlterPartitionEnv {
  image(): MetadataImage
}

export class LeadershipTransfers {
  readonly #env: HandoverEnv
  readonly #withdrawFromElection: (partition: Partition) => void
  /** The ISR changes that were neither rejected by the controller nor seen in the metadata yet. */
  readonly #pendingChanges = new Map<Partition, IsrChange>()

  /**
   * @param withdrawFromElection the fallback for a controller that refuses the second request:
   *   removes the replica from the ISR by reporting its log dir as offline
   */
  constructor(env: HandoverEnv, withdrawFromElection: (partition: Partition) => void) {
    this.#env = env
    this.#withdrawFromElection = withdrawFromElection
  }

  /**
   * True while the controller may still apply an ISR change. This node must not lead during that
   * time: it would commit records without a replica that is about to join the ISR.
   */
  isPending(partition: Partition): boolean {
    const change = this.#pendingChanges.get(partition)
    if (change === undefined) return false
    const image = this.#env.image().topics.partition(partition.topicId, partition.index)
    if (image?.partitionEpoch === change.partitionEpoch) return true
    this.#pendingChanges.delete(partition)
    return false
  }

  /**
   * Queues the next step: adds the successor to the ISR or, if it is already a member, removes all
   * other members.
   */
  propose(partition: Partition, image: PartitionImage, successor: number): void {
    const { cluster } = this.#env.image()
    const isr = image.isr.includes(successor) ? [successor] : [...image.isr, successor]
    this.#pendingChanges.set(partition, {
      partitionIndex: partition.index,
      leaderEpoch: image.leaderEpoch,
      partitionEpoch: image.partitionEpoch,
      newIsr: isr,
      newIsrWithEpochs: isr.map((id) => ({
        brokerId: id,
        brokerEpoch: activeBrokerEpoch(cluster, id),
      })),
      leaderRecoveryState: 0,
    })
  }

  /** Sends the pending ISR changes of these partitions, including those that were sent before. */
  async send(partitions: readonly Partition[]): Promise<void> {
    // `isPending` drops the changes that the metadata has made obsolete.
    for (const partition of this.#pendingChanges.keys()) this.isPending(partition)
    const toSend = partitions.filter((partition) => this.#pendingChanges.has(partition))
    if (toSend.length === 0) return
    const byTopic = Map.groupBy(toSend, ({ topicId }) => topicId)
    const topics = Array.from(byTopic, ([topicId, topicPartitions]) => ({
      topicId,
      partitions: topicPartitions.flatMap((partition) => this.#pendingChanges.get(partition) ?? []),
    }))
    const { nodeId: brokerId } = this.#env
    try {
      const request = { brokerId, brokerEpoch: this.#env.brokerEpoch(), topics }
      for (const { topicId, partitions: results } of (await this.#env.alterPartition(request))
        .topics) {
        const byIndex = new Map(
          byTopic.get(topicId)?.map((partition) => [partition.index, partition]),
        )
        for (const { partitionIndex, errorCode } of results) {
          const partition = byIndex.get(partitionIndex)
          if (partition !== undefined) this.#handleResponse(partition, errorCode)
        }
      }
    } catch (error) {
      // The changes stay pending, so the next call retries them.
      if (error instanceof AssertionError) throw error
    }
  }

  #handleResponse(partition: Partition, errorCode: number): void {
    if (errorCode === errorCodes.INELIGIBLE_REPLICA) this.#pendingChanges.delete(partition)
    const removesThisNode =
      this.#pendingChanges.get(partition)?.newIsr.includes(this.#env.nodeId) === false
    if (errorCode !== errorCodes.INVALID_REQUEST || !removesThisNode) return
    // Apache Kafka's controller refuses an ISR without the leader.
    this.#pendingChanges.delete(partition)
    this.#withdrawFromElection(partition)
  }
}
