import { expect, test } from 'vitest'
import { realIo } from '../logs.fixture.ts'
import { WaitTracker } from './waits.ts'

function tracker() {
  const time = { nowMs: 0 }
  const clock = { ...realIo.clock, monotonicMs: () => time.nowMs }
  const waits = new WaitTracker(clock)
  const flush = (...timesMs: number[]): number | null => {
    for (const timeMs of timesMs) {
      const startedMs = waits.begin()
      time.nowMs += timeMs
      waits.endFlush(startedMs)
    }
    return waits.recentFlushMs()
  }
  return { time, clock, waits, flush }
}

test('the oldest wait is that of the oldest operation that has neither ended nor failed', async () => {
  const { time, waits, flush } = tracker()
  const first = Promise.withResolvers<void>()
  const failed = waits.track(first.promise).catch(() => {})
  flush(100)
  const last = waits.begin()
  time.nowMs += 20
  expect(waits.oldestWaitMs()).toBe(120)
  first.reject(new Error('no'))
  await failed
  expect(waits.oldestWaitMs()).toBe(20)
  waits.end(last)
  expect(waits.oldestWaitMs()).toBe(0)
})

test('the recent flush time ignores one slow flush, follows a lasting change, and expires', () => {
  const { time, flush } = tracker()
  expect(flush()).toBeNull()
  expect(flush(...Array.from({ length: 40 }, () => 2), 900)).toBe(2)
  expect(flush(900, 900)).toBe(900)
  expect(flush(3, 3, 3)).toBe(3)
  time.nowMs += 10_001
  expect(flush()).toBeNull()
})

test('time that a test cluster skips is no wait for the disk', () => {
  const [real, skipping] = [tracker(), tracker()]
  const clock = { ...skipping.clock, withoutJumps: real.clock }
  const waits = new WaitTracker(clock)
  waits.begin()
  real.time.nowMs += 5
  skipping.time.nowMs += 86_400_000
  expect(waits.oldestWaitMs()).toBe(5)
})
