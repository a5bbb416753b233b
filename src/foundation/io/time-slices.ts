/**
 * Limits how long work may hold the event loop, which also carries heartbeats and votes. A loop
 * that runs alone uses a {@link TimeSlice}. Many callers that must share one budget use
 * {@link TimeSliceScheduler}, and a long request takes its share of that budget through a
 * {@link Yielder}.
 */
import { nextTurn } from './clock.ts'
import type { Clock } from './clock.ts'

/**
 * What each kind of work may use of one turn of the event loop. The limit on steps makes long
 * background work yield in the simulator too, where work takes no time.
 */
const LIMITS = {
  /** All requests of a node together. */
  requests: { ms: 8, steps: Infinity },
  /**
   * Followers' requests, which free the memory of Produce requests. Consumers' reads from disk end
   * outside every budget and can make turns long, so these get half as much time as they have waited.
   */
  replication: { ms: 64, msMin: 8, steps: Infinity },
  /**
   * Work that gets cheaper by waiting: the later a consumer is answered, the more records one answer
   * carries. It gets half as much time as it has just waited, so it never makes turns long.
   */
  tailing: { ms: 8, msMin: 0.2, steps: Infinity },
  /** Work that requests wait for, such as queued writes or the loading of a coordinator. */
  urgent: { ms: 5, steps: Infinity },
  /** Compaction, checkpoints, periodic checks, reports. */
  background: { ms: 2, steps: 1_000 },
  /** What the web console does on the broker's thread. */
  console: { ms: 1, steps: Infinity },
} as const

type WorkKind = keyof typeof LIMITS

/**
 * A loop that has just been idle has time, so this much work needs no turn. To find the end of a turn
 * takes two macrotasks, which a lone small request would have to pay for alone.
 */
const AFTER_IDLE_MS = 0.5

/** What is left of a turn. Between two steps: `if (budget.isSpent()) await budget.yield()`. */
export class TimeSlice {
  readonly #clock: Clock
  readonly #limits: (typeof LIMITS)[WorkKind]
  #endMs = 0
  #stepCount = 0

  constructor(clock: Clock, kind: WorkKind) {
    this.#clock = clock
    this.#limits = LIMITS[kind]
    this.renew()
  }

  /** Counts one step, and returns true if the work must yield now. */
  isSpent(): boolean {
    return ++this.#stepCount >= this.#limits.steps || this.#clock.monotonicMs() >= this.#endMs
  }

  /** Resolves in the next turn, with a full budget. */
  async yield(): Promise<void> {
    await nextTurn(this.#clock)
    this.renew()
  }

  /**
   * For a caller that has yielded in another way, such as by waiting for the disk.
   *
   * @param hasWaited work was due ever since the last budget ended
   */
  renew(hasWaited = false): void {
    const limits = this.#limits
    const nowMs = this.#clock.monotonicMs()
    const waitedMs = hasWaited ? nowMs - this.#endMs : 0
    const ms = 'msMin' in limits ? Math.max(limits.msMin, waitedMs / 2) : Infinity
    this.#endMs = nowMs + Math.min(ms, limits.ms)
    this.#stepCount = 0
  }
}

/**
 * Shares one budget among many callers, and queues those that find it spent. One read can bring
 * hundreds of requests, and one change of the metadata can touch thousands of partitions: each is
 * quick, but together they would block the loop.
 */
export class TimeSliceScheduler {
  readonly #clock: Clock
  readonly #budget: TimeSlice
  #isOpen = false
  /** The loop's idle time at the last look, and until when work goes on without a turn. */
  #idleMs = 0
  #freeUntilMs = -Infinity
  /** Waiters that were resumed in the last turn, and found its time used up. They have the next to themselves. */
  readonly #requeued: Array<() => void> = []
  readonly #waiting: Array<() => void> = []

  constructor(clock: Clock, kind: WorkKind) {
    this.#clock = clock
    this.#budget = new TimeSlice(clock, kind)
  }

