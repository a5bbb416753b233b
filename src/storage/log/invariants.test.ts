/** What a failed assertion does on each path, and which wrong input must not cause one. */
import { afterEach, describe, expect, test, vi } from 'vitest'
import { AssertionError, INT32_MAX } from '#foundation/base'
import { World } from '#foundation/simulated'
import { failureOf } from '#foundation/simulated'
import { openLog } from '#libraries/embedded-log'
import { DirHealth } from './dirs/dir-health.ts'
import { RewritingWindow } from './disk/file-window.ts'
import { LeaderEpochCache } from './epochs/leader-epochs.ts'
import { Lives } from './flush/processes.fixture.ts'
import { JournaledSegments } from './journal/journaled-segments.ts'
import { JournalRing } from './journal/ring.ts'
import { LogOffsets } from './log-offsets.ts'
import { batch, EPOCH, numbered } from './logs.fixture.ts'
import { CLEAN_SHUTDOWN_FILE, RECOVERY_POINT_CHECKPOINT_FILE } from './names.ts'
import { ProducerStateManager } from './producers/producers.ts'
import { Segment } from './segments/segment.ts'

const BUG = /an assertion failed, which is a bug in Highwater/
const FAILED = { code: 'FAILED', message: expect.stringMatching(BUG) }
/** A frame that begins a whole number of rings after the first, which is still needed. */
const LAPPED = {
  logicalPosition: 2 ** 20,
  previousPosition: -1,
  overlapsPrevious: false,
  replayStartPosition: 0,
}

afterEach(() => void vi.restoreAllMocks())

/** Every flush claims more than the log has. */
function breakFlushes(): void {
  vi.spyOn(LogOffsets.prototype, 'flushTarget').mockReturnValue({ logEnd: 999, truncationCount: 0 })
}

describe('the offsets of a log', () => {
  function sound(): { offsets: LogOffsets; health: DirHealth } {
    const health = new DirHealth('/log', () => {})
    const offsets = new LogOffsets('t-0', health, { logStart: 2, checkpointLogStart: 2 })
    offsets.initFromRecovery({ logEnd: 6, recoveryPoint: 4, highWatermark: 5 })
    offsets.advanceLogEnd(8)
    return { offsets, health }
  }

  function offsetsOf(offsets: LogOffsets): number[] {
    return [
      offsets.logStart,
      offsets.highWatermark,
      offsets.recoveryPoint,
      offsets.durableEnd,
      offsets.logEnd,
    ]
  }

  test.each<[string, (offsets: LogOffsets) => void]>([
    ['an append that lowers the log end', (offsets) => offsets.advanceLogEnd(7)],
    [
      'a flush beyond the log end',
      (offsets) => offsets.advanceDurableEnd({ logEnd: 9, truncationCount: 0 }),
    ],
    [
      'a flush from another history',
      (offsets) => offsets.advanceDurableEnd({ logEnd: 8, truncationCount: 1 }),
    ],
    ['a recovery point above the durable end', (offsets) => offsets.advanceRecoveryPoint(5)],
    ['a high watermark above the log end', (offsets) => offsets.setHighWatermark(9)],
    ['a log start above the high watermark', (offsets) => offsets.advanceLogStart(6)],
    ['a log start that falls', (offsets) => offsets.advanceLogStart(1)],
    ['a checkpoint above the log start', (offsets) => offsets.setCheckpointLogStart(3)],
    ['a truncation below the log start', (offsets) => offsets.truncateTo(1)],
  ])('%s changes nothing, and takes the log dir offline', (_, move) => {
    const { offsets, health } = sound()
    expect(() => move(offsets)).toThrow(AssertionError)
    expect(offsetsOf(offsets)).toEqual([2, 5, 4, 4, 8])
    expect(health.failure).toMatchObject(FAILED)
  })

  test('offsets from a stale checkpoint or from a leader are clamped', () => {
    const { offsets } = sound()
    offsets.initFromRecovery({ logEnd: 6, recoveryPoint: 50, highWatermark: 50 })
    expect(offsetsOf(offsets)).toEqual([2, 6, 6, 6, 6])
    offsets.setHighWatermark(-1)
    expect(offsetsOf(offsets)).toEqual([2, 2, 6, 6, 6])
  })
})

