/** When a log is made durable, and who shares it. */
import { afterEach, expect, test } from 'vitest'
import { LOG_CONFIG_DEFAULTS } from '../config.ts'
import type { LogConfig } from '../config.ts'
import type { LogManager } from '../log-manager.ts'
import type { PartitionLog } from '../partition-log.ts'
import {
  batch,
  EPOCH,
  FaultyDisk,
  freshUuid,
  MovableClock,
  openManager,
  PatientDisk,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { OpenOptions } from '../logs.fixture.ts'

let manager: LogManager
let path = ''

afterEach(async () => {
  await manager.close()
  realDisk.removeTree(path)
})

async function open(config: LogConfig = SMALL, options: OpenOptions = {}): Promise<PartitionLog> {
  path = temporaryDirectory()
  manager = (await openManager(path, { config, ...options })).manager
  return await manager.openOrCreate('t', 0, freshUuid(), config)
}

/** Counts the syncs of `.log` files. */
async function counting(
  config: LogConfig,
  clock = new MovableClock(),
): Promise<{ log: PartitionLog; syncs: () => number; clock: MovableClock }> {
  const faults = new FaultyDisk()
  let syncs = 0
  faults.fault = (action, path) => {
    if (action === 'sync' && path.endsWith('.log')) syncs += 1
    return null
  }
  return { log: await open(config, { disk: faults.disk, clock }), syncs: () => syncs, clock }
}

test('a file has one sync at a time, because the kernel reports a failed write to only one', async () => {
  const slowly = new PatientDisk('.log')
  const clock = new MovableClock()
  const log = await open(SMALL, { disk: slowly.disk, clock })
  log.append(batch(), EPOCH)
  slowly.held = []
  const flushed = log.flush()
  await expect.poll(() => slowly.held).toHaveLength(1)
  // By now its age has made a full flush due as well.
  await clock.advance(6000)
  expect(slowly.held).toHaveLength(1)
  slowly.release()
  await flushed
  await expect.poll(() => log.unflushedBytes).toBe(0)
})

test('concurrent appends share a flush, and appends during a flush share the next', async () => {
  const { log, syncs } = await counting(SMALL)
  const acknowledged: number[] = []
  const wait = (end: number): Promise<void> =>
    log.whenDurable(end).then(() => void acknowledged.push(end))
  const waits: Promise<void>[] = []
  for (let i = 1; i <= 10; i++) {
    log.append(batch(), EPOCH)
    waits.push(wait(i))
  }
  await Promise.all(waits)
  expect(syncs()).toBe(1)
  expect(acknowledged).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])

  log.append(batch(), EPOCH)
  const first = wait(11)
  await Promise.resolve()
  await new Promise<void>((resolve) => setImmediate(() => setImmediate(resolve)))
  const later: Promise<void>[] = []
  for (let i = 12; i <= 20; i++) {
    log.append(batch(), EPOCH)
    later.push(wait(i))
  }
  await Promise.all([first, ...later])
  expect(syncs()).toBeLessThanOrEqual(3)
  expect([log.durableEnd, log.unflushedBytes]).toEqual([20, 0])
  await log.whenDurable(20)
  expect(syncs()).toBeLessThanOrEqual(3)
})

test('flush.before.ack and flush.messages decide which append waits for a flush', async () => {
  const log = await open({ ...SMALL, flushMessages: 4 })
  const asks = (): boolean => {
    const result = log.append(batch(), EPOCH)
    return result.kind === 'appended' && log.ackableOffset <= result.lastOffset
  }
  expect([asks(), asks(), asks(), asks(), asks()]).toEqual([false, false, false, true, true])
  await log.flush()
  expect(asks()).toBe(false)
  log.configure({ ...SMALL, flushBeforeAck: true })
  expect(asks()).toBe(true)
})

test('flush.ms causes an early flush, and without it the log is still fully flushed after a few seconds', async () => {
  for (const [flushMs, afterOneSecond] of [
    [500, 3],
    [Infinity, 0],
  ] as const) {
    const { log, clock } = await counting({ ...SMALL, flushMs })
    for (let i = 0; i < 3; i++) log.append(batch(), EPOCH)
    await clock.advance(1000)
    expect(log.durableEnd).toBe(afterOneSecond)
    await clock.advance(6000)
    await clock.advance(2000)
    expect(log.durableEnd).toBe(3)
    expect(realDisk.readFile(`${path}/recovery-point-offset-checkpoint`).toString()).toBe(
      '0\n1\nt 0 3\n',
    )
    await manager.close()
    realDisk.removeTree(path)
  }
  await open()
})

test(
  'a log with many bytes above its recovery point is fully flushed at once, with a producer snapshot in mid-segment',
  { tags: 'ci' },
  async () => {
    const config = {
      ...LOG_CONFIG_DEFAULTS,
      segmentBytes: 500_000_000,
      maxMessageBytes: 10_000_000,
    }
    const { log, clock } = await counting(config)
    for (let i = 0; i < 9; i++) log.append(batch({ valueBytes: 8_000_000 }), EPOCH)
    await expect.poll(() => log.durableEnd).toBeGreaterThanOrEqual(8)
    await clock.advance(0)
    expect(realDisk.list(`${path}/t-0`).some(({ name }) => /0000[89]\.snapshot$/.test(name))).toBe(
      true,
    )
  },
)
