/**
 * Takes a replica out of its in-sync replica set (ISR) when its disk delays the other replicas: the
 * disk is full, hangs, or is much slower than their disks. If the replica is the leader, the
 * controller elects another leader.
 *
 * Kafka's protocol has one way for a replica to remove itself: it tells the controller that its log
 * dir is offline (KIP-858). The report names a reserved directory id, which shows the cause. The
 * replica keeps fetching, and no leader lets it rejoin until it has reported its real log dir again.
 *
 * - A full disk is noticed when an append fails, so a replica without new records stays in the ISR.
 *   A replica that leaves reports its real log dir again at once, because it cannot catch up
 *   without free space anyway.
 * - A replica on a hanging or slow disk may well catch up. So it withholds its real log dir until
 *   the disk is healthy, or until the ISR has too few healthy replicas without it. While the disk
 *   hangs, the replica stays out as long as the partition has a leader.
 */
import { partitionKey, partitionName } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import { diskFaultOf, blocksCatchingUp, replicasAwaitedBy, replicasToRemain } from '#kafka/metadata'
import type {
  ReplicaDiskFault,
  BrokerSettings,
  MetadataImage,
  PartitionImage,
  TopicImage,
} from '#kafka/metadata'
import type { LogManager } from '#storage/log'
import type { DiskVerdict, FailureDetector } from '#broker/liveness'
import type { Partition } from './partition.ts'
import type { EffectiveTopicConfig } from './policy.ts'

/**
 * Apache Kafka's controller does not check `min.insync.replicas` when a log dir is reported offline.
 * So full replicas leave one after another, this far apart and the leader first, and each sees in
 * the metadata whether an earlier one has already left.
 */
const STAGGER_MS = 150

/** A disk of this node that hangs or is slow, or has only recently become healthy again. */
export interface DegradedDisk {
  readonly cause: DiskVerdict['cause']
  readonly hangsNow: boolean
  /** How the disk of another replica compares with it. `unknown` if that broker does not answer. */
  compare(
    brokerId: number,
    directoryId: Uuid | undefined,
  ): 'better' | 'degraded' | 'alike' | 'unknown'
}

export interface DiskHandoverEnv {
  readonly logs: LogManager
  settings(): BrokerSettings
  /**
   * Null if the log dir is healthy. A log that has no log dir yet is degraded if all log dirs are.
   */
  degradedDiskOf?(logDir: string | null): DegradedDisk | null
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
  reportDiskFault(topicId: Uuid, index: number, cause: ReplicaDiskFault): void
  /** Applies the metadata again, which reports the real log dir unless {@link DiskHandover.staysOutOfIsr}. */
  refresh(topicId: Uuid, index: number): void
}

export class DiskHandover {
  readonly #env: DiskHandoverEnv
  readonly #owner: PartitionOwner
  /** The timers of the replicas that are about to leave, by `partitionKey`. */
  readonly #timers = new Map<string, Timer>()
  /**
   * The {@link #progressKeyOf} of each replica when it last left the ISR. If the replica has
   * rejoined without appending anything, the other replicas could not commit without it either, and
   * leaving again would only fill the metadata log.
   */
  readonly #progressAtLastExit = new Map<string, string>()

