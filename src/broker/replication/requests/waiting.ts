/**
 * Per-partition lists of delayed requests, which wait until the log has advanced far enough. They
 * replace Apache Kafka's purgatories. Waiters are completed by callbacks; nothing here polls.
 */
import { countWhile } from '#foundation/base'
import type { Clock } from '#foundation/io'

export type ProduceWaitOutcome = 'committed' | 'leadershipLost' | 'storageFailed'

export interface ProduceWaiter {
  /** The offset after the last record that the request waits for. */
  readonly offsetEnd: number
  /** Set to false by {@link ProduceWaiters} when it completes or removes the waiter. */
  isWaiting: boolean
  done(outcome: ProduceWaitOutcome): void
}

/** The list is compacted only when it holds at least this many removed waiters. */
const COMPACT_AFTER_REMOVALS = 64
/** Shared by all lists that have never had a waiter, to save memory. It stays empty. */
const NO_WAITERS: ProduceWaiter[] = []

/**
 * Produce requests that wait until an offset has advanced past their records: the high watermark
 * for acks=all, or the end of the leader's completed local writes for acks=1. The list is sorted by
 * offset, so an advance visits only the waiters that it completes.
 */
export class ProduceWaiters {
  #waiters = NO_WAITERS
  #removedCount = 0

  get count(): number {
    return this.#waiters.length - this.#removedCount
  }

  /** The lowest offset that a waiter waits for; Infinity if there is no waiter. */
  get lowestAwaitedOffset(): number {
    return this.#waiters.find(({ isWaiting }) => isWaiting)?.offsetEnd ?? Infinity
  }

  /**
   * Calls `done` once, when {@link advance} reaches `offsetEnd` or {@link fail} is called. Returns
   * a handle for {@link remove}.
   */
  add(offsetEnd: number, done: (outcome: ProduceWaitOutcome) => void): ProduceWaiter {
    const waiter = { offsetEnd, isWaiting: true, done }
    this.insert(waiter)
    return waiter
  }

