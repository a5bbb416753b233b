/**
 * Passes the leadership from a replica that has not begun to lead to one with a better log. It
 * takes two steps that every controller knows: the successor joins the ISR, and this node leaves.
 */
import { AssertionError } from '../../base/index.ts'
import type { MetadataImage, PartitionImage } from '../../metadata/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { AlterPartitionEnv } from '../leader/isr-driver.ts'
import type { AlterPartitionRequestData } from '../messages.ts'
import type { Partition } from '../partition.ts'
import { activeBrokerEpoch } from './suspect.ts'

type IsrChange = AlterPartitionRequestData['topics'][number]['partitions'][number]

export interface HandoverEnv extends AlterPartitionEnv {
  image(): MetadataImage
}

export class Handovers {
  readonly #env: HandoverEnv
  readonly #withdrawFromElection: (partition: Partition) => void
  /** The changes that the controller has neither refused nor shown in the metadata. */
  readonly #pending = new Map<Partition, IsrChange>()

  /** @param withdrawFromElection takes the replica out of the ISR by declaring its log dir offline */
  constructor(env: HandoverEnv, withdrawFromElection: (partition: Partition) => void) {
    this.#env = env
    this.#withdrawFromElection = withdrawFromElection
  }

  /**
   * True while a change may still be made. This node must not lead then: it would commit records
   * without a replica that is about to join the ISR.
   */
  isPending(partition: Partition): boolean {
    const change = this.#pending.get(partition)
    if (change === undefined) return false
    const image = this.#env.image().topics.partition(partition.topicId, partition.index)
    if (image?.partitionEpoch === change.partitionEpoch) return true
    this.#pending.delete(partition)
    return false
  }

  /** Queues the next step: adds the successor to the ISR or, if it is in it, removes the others. */
  propose(partition: Partition, image: PartitionImage, successor: number): void {
    const { cluster } = this.#env.image()
    const isr = image.isr.includes(successor) ? [successor] : [...image.isr, successor]
    this.#pending.set(partition, {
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

  /** Sends the pending changes of these partitions, also those that it has sent before. */
  async send(partitions: readonly Partition[]): Promise<void> {
    for (const partition of this.#pending.keys()) this.isPending(partition)
    const toSend = partitions.filter((partition) => this.#pending.has(partition))
    if (toSend.length === 0) return
    const byTopic = Map.groupBy(toSend, ({ topicId }) => topicId)
    const topics = Array.from(byTopic, ([topicId, topicPartitions]) => ({
      topicId,
      partitions: topicPartitions.flatMap((partition) => this.#pending.get(partition) ?? []),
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
      // The next round sends them again.
      if (error instanceof AssertionError) throw error
    }
  }

  #handleResponse(partition: Partition, errorCode: number): void {
    if (errorCode === errorCodes.INELIGIBLE_REPLICA) this.#pending.delete(partition)
    const isLeaving = this.#pending.get(partition)?.newIsr.includes(this.#env.nodeId) === false
    if (errorCode !== errorCodes.INVALID_REQUEST || !isLeaving) return
    // Apache Kafka's controller refuses an ISR without the leader.
    this.#pending.delete(partition)
    this.#withdrawFromElection(partition)
  }
}
