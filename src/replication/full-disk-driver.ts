/**
 * Removes a replica from its in-sync replica set (ISR) when its disk is too full for the next
 * record (ENOSPC), so that commits do not stall until the leader shrinks the ISR.
 *
 * Kafka's protocol has one way for a replica to remove itself: it tells the controller that its log
 * dir is offline (KIP-858). So this works with any leader and any controller. Once the metadata
 * shows the change, `Partitions` reports the real log dir again, and the replica can rejoin the ISR
 * by catching up.
 *
 * A replica that receives no new records stays in the ISR: it delays no commit, and its log is
 * still complete.
 */
import { partitionKey, partitionName } from '../base/index.ts'
import type { Uuid } from '../base/index.ts'
import type { Clock, Telemetry, Timer } from '../io/index.ts'
import type { FailureDetector } from '../liveness/index.ts'
import type { MetadataImage, PartitionImage } from '../metadata/index.ts'
import type { Partition } from './partition.ts'
import type { EffectiveTopicConfig } from './policy.ts'

/**
 * The controller does not check `min.insync.replicas` when a log dir is reported offline. So the
 * members of an ISR leave one after another, this far apart and the leader first, and each sees in
 * the metadata whether an earlier member has already left.
 */
const STAGGER_MS = 150

interface FullDiskEnv {
  readonly nodeId: number
  readonly clock: Clock
  readonly telemetry: Telemetry
  readonly detector: FailureDetector
  image(): MetadataImage
  effectiveConfigOf(topic: string, partition: PartitionImage): EffectiveTopicConfig
}

/** What this handler needs from `Partitions`. */
interface PartitionOwner {
  /** Undefined unless the replica is open. */
  getIfOpen(topicId: Uuid, index: number): Partition | undefined
  /** True if the controller has recently acknowledged a heartbeat of this broker as unfenced. */
  hasControllerLease(): boolean
  /** Reports the replica's log dir as offline, which removes the replica from the ISR. */
  reportDiskFull(topicId: Uuid, index: number): void
}

export class FullDiskHandler {
  readonly #env: FullDiskEnv
  readonly #owner: PartitionOwner
  /** The timers of the replicas that are about to leave, by `partitionKey`. */
  readonly #timers = new Map<string, Timer>()
  /**
   * The {@link #progressKeyOf} of each replica when it last left the ISR. If the replica has
   * rejoined without appending anything, the other replicas could not commit without it either, and
   * leaving again would only fill the metadata log.
   */
  readonly #progressAtLastExit = new Map<string, string>()

  constructor(env: FullDiskEnv, owner: PartitionOwner) {
    this.#env = env
    this.#owner = owner
  }

  /**
   * Call this whenever an append to the replica, or the creation of its log, fails on a full disk.
   */
  onDiskFull(topicId: Uuid, index: number): void {
    const { nodeId, clock } = this.#env
    const key = partitionKey(topicId, index)
    const image = this.#timers.has(key) ? null : this.#partitionImageIfMayLeaveIsr(topicId, index)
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

  /** Drops the state of a replica that is no longer on this node. */
  onReplicaRemoved(topicId: Uuid, index: number): void {
    if (this.#progressAtLastExit.size > 0)
      this.#progressAtLastExit.delete(partitionKey(topicId, index))
  }

  close(): void {
    for (const timer of this.#timers.values()) timer.cancel()
  }

  #leaveIsr(topicId: Uuid, index: number, progress: string): void {
    const image = this.#partitionImageIfMayLeaveIsr(topicId, index)
    if (image === null || this.#progressKeyOf(topicId, image) !== progress) return
    this.#progressAtLastExit.set(partitionKey(topicId, index), progress)
    this.#owner.reportDiskFull(topicId, index)
    const partition = partitionName(this.#env.image().topics.byId(topicId)?.name ?? '', index)
    const message = `This broker is leaving the ISR of ${partition}: the disk is full`
    this.#env.telemetry.log('info', 'replica.disk.full', message, { partition })
  }

  /**
   * Returns the partition's metadata if this replica is in the ISR, and the ISR would still meet
   * `min.insync.replicas` without it. Otherwise returns null.
   */
  #partitionImageIfMayLeaveIsr(topicId: Uuid, index: number): PartitionImage | null {
    const env = this.#env
    // Without `detectsFollowerFailures` (fast failure detection of followers), a leader lets a
    // removed follower rejoin the ISR without any delay, so its high watermark would keep waiting
    // for the replica that has left. Without a reachable controller, the report would take effect
    // later, when the ISR may have changed.
    if (!env.detector.timing.detectsFollowerFailures || !this.#owner.hasControllerLease())
      return null
    const topic = env.image().topics.byId(topicId)
    const image = topic?.partitions[index]
    if (topic === undefined || image === undefined) return null
    if (image.leader < 0 || !image.isr.includes(env.nodeId)) return null
    return image.isr.length > env.effectiveConfigOf(topic.name, image).minInsyncReplicas
      ? image
      : null
  }

  /** Returns a key that changes when the replica's log end or leader epoch changes. */
  #progressKeyOf(topicId: Uuid, { index, leaderEpoch }: PartitionImage): string {
    const partition = this.#owner.getIfOpen(topicId, index)
    return `${leaderEpoch}/${partition?.isUsable === true ? partition.log.logEnd : -1}`
  }
}
