import { expect, it } from 'vitest'
import { FLUSH_BUCKETS_MS, FlushTimes } from './flush-times.ts'

it('the histogram of flush times puts each flush into the smallest bucket that holds it', () => {
  const times = new FlushTimes()
  for (const durationMs of [0, 0.1, 0.11, 10_000, 10_001]) times.recordFlush(durationMs, 7)
  const last = FLUSH_BUCKETS_MS.length
  expect(times.buckets.length).toBe(last + 1)
  expect([times.buckets[0], times.buckets[1]]).toEqual([2, 1])
  expect([times.buckets[last - 1], times.buckets[last]]).toEqual([1, 1])
  expect([times.count, times.lastAtMs]).toEqual([5, 7])
  expect(times.sumMs).toBeCloseTo(20_001.21)
})
