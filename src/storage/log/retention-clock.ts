/**
 * The clock for retention and compaction, which guards against forward jumps of the wall clock.
 *
 * When the wall clock jumps ahead of the monotonic clock, either the machine was suspended or the
 * clock is wrong, and a process cannot tell which. So a jump adds to a record's age only up to the
 * monotonic time that has elapsed since the last append to its segment. Records that are written
 * after a jump then expire on time, and older records expire as if the clock had not jumped.
 */
import type { Clock } from '#foundation/io'

/** The wall clock may run this far ahead of the monotonic one without counting as a jump. */
const DRIFT_TOLERANCE_MS = 60_000
/**
 * At most this many jumps are remembered. The oldest is then merged into the next, and so takes
 * effect later.
 */
const JUMPS_MAX = 1000

/** A reading of the wall clock, and how far that clock has jumped ahead. */
export interface ClockReading {
  readonly nowMs: number
  /** The part of `nowMs` that comes from forward jumps since the process started. Default 0. */
  readonly clockJumpMs?: number
}

/**
 * The age of a segment's records, from their timestamp. The part of the age that comes from clock
 * jumps counts only up to `msSinceLastAppend`.
 *
 * @param msSinceLastAppend the monotonic time since this process last appended to the segment
 */
export function ageOf(
  timestampMs: number,
  msSinceLastAppend: number,
  clockReading: ClockReading,
): number {
  const wallAgeMs = clockReading.nowMs - timestampMs
  return Math.min(
    wallAgeMs,
    Math.max(wallAgeMs - (clockReading.clockJumpMs ?? 0), msSinceLastAppend),
  )
}

export class RetentionClock {
  readonly #clock: Clock
  /** The wall-clock time minus the monotonic time at startup. */
  readonly #wallMinusMonotonicMs: number
  /** Each observed change of `clockJumpMs`, with its monotonic time, oldest first. */
  readonly #jumps: { readonly atMs: number; readonly clockJumpMs: number }[] = []

  constructor(clock: Clock) {
    this.#clock = clock
    this.#wallMinusMonotonicMs = clock.wallMs() - clock.monotonicMs()
  }

  now(): Required<ClockReading> {
    const nowMs = this.#clock.wallMs()
    const expectedMsMax =
      this.#clock.monotonicMs() + this.#wallMinusMonotonicMs + DRIFT_TOLERANCE_MS
    return { nowMs, clockJumpMs: Math.max(0, nowMs - expectedMsMax) }
  }

  /**
   * The time to compare with a deadline that was computed as the wall-clock time plus `waitMs`,
   * such as a delete horizon. It excludes the jumps of the last `waitMs`, because the deadline may
   * have been set before them.
   */
  nowMsForDeadline(waitMs: number): number {
    return this.#clock.wallMs() - this.recentJumpMs(waitMs)
  }

  /** How far the wall clock has jumped ahead in the last `waitMs`. A jump dates from the first call that sees it. */
  recentJumpMs(waitMs: number): number {
    const { clockJumpMs } = this.now()
    const atMs = this.#clock.monotonicMs()
    if (Math.abs(clockJumpMs - (this.#jumps.at(-1)?.clockJumpMs ?? 0)) > DRIFT_TOLERANCE_MS) {
      this.#jumps.push({ atMs, clockJumpMs })
      if (this.#jumps.length > JUMPS_MAX) this.#jumps.shift()
    }
    const jumpBeforeWaitMs =
      this.#jumps.findLast((jump) => atMs - jump.atMs >= waitMs)?.clockJumpMs ?? 0
    return Math.max(0, clockJumpMs - jumpBeforeWaitMs)
  }
}
