import type { SharedMemory } from '../../log/index.ts'
import type { MemoryBudget } from './memory-budget.ts'

const BUDGET_SHARE = 1 / 16
const SHARED_BYTES_MAX = 16 * 1024 * 1024

/**
 * The memory for records that readers share: a lease on the `fetch` pool. It never waits, and does
 * not grow while a response waits.
 */
export function sharedMemoryOf(budget: MemoryBudget): SharedMemory {
  const lease = budget.pool('fetch').open()
  return {
    sizeBytesMax: Math.min(SHARED_BYTES_MAX, budget.sizeBytesMax * BUDGET_SHARE),
    resize(sizeBytes) {
      if (sizeBytes - lease.sizeBytes > Math.max(0, lease.pool.freeBytes)) return false
      lease.resize(sizeBytes)
      return true
    },
  }
}
