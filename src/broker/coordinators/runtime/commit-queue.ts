/** Queues a shard's callbacks until its log is committed up to their offsets. */
import { assert } from '#foundation/base'

/** A callback that waits until the log is committed up to `offsetEnd`. */
export interface Waiting {
  readonly offsetEnd: number
  readonly deadlineMs: number
  /** Called once: 0, or the error code. */
  readonly done: (errorCode: number) => void
}

/** Callbacks that wait for a commit, ordered by offset and therefore also by deadline. */
export class CommitWaiters {
  #waiting: Waiting[] = []

  get count(): number {
    return this.#waiting.length
  }

  /** The earliest deadline, or null if the queue is empty. */
  get nextDeadlineMs(): number | null {
    return this.#waiting[0]?.deadlineMs ?? null
  }

  add(entry: Waiting): void {
    const last = this.#waiting.at(-1)
    assert(last === undefined || last.offsetEnd <= entry.offsetEnd, 'Commits are awaited in order')
    this.#waiting.push(entry)
  }

  /** The log is committed up to `offsetEnd` (exclusive). */
  committed(offsetEnd: number): void {
    const end = this.#waiting.findIndex((entry) => entry.offsetEnd > offsetEnd)
    this.#take(end < 0 ? this.#waiting.length : end, 0)
  }

  /** Fails the entries whose deadline has passed. */
  expire(nowMs: number, errorCode: number): void {
    const end = this.#waiting.findIndex((entry) => entry.deadlineMs > nowMs)
    this.#take(end < 0 ? this.#waiting.length : end, errorCode)
  }

  failAll(errorCode: number): void {
    this.#take(this.#waiting.length, errorCode)
  }

  /** Removes the entries before calling them, because a callback may add new entries. */
  #take(count: number, errorCode: number): void {
    if (count === 0) return
    for (const { done } of this.#waiting.splice(0, count)) done(errorCode)
  }
}
