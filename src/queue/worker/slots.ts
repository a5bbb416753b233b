/**
 * Shares a worker's free slots among its sessions with the leaders. Every acquisition counts towards
 * a record's delivery limit, so a session asks a broker only for as many jobs as can start at once.
 */

export interface Fetcher {
  /** Its last fetch has brought jobs. */
  readonly isBusy: boolean
  /** Its fetch waits for a long time, unless it is interrupted. */
  readonly isLongPolling: boolean
  /** Ends the wait of a long poll, whose slots then come back. */
  interrupt(): void
  /** Asks it to call {@link Slots.reserve} again. */
  wake(): void
}

export interface Reservation {
  readonly count: number
  /** False if another session could use the slots, so that the fetch must not wait for jobs. */
  readonly mayWait: boolean
  /** Every other session has slots or can get some, so that a long wait holds up none. */
  readonly isAlone: boolean
}

export class Slots {
  /** Neither reserved nor taken by a job. */
  #free: number
  /** How many more jobs the rate limit lets start. */
  #permits: number
  #isOpen = true
  readonly #fetchers = new Set<Fetcher>()
  /** Those that have found no slot, in the order in which they get the next. */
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

  /** Null if the fetcher must wait. It is woken at its turn, and must then reserve or withdraw. */
  reserve(fetcher: Fetcher): Reservation | null {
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
    const isAlone = mayWait && this.#available >= others.filter((it) => !it.isLongPolling).length
    return { count, mayWait, isAlone }
  }

  /** The fetcher has other work, and gives up its turn. */
  withdraw(fetcher: Fetcher): void {
    if (this.#waiting.delete(fetcher)) this.#wakeNext()
  }

  /**
   * Returns reserved slots that got no job, or the slot of a job that has ended.
   *
   * @param permitCount the permit of a job that has started comes back only after the rate's period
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
