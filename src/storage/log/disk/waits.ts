/**
 * Measures how long the operations of one log dir wait for its device. It makes no disk call and
 * has no timer, so it knows nothing about a device that nobody uses.
 */
import { withoutJumps } from '#foundation/io'
import type { Clock } from '#foundation/io'

/** The recent flushes are the last one, and those that ended at most this long before it. */
const WINDOW_MS = 2_000
const FLUSHES_MAX = 15
/** After this long without a flush, the speed of the device is unknown. */
const FORGET_MS = 10_000

export interface DiskWaits {
  /**
   * How long the oldest pending read, write or flush has waited; 0 if there is none. Just after the
   * event loop was blocked, that operation may have ended already: look twice before you act.
   */
  oldestWaitMs(): number
  /** The median time of the recent flushes, which one large flush does not move. Null if unknown. */
  recentFlushMs(): number | null
}

export class WaitTracker implements DiskWaits {
  /** How many flushes have ended. */
  flushCount = 0
  /** Is called when there is something new to look at. */
  onUse: (() => void) | null = null
  readonly #clock: Clock
  /** When each pending operation began, oldest first. The device's permits keep them few. */
  readonly #pendingSinceMs: number[] = []
  /** Two rings, with an entry for each of the last flushes. */
  readonly #flushEndsMs: number[] = []
  readonly #flushTimesMs: number[] = []
  #blocked = { sumMs: 0, longestMs: 0 }

  constructor(clock: Clock) {
    this.#clock = withoutJumps(clock)
  }

  /** Notes that an operation begins. Pass the result to {@link end} or {@link endFlush}. */
  begin(): number {
    const startedMs = this.#clock.monotonicMs()
    this.#pendingSinceMs.push(startedMs)
    this.onUse?.()
    return startedMs
  }

  end(startedMs: number): void {
    const pending = this.#pendingSinceMs
    if (pending[0] === startedMs) pending.shift()
    else pending.splice(pending.indexOf(startedMs), 1)
  }

  /** Returns how long it took. */
  endFlush(startedMs: number): number {
    this.end(startedMs)
    const nowMs = this.#clock.monotonicMs()
    const index = this.flushCount++ % FLUSHES_MAX
    this.#flushEndsMs[index] = nowMs
    this.#flushTimesMs[index] = nowMs - startedMs
    return nowMs - startedMs
  }

  /** Counts an operation that has just begun as pending until it settles, and returns it. */
  track<T>(operation: Promise<T>): Promise<T> {
    const startedMs = this.begin()
    const end = (): void => this.end(startedMs)
    operation.then(end, end)
    return operation
  }

  /** Like {@link endFlush}, for one that ran on the event loop. */
  endBlockingFlush(startedMs: number): void {
    this.recordBlocked(this.endFlush(startedMs))
  }

  /** Notes that a call on the event loop has waited for the device. */
  recordBlocked(durationMs: number): void {
    this.#blocked.sumMs += durationMs
    this.#blocked.longestMs = Math.max(this.#blocked.longestMs, durationMs)
    this.onUse?.()
  }

  /** How long the event loop was blocked since the last call. */
  takeBlocked(): { readonly sumMs: number; readonly longestMs: number } {
    const blocked = this.#blocked
    this.#blocked = { sumMs: 0, longestMs: 0 }
    return blocked
  }

  get oldestSinceMs(): number | undefined {
    return this.#pendingSinceMs[0]
  }

  oldestWaitMs(): number {
    const startedMs = this.oldestSinceMs
    return startedMs === undefined ? 0 : this.#clock.monotonicMs() - startedMs
  }

  recentFlushMs(): number | null {
    const lastEndMs = Math.max(...this.#flushEndsMs)
    if (this.#clock.monotonicMs() - lastEndMs > FORGET_MS) return null
    const timesMs = this.#flushTimesMs
      .filter((_, index) => lastEndMs - (this.#flushEndsMs[index] ?? 0) <= WINDOW_MS)
      .sort((a, b) => a - b)
    return timesMs[(timesMs.length - 1) >> 1] ?? null
  }
}
