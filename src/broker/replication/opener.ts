/**
 * Opens the logs of this node's replicas. A partition with several replicas is opened as soon as it
 * has a leader. A partition with a single replica is opened lazily, on first use, so that ten
 * thousand unused partitions cost almost nothing.
 */
import { partitionKey, partitionName } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Telemetry, TimeSliceScheduler } from '#foundation/io'
import type { MetadataImage, PartitionImage, TopicImage } from '#kafka/metadata'
import { ignoreLogError, isDiskFull, LogError } from '#storage/log'
import type { LogManager, PartitionLog } from '#storage/log'
import { isBeingAdded } from './added-replicas.ts'
import { LogOpenQueue } from './open-queue.ts'
import type { Partition } from './partition.ts'
import type { EffectiveTopicConfig } from './policy.ts'
import type { UnsupportedTopics } from './unsupported-topics.ts'

interface OpenerEnv {
  readonly nodeId: number
  readonly logs: LogManager
  readonly telemetry: Telemetry
  effectiveConfigOf(topic: string, partition: PartitionImage): EffectiveTopicConfig
  image(): MetadataImage
}

/** What the opener needs from `Partitions`, which holds the partitions once they are open. */
interface PartitionOwner {
  /** The topics whose configuration this broker does not support, such as tiered storage. */
  readonly unsupportedTopics: UnsupportedTopics
  /**
   * A FIFO task queue that is shared with log deletions, so that opens and deletions stay ordered.
   */
  readonly logTaskQueue: TimeSliceScheduler
  isOpen(topicId: Uuid, index: number): boolean
  addPartition(log: PartitionLog, topicId: Uuid, image: PartitionImage): Partition
  onDiskFull(topicId: Uuid, index: number): void
}

/** A replica that this node should have, but whose log it cannot create or open. */
export interface OpenFailure {
  readonly topic: string
  readonly partition: number
  readonly problem: string
}

export class ReplicaOpener {
  readonly #env: OpenerEnv
  readonly #owner: PartitionOwner
  readonly #queue = new LogOpenQueue((topicId, index) => this.#openQueued(topicId, index))
  /** Partitions whose log is being opened, by topic id and index. */
  readonly #opening = new Map<string, Promise<Partition>>()
  /** Partitions whose last open has failed, by topic id and index. */
  readonly #openFailures = new Map<string, OpenFailure>()
  #isClosed = false

  constructor(env: OpenerEnv, owner: PartitionOwner) {
    this.#env = env
    this.#owner = owner
  }

