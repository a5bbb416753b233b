import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { MemoryBudget } from './memory-budget.ts'
import type { Reservation } from './memory-budget.ts'

const BUDGET_BYTES = 3_200
const SIZE_BYTES_MAX = 2_500

const step = fc.oneof(
  fc.record({
    pool: fc.constantFrom('produce', 'fetch', 'requests' as const),
    sizeBytes: fc.oneof(
      fc.integer({ min: 1, max: 100 }),
      fc.integer({ min: 1, max: SIZE_BYTES_MAX }),
    ),
  }),
  fc.record({ release: fc.nat() }),
)

test('the budget holds but for one large reservation, each pool grants in order, and all get their turn', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
      const budget = new MemoryBudget(BUDGET_BYTES)
      const reservations: Reservation[] = []
      const check = (): void => {
        const large = budget.pool('large').usedBytes
        expect(budget.usedBytes - (large <= SIZE_BYTES_MAX ? large : 0)).toBeLessThanOrEqual(
          BUDGET_BYTES,
        )
        expect(budget.usedBytes).toBe(
          reservations.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
        )
        for (const pool of budget.pools) {
          const waits = reservations
            .filter((reservation) => reservation.pool === pool)
            .map(({ isWaiting }) => isWaiting)
          expect(waits[0] ?? false).toBe(false)
          expect(waits.join()).not.toContain('true,false')
        }
      }
      for (const one of steps) {
        if ('pool' in one)
          reservations.push(budget.pool(one.pool, one.sizeBytes).reserve(one.sizeBytes, () => {}))
        else reservations.splice(one.release % (reservations.length || 1), 1)[0]?.release()
        check()
      }
    }),
    { numRuns: 10 },
  )
})

test('a pool has its share although another has borrowed all, and borrows what that returns', () => {
  const budget = new MemoryBudget(BUDGET_BYTES)
  const greedy = budget.pool('produce').reserve(400 + 1_600, () => {})
  const granted: number[] = []
  const reservations = [200, 200, 200].map((size, index) =>
    budget.pool('fetch').reserve(size, () => granted.push(index)),
  )
  expect(reservations.map(({ isWaiting }) => isWaiting)).toEqual([false, false, true])
  greedy.resize(400 + 1_400)
  expect([granted, budget.usedBytes]).toEqual([[2], 2_400])
})