  constructor(env: DiskHandoverEnv, owner: PartitionOwner) {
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

  /**
   * Call this regularly while a disk is degraded, and once more when it is healthy.
   *
   * @param mayLeave false unless the active controller is known to check the limits again
   */
  review(mayLeave: boolean): void {
    const { nodeId } = this.#env
    if (!this.#owner.hasControllerLease()) mayLeave = false
    for (const topic of this.#env.image().topics) {
      for (const image of topic.partitions) {
        if (!image.replicas.includes(nodeId)) continue
        const current = diskFaultOf(image, nodeId)
        if (current !== null && !this.staysOutOfIsr(topic.name, image)) {
          this.#owner.refresh(topic.id, image.index)
          continue
        }
        const cause = mayLeave ? this.#causeToLeave(topic, image) : null
        if (cause !== null && cause !== current)
          this.#owner.reportDiskFault(topic.id, image.index, cause)
      }
    }
  }

  /**
   * True if the replica has taken itself out of the ISR, and must not report its real log dir yet.
   */
  staysOutOfIsr(topic: string, image: PartitionImage): boolean {
    const { nodeId } = this.#env
    if (diskFaultOf(image, nodeId) === null || image.isr.includes(nodeId)) return false
    const disk = this.#degradedDiskOf(topic, image)
    if (disk === null || image.leader < 0) return false
    const sound = this.#compareWithIsr(disk, image).filter((other) => other !== 'degraded')
    return disk.hangsNow || sound.length >= this.#replicasToRemain(disk, topic, image)
  }

  /** Drops the state of a replica that is no longer on this node. */
  onReplicaRemoved(topicId: Uuid, index: number): void {
    if (this.#progressAtLastExit.size > 0)
      this.#progressAtLastExit.delete(partitionKey(topicId, index))
  }

  close(): void {
    for (const timer of this.#timers.values()) timer.cancel()
  }

  #causeToLeave({ name }: TopicImage, image: PartitionImage): ReplicaDiskFault | null {
    const disk = this.#degradedDiskOf(name, image)
    if (disk === null || image.leader < 0) return null
    const others = this.#compareWithIsr(disk, image)
    // That broker is dead, or runs software which would let this replica rejoin at once.
    if (others.includes('unknown')) return null
    const better = others.filter((other) => other === 'better')
    if (better.length >= this.#replicasToRemain(disk, name, image)) return disk.cause
    // The controller answers this report with another leader, and keeps the replica in the ISR.
    const { minInsyncReplicas } = this.#env.effectiveConfigOf(name, image)
    const handsOver =
      disk.hangsNow &&
      better.length === others.length &&
      blocksCatchingUp(image, this.#env.nodeId, minInsyncReplicas)
    return handsOver ? 'hanging' : null
  }

  #degradedDiskOf(topic: string, { index }: PartitionImage): DegradedDisk | null {
    return this.#env.degradedDiskOf?.(this.#env.logs.get(topic, index)?.logDir ?? null) ?? null
  }

  #compareWithIsr(disk: DegradedDisk, { isr, replicas, directories }: PartitionImage) {
    const others = isr.filter((id) => id !== this.#env.nodeId)
    return others.map((id) => disk.compare(id, directories[replicas.indexOf(id)]))
  }

  #replicasToRemain(
    { cause, hangsNow }: DegradedDisk,
    topic: string,
    image: PartitionImage,
  ): number {
    // A slow disk may stay slow for ever, and a move to it must end.
    if (cause === 'slow' && replicasAwaitedBy(image).includes(this.#env.nodeId)) return Infinity
    const { minInsyncReplicas } = this.#env.effectiveConfigOf(topic, image)
    // A disk that has hung and answers again is at worst slow.
    return replicasToRemain(hangsNow ? 'hanging' : 'slow', minInsyncReplicas)
  }

  #leaveIsr(topicId: Uuid, index: number, progress: string): void {
    const image = this.#partitionImageIfMayLeaveIsr(topicId, index)
    if (image === null || this.#progressKeyOf(topicId, image) !== progress) return
    this.#progressAtLastExit.set(partitionKey(topicId, index), progress)
    this.#owner.reportDiskFault(topicId, index, 'full')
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
    if (!env.settings().get('disk.step.aside.enable')) return null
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
    const { minInsyncReplicas } = env.effectiveConfigOf(topic.name, image)
    return image.isr.length > replicasToRemain('full', minInsyncReplicas) ? image : null
  }

  /** Returns a key that changes when the replica's log end or leader epoch changes. */
  #progressKeyOf(topicId: Uuid, { index, leaderEpoch }: PartitionImage): string {
    const partition = this.#owner.getIfOpen(topicId, index)
    return `${leaderEpoch}/${partition?.isUsable === true ? partition.log.logEnd : -1}`
  }
}
