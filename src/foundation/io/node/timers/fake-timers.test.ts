import { afterEach, expect, test, vi } from 'vitest'
import { nextTurn, sleep } from '../../clock.ts'
import { nodeClock } from '../clock.ts'

afterEach(() => void vi.useRealTimers())

test('under fake timers, a timer fires once, by the fake time or by the real one', async () => {
  vi.useFakeTimers()
  const fired: number[] = []
  for (const delayMs of [1, 3, 3_600_000]) nodeClock.after(delayMs, () => fired.push(delayMs))
  nodeClock.after(2, () => fired.push(2)).cancel()
  vi.advanceTimersByTime(1)
  expect(fired).toEqual([1])
  await nextTurn(nodeClock)
  await sleep(nodeClock, 10)
  expect(fired).toEqual([1, 3])
  vi.advanceTimersByTime(3_600_001)
  expect(fired).toEqual([1, 3, 3_600_000])
})

test('a timer from before the fakes still fires, and can still be cancelled', async () => {
  const callback = vi.fn<() => void>()
  const timer = nodeClock.after(1, callback)
  const slept = sleep(nodeClock, 10)
  vi.useFakeTimers()
  timer.cancel()
  await slept
  expect(callback).not.toHaveBeenCalled()
})
