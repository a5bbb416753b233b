import { expect, onTestFinished, test } from 'vitest'
import type { LogConfig } from '../config.ts'
import {
  batch,
  EPOCH,
  freshUuid,
  keepBusy,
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
  const ackEndAfterAppend = (): number => {
    log.append(batch(), EPOCH)
    return log.ackEnd
  }
  return { manager, log, device: parentDir.writer.device, ackEndAfterAppend }
}

test('by default a record may be acknowledged once it is in the page cache, but not while it is queued', async () => {
  const { log, device, ackEndAfterAppend } = await open()
  expect(ackEndAfterAppend()).toBe(1)
  keepBusy(device)
  expect([ackEndAfterAppend(), ackEndAfterAppend()]).toEqual([1, 1])
  await log.advanceAckEnd()
  expect([log.ackEnd, log.durableEnd]).toEqual([3, 0])
  expect(realDisk.stat(`${log.dir}/00000000000000000000.log`)?.sizeBytes).toBe(log.sizeBytes)
})

test('with flush.before.ack a record may be acknowledged once it is durable', async () => {
  const { log, ackEndAfterAppend } = await open({ flushBeforeAck: true })
  expect(ackEndAfterAppend()).toBe(0)
  await log.advanceAckEnd()
  expect([log.ackEnd, log.durableEnd, ackEndAfterAppend()]).toEqual([1, 1, 1])
})

test('with flush.messages the record that reaches the limit waits for a flush', async () => {
  const { log, ackEndAfterAppend } = await open({ flushMessages: 3 })
  expect([ackEndAfterAppend(), ackEndAfterAppend()]).toEqual([1, 2])
  expect(ackEndAfterAppend()).toBeLessThan(3)
  await log.advanceAckEnd()
  expect([log.ackEnd, log.durableEnd, ackEndAfterAppend()]).toEqual([3, 3, 4])
})

test('flush.ms delays no acknowledgement', async () => {
  const { log, ackEndAfterAppend } = await open({ flushMs: 500 })
  expect([ackEndAfterAppend(), log.durableEnd]).toEqual([1, 0])
})

test.each([false, true])(
  'a record that replaces a truncated one waits again (flush.before.ack=%s)',
  async (flushBeforeAck) => {
    const { log, device, ackEndAfterAppend } = await open({ flushBeforeAck })
    for (let i = 0; i < 3; i++) log.append(batch(), EPOCH)
    await log.advanceAckEnd()
    await log.truncateTo(1)
    keepBusy(device)
    expect(ackEndAfterAppend()).toBe(1)
  },
)

test('advancing the ack end of a deleted log fails with CLOSED', async () => {
  const { manager, log } = await open()
  await manager.delete('t', 0)
  await expect(log.advanceAckEnd()).rejects.toMatchObject({ code: 'CLOSED' })
})
