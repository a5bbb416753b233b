/**
 * Computes when a schedule is due from its {@link Timing}: a cron pattern or a fixed interval.
 * Pure: the caller passes the time.
 */
import type * as Croner from 'croner'
import { loadPackage } from '#foundation/base'
import type { Timing } from './machine.ts'

/**
 * The first due time after `afterMs`; null if there is none. Throws an Error whose message says
 * what is wrong with the pattern or the time zone.
 */
export function dueTimeAfter(timing: Timing, afterMs: number): number | null {
  if (timing.cron === null) return (Math.floor(afterMs / timing.everyMs) + 1) * timing.everyMs
  const { Cron } = loadPackage('croner') as typeof Croner
  // Without a callback, Cron only calculates dates and starts no timer.
  // By default it treats a list of hours like `*` when the clocks change, and skips or repeats a time.
  const cron = new Cron(timing.cron, { timezone: timing.timeZone, fixedTimeRule: 'no-wildcard' })
  return cron.nextRun(new Date(afterMs))?.getTime() ?? null
}

/** The last due time up to `nowMs`. `dueMs` is an earlier due time, which may be years ago. */
export function latestDueTime(timing: Timing, dueMs: number, nowMs: number): number {
  let latestMs = dueMs
  // Binary search. Invariant: there is no due time in (endMs, nowMs].
  for (let endMs = nowMs; ;) {
    const nextMs = dueTimeAfter(timing, latestMs) ?? Infinity
    if (nextMs > endMs) return latestMs
    const middleMs = Math.floor((nextMs + endMs) / 2)
    const laterMs = dueTimeAfter(timing, middleMs) ?? Infinity
    if (laterMs <= endMs) latestMs = laterMs
    else [latestMs, endMs] = [nextMs, middleMs]
  }
}
