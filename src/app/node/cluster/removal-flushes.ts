/**
 * Flushes this broker's replicas of the partitions that are about to lose their other replicas.
 * Until the flushes are done, the broker's heartbeats report the metadata offset from before the
 * reassignment, so the controller does not complete the reassignment
 * (`broker/controller/partitions/replica-removals.ts`). Later records need no such care: a partition
 * flushes before it acknowledges while it is being reassigned.
 */
import type { Uuid } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { onlyRemovesReplicas } from '#kafka/metadata'
import type { MetadataDelta, PartitionImage } from '#kafka/metadata'
import { LogError } from '#storage/log'
import type { Partitions } from '#broker/replication'
import type { MetadataFollower } from './metadata-follower.ts'

const RETRY_MS = 100

interface RemovalFlushesOptions {
  readonly clock: Clock
  readonly nodeId: number
  readonly metadata: Pick<MetadataFollower, 'image' | 'offsetLast'>
  readonly partitions: Pick<Partitions, 'get'>
  readonly onFlushed: () => void
}

export class RemovalFlushes {
  readonly #options: RemovalFlushesOptions
  /** The offset before each change of the metadata whose flushes still run, oldest first. */
  readonly #heldOffsets = new Set<{ readonly offsetLast: number }>()
  #isClosed = false

  constructor(options: RemovalFlushesOptions) {
    this.#options = options
  }

  /** The metadata offset that a heartbeat may report. */
  get metadataOffset(): number {
    const [oldest = this.#options.metadata] = this.#heldOffsets
    return oldest.offsetLast
  }

  /** Call this after the partitions have got the change. */
  async apply({ before, topics }: MetadataDelta): Promise<void> {
    const staying = topics.partitions.filter(({ partition }) => this.#mustFlush(partition))
    if (staying.length === 0) return
    const held = { offsetLast: before.provenance.offsetLast }
    this.#heldOffsets.add(held)
    await Promise.all(staying.map(({ topic, partition }) => this.#flush(topic.id, partition.index)))
    if (this.#isClosed) return
    this.#heldOffsets.delete(held)
    this.#options.onFlushed()
  }

  close(): void {
    this.#isClosed = true
  }

  /** A replica whose disk has failed leaves the ISR or the leadership, which ends the attempts. */
  async #flush(topicId: Uuid, index: number): Promise<void> {
    const { clock, metadata, partitions } = this.#options
    while (!this.#isClosed) {
      const topic = metadata.image.topics.byId(topicId)
      const image = topic?.partitions[index]
      if (topic === undefined || image === undefined || !this.#mustFlush(image)) return
      try {
        return await (await partitions.get(topic, image)).log.flush()
      } catch (error) {
        if (!(error instanceof LogError)) throw error
        await sleep(clock, RETRY_MS)
      }
    }
  }

  #mustFlush(partition: PartitionImage): boolean {
    const { nodeId } = this.#options
    const { leader, isr, removingReplicas } = partition
    if (!onlyRemovesReplicas(partition) || leader < 0) return false
    return isr.includes(nodeId) && !removingReplicas.includes(nodeId)
  }
}
