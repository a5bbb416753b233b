/**
 * Permits for large socket reads. To stay within the memory budget, a connection normally reads
 * only a little beyond the requests that have reserved memory. That costs a pipelining producer one
 * system call per batch, so a few connections at a time get a permit to read in bulk.
 */
import type { MemoryBudget } from './memory-budget.ts'

/** The most bytes that one socket read with a permit returns. */
export const BULK_READ_BYTES = 256 * 1024
/** The memory that all permits together may use on top of the budget, as a fraction of it. */
const BUDGET_FRACTION = 1 / 32
const PERMITS_MAX = 32

export class BulkReadPermits {
  readonly #budget: MemoryBudget
  #freeCount: number

  constructor(budget: MemoryBudget) {
    this.#budget = budget
    const affordableCount = Math.floor((budget.sizeBytesMax * BUDGET_FRACTION) / BULK_READ_BYTES)
    this.#freeCount = Math.min(affordableCount, PERMITS_MAX)
  }

  /** True if the Produce pool can serve a bulk read at once from its guaranteed share of memory. */
  get hasMemoryForBulkRead(): boolean {
    return this.#budget.pool('produce').canGrantWithoutBorrowing(BULK_READ_BYTES)
  }

  /**
   * Tries to take a permit, without waiting. If it returns true, {@link release} the permit once
   * every request that was read with it has reserved its memory.
   */
  tryAcquire(): boolean {
    if (this.#freeCount === 0) return false
    this.#freeCount -= 1
    return true
  }

  release(): void {
    this.#freeCount += 1
  }
}
