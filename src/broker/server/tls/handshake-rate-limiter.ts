/**
 * Rate-limits TLS handshakes. Each blocks the event loop for about a millisecond, and needs no
 * authentication. So at most one starts per event loop iteration, addresses are served round-robin,
 * and an address whose handshakes keep failing is throttled.
 */
import type { Clock, Timer } from '#foundation/io'

/** An address may have this many failed or unfinished handshakes before it is slowed down. */
const BURST = 100
/** Beyond the burst, an address is allowed one handshake per this interval. */
const HANDSHAKE_COST_MS = 50

export class HandshakeRateLimiter {
  readonly #clock: Clock
  /** The queued handshakes of each address. The most recently served address is last. */
  readonly #queuesByHost = new Map<string, Set<() => void>>()
  /**
   * A leaky bucket per address, stored as the time at which it will be empty. Each handshake adds
   * {@link HANDSHAKE_COST_MS}.
   */
  readonly #bucketEmptyAtMs = new Map<string, number>()
  #isScheduled = false
  #timer: Timer | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Calls `start` in a later event loop iteration, and charges the address for one handshake. */
  enqueue(host: string, start: () => void): void {
    this.#queuesByHost.set(host, (this.#queuesByHost.get(host) ?? new Set()).add(start))
    this.#schedule()
  }

  cancel(host: string, start: () => void): void {
    const queue = this.#queuesByHost.get(host)
    queue?.delete(start)
    if (queue?.size === 0) this.#queuesByHost.delete(host)
  }

  charge(host: string, handshakes = 1): void {
    // The cap lets an address recover within seconds after it has stopped failing.
    this.#setBucketLevel(
      host,
      Math.min(
        this.#bucketLevelMs(host) + handshakes * HANDSHAKE_COST_MS,
        2 * BURST * HANDSHAKE_COST_MS,
      ),
    )
  }

  /** Refunds the charge for a handshake that has succeeded. */
  refund(host: string): void {
    this.#setBucketLevel(host, this.#bucketLevelMs(host) - HANDSHAKE_COST_MS)
    this.#schedule()
  }

  /** Removes the addresses whose bucket is empty. Call it periodically. */
  prune(): void {
    for (const host of this.#bucketEmptyAtMs.keys()) {
      if (this.#bucketLevelMs(host) === 0) this.#bucketEmptyAtMs.delete(host)
    }
  }

  #bucketLevelMs(host: string): number {
    return Math.max(0, (this.#bucketEmptyAtMs.get(host) ?? -Infinity) - this.#clock.monotonicMs())
  }

  #setBucketLevel(host: string, levelMs: number): void {
    this.#bucketEmptyAtMs.set(host, this.#clock.monotonicMs() + levelMs)
  }

  #schedule(): void {
    if (this.#isScheduled || this.#queuesByHost.size === 0) return
    this.#isScheduled = true
    this.#timer?.cancel()
    this.#clock.soon(() => {
      this.#isScheduled = false
      if (this.#startNext()) this.#schedule()
      else this.#timer = this.#clock.after(HANDSHAKE_COST_MS, () => this.#schedule())
    })
  }

  #startNext(): boolean {
    for (const [host, queue] of this.#queuesByHost) {
      const [start] = queue
      if (start === undefined || this.#bucketLevelMs(host) >= BURST * HANDSHAKE_COST_MS) continue
      queue.delete(start)
      this.#queuesByHost.delete(host)
      if (queue.size > 0) this.#queuesByHost.set(host, queue)
      this.charge(host)
      start()
      return true
    }
    return false
  }
}
