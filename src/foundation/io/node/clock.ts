import type { Clock, Timer } from '../clock.ts'
import { Histogram, LATENCY_BUCKETS_MS } from '../histogram.ts'
import { DELAY_MS_MAX, isGenuine, realImmediate, realTimeout } from './timers/index.ts'

/** A delay from here on gets one more millisecond, which saves the second wake-up after an early one. */
const LONG_MS = 100

/** How late the timers of this thread have run. */
export const timerDelays = new Histogram(LATENCY_BUCKETS_MS)

function saveTimers() {
  const areFake = !isGenuine(setTimeout, 'setTimeout')
  return { setTimeout, clearTimeout, now: performance.now.bind(performance), areFake }
}

let savedTimers: ReturnType<typeof saveTimers> | null = null

function currentTimers(): ReturnType<typeof saveTimers> {
  return savedTimers?.setTimeout === setTimeout ? savedTimers : (savedTimers = saveTimers())
}

/**
 * A timer that never fires early: Node's own may, by up to a millisecond, because it counts from
 * the start of the loop's turn.
 */
class NodeTimer implements Timer {
  readonly #dueMs: number
  readonly #callback: () => void
  /** A test may install or remove fake timers while this one runs. */
  readonly #timers = currentTimers()
  #handle: NodeJS.Timeout

  constructor(delayMs: number, callback: () => void) {
    this.#dueMs = this.#timers.now() + Math.max(0, delayMs)
    this.#callback = callback
    this.#handle = this.#arm(delayMs < LONG_MS ? delayMs : delayMs + 1)
  }

  #arm(delayMs: number): NodeJS.Timeout {
    const { setTimeout, now } = this.#timers
    return setTimeout(
      () => {
        const leftMs = this.#dueMs - now()
        if (leftMs > 0) this.#handle = this.#arm(leftMs)
        else this.#run(-leftMs)
      },
      Math.min(Math.max(0, Math.ceil(delayMs)), DELAY_MS_MAX),
    ).unref()
  }

  #run(lateMs: number): void {
    timerDelays.add(lateMs)
    this.#callback()
  }

  cancel(): void {
    const { clearTimeout } = this.#timers
    clearTimeout(this.#handle)
  }
}

/** A test may advance its fake timers to skip a wait. If it does not, the wait must end all the same. */
function afterFakeOrRealTime(delayMs: number, callback: () => void): Timer {
  const cancel = (): void => timers.forEach((timer) => timer.cancel())
  const run = (): void => {
    cancel()
    callback()
  }
  const timers: Timer[] = [new NodeTimer(delayMs, run)]
  if (delayMs < DELAY_MS_MAX) timers.push(realTimeout(delayMs + 1, run, false))
  return { cancel }
}

export const nodeClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  after: (delayMs, callback) =>
    currentTimers().areFake
      ? afterFakeOrRealTime(delayMs, callback)
      : new NodeTimer(delayMs, callback),
  soon: (callback) => {
    realImmediate(callback)
  },
  idleMs: () => {
    // The console's tests are checked with the browser's types, where the global has no `nodeTiming`.
    const timing: { now(): number; nodeTiming?: { idleTime: number } } = performance
    return timing.nodeTiming?.idleTime ?? 0
  },
}

/** A monotonic time that all processes of one machine share. */
export function machineMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000
}

/** Keeps the process alive while `work` runs, which a timer of the clock does not. */
export async function withProcessKeptAlive<T>(work: () => Promise<T>): Promise<T> {
  const hold = (): Timer => realTimeout(DELAY_MS_MAX, () => (timer = hold()), true)
  let timer = hold()
  try {
    return await work()
  } finally {
    timer.cancel()
  }
}
