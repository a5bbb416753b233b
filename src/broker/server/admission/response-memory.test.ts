import { expect, test } from 'vitest'
import { BufferPool } from '#foundation/base'
import { MemoryBudget } from './memory-budget.ts'
import { readCacheMemoryOf, ResponseMemory } from './response-memory.ts'

test('cached records count in the budget, and give way to a response that waits', () => {
  const budget = new MemoryBudget(1_600)
  const cache = readCacheMemoryOf(budget)
  expect([cache.sizeBytesMax, cache.resize(50), budget.usedBytes]).toEqual([100, true, 50])
  const response = budget.pool('fetch').reserve(2_000, () => {})
  expect([response.isWaiting, cache.resize(60), budget.usedBytes]).toEqual([true, false, 50])
  expect([cache.resize(0), response.isWaiting]).toEqual([true, false])
})

test('a list keeps its reservation while it is built, also for a client that has left, but no place in line', async () => {
  const budget = new MemoryBudget(1_600)
  const open = () => new ResponseMemory({ budget, buffers: new BufferPool(0), isInterNode: false })
  const [building, waiting] = [open(), open()]
  expect(building.reserveForLargeResponse(800)).toBeNull()
  const wait = waiting.reserveForLargeResponse(800)
  expect(waiting.awaitedPool).toBe('lists')
  building.close()
  waiting.close()
  await wait
  expect([budget.usedBytes, budget.pool('lists').hasWaiters]).toEqual([800, false])
  building.endResponseBuild()
  expect(budget.usedBytes).toBe(0)
})
