import { expect, onTestFinished, test } from 'vitest'
import type { LogConfig } from '../config.ts'
import {
  batch,
  EPOCH,
  freshUuid,
  keepBusy,
  numbered,
  openManager,
  realDisk,
  realIo,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'

async function open(config: Partial<LogConfig> = {}) {
  const path = temporaryDirectory()
  // Time stands still, so a slow test machine does not look like a throttled device.
  const clock = { ...realIo.clock, monotonicMs: () => 0 }
  const { manager } = await openManager(path, { clock, synchronousWrites: false })
  onTestFinished(async () => {
    await manager.close()
    realDisk.removeTree(path)
  })
  const log = await manager.openOrCreate('t', 0, freshUuid(), { ...SMALL, ...config })
  const { parentDir } = manager.get('t', 0) ?? expect.fail('The log is not listed')
  const ackableOffsetAfterAppend = (): number => {
    log.append(batch(), EPOCH)
    return log.ackableOffset
  }
  return { manager, log, device: parentDir.writer.device, ackableOffsetAfterAppend }
}

test('by default a record may be acknowledged once it is in the page cache, but not while it is queued', async () => {
  const { log, device, ackableOffsetAfterAppend } = await open()
  expect(ackableOffsetAfterAppend()).toBe(1)
  keepBusy(device)
  expect([ackableOffsetAfterAppend(), ackableOffsetAfterAppend()]).toEqual([1, 1])
  await log.advanceAckableOffset()
  expect([log.ackableOffset, log.durableEnd]).toEqual([3, 0])
  expect(realDisk.stat(`${log.dir}/00000000000000000000.log`)?.sizeBytes).toBe(log.sizeBytes)
})

test('with flush.before.ack a record may be acknowledged once it is durable', async () => {
  const { log, ackableOffsetAfterAppend } = await open({ flushBeforeAck: true })
  expect(ackableOffsetAfterAppend()).toBe(0)
  await log.advanceAckableOffset()
  expect([log.ackableOffset, log.durableEnd, ackableOffsetAfterAppend()]).toEqual([1, 1, 1])
})

test('with flush.messages the record that reaches the limit waits for a flush', async () => {
  const { log, ackableOffsetAfterAppend } = await open({ flushMessages: 3 })
  expect([ackableOffsetAfterAppend(), ackableOffsetAfterAppend()]).toEqual([1, 2])
  expect(ackableOffsetAfterAppend()).toBeLessThan(3)
  await log.advanceAckableOffset()
  expect([log.ackableOffset, log.durableEnd, ackableOffsetAfterAppend()]).toEqual([3, 3, 4])
})

test('with flushTransactions only a transactional batch waits for a flush', async () => {
  const { log, ackableOffsetAfterAppend } = await open({ flushTransactions: true })
  expect(ackableOffsetAfterAppend()).toBe(1)
  log.append(numbered(7, 0, { transactional: true }), EPOCH)
  expect(log.ackableOffset).toBeLessThan(2)
  await log.advanceAckableOffset()
  expect([ackableOffsetAfterAppend(), log.durableEnd]).toEqual([3, 2])
})

test('a plain record that replaces a truncated transactional one waits for no flush', async () => {
  const { log } = await open({ flushTransactions: true })
  log.append(numbered(7, 0, { transactional: true }), EPOCH)
  await log.truncateTo(0)
  log.append(batch(), EPOCH)
  await log.advanceAckableOffset()
  expect([log.ackableOffset, log.durableEnd]).toEqual([1, 0])
})

test('flush.ms delays no acknowledgement', async () => {
  const { log, ackableOffsetAfterAppend } = await open({ flushMs: 500 })
  expect([ackableOffsetAfterAppend(), log.durableEnd]).toEqual([1, 0])
})

test.each([false, true])(
  'a record that replaces a truncated one waits again (flush.before.ack=%s)',
  async (flushBeforeAck) => {
    const { log, device, ackableOffsetAfterAppend } = await open({ flushBeforeAck })
    for (let i = 0; i < 3; i++) log.append(batch(), EPOCH)
    await log.advanceAckableOffset()
    await log.truncateTo(1)
    keepBusy(device)
    expect(ackableOffsetAfterAppend()).toBe(1)
  },
)

test('advancing the ackable offset of a deleted log fails with CLOSED', async () => {
  const { manager, log } = await open()
  await manager.delete('t', 0)
  await expect(log.advanceAckableOffset()).rejects.toMatchObject({ code: 'CLOSED' })
})
