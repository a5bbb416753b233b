import { expect, test } from 'vitest'
import { MemoryBudget } from './memory-budget.ts'
import { cacheMemoryOf } from './response-memory.ts'

test('cached records count in the budget, and give way to a response that waits', () => {
  const budget = new MemoryBudget(1_600)
  const cache = cacheMemoryOf(budget)
  expect([cache.sizeBytesMax, cache.resize(50), budget.usedBytes]).toEqual([100, true, 50])
  const response = budget.pool('fetch').take(2_000, () => {})
  expect([response.isWaiting, cache.resize(60), budget.usedBytes]).toEqual([true, false, 50])
  expect([cache.resize(0), response.isWaiting]).toEqual([true, false])
})
