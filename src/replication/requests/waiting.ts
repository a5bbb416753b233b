/** Requests parked on a partition until the log has moved far enough. Nothing here polls. */

export type CommitOutcome = 'committed' | 'leadershipLost' | 'storageFailed'

export interface CommitWaiter {
  readonly offsetEnd: number
  /** Null: nobody waits any more. */
  done: ((outcome: CommitOutcome) => void) | null
}

/** So many that were taken back stay in the list at least, before it is made anew. */
const GONE_MIN = 64

/**
 * Produce requests that wait for an end (the high watermark, or the durable end) to pass what they appended. The waiting list is in the order of
 * offsets, so that waking up is proportional to what wakes up.
 */
export class CommitWaiters {
  #waiters: CommitWaiter[] = []
  #goneCount = 0

  get count(): number {
    return this.#waiters.length - this.#goneCount
  }

  /** Calls `done` once: when {@link advance} reaches `offsetEnd` or {@link fail} gives up. Returns what {@link remove} takes. */
  add(offsetEnd: number, done: (outcome: CommitOutcome) => void): CommitWaiter {
    const waiter = { offsetEnd, done }
    // Nearly always the last one: only a batch that was sent again lies in front of others.
    let at = this.#waiters.length
    while (at > 0 && (this.#waiters[at - 1]?.offsetEnd ?? 0) > offsetEnd) at -= 1
    this.#waiters.splice(at, 0, waiter)
    return waiter
  }

  /** Nobody waits for it any more. */
  remove(waiter: CommitWaiter): void {
    if (waiter.done === null) return
    waiter.done = null
    this.#goneCount += 1
    if (this.#goneCount < GONE_MIN || this.#goneCount * 2 < this.#waiters.length) return
    this.#waiters = this.#waiters.filter(({ done }) => done !== null)
    this.#goneCount = 0
  }

  advance(end: number): void {
    const first = this.#waiters.findIndex(({ offsetEnd, done }) => done !== null && offsetEnd > end)
    const count = first === -1 ? this.#waiters.length : first
    if (count > 0) this.#wake(count, 'committed')
  }

  /** What was appended may be lost, with the leadership or with the disk: nobody may be told that it is committed. */
  fail(outcome: Exclude<CommitOutcome, 'committed'>): void {
    this.#wake(this.#waiters.length, outcome)
  }

  #wake(count: number, outcome: CommitOutcome): void {
    for (const waiter of this.#waiters.splice(0, count)) {
      const { done } = waiter
      // Whoever takes it back now is too late.
      waiter.done = null
      if (done === null) this.#goneCount -= 1
      else done(outcome)
    }
  }
}

/** Fetch requests that wait for bytes, possibly on many partitions at once. */
export class DataWaiters {
  readonly #listeners = new Set<(newBytes: number) => void>()

  get count(): number {
    return this.#listeners.size
  }

  /** @param listener called with the bytes that have become visible. Returns a function that ends the waiting. */
  add(listener: (newBytes: number) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  notify(newBytes: number): void {
    if (this.#listeners.size === 0) return
    for (const listener of this.#listeners) listener(newBytes)
  }
}
