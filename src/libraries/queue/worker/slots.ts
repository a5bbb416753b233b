/**
 * Divides a worker's concurrency among its share sessions, one per leader. A slot is the capacity
 * to run one job. Every acquisition counts towards a record's delivery limit, so a session fetches
 * only as many jobs as can start at once.
 */

/** A share session that competes for slots. */
export interface JobFetcher {
  /** True if its last fetch returned jobs. */
  readonly lastFetchHadJobs: boolean
  /** True while it has a long poll in flight. */
  readonly isLongPolling: boolean
  /** Makes its long poll return early, which releases the slots that it has reserved. */
  interrupt(): void
  /** Prompts the fetcher to call {@link ConcurrencySlots.reserve} again. */
  wake(): void
}

export interface SlotReservation {
  readonly count: number
  /**
   * Whether the fetch may wait for jobs. False if another session could use the slots meanwhile.
   */
  readonly mayWait: boolean
  /** True if every other session has slots or can get some, so a long poll starves none of them. */
  readonly mayLongPoll: boolean
}

export class ConcurrencySlots {
  /** The number of slots that are neither reserved by a fetch nor used by a job. */
  #free: number
  /** How many more jobs the rate limit lets start. */
  #permits: number
  #isFetchingEnabled = true
  readonly #fetchers = new Set<JobFetcher>()
  /** The fetchers that wait for a slot, in FIFO order. */
  readonly #waiting = new Set<JobFetcher>()

  /** Set from {@link handOver} until the next fetch has ended. */
  #onFetched: (() => void) | null = null

  constructor(total: number, permits = Infinity) {
    this.#free = total
    this.#permits = permits
  }

  /** Resumes (true) or pauses (false) fetching. While paused, no fetcher gets a slot. */
  setFetchingEnabled(isEnabled: boolean): void {
    if (isEnabled === this.#isFetchingEnabled) return
    this.#isFetchingEnabled = isEnabled
    if (!isEnabled) {
      this.#interruptAll()
      this.fetched()
    }
    this.#wakeNext()
  }

  join(fetcher: JobFetcher): void {
    this.#fetchers.add(fetcher)
  }

  leave(fetcher: JobFetcher): void {
    this.#fetchers.delete(fetcher)
    this.stopWaiting(fetcher)
  }

  /**
   * Reserves slots for one fetch. Returns null if the fetcher must wait. The fetcher is woken when
   * it is first in line, and must then call `reserve` or `stopWaiting`.
   */
  reserve(fetcher: JobFetcher): SlotReservation | null {
    const [first] = this.#waiting.add(fetcher)
    const mayReserve = this.#isFetchingEnabled && this.#available > 0 && first === fetcher
    if (!mayReserve || fetcher.lastFetchHadJobs) this.#interruptAll()
    if (!mayReserve) return null
    this.#waiting.delete(fetcher)
    const count = Math.ceil(this.#available / (fetcher.lastFetchHadJobs ? 1 : this.#fetchers.size))
    this.#free -= count
    this.#permits -= count
    this.#wakeNext()
    const otherFetchers = [...this.#fetchers].filter((it) => it !== fetcher)
    const mayWait =
      this.#waiting.size === 0 && !otherFetchers.some(({ lastFetchHadJobs }) => lastFetchHadJobs)
    const mayLongPoll =
      mayWait && this.#available >= otherFetchers.filter((it) => !it.isLongPolling).length
    return { count, mayWait, mayLongPoll }
  }

  /** Removes a fetcher from the wait queue, because it will not fetch now. */
  stopWaiting(fetcher: JobFetcher): void {
    if (this.#waiting.delete(fetcher)) this.#wakeNext()
  }

  /**
   * Releases reserved slots for which the fetch returned no job, or the slot of a finished job.
   *
   * @param permitCount how many rate-limit permits to release. The permit of a job that has started
   * is released separately, after the limit's period.
   */
  release(count: number, permitCount = count): void {
    this.#free += count
    this.#permits += permitCount
    this.#wakeNext()
  }

  /**
   * Releases the slot of a job whose handler has returned. Resolves when the next fetch has ended,
   * or none may be sent.
   */
  handOver(): Promise<void> {
    this.release(1, 0)
    if (!this.#isFetchingEnabled || this.#available <= 0) return Promise.resolve()
    return new Promise((resolve) => (this.#onFetched = resolve))
  }

  /** True if {@link handOver} waits for the next fetch, which therefore must not wait for jobs. */
  get isFetchAwaited(): boolean {
    return this.#onFetched !== null
  }

  /** Call it when a fetch has ended, and the worker has its jobs. */
  fetched(): void {
    this.#onFetched?.()
    this.#onFetched = null
  }

  get #available(): number {
    return Math.min(this.#free, this.#permits)
  }

  #wakeNext(): void {
    const [first] = this.#waiting
    if (this.#isFetchingEnabled && this.#available > 0) first?.wake()
  }

  #interruptAll(): void {
    for (const fetcher of this.#fetchers) fetcher.interrupt()
  }
}
