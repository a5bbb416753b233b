/**
 * The clocks of a cluster whose time can jump.
 *
 * A jump moves every wall clock. It moves the monotonic clock and the timers only for stored logs,
 * so that records age while no request, session or election times out.
 */
import type { Clock, JumpingClock, Timer } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'

export class SkippingTime {
  readonly #baseMs: () => number
  readonly #storageClocks = new Set<StorageClock>()
  #skippedMs = 0

  /** @param baseMs the wall time without the jumps */
  constructor(baseMs: () => number) {
    this.#baseMs = baseMs
  }

  get skippedMs(): number {
    return this.#skippedMs
  }

  nowMs(): number {
    return Math.floor(this.#baseMs()) + this.#skippedMs
  }

  /** Moves the wall clocks by `wallMs`, and the timers of stored logs by `storageMs`. */
  jump(wallMs: number, storageMs: number): void {
    this.#skippedMs += wallMs
    for (const clock of this.#storageClocks) clock.jump(storageMs)
  }

  clockOf({ io: { clock } }: SimProcess): Clock {
    return {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => this.nowMs(),
      after: (delayMs, callback) => clock.after(delayMs, callback),
      soon: (callback) => clock.soon(callback),
    }
  }

  storageClockOf(process: SimProcess): Clock {
    const clock = new StorageClock(this.clockOf(process))
    this.#storageClocks.add(clock)
    process.own({ die: () => this.#storageClocks.delete(clock) })
    return clock
  }
}

class StorageClock implements JumpingClock {
  readonly #clock: Clock
  /** For each pending timer, a function that sets it again for its remaining time. */
  readonly #rearms = new Set<() => void>()
  #aheadMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get withoutJumps(): Clock {
    return this.#clock
  }

  jump(deltaMs: number): void {
    this.#aheadMs += deltaMs
    for (const rearm of this.#rearms) rearm()
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs() + this.#aheadMs
  }

  wallMs(): number {
    return this.#clock.wallMs()
  }

  after(delayMs: number, callback: () => void): Timer {
    const dueMs = this.monotonicMs() + delayMs
    const fire = (): void => {
      this.#rearms.delete(rearm)
      callback()
    }
    const rearm = (): void => {
      timer.cancel()
      timer = this.#clock.after(dueMs - this.monotonicMs(), fire)
    }
    let timer = this.#clock.after(delayMs, fire)
    this.#rearms.add(rearm)
    return {
      cancel: () => {
        this.#rearms.delete(rearm)
        timer.cancel()
      },
    }
  }

  soon(callback: () => void): void {
    this.#clock.soon(callback)
  }
}
