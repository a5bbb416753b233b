/**
 * Completes the reassignments that only remove replicas. Apache Kafka completes them at once,
 * although the replicas that stay may have the records only in the page cache.
 *
 * Here such a reassignment waits until each broker that stays has reported, in a heartbeat, a
 * metadata offset that includes it. Our brokers flush the partition before they report that offset
 * (`app/node/cluster/removal-flushes.ts`). Other brokers report the offset without a flush, so they do
 * not delay the reassignment.
 */
import { partitionKey, present } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { onlyRemovesReplicas } from '#kafka/metadata'
import type {
  BrokerSettings,
  MetadataDelta,
  MetadataImage,
  MetadataRecord,
  PartitionImage,
} from '#kafka/metadata'
import { changePartition } from './partition-change.ts'
import { completedReassignment, targetReplicas } from './reassignment-progress.ts'
import { rulesByTopic } from './topic-rules.ts'

interface Removal {
  readonly topicId: Uuid
  readonly partition: PartitionImage
  /** The metadata up to this offset has the partition's last change. */
  readonly offset: number
}

export class ReplicaRemovals {
  /** Those that wait for nothing but the flushes. */
  readonly #waiting = new Map<string, Removal>()

  constructor({ topics, provenance }: MetadataImage) {
    for (const { id, partitions } of topics) {
      for (const partition of partitions) this.#track(id, partition, provenance.offsetLast)
    }
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  /** Call this for each batch that the controller appends. */
  apply({ topics }: MetadataDelta, offsetLast: number): void {
    for (const { id, partitions } of topics.removed) {
      for (const { index } of partitions) this.#waiting.delete(partitionKey(id, index))
    }
    for (const { topic, partition } of topics.partitions)
      this.#track(topic.id, partition, offsetLast)
  }

  /** @param offsetOf the metadata offset in a broker's last heartbeat */
  completions(
    image: MetadataImage,
    settings: BrokerSettings,
    offsetOf: (brokerId: number) => number,
  ): MetadataRecord[] {
    const rulesOf = rulesByTopic(image, settings, { election: 'online' })
    return [...this.#waiting.values()].flatMap(({ topicId, partition, offset }) => {
      if (targetReplicas(partition).some((id) => offsetOf(id) < offset)) return []
      const topic = present(image.topics.byId(topicId), 'A deleted topic has no reassignment')
      return changePartition(topicId, partition, { isFlushed: true }, rulesOf(topic)) ?? []
    })
  }

  #track(topicId: Uuid, partition: PartitionImage, offset: number): void {
    const { index, leader } = partition
    if (onlyRemovesReplicas(partition) && leader >= 0 && completedReassignment(partition) !== null)
      this.#waiting.set(partitionKey(topicId, index), { topicId, partition, offset })
    else if (!this.isEmpty) this.#waiting.delete(partitionKey(topicId, index))
  }
}
