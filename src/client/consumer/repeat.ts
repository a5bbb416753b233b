import type { Clock, Timer } from '../../io/index.ts'

/** Calls `callback` every `intervalMs` until the returned timer is cancelled. */
export function repeat(clock: Clock, intervalMs: number, callback: () => void): Timer {
  const tick = (): void => {
    // Set the next timer first, so that the callback can cancel it.
    timer = clock.after(intervalMs, tick)
    callback()
  }
  let timer = clock.after(intervalMs, tick)
  return { cancel: () => timer.cancel() }
}
