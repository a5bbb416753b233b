/**
 * Three helper classes for metric collectors that keep state between scrapes. `WindowedRatio`
 * divides the recent increases of two counters, `AsyncGauge` holds the last result of an
 * asynchronous call, and `CachedScan` reuses the result of an expensive scan for a minute. Only
 * scrapes update them, so they need no timer.
 */
import type { Clock } from '#foundation/io'

/** Kafka averages over two windows of this length (`metrics.sample.window.ms`). */
const WINDOW_MS = 30_000

type Totals = readonly [dividend: number, divisor: number]

/**
 * The ratio of the recent increases of two counters, for Kafka's rate and average gauges. The
 * window covers the last 30 to 60 seconds, or more if scrapes are less frequent.
 */
export class WindowedRatio {
  readonly #clock: Clock
  readonly #read: () => Totals
  #windowStartTotals: Totals
  #nextWindowStartTotals: Totals
  #nextWindowStartMs: number

  constructor(clock: Clock, read: () => Totals) {
    this.#clock = clock
    this.#read = read
    this.#windowStartTotals = this.#nextWindowStartTotals = read()
    this.#nextWindowStartMs = clock.monotonicMs()
  }

  /** NaN if the divisor has not grown, as in Kafka. */
  value(): number {
    const totals = this.#read()
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#nextWindowStartMs >= WINDOW_MS) {
      this.#windowStartTotals = this.#nextWindowStartTotals
      this.#nextWindowStartTotals = totals
      this.#nextWindowStartMs = nowMs
    }
    return (totals[0] - this.#windowStartTotals[0]) / (totals[1] - this.#windowStartTotals[1])
  }
}

/**
 * Holds the last result of an asynchronous call, such as statfs. At most one call is in flight, so
 * a hung device blocks one thread of the libuv pool, and not one per scrape.
 */
export class AsyncGauge<T> {
  /** The result of the last call. Null until a call has returned a value. */
  value: T | null = null
  readonly #read: () => Promise<T | null>
  #inFlight: Promise<void> | null = null

  constructor(read: () => Promise<T | null>) {
    this.#read = read
  }

  refresh(): Promise<void> {
    return (this.#inFlight ??= this.#read()
      .then((value) => void (this.value = value))
      .finally(() => (this.#inFlight = null)))
  }
}

/** How long the result of an expensive scan is cached. */
export const FULL_SCAN_INTERVAL_MS = 60_000

/**
 * Caches the result of a scan over items, such as groups, whose number is unbounded because clients
 * create them. `shouldCache` tells from the result whether the scan was expensive. If so, the
 * result is reused for a minute by all scrapes and metrics. Otherwise each caller scans again.
 */
export class CachedScan<T> {
  readonly #clock: Clock
  readonly #scan: () => Generator<null, T>
  readonly #shouldCache: (result: T) => boolean
  #cached: { readonly result: T; readonly expiresAtMs: number } | null = null

  constructor(clock: Clock, scan: () => Generator<null, T>, shouldCache: (result: T) => boolean) {
    this.#clock = clock
    this.#scan = scan
    this.#shouldCache = shouldCache
  }

  /** Returns the cached result, or scans again. Yields null after each step of the scan. */
  *result(): Generator<null, T> {
    if (this.#cached !== null && this.#clock.monotonicMs() < this.#cached.expiresAtMs)
      return this.#cached.result
    const result = yield* this.#scan()
    const expiresAtMs = this.#clock.monotonicMs() + FULL_SCAN_INTERVAL_MS
    this.#cached = this.#shouldCache(result) ? { result, expiresAtMs } : null
    return result
  }
}
