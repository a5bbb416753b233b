import type { Clock, TurnSource } from '../../io/index.ts'

/**
 * Measures how long one request occupies the event loop. Waiting for data, disks or replicas is
 * free. A long request asks for its turn between all its steps, so this class takes the place of
 * `Turns` and reads the clock there.
 */
export class RequestTime implements TurnSource {
  spentMs = 0
  readonly #clock: Clock
  readonly #turns: TurnSource
  /** When the request was last seen running; null while it waits. */
  #seenMs: number | null = null

  constructor(clock: Clock, turns: TurnSource) {
    this.#clock = clock
    this.#turns = turns
  }

  /** Counts the time since the last call, unless the request has waited in between. */
  tick(): void {
    const nowMs = this.#clock.monotonicMs()
    if (this.#seenMs === null) queueMicrotask(() => (this.#seenMs = null))
    else this.spentMs += nowMs - this.#seenMs
    this.#seenMs = nowMs
  }

  /** Counts work that another thread has done for the request. */
  add(spentMs: number): void {
    this.tick()
    this.spentMs += spentMs
  }

  mayGoOn(): boolean {
    this.tick()
    return this.#turns.mayGoOn()
  }

  wait(resume: () => void, isPassedOver?: boolean): void {
    this.tick()
    this.#turns.wait(resume, isPassedOver)
  }
}
