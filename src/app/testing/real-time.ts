/**
 * Gives access to the real clock, even if a test installs fake timers before or after importing
 * this file.
 */
import { performance } from 'node:perf_hooks'
import { PassThrough } from 'node:stream'
import type { Clock } from '#foundation/io'
import { realImmediate, realTick, realTimeout } from '#foundation/io/node/timers'
import { TestClusterError } from './errors.ts'

/** sinon replaces `performance.now`, even that of `node:perf_hooks`. Bun has none in the prototype. */
const inherited = Object.getPrototypeOf(performance) as Partial<typeof performance>
const monotonicMs = inherited.now?.bind(performance) ?? performance.now.bind(performance)
const { timeOrigin } = performance

export const realEventLoop = { setImmediate: realImmediate, nextTick: realTick }

function clockWith(ref: boolean): Clock {
  return {
    monotonicMs,
    wallMs: () => Math.floor(timeOrigin + monotonicMs()),
    after: (delayMs, callback) => realTimeout(delayMs, callback, ref),
    soon: (callback) => void realImmediate(callback),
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
  await new Promise<void>((resolve) => realImmediate(resolve))
  if (hasTicked) return
  const message =
    "Cannot start a test cluster: fake timers have replaced process.nextTick, and no socket of Node.js works without it. Leave it out, as in useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date'] })"
  throw new TestClusterError('FAILED', message)
}
