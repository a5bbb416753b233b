/**
 * Divides a limit on the number of acquired records among concurrent share fetches. Every
 * acquisition counts towards a record's delivery limit, so the fetches together must not ask for
 * more records than the consumer will use.
 */
export class Allowance {
  /** Neither used nor reserved. */
  #free: number
  #reservationCount = 0
  readonly #waiting: Array<() => void> = []

  /** @param total may be Infinity */
  constructor(total: number) {
    this.#free = total
  }

  get isUsedUp(): boolean {
    return this.#free <= 0 && this.#reservationCount === 0
  }

  /**
   * Runs `use` with up to `wanted` records, when some are free and it is its turn. `use` resolves
   * with how many it has used. It is not run if all are used up.
   */
  async spend(wanted: number, use: (count: number) => Promise<number>): Promise<void> {
    const count = await new Promise<number>((resolve) => {
      this.#waiting.push(() => resolve(this.#reserve(wanted)))
      this.#serve()
    })
    if (count === 0) return
    let usedCount = 0
    try {
      usedCount = await use(count)
    } finally {
      this.#free += count - usedCount
      this.#reservationCount -= 1
      this.#serve()
    }
  }

  #reserve(wanted: number): number {
    const count = Math.max(Math.min(wanted, this.#free), 0)
    this.#free -= count
    if (count > 0) this.#reservationCount += 1
    return count
  }

  #serve(): void {
    while (this.#waiting.length > 0 && (this.#free > 0 || this.isUsedUp)) this.#waiting.shift()?.()
  }
}
