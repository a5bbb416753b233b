import { expect, test } from 'vitest'
import type { Clock } from '#foundation/io'
import { WindowedRatio } from './stateful-values.ts'

test('a recent rate forgets a burst after a minute, however often it is read', () => {
  let [nowMs, total] = [0, 0]
  const clock = { monotonicMs: () => nowMs } as Clock
  const rate = new WindowedRatio(clock, () => [total, nowMs / 1000])
  const at = (seconds: number): number => {
    nowMs = seconds * 1000
    return rate.value()
  }
  total = 300
  expect([10, 10, 30, 50, 60].map(at)).toEqual([30, 30, 10, 6, 0])
  total = 900
  expect(at(660)).toBe(1)
})
