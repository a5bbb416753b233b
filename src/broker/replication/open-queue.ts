import { partitionKey, present } from '#foundation/base'
import type { Uuid } from '#foundation/base'

/**
 * High enough to keep a log dir busy, and low enough that an open which a request triggers does not
 * queue for long.
 */
const CONCURRENT_OPENS_MAX = 256

/**
 * Limits the concurrency of background log opens, which no request is waiting for. If all started
 * at once, each would hold kilobytes of memory while it waits, and an open that a request triggers
 * would queue behind all of them.
 */
export class LogOpenQueue {
  readonly #open: (topicId: Uuid, index: number) => Promise<unknown> | null
  readonly #queued = new Map<string, readonly [Uuid, number]>()
  /** A long-lived iterator, because a new one would have to skip all deleted Map entries again. */
  #iterator = this.#queued.entries()
  #runningCount = 0
  #hasProgressed = false

  /** @param open opens a replica, or returns null if that is no longer needed. Must not reject. */
  constructor(open: (topicId: Uuid, index: number) => Promise<unknown> | null) {
    this.#open = open
  }

  /** Opens the replica now if the concurrency limit allows, and otherwise queues it. */
  add(topicId: Uuid, index: number): void {
    if (this.#queued.size === 0) this.#iterator = this.#queued.entries()
    this.#queued.set(partitionKey(topicId, index), [topicId, index])
    this.#startUpTo(CONCURRENT_OPENS_MAX)
  }

  /**
   * Call this periodically. If no open has finished since the last call, it starts all queued
   * opens: a stalled log dir must not block the replicas in the other log dirs.
   */
  startAllIfStalled(): void {
    if (!this.#hasProgressed) this.#startUpTo(Infinity)
    this.#hasProgressed = false
  }

  #startUpTo(runningMax: number): void {
    while (this.#runningCount < runningMax && this.#queued.size > 0) {
      const [key, replica] = present(this.#iterator.next().value, 'the queue is not empty')
      this.#queued.delete(key)
      const opening = this.#open(...replica)
      if (opening === null) continue
      this.#runningCount += 1
      void opening.then(() => this.#onOpenFinished())
    }
  }

  #onOpenFinished(): void {
    this.#runningCount -= 1
    this.#hasProgressed = true
    this.#startUpTo(CONCURRENT_OPENS_MAX)
  }
}
