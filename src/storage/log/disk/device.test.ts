import { expect, test } from 'vitest'
import { HeldWork, keepBusy, realIo } from '../logs.fixture.ts'
import { StorageDevice } from './device.ts'

const NOW_MS = 1000
const clock = { ...realIo.clock, monotonicMs: () => NOW_MS }

test('the device is busy until its last full sync has ended', async () => {
  const device = new StorageDevice(clock)
  expect(device.isBusy(NOW_MS)).toBe(false)
  for (const end of [keepBusy(device), keepBusy(device)]) {
    expect(device.isBusy(NOW_MS)).toBe(true)
    await end()
  }
  expect(device.isBusy(NOW_MS)).toBe(false)
})

test('an in-place sync makes the device busy only when it is late', () => {
  const device = new StorageDevice(clock)
  device.beginSync('inPlace')
  expect([7, 8].map((ms) => device.isBusy(NOW_MS + ms))).toEqual([false, true])
})

test('the device is stalled while a sync takes more than half a second', async () => {
  const device = new StorageDevice(clock)
  const end = keepBusy(device)
  expect([500, 501].map((ms) => device.isStalled(NOW_MS + ms))).toEqual([false, true])
  await end()
  expect(device.isStalled(NOW_MS + 501)).toBe(false)
})

test('a slow write makes the device busy for a second', () => {
  const device = new StorageDevice(clock)
  device.recordWrite(NOW_MS - 40, 1_000_000)
  expect(device.isBusy(NOW_MS)).toBe(false)
  device.recordWrite(NOW_MS - 41, 1_000_000)
  expect([999, 1000].map((ms) => device.isBusy(NOW_MS + ms))).toEqual([true, false])
})

test('a device runs four syncs at a time, and the others follow in order', async () => {
  const [device, work] = [new StorageDevice(clock), new HeldWork()]
  for (const name of 'abcdef') void device.sync(work.named(name))
  expect(work.running).toEqual(['a', 'b', 'c', 'd'])
  expect(await work.finish('b')).toEqual(['a', 'c', 'd', 'e'])
})

test('failed syncs leave the device idle and release their permits', async () => {
  const device = new StorageDevice(clock)
  for (let i = 0; i < 5; i++)
    await expect(device.sync(() => Promise.reject(new Error('no')))).rejects.toThrow('no')
  expect(device.isBusy(NOW_MS)).toBe(false)
})
