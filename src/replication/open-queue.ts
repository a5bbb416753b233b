import { partitionKey, present } from '../base/index.ts'
import type { Uuid } from '../base/index.ts'

/** Enough to keep a log dir busy, and few enough that a request's own open does not wait long. */
const CONCURRENT_OPENS_MAX = 256

/**
 * Replicas that wait to be opened although no request has asked for them. If all began at once, each
 * would hold kilobytes while it waits, and the open for a request would come after all of them.
 */
export class OpenQueue {
  readonly #open: (topicId: Uuid, index: number) => Promise<unknown> | null
  readonly #queued = new Map<string, readonly [Uuid, number]>()
  /** Kept, because a new iterator would step over all deleted entries again. */
  #iterator = this.#queued.entries()
  #runningCount = 0
  #hasProgressed = false

  /** @param open returns null if the replica needs no opening any more. Must not reject. */
  constructor(open: (topicId: Uuid, index: number) => Promise<unknown> | null) {
    this.#open = open
  }

  /** Opens the replica now if there is room, and otherwise queues it. */
  add(topicId: Uuid, index: number): void {
    if (this.#queued.size === 0) this.#iterator = this.#queued.entries()
    this.#queued.set(partitionKey(topicId, index), [topicId, index])
    this.#startUpTo(CONCURRENT_OPENS_MAX)
  }

  /**
   * Call it periodically. If no open has finished since the last call, it starts all queued ones: a
   * stalled log dir must not keep the replicas in the other log dirs closed.
   */
  startAllIfStalled(): void {
    if (!this.#hasProgressed) this.#startUpTo(Infinity)
    this.#hasProgressed = false
  }

  #startUpTo(runningMax: number): void {
    while (this.#runningCount < runningMax && this.#queued.size > 0) {
      const [key, replica] = present(this.#iterator.next().value, 'a replica waits')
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
