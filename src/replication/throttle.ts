/**
 * Rate limits for out-of-sync replicas, so that a reassignment does not saturate the network
 * (KIP-73; `leader.replication.throttled.*` and `follower.replication.throttled.*`). Pure: the
 * caller supplies the time.
 */
import { TokenBucket } from '../base/index.ts'

const BURST_SECONDS = 1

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
