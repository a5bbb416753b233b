import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { groupBy, withResolvers } from './es2024.ts'

it('groups as Map.groupBy does', async () => {
  const items = fc.array(fc.oneof(fc.integer({ min: -2, max: 2 }), fc.constant(NaN)))
  await fc.assert(
    fc.property(items, fc.integer({ min: 1, max: 4 }), (numbers, step) => {
      const keyOf = (item: number, index: number): number => (index % step === 0 ? item : -0)
      const groups = [...groupBy(new Set(numbers), keyOf)]
      expect(groups).toEqual([...Map.groupBy(new Set(numbers), keyOf)])
    }),
  )
})

it('returns a promise with resolve and reject, as Promise.withResolvers does', async () => {
  const resolved = withResolvers<number>()
  resolved.resolve(Promise.resolve(1))
  resolved.reject(new Error('too late'))
  expect(await resolved.promise).toBe(1)
  const rejected = withResolvers<number>()
  rejected.reject(new Error('no'))
  await expect(rejected.promise).rejects.toThrow('no')
})
