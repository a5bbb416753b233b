/**
 * The time from `nowMs` to the next multiple of `periodMs`: more than 0, and at most the period.
 *
 * An idle node spends its CPU time on waking up with cold caches, and little on the work itself.
 * Timers that wait for a multiple of their period fire together, and share one wake-up.
 */
export function msUntilNextMultiple(nowMs: number, periodMs: number): number {
  return periodMs > 0 ? periodMs - (nowMs % periodMs) : 0
}
