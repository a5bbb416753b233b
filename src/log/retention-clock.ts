/**
 * The time for decisions that remove records by their age.
 *
 * When the wall clock jumps ahead of the monotonic one, either the machine has slept or the clock
 * is wrong, and a process cannot tell which. So a jump alone makes nothing older: it counts only as
 * far as the monotonic clock confirms an age. Records that are written after a jump then expire on
 * time, and those from before it expire as if the clock had not jumped.
 */
import type { Clock } from '../io/index.ts'

/** The wall clock may run this far ahead of the monotonic one without counting as a jump. */
const DRIFT_TOLERANCE_MS = 60_000
/** Beyond this many, the oldest jump counts as part of the next, and so takes effect later. */
const JUMPS_MAX = 1000

export interface WallTime {
  readonly nowMs: number
  /** The part of `nowMs` that comes from forward jumps since the process started. Default 0. */
  readonly clockJumpMs?: number
}

/**
 * The age of a segment's records, whose timestamps producers have chosen.
 *
 * @param msSinceLastAppend how long this process has not appended to the segment (monotonic)
 */
export function ageOf(timestampMs: number, msSinceLastAppend: number, now: WallTime): number {
  const wallAgeMs = now.nowMs - timestampMs
  return Math.min(wallAgeMs, Math.max(wallAgeMs - (now.clockJumpMs ?? 0), msSinceLastAppend))
}

export class RetentionClock {
  readonly #clock: Clock
  /** The wall time minus the monotonic time at startup. */
  readonly #offsetMs: number
  /** When `jumpedMs` was seen to change (monotonic), oldest first. */
  readonly #jumps: { readonly atMs: number; readonly clockJumpMs: number }[] = []

  constructor(clock: Clock) {
    this.#clock = clock
    this.#offsetMs = clock.wallMs() - clock.monotonicMs()
  }

  now(): Required<WallTime> {
    const nowMs = this.#clock.wallMs()
    const expectedMsMax = this.#clock.monotonicMs() + this.#offsetMs + DRIFT_TOLERANCE_MS
    return { nowMs, clockJumpMs: Math.max(0, nowMs - expectedMsMax) }
  }

  /**
   * The time to compare with a deadline that a node has set `waitMs` ahead of its wall clock. It
   * leaves out the jumps of the last `waitMs`, because the deadline may be older than those.
   */
  nowMsForDeadline(waitMs: number): number {
    const { nowMs, clockJumpMs } = this.now()
    const atMs = this.#clock.monotonicMs()
    if (Math.abs(clockJumpMs - (this.#jumps.at(-1)?.clockJumpMs ?? 0)) > DRIFT_TOLERANCE_MS) {
      this.#jumps.push({ atMs, clockJumpMs })
      if (this.#jumps.length > JUMPS_MAX) this.#jumps.shift()
    }
    const confirmedJumpMs =
      this.#jumps.findLast((jump) => atMs - jump.atMs >= waitMs)?.clockJumpMs ?? 0
    return nowMs - Math.max(0, clockJumpMs - confirmedJumpMs)
  }
}