  openFailures(): OpenFailure[] {
    return [...this.#openFailures.values()]
  }

  hasFailed(topic: TopicImage, index: number): boolean {
    return this.#openFailures.size > 0 && this.#openFailures.has(partitionKey(topic.id, index))
  }

  isOpening(topic: TopicImage, index: number): boolean {
    return this.#opening.has(partitionKey(topic.id, index))
  }

  /** Queues the replica for opening, unless it may stay closed until its first use. */
  openIfNeeded(topic: TopicImage, image: PartitionImage): void {
    if (this.#needsOpening(topic, image)) this.#queue.add(topic.id, image.index)
  }

  /** Opens the replica now. Rejects with LogError (CLOSED if the open was cancelled meanwhile). */
  open(topic: TopicImage, image: PartitionImage): Promise<Partition> {
    const key = partitionKey(topic.id, image.index)
    const inFlight = this.#opening.get(key)
    if (inFlight !== undefined) return inFlight
    const { logs, nodeId } = this.#env
    const { unsupportedTopics, logTaskQueue } = this.#owner
    if (this.#isClosed || !image.replicas.includes(nodeId))
      return Promise.reject(replicaRemovedError(topic, image))
    const refusalReason = unsupportedTopics.unsupportedReason(topic.name)
    if (refusalReason !== null) return Promise.reject(new LogError('UNREADABLE', refusalReason))
    const config = this.#env.effectiveConfigOf(topic.name, image).log
    const options = { mayUseStray: !isBeingAdded(image, nodeId) }
    const removeIfCurrent = (): boolean =>
      this.#opening.get(key) === opening && this.#opening.delete(key)
    const opening: Promise<Partition> = new Promise<PartitionLog>((resolve) => {
      logTaskQueue.do(() =>
        resolve(logs.openOrCreate(topic.name, image.index, topic.id, config, options)),
      )
    }).then(
      (log) => {
        const latestImage = this.#env.image().topics.byId(topic.id)?.partitions[image.index]
        if (!removeIfCurrent() || latestImage === undefined) throw replicaRemovedError(topic, image)
        this.#openFailures.delete(key)
        return this.#owner.addPartition(log, topic.id, latestImage)
      },
      (error: unknown) => {
        if (removeIfCurrent() && error instanceof LogError)
          this.#recordOpenFailure(topic, image.index, error)
        throw error
      },
    )
    this.#opening.set(key, opening)
    return opening
  }

  /** Makes an open in flight reject, and clears the record of an earlier failure. */
  cancel(topic: TopicImage, index: number): void {
    this.#opening.delete(partitionKey(topic.id, index))
    this.#openFailures.delete(partitionKey(topic.id, index))
  }

  /** Call this periodically: see {@link LogOpenQueue.startAllIfStalled}. */
  startAllIfStalled(): void {
    this.#queue.startAllIfStalled()
  }

  /** Cancels all opens. */
  close(): void {
    this.#isClosed = true
    this.#opening.clear()
  }

  #openQueued(topicId: Uuid, index: number): Promise<unknown> | null {
    const topic = this.#env.image().topics.byId(topicId)
    const image = topic?.partitions[index]
    if (topic === undefined || image === undefined || !this.#needsOpening(topic, image)) return null
    // A periodic check retries an open that has failed.
    return this.open(topic, image).catch(ignoreLogError)
  }

  /**
   * A partition with a single replica is opened only on first use, unless its high watermark is
   * below its log end.
   */
  #needsOpening(topic: TopicImage, { index, leader, replicas }: PartitionImage): boolean {
    if (this.#isClosed || leader < 0 || !replicas.includes(this.#env.nodeId)) return false
    if (this.#owner.isOpen(topic.id, index) || this.isOpening(topic, index)) return false
    if (this.#owner.unsupportedTopics.has(topic.name)) return false
    return replicas.length > 1 || this.#hasRecordsAboveHighWatermark(topic.name, index)
  }

  /**
   * True if background log recovery has found records above the checkpointed high watermark.
   * Retention and compaction stop at the high watermark, and only a leader advances it, so such a
   * partition must be opened.
   */
  #hasRecordsAboveHighWatermark(topic: string, index: number): boolean {
    try {
      const log = this.#env.logs.get(topic, index)?.openedLog ?? null
      return log !== null && log.highWatermark < log.logEnd
    } catch (error) {
      ignoreLogError(error)
      return false
    }
  }

  /** Logs each distinct error once, because clients only see KAFKA_STORAGE_ERROR and retry. */
  #recordOpenFailure(topic: TopicImage, partition: number, error: LogError): void {
    const { code, message: problem } = error
    if (isDiskFull(error)) this.#owner.onDiskFull(topic.id, partition)
    const key = partitionKey(topic.id, partition)
    if (code === 'CLOSED' || this.#openFailures.get(key)?.problem === problem) return
    this.#openFailures.set(key, { topic: topic.name, partition, problem })
    const name = partitionName(topic.name, partition)
    const message = `Cannot open ${name}: ${problem}`
    this.#env.telemetry.log('error', 'replica.open.failed', message, { partition: name })
  }
}

function replicaRemovedError({ name }: TopicImage, { index }: PartitionImage): LogError {
  return new LogError(
    'CLOSED',
    `This node no longer serves a replica of ${partitionName(name, index)}`,
  )
}
