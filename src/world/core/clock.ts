import { Histogram, LATENCY_BUCKETS_MS } from '../../io/index.ts'
import type { Clock, Timer } from '../../io/index.ts'
import type { Actor } from './timeline.ts'

/** How late a timer may be. */
const LATE_MS_MAX = 1
/** The duration of one turn of the event loop, so that time passes for code that only yields. */
const TURN_MS = 0.005
/** Covers the rounding between world time and machine time, so that no timer fires early. */
const ROUNDING_MS = 0.001

/** A process's Clock. It reads the machine's clocks, and its timers die with the process. */
export class SimClock implements Clock {
  /** How late the timers have run. Long delays come from a frozen process. */
  readonly timerDelays = new Histogram(LATENCY_BUCKETS_MS)
  readonly #process: Actor
  readonly #late: () => number
  readonly #timerLabel: string
  readonly #soonLabel: string

  constructor(process: Actor) {
    this.#process = process
    const prng = process.machine.world.prng(`timers ${process.name}`)
    this.#late = () => prng.float() * LATE_MS_MAX
    this.#timerLabel = `timer ${process.name}`
    this.#soonLabel = `soon ${process.name}`
  }

  monotonicMs(): number {
    return this.#process.machine.monotonicMs
  }

  wallMs(): number {
    return this.#process.machine.wallMs
  }

  after(delayMs: number, callback: () => void): Timer {
    const { world, machine } = this.#process
    const trueMs = Math.max(0, delayMs) / machine.clockRate + ROUNDING_MS + this.#late()
    const dueMs = machine.monotonicMs + Math.max(0, delayMs)
    const run = (): void => {
      this.timerDelays.add(Math.max(0, machine.monotonicMs - dueMs))
      callback()
    }
    const event = world.schedule(trueMs, this.#timerLabel, run, this.#process)
    return {
      cancel: () => {
        event.isCancelled = true
      },
    }
  }

  soon(callback: () => void): void {
    this.#process.world.schedule(TURN_MS, this.#soonLabel, callback, this.#process)
  }
}
