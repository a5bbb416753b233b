/**
 * Takes a replica out of its in-sync replica set (ISR) when its disk has no room for the next
 * record, so that commits do not wait until the leader removes it.
 *
 * Kafka's protocol has one way for a replica to leave by itself: it tells the controller that its
 * log dir is offline (KIP-858). So this works with any leader and any controller. Once the metadata
 * shows the change, `Partitions` reports the real log dir again, and the replica can rejoin by
 * catching up.
 *
 * A replica that gets no records stays in sync. It holds nobody up, and is still a complete copy.
 */
import { partitionKey, partitionName } from '../base/index.ts'
import type { Uuid } from '../base/index.ts'
import type { Clock, Telemetry, Timer } from '../io/index.ts'
import type { FailureDetector } from '../liveness/index.ts'
import type { MetadataImage, PartitionImage } from '../metadata/index.ts'
import type { Partition } from './partition.ts'
import type { TopicPolicy } from './policy.ts'

/**
 * The controller does not check `min.insync.replicas` for such a report. So the members of an ISR
 * leave this far apart, the leader first, and each sees whether an earlier one has left.
 */
const STAGGER_MS = 150

interface FullDiskEnv {
  readonly nodeId: number
  readonly clock: Clock
  readonly telemetry: Telemetry
  readonly detector: FailureDetector
  image(): MetadataImage
  policyOf(topic: string, partition: PartitionImage): TopicPolicy
}

interface PartitionOwner {
  /** Undefined unless the replica is open. */
  getIfOpen(topicId: Uuid, index: number): Partition | undefined
  hasControllerLease(): boolean
  reportDiskFull(topicId: Uuid, index: number): void
}

export class FullDiskHandler {
  readonly #env: FullDiskEnv
  readonly #owner: PartitionOwner
  /** The timers of the replicas that are about to leave, by `partitionKey`. */
  readonly #timers = new Map<string, Timer>()
  /**
   * The {@link #progressOf} at which each replica last left. If it is back in the ISR without
   * having stored more, the others could not commit without it either, and leaving again would only
   * fill the metadata log.
   */
  readonly #progressAtLastExit = new Map<string, string>()

  constructor(env: FullDiskEnv, owner: PartitionOwner) {
    this.#env = env
    this.#owner = owner
  }

  /** Call it whenever a full disk keeps the replica from storing records. */
  onDiskFull(topicId: Uuid, index: number): void {
    const { nodeId, clock } = this.#env
    const key = partitionKey(topicId, index)
    const image = this.#timers.has(key) ? null : this.#imageIfMayLeaveIsr(topicId, index)
    if (image === null) return
    const progress = this.#progressKeyOf(topicId, image)
    if (this.#progressAtLastExit.get(key) === progress) return
    const rank = [...new Set([image.leader, ...image.replicas])].indexOf(nodeId)
    const timer = clock.after(rank * STAGGER_MS, () => {
      this.#timers.delete(key)
      this.#leaveIsr(topicId, index, progress)
    })
    this.#timers.set(key, timer)
  }

  /** The replica is no longer on this node. */
  onReplicaRemoved(topicId: Uuid, index: number): void {
    if (this.#progressAtLastExit.size > 0)
      this.#progressAtLastExit.delete(partitionKey(topicId, index))
  }

  close(): void {
    for (const timer of this.#timers.values()) timer.cancel()
  }

  #leaveIsr(topicId: Uuid, index: number, progress: string): void {
    const image = this.#imageIfMayLeaveIsr(topicId, index)
    if (image === null || this.#progressKeyOf(topicId, image) !== progress) return
    this.#progressAtLastExit.set(partitionKey(topicId, index), progress)
    this.#owner.reportDiskFull(topicId, index)
    const partition = partitionName(this.#env.image().topics.byId(topicId)?.name ?? '', index)
    const message = `Leaves the in-sync replicas of ${partition}: the disk is full`
    this.#env.telemetry.log('info', 'replica.disk.full', message, { partition })
  }

  /** Null unless the replica is in an ISR that can commit without it. */
  #imageIfMayLeaveIsr(topicId: Uuid, index: number): PartitionImage | null {
    const env = this.#env
    // Without probation the leader goes on waiting for a replica that has left. Without the
    // controller, the report would take effect later, when the ISR may be another.
    if (!env.detector.timing.watchesFollowers || !this.#owner.hasControllerLease()) return null
    const topic = env.image().topics.byId(topicId)
    const image = topic?.partitions[index]
    if (topic === undefined || image === undefined) return null
    if (image.leader < 0 || !image.isr.includes(env.nodeId)) return null
    return image.isr.length > env.policyOf(topic.name, image).minInsyncReplicas ? image : null
  }

  /** Changes when the replica stores a record, or gets another leader. */
  #progressKeyOf(topicId: Uuid, { index, leaderEpoch }: PartitionImage): string {
    const partition = this.#owner.getIfOpen(topicId, index)
    return `${leaderEpoch}/${partition?.isUsable === true ? partition.log.logEnd : -1}`
  }
}
