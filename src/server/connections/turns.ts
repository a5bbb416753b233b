import type { Clock } from '../../io/index.ts'

/** How long requests may run before timers, disk callbacks and network reads get a turn. */
const TURN_MS = 8

/**
 * Shares the event loop among the requests. One read can bring hundreds of them, hundreds of
 * connections can be ready at once, and one request can name thousands of partitions: without a
 * limit that work would block the loop.
 */
export class Turns {
  readonly #clock: Clock
  #endMs = 0
  #isOpen = false
  /** Waiters that got no time in the last turn. They go first in the next. */
  #passedOver: Array<() => void> = []
  #waiting: Array<() => void> = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns false if this turn's time is used up. Then {@link wait} for the next. */
  mayGoOn(): boolean {
    // Two macrotasks, because the first only ends the current, partial event loop iteration.
    if (!this.#isOpen) this.#open(2)
    return this.#clock.monotonicMs() < this.#endMs
  }

  /** Calls `resume` in a later turn, in call order. Waiters that were passed over go first. */
  wait(resume: () => void, isPassedOver = false): void {
    if (!this.#isOpen) this.#open(2)
    if (isPassedOver) this.#passedOver.push(resume)
    else this.#waiting.push(resume)
  }

  #open(macrotasks: number): void {
    this.#isOpen = true
    this.#endMs = this.#clock.monotonicMs() + TURN_MS
    this.#closeAfter(macrotasks)
  }

  #closeAfter(macrotasks: number): void {
    this.#clock.soon(() => {
      if (macrotasks > 1) this.#closeAfter(macrotasks - 1)
      else this.#next()
    })
  }

  #next(): void {
    this.#isOpen = false
    const waiting = [...this.#passedOver, ...this.#waiting]
    if (waiting.length === 0) return
    this.#waiting = []
    this.#passedOver = []
    this.#open(1)
    let count = 0
    while (count < waiting.length && this.mayGoOn()) (waiting[count++] as () => void)()
    if (count < waiting.length) this.#passedOver = [...waiting.slice(count), ...this.#passedOver]
  }
}

export type TurnSource = Pick<Turns, 'mayGoOn' | 'wait'>

/** Spreads a long request over several turns: between steps it yields if the time is used up. */
export class Pace {
  readonly #turns: TurnSource
  #hasBegun = false
  #isResting = false

  constructor(turns: TurnSource) {
    this.#turns = turns
  }

  /**
   * Whether there is time for another step. The first step is always allowed, because the
   * connection checked before it started the request.
   */
  mayGoOn(): boolean {
    const isAllowed = !this.#hasBegun || this.#turns.mayGoOn()
    this.#hasBegun = true
    if (isAllowed) this.#isResting = false
    return isAllowed
  }

  /** Resolves in a later turn. Check again then: other requests may have used up its time. */
  rest(): Promise<void> {
    const isPassedOver = this.#isResting
    this.#isResting = true
    return new Promise((resolve) => this.#turns.wait(resolve, isPassedOver))
  }

  /** Resolves in a later turn in which there is time. */
  async turn(): Promise<void> {
    this.#hasBegun = true
    do await this.rest()
    while (!this.mayGoOn())
  }

  /** Runs all `steps`, yielding when needed. Returns no promise if they fit into this turn. */
  finish<T>(steps: Iterator<void, T>): T | Promise<T> {
    while (this.mayGoOn()) {
      const step = steps.next()
      if (step.done === true) return step.value
    }
    return this.rest().then(() => this.finish(steps))
  }

  /** Like {@link map}, but starts each step without waiting for the one before. Steps must not reject. */
  async all<T, R>(items: readonly T[], step: (item: T) => Promise<R>): Promise<R[]> {
    const started: Array<Promise<R>> = []
    await this.map(items, (item) => started.push(step(item)))
    return Promise.all(started)
  }

  /** Calls `step` on each item in order, yielding when needed. */
  async map<T, R>(items: readonly T[], step: (item: T) => R | Promise<R>): Promise<R[]> {
    const results: R[] = []
    for (const item of items) {
      while (!this.mayGoOn()) await this.rest()
      const result = step(item)
      results.push(result instanceof Promise ? await result : result)
    }
    return results
  }
}