describe('a failed assertion takes the log dir offline, without a clean-shutdown marker', () => {
  /** Returns the log end after a stop in order and a start without the bug. */
  async function restart(lives: Lives): Promise<number> {
    vi.restoreAllMocks()
    await lives.stop()
    expect(lives.machine.volume.has(`/d/log/${CLEAN_SHUTDOWN_FILE}`)).toBe(false)
    return (await lives.open()).logEnd
  }

  test.each([
    ['a sequence number out of order', numbered(7, 5, { producerEpoch: 1 })],
    ['an older producer epoch', numbered(7, 1, { producerEpoch: 0 })],
  ])('in an append that lets %s pass, before a byte is written', async (_, wrong) => {
    const lives = new Lives(1)
    const log = await lives.open()
    log.append(numbered(7, 0, { producerEpoch: 1 }), EPOCH)
    await lives.commit(log, 1)
    vi.spyOn(ProducerStateManager.prototype, 'check').mockReturnValue(null)
    expect(() => log.append(wrong, EPOCH)).toThrow(AssertionError)
    expect(() => log.append(batch(), EPOCH)).toThrow(BUG)
    expect(await restart(lives)).toBe(2)
  })

  test.each<[string, boolean, () => unknown]>([
    ['a flush of the segment', false, breakFlushes],
    ['a flush of the journal', true, breakFlushes],
    [
      'a flush that syncs nothing',
      false,
      () => vi.spyOn(Segment.prototype, 'sync').mockResolvedValue(),
    ],
    [
      'a journal that has freed a needed frame',
      true,
      () => vi.spyOn(JournaledSegments.prototype, 'oldestNeededFrame').mockReturnValue(-1),
    ],
    [
      'a journal that forgets who needs a frame',
      true,
      () => vi.spyOn(JournaledSegments.prototype, 'add').mockReturnValue(),
    ],
    [
      'a journal that would overwrite a frame',
      true,
      () => vi.spyOn(JournalRing.prototype, 'allocate').mockReturnValue(LAPPED),
    ],
    [
      'a journal entry that lacks bytes',
      true,
      () => vi.spyOn(Segment.prototype, 'takeRecentBytes').mockReturnValue([Buffer.of(1)]),
    ],
  ])('in %s, which acknowledges nothing', async (_, hasJournal, addBug) => {
    const lives = new Lives(1, { hasJournal })
    const log = await lives.open()
    await lives.commit(log, 10)
    await lives.rest()
    addBug()
    await expect(lives.commit(log, 1)).rejects.toMatchObject(FAILED)
    expect(await restart(lives)).toBeGreaterThanOrEqual(10)
  })

  test.each<[string, () => unknown]>([
    [
      'does not write unflushed batches again',
      () => vi.spyOn(RewritingWindow.prototype, 'rewriteUpTo').mockReturnValue(),
    ],
    [
      'would cut verified batches',
      () => vi.spyOn(Segment.prototype, 'indexBatch').mockReturnValue(),
    ],
    [
      'keeps an epoch beyond the log end',
      () => {
        const entries = [{ epoch: 0, startOffset: 9 }]
        vi.spyOn(LeaderEpochCache.prototype, 'entries', 'get').mockReturnValue(entries)
      },
    ],
  ])('in a recovery that %s, before the log opens', async (_, addBug) => {
    const lives = new Lives(1)
    await lives.commit(await lives.open(), 2)
    addBug()
    await expect(lives.reopenAfter('kill')).rejects.toThrow(AssertionError)
    expect(await restart(lives)).toBe(2)
  })

  test('in background work, which also ends the process', async () => {
    const lives = new Lives(1)
    const log = await lives.open()
    log.append(batch(), EPOCH)
    breakFlushes()
    // The test runner would take the unhandled rejection for a failure.
    const listeners = process.listeners('unhandledRejection')
    process.removeAllListeners('unhandledRejection')
    const failure = await failureOf(() => lives.rest())
    for (const listener of listeners) process.on('unhandledRejection', listener)
    expect(failure).toBeInstanceOf(AssertionError)
    expect(log.isUsable).toBe(false)
    expect(await restart(lives)).toBe(1)
  })

  test('in a commit of the embedded log', async () => {
    const world = new World({ seed: 1 })
    const machine = world.machine('a')
    const log = await world.settle(openLog('/log', { io: machine.process('program').io }))
    breakFlushes()
    await expect(world.settle(log.commit('a'))).rejects.toMatchObject(FAILED)
    expect(log.failure).toMatchObject(FAILED)
    await expect(world.settle(log.close())).rejects.toMatchObject(FAILED)
    expect(machine.volume.has(`/log/${CLEAN_SHUTDOWN_FILE}`)).toBe(false)
  })
})

