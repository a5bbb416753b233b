/** States of a partition's directory that only a rare order of faults leaves, each built directly. */
import { describe, expect, test } from 'vitest'
import { FIRST_SEGMENT, Lives } from '../flush/processes.fixture.ts'
import { baseOffsets, batch, EPOCH, readAll } from '../logs.fixture.ts'
import {
  LEADER_EPOCH_CHECKPOINT_FILE,
  LOG_START_CHECKPOINT_FILE,
  offsetFileName,
  RECOVERY_POINT_CHECKPOINT_FILE,
} from '../names.ts'
import type { PartitionLog } from '../partition-log.ts'

async function start(isUnlisted = false) {
  const lives = new Lives(1, { isUnlisted })
  const log = await lives.open()
  const { disk } = lives.machine.process('test').io
  const { dir, logDir } = log
  return {
    lives,
    log,
    disk,
    volume: lives.machine.volume,
    segment: (baseOffset: number) => `${dir}/${offsetFileName(baseOffset, '.log')}`,
    setCheckpoint: (file: string, offset: number) =>
      disk.writeFile(`${logDir}/${file}`, Buffer.from(`0\n1\nt 0 ${offset}\n`)),
    offsetsIn: async (opened: PartitionLog) =>
      baseOffsets(await lives.world.settle(readAll(opened))),
  }
}

const BASE_OFFSETS = [0, 2, 4, 6, 8]

async function startWithSegments(isUnlisted = false) {
  const started = await start(isUnlisted)
  const { lives, log } = started
  for (const baseOffset of BASE_OFFSETS) {
    if (baseOffset > 0) log.roll()
    await lives.commit(log, 2)
  }
  log.highWatermark = log.logEnd
  await lives.rest()
  return started
}

describe.each([0, 3, 6])('with the recovery point %i, deleted segments', (recoveryPoint) => {
  describe.each([[[0]], [[0, 2]], [[0, 4]], [[0, 2, 4]]])('%j that came back', (returned) => {
    async function crashed() {
      const started = await startWithSegments()
      const { disk, segment, setCheckpoint } = started
      for (const gone of [0, 2, 4]) if (!returned.includes(gone)) disk.removeFile(segment(gone))
      setCheckpoint(LOG_START_CHECKPOINT_FILE, 6)
      setCheckpoint(RECOVERY_POINT_CHECKPOINT_FILE, recoveryPoint)
      return started
    }

    test('are deleted again, and cost no later record', async () => {
      const { lives, disk, segment, offsetsIn } = await crashed()
      expect(await offsetsIn(await lives.reopenAfter('kill'))).toEqual([6, 7, 8, 9])
      await lives.stop()
      expect(BASE_OFFSETS.filter((offset) => disk.exists(segment(offset)))).toEqual([6, 8])
    })

    test('do not hide that the first live segment has lost its tail', async () => {
      const { lives, disk, segment, offsetsIn } = await crashed()
      disk.writeFile(segment(6), disk.readFile(segment(6)).subarray(0, batch().buffer.length))
      expect(await offsetsIn(await lives.reopenAfter('kill'))).toEqual([6])
    })
  })
})

test.each([false, true])(
  'two deletions at a time remove each segment once (metadata log: %s)',
  async (isUnlisted) => {
    const { lives, log, offsetsIn } = await startWithSegments(isUnlisted)
    await lives.world.settle(Promise.all([log.deleteRecordsBefore(4), log.deleteRecordsBefore(6)]))
    expect(await offsetsIn(log)).toEqual([6, 7, 8, 9])
    expect(await offsetsIn(await lives.reopenAfter('powerCut'))).toEqual([6, 7, 8, 9])
  },
)

test('a log start checkpoint that a full disk left below the first segment is raised', async () => {
  const { lives, log, disk, segment, setCheckpoint } = await startWithSegments()
  setCheckpoint(LOG_START_CHECKPOINT_FILE, 1)
  disk.removeFile(segment(0))
  await lives.reopenAfter('kill')
  await lives.stop()
  const checkpoint = disk.readFile(`${log.logDir}/${LOG_START_CHECKPOINT_FILE}`)
  expect(checkpoint.toString()).toBe('0\n1\nt 0 2\n')
})

test('the first flush of a partition makes its topic id durable, also after a clean shutdown', async () => {
  const { lives, volume, log, offsetsIn } = await start()
  const reopened = await lives.reopenAfter('stop')
  expect(volume.durableBytes(`${log.dir}/partition.metadata`)).toHaveLength(0)
  await lives.commit(reopened, 1)
  lives.machine.powerCut(0)
  expect(await offsetsIn(await lives.reopenAfter('powerCut'))).toEqual([0])
})

test('a log without a topic id, and with the recovery point 0, is not given to a topic with its name', async () => {
  const { lives, log, disk, setCheckpoint } = await start()
  await lives.commit(log, 1)
  disk.writeFile(`${log.dir}/partition.metadata`, Buffer.alloc(0))
  setCheckpoint(RECOVERY_POINT_CHECKPOINT_FILE, 0)
  expect((await lives.reopenAfter('kill')).logEnd).toBe(0)
})

test('a new epoch file is durable before it replaces the old one', async () => {
  const { lives, log, volume } = await start()
  log.append(batch(), { leaderEpoch: 0 })
  await lives.rest()
  const path = new RegExp(LEADER_EPOCH_CHECKPOINT_FILE)
  volume.inject({ operations: ['rename'], path, effect: { kind: 'kill', when: 'after' } })
  log.append(batch(), { leaderEpoch: 1 })
  await lives.rest()
  const stored = volume.durableBytes(`${log.dir}/${LEADER_EPOCH_CHECKPOINT_FILE}`)
  expect(stored.toString()).toBe('0\n2\n0 0\n1 1\n')
})

describe('the indexes', () => {
  const [OFFSETS, TIMES] = [`${FIRST_SEGMENT}.index`, `${FIRST_SEGMENT}.timeindex`]

  async function startWithIndexes() {
    const started = await start()
    for (let i = 0; i < 11; i++)
      started.log.append(batch({ timestampMs: 1_700_000_000_000 + i }), EPOCH)
    await started.lives.rest()
    return started
  }

  test('get their last time entry at a clean shutdown, durably', async () => {
    const { lives, disk, volume } = await startWithIndexes()
    const sizeBefore = disk.readFile(TIMES).length
    await lives.stop()
    expect(disk.readFile(TIMES).length).toBeGreaterThan(sizeBefore)
    expect(volume.durableBytes(TIMES)).toEqual(disk.readFile(TIMES))
  })

  const withZeros = (bytes: Buffer): Buffer => Buffer.concat([bytes, Buffer.alloc(48)])

  test.each<[string, string, (bytes: Buffer) => Buffer]>([
    ['zeros after the last time', TIMES, withZeros],
    ['zeros after the last offset', OFFSETS, withZeros],
    ['zeros between two times', TIMES, (bytes) => bytes.fill(0, 12, 24)],
    ['zeros between two offsets', OFFSETS, (bytes) => bytes.fill(0, 8, 16)],
    ['a negative position', OFFSETS, (bytes) => bytes.subarray(0, 8).fill(0xf0, 4)],
  ])('of a sealed segment are corrected if a crash left %s', async (_, path, spoil) => {
    const { lives, log, disk } = await startWithIndexes()
    log.roll()
    await lives.rest()
    const intact = Buffer.from(disk.readFile(path))
    disk.writeFile(path, spoil(Buffer.from(intact)))
    await lives.reopenAfter('kill')
    await lives.stop()
    expect(disk.readFile(path)).toEqual(intact)
  })
})
