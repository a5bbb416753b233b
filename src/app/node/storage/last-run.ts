/**
 * Remembers which replicas a broker had when it last ran, and which topics the cluster has deleted
 * since. It learns of the deletions from the metadata log, while the starting broker catches up.
 * `reconcile.ts` uses both to decide which partition directories it may delete.
 *
 * Only a RemoveTopic record proves a deletion. A topic that is merely missing from the metadata or
 * from a snapshot may not have been deleted: the controllers may have lost their log or been restored
 * from a backup, and then this broker has the last copy of the records.
 */
import type { TopicPartition, Uuid } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { emptyImage, MetadataError } from '#kafka/metadata'
import type {
  CommittedBatch,
  MetadataImage,
  MetadataRecord,
  PartitionImage,
  Provenance,
} from '#kafka/metadata'
import type { LogManager, StoredLog } from '#storage/log'
import { QuorumError, readStoredImage } from '#broker/quorum'
import type { MetadataListener } from '#broker/quorum'
import type { NodeConfig } from '../config/node-config.ts'

export class LastRun implements MetadataListener {
  readonly #nodeId: number
  readonly #listener: MetadataListener
  /** The metadata that was on disk at the start. Empty if it is unknown or not needed. */
  #before: MetadataImage
  /** Null once nobody will ask any more. */
  #deleted: Set<Uuid> | null

  /** Call it before the quorum starts, which may replace the log by the leader's snapshot. */
  constructor(
    disk: Disk,
    node: { readonly nodeId: number; readonly config: NodeConfig; readonly logs: LogManager },
    listener: MetadataListener,
  ) {
    const { nodeId, config, logs } = node
    const [anyLog] = logs.list()
    const hasPast = anyLog !== undefined || logs.missing().length > 0
    // Nothing changes while the only controller is down.
    const isAlone = config.standsAlone || (config.isController && config.staticVoters.length === 1)
    const isNeeded = config.isBroker && hasPast
    this.#nodeId = nodeId
    this.#listener = listener
    this.#before = isNeeded && !isAlone ? imageOnDisk(disk, config.metadataLogDir) : emptyImage
    this.#deleted = isNeeded ? new Set() : null
  }

  get image(): MetadataImage {
    return this.#listener.image
  }

  load(batches: readonly CommittedBatch[]): void {
    for (const { records } of this.#deleted === null ? [] : batches) {
      for (const record of records) {
        if (record.type === 'removeTopic') this.#deleted?.add(record.value.topicId)
      }
    }
    this.#listener.load(batches)
  }

  loadSnapshot(records: Iterable<MetadataRecord>, provenance: Provenance): void {
    this.#listener.loadSnapshot(records, provenance)
  }

  /**
   * True if the log's topic was deleted, and the directory is the one that this node wrote. A backup
   * that an operator has put back after the deletion fails the second test: when a node deletes a
   * log, it has the record of the deletion on disk, and removes the log's checkpoint lines.
   *
   * @throws DiskError
   */
  isOfDeletedTopic(log: StoredLog): boolean {
    if (this.#deleted === null || this.#deleted.size === 0) return false
    const { topics } = this.image
    const { topicId } = log
    if (topicId === null || !this.#deleted.has(topicId)) return false
    if (topics.byId(topicId) !== undefined) return false
    if (this.#wasReplica(log, topicId)) return true
    // Checkpoint lines have no topic id, so they may belong to a later topic with this name.
    return log.hasCheckpointedRecords && topics.byName(log.topic) === undefined
  }

  /** False if this node is known to have got the replica only since its last run. */
  mayHaveHeld(which: TopicPartition, topicId: Uuid): boolean {
    return (
      this.#before.cluster.broker(this.#nodeId) === undefined || this.#wasReplica(which, topicId)
    )
  }

  /** The partition as this node last knew it, if it did. */
  partitionBefore(topicId: Uuid, index: number): PartitionImage | undefined {
    return this.#before.topics.partition(topicId, index)
  }

  /** Frees the memory. From now on the running broker sees each deletion itself. */
  forget(): void {
    this.#before = emptyImage
    this.#deleted = null
  }

  #wasReplica({ topic, partition }: TopicPartition, topicId: Uuid): boolean {
    const known = this.#before.topics.byName(topic)
    const replicas = known?.id === topicId ? known.partitions[partition]?.replicas : undefined
    return replicas?.includes(this.#nodeId) === true
  }
}

/** The quorum reports files that cannot be read, or replaces them. Here they only prove nothing. */
export function imageOnDisk(disk: Disk, metadataLogDir: string): MetadataImage {
  try {
    return readStoredImage(disk, metadataLogDir)
  } catch (error) {
    if ([DiskError, MetadataError, QuorumError].some((kind) => error instanceof kind)) {
      return emptyImage
    }
    throw error
  }
}