test('checkInvariants finds a producer whose last batch was truncated', async () => {
  const lives = new Lives(1)
  const log = await lives.open()
  log.append(batch(), EPOCH)
  log.append(numbered(7, 0), EPOCH)
  log.checkInvariants()
  vi.spyOn(ProducerStateManager.prototype, 'load').mockReturnValue()
  await lives.world.settle(log.truncateTo(1))
  expect(() => log.checkInvariants()).toThrow(/last batch of producer 7/)
})

describe('no assertion fails if', () => {
  test('a leader names a negative offset', async () => {
    const lives = new Lives(1)
    const log = await lives.open()
    await lives.commit(log, 1)
    await lives.world.settle(log.truncateTo(-1))
    expect(log.append(batch(), EPOCH)).toMatchObject({ baseOffset: 0 })
  })

  test('the disk is full when a batch arrives after a gap too wide for a segment', async () => {
    const lives = new Lives(1)
    const log = await lives.open()
    await lives.commit(log, 1)
    const baseOffset = INT32_MAX + 10
    const effect = { kind: 'fail', code: 'NO_SPACE' } as const
    const removeFault = lives.machine.volume.inject({
      operations: ['write'],
      path: /\.log$/,
      effect,
    })
    const { buffer } = batch({ baseOffset, leaderEpoch: 0, valueBytes: 60_000 })
    expect(() => log.appendFollower(buffer)).toThrow(expect.objectContaining({ code: 'NO_SPACE' }))
    removeFault()
    expect(log.append(batch(), EPOCH)).toMatchObject({ baseOffset })
    log.checkInvariants()
  })

  test('a truncation finds the log start in a gap that no checkpoint knows of', async () => {
    const lives = new Lives(1, { isUnlisted: true })
    const log = await lives.open()
    await lives.commit(log, 1)
    log.appendFollower(batch({ baseOffset: 10, leaderEpoch: 0 }).buffer)
    log.highWatermark = 5
    await lives.world.settle(log.deleteRecordsBefore(5))
    await lives.world.settle(log.truncateTo(10))
    expect([log.logStart, log.highWatermark, log.logEnd]).toEqual([5, 5, 5])
    log.checkInvariants()
  })
})

test('an embedded log that lost a segment and its checkpoint answers CORRUPT', async () => {
  const world = new World({ seed: 1 })
  const { io } = world.machine('a').process('program')
  const first = await world.settle(openLog('/log', { io }))
  for (const value of ['a', 'b', 'c']) {
    first.append(value)
    first.roll()
  }
  await world.settle(first.close())
  await world.settle(io.disk.removeAsync('/log/log-0/00000000000000000002.log'))
  await world.settle(io.disk.removeAsync(`/log/${RECOVERY_POINT_CHECKPOINT_FILE}`))
  const log = await world.settle(openLog('/log', { io }))
  await expect(world.settle(log.iterate(2).next())).rejects.toMatchObject({ code: 'CORRUPT' })
})
