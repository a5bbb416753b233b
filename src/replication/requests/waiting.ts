/**
 * Requests that wait on a partition until its log has advanced far enough. They take the place of
 * Apache Kafka's purgatories, and nothing here polls.
 */
import { countWhile } from '../../base/index.ts'
import type { Clock } from '../../io/index.ts'

export type CommitOutcome = 'committed' | 'leadershipLost' | 'storageFailed'

export interface CommitWaiter {
  readonly offsetEnd: number
  /** The list clears it when it wakes or removes the waiter. */
  isWaiting: boolean
  done(outcome: CommitOutcome): void
}

/** The list is compacted only when it holds at least this many removed waiters. */
const COMPACT_AFTER_REMOVALS = 64
/** Shared by all lists that have never had a waiter, to save memory. It stays empty. */
const NO_WAITERS: CommitWaiter[] = []

/**
 * Produce requests that wait for the high watermark or the ackable offset to pass their records. The list
 * is sorted by offset, so an advance visits only the waiters that it wakes.
 */
export class CommitWaiters {
  #waiters = NO_WAITERS
  #removedCount = 0

  get count(): number {
    return this.#waiters.length - this.#removedCount
  }

  /** The lowest offset that somebody waits for; Infinity if nobody waits. */
  get lowestAwaitedOffset(): number {
    return this.#waiters.find(({ isWaiting }) => isWaiting)?.offsetEnd ?? Infinity
  }

  /**
   * Calls `done` once, when {@link advance} reaches `offsetEnd` or {@link fail} is called. Returns
   * a handle for {@link remove}.
   */
  add(offsetEnd: number, done: (outcome: CommitOutcome) => void): CommitWaiter {
    const waiter = { offsetEnd, isWaiting: true, done }
    this.insert(waiter)
    return waiter
  }

  /** Like {@link add}, for a caller that has an object anyway and so needs no closure. */
  insert(waiter: CommitWaiter): void {
    const { offsetEnd } = waiter
    if (this.#waiters === NO_WAITERS) this.#waiters = []
    // Search from the end: only a resent batch belongs before other waiters.
    let index = this.#waiters.length
    while (index > 0 && (this.#waiters[index - 1]?.offsetEnd ?? 0) > offsetEnd) index -= 1
    if (index === this.#waiters.length) this.#waiters.push(waiter)
    else this.#waiters.splice(index, 0, waiter)
  }

  /**
   * Cancels a waiter without calling it, and drops the reference to it, because it may hold a whole
   * request.
   */
  remove(waiter: CommitWaiter): void {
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

  advance(end: number): void {
    const waiters = this.#waiters
    let count = 0
    for (; count < waiters.length; count++) {
      const { offsetEnd, isWaiting } = waiters[count] as CommitWaiter
      if (isWaiting && offsetEnd > end) break
    }
    if (count > 0) this.#completeFirst(count, 'committed')
  }

  /** Fails all waiters, because their records may be lost with the leadership or the disk. */
  fail(outcome: Exclude<CommitOutcome, 'committed'>): void {
    this.#completeFirst(this.#waiters.length, outcome)
  }

  #completeFirst(count: number, outcome: CommitOutcome): void {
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
 * A callback for new bytes. It is an object because closures would cost every idle partition
 * hundreds of bytes.
 */
export interface DataListener {
  /** `stableBytes` is what has become visible to read_committed consumers. */
  notify(newBytes: number, stableBytes: number): void
}

/** A subscription from which a {@link DataListener} can be removed. */
export interface DataSubscription {
  remove(listener: DataListener): void
}

/**
 * Fetch requests that wait for bytes, possibly on many partitions at once, and fetch sessions in
 * which the partition is idle. A change without bytes is reported as 0 bytes, which wakes no
 * request, but the sessions read the partition again.
 */
export class DataWaiters implements DataSubscription {
  /** Counts the calls of {@link notify}, so that a reader can tell that it has missed one. */
  notificationCount = 0
  /** Most lists stay empty, or have one request at a time. Only a second one makes a Set. */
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
 * Waits until `minBytes` more have become visible across all lists, or `maxWaitMs` has passed. Reads nothing.
 *
 * @param onDisconnect registers a handler for the client's disconnect; returns a function to remove it
 * @returns false if the client has disconnected
 */
export function awaitBytes(
  clock: Clock,
  waiterLists: readonly DataWaiters[],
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

/** A leader refuses acks=all records while more abandoned bytes than this are uncommitted. */
const ABANDONED_BYTES_MAX = 32 * 1024 * 1024

/**
 * The acks=all appends of a partition whose producers have stopped waiting. A producer that waits
 * holds memory of the node, which bounds how far the leader gets ahead. One that gives up and sends
 * again does not, so its records are counted here until they are committed.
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
