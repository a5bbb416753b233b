/**
 * Bounds the memory that a log spends on producers that look expired.
 *
 * A replica that copies or replays old batches cannot tell when they were written. A recent
 * timestamp shows that a batch is recent, but an old timestamp proves nothing, because producers
 * choose their timestamps. So a producer that looks expired is only "stale": it may have stopped
 * long ago, or it may be about to retry its last batch. A batch that is retried is likely near the
 * log end. So the log keeps the stale producers with the highest offsets in memory. It evicts the
 * others, and records only where their batches are (evicted-producers.ts). All logs of a node share
 * one limit, so each log keeps fewer on a node with many logs.
 */

/** How many stale producers a log keeps on a node with few logs. */
export const STALE_PRODUCERS_KEPT = 1000
/** How many stale producers all logs of a node keep together. */
export const STALE_PRODUCERS_KEPT_PER_NODE = 25_000

/**
 * How many stale producers each log keeps after an eviction, on a node with `logCount` logs.
 * Between evictions the number grows to just under twice that.
 */
export function staleProducersKept(logCount: number): number {
  const share = Math.floor(STALE_PRODUCERS_KEPT_PER_NODE / logCount)
  return Math.max(1, Math.min(share, STALE_PRODUCERS_KEPT))
}

/**
 * The default of `message.timestamp.after.max.ms`. A timestamp further ahead says nothing about
 * when its batch was written.
 */
const FUTURE_TIMESTAMP_MS_MAX = 3_600_000

/** The current time and limits, with which a log decides whether a producer is stale. */
export interface ProducerExpiryContext {
  readonly monotonicMs: number
  readonly wallMs: number
  /** `producer.id.expiration.ms` */
  readonly expirationMs: number
  /** See {@link staleProducersKept}. */
  readonly staleProducersMax: number
}

/**
 * A lower bound for the wall-clock time at which a batch with this timestamp was written; -1 if the
 * timestamp is implausibly far in the future.
 */
export function earliestWriteMs(timestampMs: number, expiry: ProducerExpiryContext): number {
  return timestampMs <= expiry.wallMs + FUTURE_TIMESTAMP_MS_MAX ? timestampMs : -1
}

export class StaleProducers {
  /** Producer id -> the last offset of its last batch. */
  readonly #offsets = new Map<number, number>()

  get size(): number {
    return this.#offsets.size
  }

  /** Adds a producer, in any order. */
  add(producerId: number, offset: number): void {
    this.#offsets.set(producerId, offset)
  }

  /**
   * Once there are `2 * keepCount` producers, keeps the `keepCount` producers with the highest
   * offsets, and calls `evict` for each of the others.
   */
  evictOldest(keepCount: number, evict: (producerId: number, offset: number) => void): void {
    if (this.#offsets.size < 2 * keepCount) return
    const oldestFirst = [...this.#offsets].sort(([, a], [, b]) => a - b)
    for (const [oldId, oldOffset] of oldestFirst.slice(0, -keepCount)) {
      this.#offsets.delete(oldId)
      evict(oldId, oldOffset)
    }
  }

  delete(producerId: number): void {
    this.#offsets.delete(producerId)
  }
}
