/**
 * Lets the group members of a process sleep on one timer. A connection joins the writes of one tick,
 * and each timer is a tick of its own. So with one timer all heartbeats take one write, and the broker
 * reads and answers them together, instead of being woken for each.
 */
import type { Timer } from '../../io/index.ts'
import type { ClusterClient } from '../cluster-client.ts'

interface SharedTimer {
  readonly timer: Timer
  readonly sleepers: Set<() => void>
}

/** By the clock, and then by the time at which they fire. */
const timers = new WeakMap<object, Map<number, SharedTimer>>()

/** Resolves at the next multiple of `periodMs`, or when the signal is aborted. Leaves no timer behind. */
export function sleepUntilMultiple(
  client: Pick<ClusterClient, 'io' | 'nowMs'>,
  periodMs: number,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return Promise.resolve()
  const { clock } = client.io
  const nowMs = client.nowMs()
  const dueMs = (Math.floor(nowMs / periodMs) + 1) * periodMs
  const byDueMs = timers.get(clock) ?? new Map<number, SharedTimer>()
  const sleepers = byDueMs.get(dueMs)?.sleepers ?? new Set()
  const wakeAll = (): void => sleepers.forEach((wake) => wake())
  const timer = byDueMs.get(dueMs)?.timer ?? clock.after(dueMs - nowMs, wakeAll)
  timers.set(clock, byDueMs.set(dueMs, { timer, sleepers }))
  return new Promise((resolve) => {
    const wake = (): void => {
      signal.removeEventListener('abort', wake)
      sleepers.delete(wake)
      resolve()
      if (sleepers.size > 0) return
      timer.cancel()
      byDueMs.delete(dueMs)
    }
    sleepers.add(wake)
    signal.addEventListener('abort', wake)
  })
}
