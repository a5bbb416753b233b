import { Histogram, LATENCY_BUCKETS_MS } from '#foundation/io'
import type { Clock, Timer } from '#foundation/io'
import { TURN_MS } from './loop.ts'
import type { Actor } from './timeline.ts'

/** How late a timer may be. */
const LATE_MS_MAX = 1
/** Covers the rounding between world time and machine time, so that no timer fires early. */
const ROUNDING_MS = 0.001

/**
 * A process's Clock. It reads the machine's clocks, and adds the work that the process has just
 * done. Its timers die with the process.
 */
export class SimClock implements Clock {
  /** How late the timers have run. Long delays come from a frozen or busy process. */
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
    const { machine, loop } = this.#process
    return machine.monotonicMs + loop.aheadMs * machine.clockRate
  }

  wallMs(): number {
    const { machine, loop } = this.#process
    return machine.wallMs + Math.floor(loop.aheadMs)
  }

  idleMs(): number {
    return this.#process.loop.idleMs
  }

  after(delayMs: number, callback: () => void): Timer {
    const { world, machine } = this.#process
    const trueMs = Math.max(0, delayMs) / machine.clockRate + ROUNDING_MS + this.#late()
    const dueMs = this.monotonicMs() + Math.max(0, delayMs)
    const run = (): void => {
      this.timerDelays.add(Math.max(0, this.monotonicMs() - dueMs))
      callback()
    }
    const event = world.schedule(trueMs, this.#timerLabel, run, this.#process, 'timers')
    return {
      cancel: () => {
        event.isCancelled = true
      },
    }
  }

  soon(callback: () => void): void {
    const { world, machine } = this.#process
    // With costs, the loop lets the time of a turn pass.
    const delayMs = machine.costs === null ? TURN_MS : 0
    world.schedule(delayMs, this.#soonLabel, callback, this.#process, 'soon')
  }
}
