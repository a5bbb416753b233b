/**
 * Real timers, which work even if a program's tests install fake timers, before or after this file
 * is imported. The genuine timer functions are saved at import. If a function is already faked by
 * then, this file uses an alternative that no library replaces.
 */
import { clearTimeout, setImmediate, setTimeout } from 'node:timers'
import type { Timer } from '../../clock.ts'

/** The longest delay that `setTimeout` takes; it runs longer ones at once. */
export const DELAY_MS_MAX = 2 ** 31 - 1

type Schedule = (callback: () => void) => unknown

/** The fakes of jest, vitest and sinon have a `clock`. Those of node:test have other names. */
export function isGenuine(fn: { readonly name: string }, name: string): boolean {
  return fn.name === name && !('clock' in fn)
}

/** node:test hides `scheduler.wait` behind its own, but leaves the prototype alone. */
function realScheduler() {
  const { scheduler } = process.getBuiltinModule('node:timers/promises')
  const inherited = Object.getPrototypeOf(scheduler) as typeof scheduler
  return { wait: inherited.wait.bind(scheduler), yield: inherited.yield.bind(scheduler) }
}

export const realImmediate: Schedule = isGenuine(setImmediate, 'setImmediate')
  ? setImmediate
  : (callback) => realScheduler().yield().then(callback)

/** A tick waits until no microtask is left. An immediate does that too, more slowly. */
// oxlint-disable-next-line typescript/unbound-method -- It is only looked at.
export const realTick: Schedule = isGenuine(process.nextTick, 'nextTick')
  ? process.nextTick.bind(process)
  : realImmediate

export const inMicrotask: (callback: () => void) => void = isGenuine(
  queueMicrotask,
  'queueMicrotask',
)
  ? queueMicrotask.bind(globalThis)
  : (callback) => void Promise.resolve().then(callback)

/** In a CommonJS bundle, an import would show a later fake. */
const saved = { setTimeout, clearTimeout }

/** @param ref whether the timer keeps the process alive */
export function realTimeout(delayMs: number, callback: () => void, ref: boolean): Timer {
  const waitMs = Math.min(Math.max(0, delayMs), DELAY_MS_MAX)
  if (isGenuine(saved.setTimeout, 'setTimeout')) {
    const timer = saved.setTimeout(callback, waitMs)
    if (!ref) timer.unref()
    return { cancel: () => saved.clearTimeout(timer) }
  }
  const control = new AbortController()
  const options = { signal: control.signal, ref }
  realScheduler()
    .wait(waitMs, options)
    .then(callback, () => {})
  return { cancel: () => control.abort() }
}
