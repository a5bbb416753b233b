import { expect, test } from 'vitest'
import { realIo } from '../logs.fixture.ts'
import { StorageDevice } from './device.ts'
import { DiskWatch } from './watch.ts'

function watched({ isLoopBusy = false } = {}) {
  let nowMs = 0
  const timers: Array<{ dueMs: number; callback: () => void }> = []
  const clock = {
    ...realIo.clock,
    monotonicMs: () => nowMs,
    idleMs: () => (isLoopBusy ? 1 : nowMs),
    after(delayMs: number, callback: () => void) {
      timers.push({ dueMs: nowMs + delayMs, callback })
      return { cancel: () => void timers.pop() }
    },
  }
  const events: string[] = []
  const telemetry = {
    ...realIo.telemetry,
    log: (_: string, event: string) => void events.push(event),
  }
  const device = new StorageDevice(clock)
  const watch = new DiskWatch({ path: '/d', clock, telemetry }, device.waits)
  const pass = (forMs: number, stepMs = 10): void => {
    for (let ms = 0; ms < forMs; ms += stepMs) {
      nowMs += stepMs
      if (nowMs >= (timers[0]?.dueMs ?? Infinity)) timers.pop()?.callback()
    }
  }
  const flush = (eachMs: number, count: number): void => {
    for (let index = 0; index < count; index++) {
      const end = device.beginSync('full')
      pass(eachMs)
      end()
    }
  }
  return { watch, device, events, timers, pass, flush }
}

test('a hang is logged each minute, then its end, and an unused disk has no timer', () => {
  const { events, timers, pass, flush } = watched()
  expect(timers).toEqual([])
  flush(70_000, 1)
  pass(20_000)
  expect(events).toEqual(['log.dir.hanging', 'log.dir.hanging', 'log.dir.recovered'])
  expect(timers).toEqual([])
})

test('a long operation beside flushes that end is a hang only after half a minute', () => {
  const { watch, device, flush } = watched()
  device.waits.begin()
  flush(10, 2_900)
  expect(watch.reading.state).toBe('ok')
  flush(10, 300)
  expect(watch.reading).toEqual({ state: 'hanging', oldestWaitMs: 32_000, recentFlushMs: 10 })
})

test('a disk is slow only if that lasts, and a fast second does not end it', () => {
  const { events, pass, flush } = watched()
  flush(3_000, 1)
  pass(20_000)
  expect(events).toEqual([])
  for (let round = 0; round < 3; round++) {
    flush(300, 20)
    flush(10, 100)
  }
  flush(10, 500)
  expect(events).toEqual(['log.dir.slow', 'log.dir.recovered'])
})

test('a busy event loop and a paused process blame no disk', () => {
  const { device, events, pass, flush } = watched({ isLoopBusy: true })
  flush(300, 100)
  device.waits.begin()
  pass(1_000)
  pass(600_000, 600_000)
  expect(events).toEqual([])
})

test('a write that has blocked the event loop is logged afterwards', () => {
  const { device, events, pass } = watched()
  pass(3_000)
  device.recordWrite(0, 100)
  pass(5_000)
  expect(events).toEqual(['log.dir.blocked'])
})
