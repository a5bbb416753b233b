/** The real clock. Its functions are saved at import, because a test may install fake timers later. */
import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import type { Clock } from '../io/index.ts'

const { setTimeout, clearTimeout, setImmediate } = timers
const monotonicMs = performance.now.bind(performance)
const { timeOrigin } = performance
/** `setTimeout` runs longer delays at once. */
const DELAY_MS_MAX = 2 ** 31 - 1

export const realEventLoop = { setImmediate, nextTick: process.nextTick.bind(process) }

/** Unlike a node's timers, these keep the process alive. */
export const realClock: Clock = {
  monotonicMs,
  wallMs: () => Math.floor(timeOrigin + monotonicMs()),
  after(delayMs, callback) {
    const timer = setTimeout(callback, Math.min(Math.max(0, delayMs), DELAY_MS_MAX))
    return { cancel: () => clearTimeout(timer) }
  },
  soon: (callback) => void setImmediate(callback),
}

export function sleep(clock: Clock, durationMs: number): Promise<void> {
  return new Promise((resolve) => clock.after(durationMs, resolve))
}
