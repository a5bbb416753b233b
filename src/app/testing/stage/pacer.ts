/**
 * Runs the events of a test cluster's simulation at the pace of the real clock, or as fast as
 * possible.
 */
import type { Timer } from '#foundation/io'
import type { World } from '#foundation/simulated'
import { messageOf, TestClusterError } from '../errors.ts'
import type { Lifetime } from '../lifetime.ts'
import { realClock } from '../real-time.ts'

/** A real timer cannot wait less than this, so events may run this much early. */
const EARLY_MS_MAX = 1
/**
 * If the world falls further behind, the missed time is dropped. So a breakpoint or a blocked event
 * loop does not make sessions expire.
 */
const BEHIND_MS_MAX = 100

export class Pacer {
  readonly #world: World
  readonly #lifetime: Lifetime
  /** World time minus real time. */
  #offsetMs = -realClock.monotonicMs()
  #fastCount: number
  #isRunning = false
  #alarm: Timer | null = null

  constructor(world: World, lifetime: Lifetime, isAlwaysFast: boolean) {
    this.#world = world
    this.#lifetime = lifetime
    this.#fastCount = isAlwaysFast ? 1 : 0
    world.beforeSchedule = () => this.#wake()
  }

  get isFast(): boolean {
    return this.#fastCount > 0
  }

  /** Skips the pauses between events until `work` is done. It must wait only for the world. */
  async fastForward<T>(work: () => Promise<T>): Promise<T> {
    this.#wake()
    this.#fastCount += 1
    try {
      return await this.#lifetime.guard(work)
    } finally {
      this.#fastCount -= 1
      this.#offsetMs = this.#world.nowMs - realClock.monotonicMs()
    }
  }

  /** Lets the process exit. Call it when the lifetime has ended. */
  release(): void {
    this.#alarm?.cancel()
  }

  #wake(): void {
    if (this.#isRunning || this.#lifetime.reason !== null) return
    this.#isRunning = true
    this.#alarm?.cancel()
    const world = this.#world
    // The world's time stood still during the sleep. New timers must count from the present.
    if (!this.isFast) world.nowMs = Math.max(world.nowMs, Math.min(this.#dueMs(), world.nextAtMs))
    realClock.soon(() => void this.#run())
  }

  /** The world time up to which events are due. */
  #dueMs(): number {
    const realMs = realClock.monotonicMs()
    this.#offsetMs = Math.min(this.#offsetMs, this.#world.nextAtMs + BEHIND_MS_MAX - realMs)
    return realMs + this.#offsetMs
  }

  async #run(): Promise<void> {
    const world = this.#world
    try {
      while (this.#lifetime.reason === null) {
        const waitMs = world.nextAtMs - this.#dueMs()
        if (this.isFast ? waitMs === Infinity : waitMs > EARLY_MS_MAX) {
          this.#alarm = realClock.after(waitMs, () => this.#wake())
          return
        }
        await world.step()
      }
    } catch (cause) {
      const message = `An uncaught error has ended the test cluster: ${messageOf(cause)}`
      this.#lifetime.end(new TestClusterError('FAILED', message, { cause }))
    } finally {
      this.#isRunning = false
    }
  }
}