  /** Returns false if this turn's time is used up. Then {@link wait} for the next. */
  hasTimeLeft(): boolean {
    if (!this.#isOpen) {
      if (this.#wasJustIdle()) return true
      // Two macrotasks, because the first only ends the current, partial event loop iteration.
      this.#open(2)
    }
    return !this.#budget.isSpent()
  }

  /** Calls `resume` in a later turn, in call order. Waiters that are requeued go first. */
  wait(resume: () => void, isRequeued = false): void {
    if (!this.#isOpen) this.#open(2)
    if (isRequeued) this.#requeued.push(resume)
    else this.#waiting.push(resume)
  }

  /** Calls `work` now if there is time and nobody waits, otherwise in its turn. It must not throw. */
  do(work: () => void): void {
    if (!this.#hasWaiters && this.hasTimeLeft()) work()
    else this.wait(work)
  }

  /** Calls all waiters now. */
  finish(): void {
    while (this.#hasWaiters) this.#resumeWhile(() => true)
  }

  get #hasWaiters(): boolean {
    return this.#requeued.length > 0 || this.#waiting.length > 0
  }

  #wasJustIdle(): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs < this.#freeUntilMs) return true
    const idleMs = this.#clock.idleMs?.() ?? 0
    if (idleMs === this.#idleMs) return false
    this.#idleMs = idleMs
    this.#freeUntilMs = nowMs + AFTER_IDLE_MS
    return true
  }

  #open(macrotasks: number): void {
    this.#isOpen = true
    this.#budget.renew(this.#hasWaiters)
    this.#closeAfter(macrotasks)
  }

  #closeAfter(macrotasks: number): void {
    this.#clock.soon(() => {
      if (macrotasks > 1) return this.#closeAfter(macrotasks - 1)
      this.#isOpen = false
      if (!this.#hasWaiters) return
      this.#open(1)
      this.#resumeWhile(() => this.hasTimeLeft())
    })
  }

  /**
   * Resumes at least one waiter, so that a jumping clock cannot stop all progress.
   *
   * A waiter that resolves a promise works only after this loop has ended, and by then those behind
   * it may have used up the time. If they could do so in the next turn too, it would never get any.
   */
  #resumeWhile(hasTimeLeft: () => boolean): void {
    const queue = this.#requeued.length > 0 ? this.#requeued : this.#waiting
    // Whoever starts to wait from now on belongs to the next turn.
    const { length } = queue
    let count = 0
    do queue[count++]?.()
    while (count < length && hasTimeLeft())
    queue.splice(0, count)
  }
}

export type TimeSliceSource = Pick<TimeSliceScheduler, 'hasTimeLeft' | 'wait'>

/** Spreads a long request over several turns: between steps it yields if the time is used up. */
export class Yielder {
  readonly #scheduler: TimeSliceSource
  #hasBegun = false
  #isYielding = false

  constructor(scheduler: TimeSliceSource) {
    this.#scheduler = scheduler
  }

  /**
   * Whether there is time for another step. The first step is always allowed, because the
   * connection checked before it started the request.
   */
  hasTimeLeft(): boolean {
    const isAllowed = !this.#hasBegun || this.#scheduler.hasTimeLeft()
    this.#hasBegun = true
    if (isAllowed) this.#isYielding = false
    return isAllowed
  }

  /** Resolves in a later turn. Check again then: other requests may have used up its time. */
  yield(): Promise<void> {
    const isRequeued = this.#isYielding
    this.#isYielding = true
    return new Promise((resolve) => this.#scheduler.wait(resolve, isRequeued))
  }

  /** Resolves in a later turn in which there is time. */
  async yieldUntilTimeLeft(): Promise<void> {
    this.#hasBegun = true
    do await this.yield()
    while (!this.hasTimeLeft())
  }

  /**
   * Calls `work` in a later turn in which there is time. Unlike the code after
   * {@link yieldUntilTimeLeft}, it runs before the next waiter is resumed. So many waiters cannot
   * all find the same time left.
   */
  runAfterYield<T>(work: () => T | Promise<T>): Promise<T> {
    this.#hasBegun = true
    return new Promise((resolve) => {
      const resume = (): void => {
        // A promise turns an exception into a rejection, which Turns must not see.
        if (this.hasTimeLeft()) resolve(new Promise<T>((settle) => settle(work())))
        else this.#scheduler.wait(resume, true)
      }
      this.#scheduler.wait(resume)
    })
  }

  /** Runs all `steps`, yielding when needed. Returns no promise if they fit into this turn. */
  finish<T>(steps: Iterator<void, T>): T | Promise<T> {
    while (this.hasTimeLeft()) {
      const step = steps.next()
      if (step.done === true) return step.value
    }
    return this.yield().then(() => this.finish(steps))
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
      while (!this.hasTimeLeft()) await this.yield()
      const result = step(item)
      results.push(result instanceof Promise ? await result : result)
    }
    return results
  }
}
