/**
 * Rate limits for out-of-sync replicas, so that a reassignment does not saturate the network
 * (KIP-73; `leader.replication.throttled.*` and `follower.replication.throttled.*`). Does no I/O:
 * the caller supplies the time.
 */
import { TokenBucket } from '#foundation/base'
import { ADDING_REPLICAS_KEY, topicsListedIn } from '#kafka/metadata'
import type { MetadataImage, PartitionImage } from '#kafka/metadata'
import { UNTHROTTLED } from './local-replica.ts'
import type { ThrottledRoles } from './local-replica.ts'

const BURST_SECONDS = 1

/** What a broker sends to the replicas that the controller adds to internal topics, all together. */
export const AUTOMATIC_BYTES_PER_SECOND = 10 * 1024 * 1024

/** A token bucket of bytes. A transfer may take it below zero, which delays the next transfer. */
export class ReplicationThrottle {
  readonly #bytesPerSecond: () => number
  #bucket: TokenBucket | null = null

  /** @param bytesPerSecond returns the current limit in bytes per second */
  constructor(bytesPerSecond: () => number) {
    this.#bytesPerSecond = bytesPerSecond
  }

  record(bytes: number, nowMs: number): void {
    this.#refillBucket(nowMs).tokens -= bytes
  }

  isExceeded(nowMs: number): boolean {
    return this.#refillBucket(nowMs).tokens <= 0
  }

  #refillBucket(nowMs: number): TokenBucket {
    this.#bucket ??= new TokenBucket(Infinity, nowMs)
    this.#bucket.refill(this.#bytesPerSecond(), BURST_SECONDS, nowMs)
    return this.#bucket
  }
}

/** A throttle that the operator has set on a leader replaces the automatic one. */
export function throttledRoles(
  configs: MetadataImage['configs'],
  topic: string,
  { index, isr, addingReplicas }: PartitionImage,
  nodeId: number,
): ThrottledRoles {
  const topicConfigs = configs.ofTopic(topic)
  const isListed = (key: string): boolean =>
    isThrottledReplica(topicConfigs.get(key), index, nodeId)
  const asLeader = isListed('leader.replication.throttled.replicas')
  // Never throttle an in-sync follower: commits wait for it, and the leader's failure detector
  // would consider it dead.
  const asFollower = !isr.includes(nodeId) && isListed('follower.replication.throttled.replicas')
  const isAutomatic =
    !asLeader &&
    addingReplicas.length > 0 &&
    topicsListedIn(configs, ADDING_REPLICAS_KEY).includes(topic)
  if (isAutomatic) return { asLeader: true, asFollower, isAutomatic }
  return asLeader || asFollower ? { asLeader, asFollower } : UNTHROTTLED
}

/**
 * True if `list`, the value of a topic's `*.replication.throttled.replicas`, is `*` or contains
 * this replica as `partition:broker`.
 */
export function isThrottledReplica(
  list: string | undefined,
  partition: number,
  nodeId: number,
): boolean {
  if (list === undefined || list === '') return false
  return (
    list.trim() === '*' ||
    list.split(',').some((entry) => entry.trim() === `${partition}:${nodeId}`)
  )
}
