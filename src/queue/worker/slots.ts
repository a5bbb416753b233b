/**
 * Divides a worker's concurrency among its share sessions, one per leader. A slot is the capacity
 * to run one job. Every acquisition counts towards a record's delivery limit, so a session fetches
 * only as many jobs as can start at once.
 */

export interface Fetcher {
  /** Its last fetch returned jobs. */
  readonly isBusy: boolean
  /** It has a long poll in flight. */
  readonly isLongPolling: boolean
  /** Makes its long poll return early, which releases the slots that it has reserved. */
  interrupt(): void
  /** Asks it to call {@link Slots.reserve} again. */
  wake(): void
}

export interface SlotReservation {
  readonly count: number
  /** False if another session could use the slots, so that the fetch must not wait for jobs. */
  readonly mayWait: boolean
  /** Every other session has slots or can get some, so a long poll starves none of them. */
  readonly mayLongPoll: boolean
}

export class Slots {
  /** Neither reserved nor taken by a job. */
  #free: number
  /** How many more jobs the rate limit lets start. */
  #permits: number
  #isOpen = true
  readonly #fetchers = new Set<Fetcher>()
  /** The fetchers that wait for a slot, in FIFO order. */
  readonly #waiting = new Set<Fetcher>()

  constructor(total: number, permits = Infinity) {
    this.#free = total
    this.#permits = permits
  }

  /** While it is closed, nobody gets a slot. */
  setOpen(isOpen: boolean): void {
    if (isOpen === this.#isOpen) return
    this.#isOpen = isOpen
    if (!isOpen) this.#interruptAll()
    this.#wakeNext()
  }

  join(fetcher: Fetcher): void {
    this.#fetchers.add(fetcher)
  }

  leave(fetcher: Fetcher): void {
    this.#fetchers.delete(fetcher)
    this.withdraw(fetcher)
  }

  /**
   * Null if the fetcher must wait. It is woken when it is first in line, and must then call
   * `reserve` or `withdraw`.
   */
  reserve(fetcher: Fetcher): SlotReservation | null {
    const [first] = this.#waiting.add(fetcher)
    const mayReserve = this.#isOpen && this.#available > 0 && first === fetcher
    if (!mayReserve || fetcher.isBusy) this.#interruptAll()
    if (!mayReserve) return null
    this.#waiting.delete(fetcher)
    const count = Math.ceil(this.#available / (fetcher.isBusy ? 1 : this.#fetchers.size))
    this.#free -= count
    this.#permits -= count
    this.#wakeNext()
    const others = [...this.#fetchers].filter((it) => it !== fetcher)
    const mayWait = this.#waiting.size === 0 && !others.some(({ isBusy }) => isBusy)
    const mayLongPoll =
      mayWait && this.#available >= others.filter((it) => !it.isLongPolling).length
    return { count, mayWait, mayLongPoll }
  }

  /** Removes a fetcher that has other work from the line of waiters. */
  withdraw(fetcher: Fetcher): void {
    if (this.#waiting.delete(fetcher)) this.#wakeNext()
  }

  /**
   * Returns reserved slots that got no job, or the slot of a job that has ended.
   *
   * @param permitCount how many rate-limit permits to return. That of a job which has started is
   * returned separately, after the limit's period.
   */
  release(count: number, permitCount = count): void {
    this.#free += count
    this.#permits += permitCount
    this.#wakeNext()
  }

  get #available(): number {
    return Math.min(this.#free, this.#permits)
  }

  #wakeNext(): void {
    const [first] = this.#waiting
    if (this.#isOpen && this.#available > 0) first?.wake()
  }

  #interruptAll(): void {
    for (const fetcher of this.#fetchers) fetcher.interrupt()
  }
}
