/**
 * Rate limits for out-of-sync replicas, so that a reassignment does not saturate the network
 * (KIP-73; `leader.replication.throttled.*` and `follower.replication.throttled.*`). Pure: the
 * caller supplies the time.
 */

/**
 * A token bucket for one second of traffic. A transfer may overdraw it; the next one then waits.
 */
export class ReplicationThrottle {
  readonly #rateOf: () => number
  #bytes = 0
  #atMs = -Infinity

  /** @param rateOf returns the current limit in bytes per second */
  constructor(rateOf: () => number) {
    this.#rateOf = rateOf
  }

  record(bytes: number, nowMs: number): void {
    this.#fill(nowMs)
    this.#bytes -= bytes
  }

  isExceeded(nowMs: number): boolean {
    this.#fill(nowMs)
    return this.#bytes <= 0
  }

  #fill(nowMs: number): void {
    const rate = this.#rateOf()
    // The first call fills the bucket, because `#atMs` starts at -Infinity.
    const elapsedMs = Math.min(nowMs - this.#atMs, 1e12)
    this.#bytes = Math.min(rate, this.#bytes + (rate * elapsedMs) / 1000)
    this.#atMs = nowMs
  }
}

/**
 * Whether a topic's `*.replication.throttled.replicas` names the replica: `*`, or
 * `partition:broker` among others.
 */
export function isThrottledReplica(
  list: string | undefined,
  partition: number,
  nodeId: number,
): boolean {
  if (list === undefined || list === '') return false
  return (
    list.trim() === '*' || list.split(',').some((one) => one.trim() === `${partition}:${nodeId}`)
  )
}