  /**
   * Like {@link add}, but takes the caller's own waiter object, which avoids allocating a closure.
   */
  insert(waiter: ProduceWaiter): void {
    const { offsetEnd } = waiter
    if (this.#waiters === NO_WAITERS) this.#waiters = []
    // Search from the end. Waiters arrive in offset order, except for a producer's duplicate batch,
    // which waits for the offset of the original.
    let index = this.#waiters.length
    while (index > 0 && (this.#waiters[index - 1]?.offsetEnd ?? 0) > offsetEnd) index -= 1
    if (index === this.#waiters.length) this.#waiters.push(waiter)
    else this.#waiters.splice(index, 0, waiter)
  }

  /**
   * Cancels a waiter without calling `done`. A placeholder takes its slot, because the waiter may
   * keep a whole request in memory.
   */
  remove(waiter: ProduceWaiter): void {
    if (!waiter.isWaiting) return
    waiter.isWaiting = false
    const { offsetEnd } = waiter
    const firstIndex = countWhile(this.#waiters, (other) => other.offsetEnd < offsetEnd)
    const index = this.#waiters.indexOf(waiter, firstIndex)
    if (index >= 0) this.#waiters[index] = { offsetEnd, isWaiting: false, done: noop }
    this.#removedCount += 1
    if (
      this.#removedCount < COMPACT_AFTER_REMOVALS ||
      this.#removedCount * 2 < this.#waiters.length
    )
      return
    this.#waiters = this.#waiters.filter(({ isWaiting }) => isWaiting)
    this.#removedCount = 0
  }

  /** Completes the waiters whose `offsetEnd` is at most `end`. */
  advance(end: number): void {
    const waiters = this.#waiters
    let count = 0
    for (; count < waiters.length; count++) {
      const { offsetEnd, isWaiting } = waiters[count] as ProduceWaiter
      if (isWaiting && offsetEnd > end) break
    }
    if (count > 0) this.#completeFirst(count, 'committed')
  }

  /**
   * Fails all waiters, because their records may be lost after a leader change or a disk failure.
   */
  fail(outcome: Exclude<ProduceWaitOutcome, 'committed'>): void {
    this.#completeFirst(this.#waiters.length, outcome)
  }

  #completeFirst(count: number, outcome: ProduceWaitOutcome): void {
    for (const waiter of this.#waiters.splice(0, count)) {
      const { isWaiting } = waiter
      // This makes a later remove() do nothing.
      waiter.isWaiting = false
      if (isWaiting) waiter.done(outcome)
      else this.#removedCount -= 1
    }
  }
}

function noop(): void {}

/**
 * A callback for new bytes. It is an object rather than a closure, because closures would cost
 * hundreds of bytes for every partition in a fetch session.
 */
export interface DataListener {
  /**
   * `stableBytes` counts the new bytes below the last stable offset, which read_committed consumers
   * can read.
   */
  notify(newBytes: number, stableBytes: number): void
}

/** A subscription from which a {@link DataListener} can be removed. */
export interface DataSubscription {
  remove(listener: DataListener): void
}

/**
 * The listeners for new data in one partition: delayed fetches, which may wait on many partitions
 * at once, and fetch sessions that skip the partition until it changes. A change without new
 * records is reported as 0 bytes. That completes no delayed fetch, but makes the sessions read the
 * partition again.
 */
export class FetchWaiters implements DataSubscription {
  /** Counts the calls of {@link notify}, so that a reader can tell that it has missed one. */
  notificationCount = 0
  /** Usually there is at most one listener, so a Set is allocated only for the second. */
  #listeners: DataListener | Set<DataListener> | null = null

  get count(): number {
    const listeners = this.#listeners
    return listeners instanceof Set ? listeners.size : Number(listeners !== null)
  }

  /** Notifies `listener` of the bytes that become visible, until it is removed. */
  add(listener: DataListener): this {
    const listeners = this.#listeners
    if (listeners === null) this.#listeners = listener
    else if (listeners instanceof Set) listeners.add(listener)
    else this.#listeners = new Set([listeners, listener])
    return this
  }

  remove(listener: DataListener): void {
    const listeners = this.#listeners
    if (listeners === listener) this.#listeners = null
    else if (listeners instanceof Set) listeners.delete(listener)
  }

  notify(newBytes: number, stableBytes = newBytes): void {
    const listeners = this.#listeners
    this.notificationCount += 1
    if (!(listeners instanceof Set)) return listeners?.notify(newBytes, stableBytes)
    for (const listener of listeners) listener.notify(newBytes, stableBytes)
  }
}

/**
 * Waits until `minBytes` more bytes have become readable across all `waiterLists`, or `maxWaitMs`
 * has passed (DelayedFetch in Apache Kafka). Does not read the logs.
 *
 * @param onDisconnect registers a handler for the client's disconnect; returns a function that
 *   removes it
 * @returns false if the client has disconnected
 */
export function awaitMinBytes(
  clock: Clock,
  waiterLists: readonly FetchWaiters[],
  { minBytes, isReadCommitted }: { minBytes: number; isReadCommitted?: boolean },
  maxWaitMs: number,
  onDisconnect: (handler: () => void) => () => void,
): Promise<boolean> {
  return new Promise((resolve) => {
    let bytes = 0
    let removeDisconnectHandler = (): void => {}
    const finish = (isConnected: boolean): void => {
      timer.cancel()
      for (const list of waiterLists) list.remove(listener)
      removeDisconnectHandler()
      resolve(isConnected)
    }
    const timer = clock.after(maxWaitMs, () => finish(true))
    const listener: DataListener = {
      notify(newBytes, stableBytes) {
        bytes += isReadCommitted ? stableBytes : newBytes
        if (bytes >= minBytes) finish(true)
      },
    }
    for (const list of waiterLists) list.add(listener)
    removeDisconnectHandler = onDisconnect(() => finish(false))
  })
}

/** A leader rejects acks=all appends while more abandoned bytes than this are uncommitted. */
const ABANDONED_BYTES_MAX = 32 * 1024 * 1024

/**
 * Tracks a partition's abandoned appends: acks=all appends whose requests have timed out or whose
 * clients have disconnected. A pending produce request counts against the broker's memory limit,
 * which bounds how far the leader gets ahead of its followers. An abandoned request no longer
 * counts, and its producer may resend it. So its bytes are counted here until they are committed.
 */
export class AbandonedAppends {
  #offsetEnd = 0
  #sizeBytes = 0

  add(offsetEnd: number, sizeBytes: number, highWatermark: number): void {
    if (highWatermark >= this.#offsetEnd) this.#sizeBytes = 0
    this.#offsetEnd = Math.max(this.#offsetEnd, offsetEnd)
    this.#sizeBytes += sizeBytes
  }

  isAnyUncommitted(highWatermark: number): boolean {
    return highWatermark < this.#offsetEnd
  }

  isOverLimit(highWatermark: number): boolean {
    return this.#sizeBytes > ABANDONED_BYTES_MAX && this.isAnyUncommitted(highWatermark)
  }
}
