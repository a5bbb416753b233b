/** What a log has on disk after each kind of change, and before the steps that rely on it. */
import { expect, test } from 'vitest'
import { unflushed, unflushedBefore } from '../../../foundation/simulated/disk/unflushed.fixture.ts'
import { FIRST_SEGMENT, Lives } from '../flush/processes.fixture.ts'
import type { LivesOptions } from '../flush/processes.fixture.ts'
import { batch, BY_COORDINATOR, EPOCH, marker, numbered, readAll } from '../logs.fixture.ts'
import { copyToQuarantineDir, scrub } from '../maintenance.ts'

const SEGMENTS = /\.log$/
const BATCH_BYTES = batch().buffer.length

async function start(options: LivesOptions = {}) {
  const lives = new Lives(1, options)
  return { lives, world: lives.world, volume: lives.machine.volume, log: await lives.open() }
}

test.for([false, true])(
  'a flush covers the segment before a roll (preallocated: %s)',
  async (preallocate) => {
    const { lives, volume, log } = await start({ preallocate })
    await lives.commit(log, 1)
    log.append(batch(), EPOCH)
    log.roll()
    await lives.commit(log, 1)
    expect(unflushed(volume, SEGMENTS)).toEqual([])
  },
)

test("a new log's first segment has its name on disk before the second is created", async () => {
  const { lives, volume, log } = await start()
  const early = unflushedBefore(volume, 'open', /1\.log$/, /^name .*0\.log$/)
  log.append(batch(), EPOCH)
  log.roll()
  await lives.commit(log, 1)
  expect(early()).toEqual([])
})

test('the records below a new log start are on disk before its checkpoint', async () => {
  const { world, volume, log } = await start()
  const early = unflushedBefore(volume, 'rename', /log-start/, /(t-0|\.log)$/)
  log.append(batch({ records: 2 }), EPOCH)
  log.highWatermark = 2
  await world.settle(log.deleteRecordsBefore(1))
  expect(early()).toEqual([])
})

test('the metadata log flushes the removal of each segment before the next', async () => {
  const { lives, world, volume, log } = await start({ isUnlisted: true })
  for (let count = 0; count < 3; count++) {
    await lives.commit(log, 1)
    log.roll()
  }
  const early = unflushedBefore(volume, 'remove', SEGMENTS, SEGMENTS)
  log.highWatermark = 3
  await world.settle(log.deleteRecordsBefore(2))
  expect([early(), unflushed(volume, SEGMENTS)]).toEqual([[], []])
})

test('a truncation that removes only an epoch flushes the epoch file', async () => {
  const { lives, world, volume, log } = await start()
  await lives.commit(log, 1)
  log.assignEpoch(5)
  await lives.rest()
  await world.settle(log.truncateTo(1))
  expect([log.latestEpoch, unflushed(volume, /leader-epoch/)]).toEqual([0, []])
})

test.for([0, 1])(
  'syncOpenedLog puts the segment on disk, after a killed process has appended %i batches',
  async (count) => {
    const { lives, world, volume, log } = await start()
    if (count > 0) log.append(batch(), EPOCH)
    await world.settle(log.whenInPageCache())
    await world.settle((await lives.reopenAfter('kill')).syncOpenedLog())
    expect([volume.has(`${FIRST_SEGMENT}.log`), unflushed(volume, SEGMENTS)]).toEqual([true, []])
  },
)

test.for([0, 1])(
  'a clean stop flushes what a killed process has truncated to offset %i',
  async (offset) => {
    const { lives, world, volume, log } = await start()
    await lives.commit(log, 3)
    await lives.rest()
    volume.inject({
      operations: ['sync'],
      path: SEGMENTS,
      effect: { kind: 'kill', when: 'before' },
    })
    log.truncateTo(offset).catch(() => {})
    await world.settle(new Promise<void>((resolve) => void world.schedule(1000, 'test', resolve)))
    expect((await lives.reopenAfter('kill')).logEnd).toBe(offset)
    await lives.stop()
    expect(unflushed(volume, SEGMENTS)).toEqual([])
  },
)

test('recovery flushes its copy of a tail before it cuts that off, and then flushes the cut', async () => {
  const { lives, volume, log } = await start()
  await lives.commit(log, 3)
  volume.flipBit(`${FIRST_SEGMENT}.log`, 2 * BATCH_BYTES - 1, 0)
  const early = unflushedBefore(volume, 'truncate', /t-0\/0+\.log$/, /stray/)
  expect((await lives.reopenAfter('kill')).logEnd).toBe(1)
  expect([early(), unflushed(volume, SEGMENTS)]).toEqual([[], []])
})

test('records that are copied into quarantine are on disk', async () => {
  const { lives, world, volume, log } = await start()
  await lives.commit(log, 2)
  expect(await world.settle(copyToQuarantineDir(log, 1))).toMatch(/stray$/)
  expect(unflushed(volume, /stray/)).toEqual([])
})

test('a repair flushes the segment, and the transaction index that it rebuilds', async () => {
  const { lives, world, volume, log: first } = await start()
  first.append(numbered(7, 0, { transactional: true }), EPOCH)
  first.append(marker(7, false), BY_COORDINATOR)
  await lives.commit(first, 1)
  const batches = await world.settle(readAll(first))
  await lives.rest()
  const { disk } = lives.machine.process('operator').io
  disk.removeFile(`${FIRST_SEGMENT}.txnindex`)
  await world.settle(disk.syncDirectory(first.dir))
  volume.flipBit(`${FIRST_SEGMENT}.log`, first.sizeBytes - BATCH_BYTES - 1, 0)
  const log = await lives.reopenAfter('kill')
  await world.settle(scrub(log, async () => {}))
  await lives.rest()

  await world.settle(log.repair(log.damage[0]!, async (offset) => batches[offset]!))
  expect([log.damage, disk.stat(`${FIRST_SEGMENT}.txnindex`)?.sizeBytes]).toEqual([[], 34])
  expect(unflushed(volume, /\.(log|txnindex)$/)).toEqual([])
})
