/**
 * A connection reads only a little ahead of the requests that have a lease. That would cost a
 * producer one system call for each of its pipelined batches, so a few connections at a time get a
 * permit to read more at once.
 */
import type { MemoryBudget } from './memory-budget.ts'

/** What one read with a permit may bring. */
export const READ_AHEAD_BYTES = 256 * 1024
/** All permits together allow this much beside the budget, as a share of it. */
const BUDGET_SHARE = 1 / 32
const PERMITS_MAX = 32

export class ReadAheadPermits {
  readonly #budget: MemoryBudget
  #freeCount: number

  constructor(budget: MemoryBudget) {
    this.#budget = budget
    const fitting = Math.floor((budget.sizeBytesMax * BUDGET_SHARE) / READ_AHEAD_BYTES)
    this.#freeCount = Math.min(fitting, PERMITS_MAX)
  }

  /** False while the requests that a read brings would have to wait for memory. */
  get areUseful(): boolean {
    return this.#budget.pool('produce').canSpare(READ_AHEAD_BYTES)
  }

  /** Never waits. After true, {@link give} the permit back once all that it has brought has a lease. */
  take(): boolean {
    if (this.#freeCount === 0) return false
    this.#freeCount -= 1
    return true
  }

  give(): void {
    this.#freeCount += 1
  }
}
