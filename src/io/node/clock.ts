import type { Clock, Timer } from '../clock.ts'
import { Histogram, LATENCY_BUCKETS_MS } from '../histogram.ts'

/** The longest delay that `setTimeout` takes; it runs longer ones at once. */
const DELAY_MS_MAX = 2 ** 31 - 1

/** A delay from here on gets one more millisecond, which saves the second wake-up after an early one. */
const LONG_MS = 100

/** How late the timers of this thread have run. */
export const timerDelays = new Histogram(LATENCY_BUCKETS_MS)

/**
 * A timer that never fires early: Node's own may, by up to a millisecond, because it counts from
 * the start of the loop's turn.
 */
class NodeTimer implements Timer {
  readonly #dueMs: number
  readonly #callback: () => void
  #handle: NodeJS.Timeout

  constructor(delayMs: number, callback: () => void) {
    this.#dueMs = performance.now() + Math.max(0, delayMs)
    this.#callback = callback
    this.#handle = this.#arm(delayMs < LONG_MS ? delayMs : delayMs + 1)
  }

  #arm(delayMs: number): NodeJS.Timeout {
    return setTimeout(
      () => {
        const leftMs = this.#dueMs - performance.now()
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
    clearTimeout(this.#handle)
  }
}

export const nodeClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  after: (delayMs, callback) => new NodeTimer(delayMs, callback),
  soon: (callback) => {
    setImmediate(callback)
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
  const handle = setInterval(() => {}, DELAY_MS_MAX)
  try {
    return await work()
  } finally {
    clearInterval(handle)
  }
}
