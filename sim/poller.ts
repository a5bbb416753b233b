import type { World } from '#foundation/simulated'
import { Violation } from './violation.ts'

export interface PollerOptions {
  /** A wait that takes longer fails the seed with a `liveness` violation. */
  readonly timeoutMs: number
  readonly intervalMs: number
  readonly sleep: (delayMs: number) => Promise<void>
}

/** Says what has not happened yet, or null if all has. */
export type WhatIsMissing = () => Promise<string | null> | string | null

/** Waits in simulated time for things that must happen in the end. */
export class Poller {
  readonly #world: World
  readonly #options: PollerOptions

  constructor(world: World, options: PollerOptions) {
    this.#world = world
    this.#options = options
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    const startMs = this.#world.nowMs
    while (!isDone()) await this.#pause(startMs, `timed out waiting for ${what}`)
  }

  /** Repeats the attempt until it resolves with true. */
  async retry(what: string, attempt: () => Promise<boolean>): Promise<void> {
    const startMs = this.#world.nowMs
    while (!(await attempt())) await this.#pause(startMs, `timed out waiting for ${what}`)
  }

  /** Each time that something is missing, the trace gets a line that begins with `label`. */
  async untilNothingIsMissing(
    label: string,
    whatIsMissing: WhatIsMissing,
    intervalMs?: number,
  ): Promise<void> {
    const startMs = this.#world.nowMs
    for (let missing = await whatIsMissing(); missing !== null; missing = await whatIsMissing()) {
      this.#world.note(`${label}: ${missing}`)
      await this.#pause(startMs, missing, intervalMs)
    }
  }

  #pause(startMs: number, problem: string, intervalMs = this.#options.intervalMs): Promise<void> {
    const { timeoutMs, sleep } = this.#options
    if (this.#world.nowMs > startMs + timeoutMs) throw new Violation('liveness', problem)
    return sleep(intervalMs)
  }
}
