/**
 * The real clock, whatever fake timers a test installs, before or after the import. Genuine
 * functions are saved at import. For a faked one there is another way, which no library replaces.
 */
import { performance } from 'node:perf_hooks'
import { PassThrough } from 'node:stream'
import timers from 'node:timers'
import { scheduler } from 'node:timers/promises'
import type { Clock, Timer } from '../io/index.ts'
import { TestClusterError } from './errors.ts'

/** `setTimeout` runs longer delays at once. */
const DELAY_MS_MAX = 2 ** 31 - 1

/** The fakes of jest, vitest and sinon have a `clock`. Those of node:test have other names. */
function isGenuine(fn: { readonly name: string }, name: string): boolean {
  return fn.name === name && !('clock' in fn)
}

const { setTimeout, clearTimeout } = timers
/** node:test hides `scheduler.wait` behind its own, but leaves the prototype alone. */
const realScheduler = Object.getPrototypeOf(scheduler) as typeof scheduler

const setImmediate: (callback: () => void) => unknown = isGenuine(
  timers.setImmediate,
  'setImmediate',
)
  ? timers.setImmediate
  : (callback) => realScheduler.yield.call(scheduler).then(callback)

/** @param ref whether the timer keeps the process alive */
type After = (delayMs: number, callback: () => void, ref: boolean) => Timer

const after: After = isGenuine(setTimeout, 'setTimeout')
  ? (delayMs, callback, ref) => {
      const timer = setTimeout(callback, delayMs)
      if (!ref) timer.unref()
      return { cancel: () => clearTimeout(timer) }
    }
  : (delayMs, callback, ref) => {
      const control = new AbortController()
      const options = { signal: control.signal, ref }
      realScheduler.wait.call(scheduler, delayMs, options).then(callback, () => {})
      return { cancel: () => control.abort() }
    }

/** sinon replaces `performance.now`, even that of `node:perf_hooks`. Bun has none in the prototype. */
const inherited = Object.getPrototypeOf(performance) as Partial<typeof performance>
const monotonicMs = inherited.now?.bind(performance) ?? performance.now.bind(performance)
const { timeOrigin } = performance

/** The world uses a tick to wait until no microtask is left. An immediate does that too, more slowly. */
export const realEventLoop = {
  setImmediate,
  // oxlint-disable-next-line typescript/unbound-method -- It is only looked at.
  nextTick: isGenuine(process.nextTick, 'nextTick') ? process.nextTick.bind(process) : setImmediate,
}

function clockWith(ref: boolean): Clock {
  return {
    monotonicMs,
    wallMs: () => Math.floor(timeOrigin + monotonicMs()),
    after: (delayMs, callback) =>
      after(Math.min(Math.max(0, delayMs), DELAY_MS_MAX), callback, ref),
    soon: (callback) => void setImmediate(callback),
  }
}

/** Unlike a node's timers, these keep the process alive. */
export const realClock = clockWith(true)
/** For a job queue, whose timers must not outlast its end. */
export const queueClock = clockWith(false)

/** Throws if Node's own sockets stand still. Jest's fake `nextTick` does not reach them; sinon's does. */
export async function checkSocketsWork(): Promise<void> {
  if (!Object.hasOwn(Reflect.get(process, 'nextTick'), 'clock')) return
  let hasTicked = false
  new PassThrough().once('close', () => (hasTicked = true)).destroy()
  await new Promise<void>((resolve) => setImmediate(resolve))
  if (hasTicked) return
  const message =
    "Cannot start a test cluster: fake timers have replaced process.nextTick, and no socket of Node.js works without it. Leave it out, as in useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date'] })"
  throw new TestClusterError('FAILED', message)
}
