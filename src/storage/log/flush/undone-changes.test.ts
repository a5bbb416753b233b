/**
 * Removals, truncations and rewritten indexes are as volatile as appends. A power cut that undoes
 * one of them must not take or change flushed records.
 */
import { describe, expect, test } from 'vitest'
import { seeds } from '../../../../test/harness/depth.ts'
import type { PartitionLog } from '../partition-log.ts'
import { batch, BY_COORDINATOR, EPOCH, marker, numbered } from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'
import {
  CLEANER_CHECKPOINT_FILE,
  LEADER_EPOCH_CHECKPOINT_FILE,
  LOG_START_CHECKPOINT_FILE,
  RECOVERY_POINT_CHECKPOINT_FILE,
} from '../names.ts'
import { FIRST_SEGMENT, Lives } from './processes.fixture.ts'
import type { LivesOptions } from './processes.fixture.ts'

const SEEDS = seeds(4, 30, 120)
const COMMITS = 12
const NO_SPACE = { kind: 'fail', code: 'NO_SPACE' } as const

async function expectOfEachSeed(
  options: LivesOptions,
  expected: unknown,
  run: (lives: Lives, log: PartitionLog) => Promise<unknown>,
): Promise<void> {
  for (const seed of SEEDS) {
    const lives = new Lives(seed, options)
    expect(await run(lives, await lives.open()), `seed ${seed}`).toEqual(expected)
  }
}

function transact(log: PartitionLog, producerId: number, commits: boolean): void {
  log.append(numbered(producerId, 0, { transactional: true }), EPOCH)
  log.append(marker(producerId, commits), BY_COORDINATOR)
}

/** The producers whose transactions a `read_committed` consumer is told to skip. */
async function abortedIn({ world }: Lives, log: PartitionLog): Promise<unknown> {
  const options = { maxBytes: 9999, offsetEndMax: log.logEnd, minOneBatch: true }
  const read = log.read(0, { ...options, abortedTransactions: true })
  const result = await world.settle(Promise.resolve(read))
  return result.kind === 'batches' ? result.abortedTransactions?.map((it) => it.producerId) : result
}

describe.each([
  { suffix: 'log', isIdle: false },
  { suffix: 'snapshot', isIdle: false },
  { suffix: 'log', isIdle: true },
])('a roll that fails at the new .$suffix file (idle process: $isIdle)', ({ suffix, isIdle }) => {
  test('leaves no file that could come back and end the old segment', () =>
    expectOfEachSeed({ preallocate: true }, { batches: 15, damage: [] }, async (lives, first) => {
      await lives.commit(first, COMMITS)
      await lives.rest()
      const log = isIdle ? await lives.reopenAfter('stop') : first
      const path = new RegExp(`${COMMITS}\\.${suffix}$`)
      lives.machine.volume.inject({ operations: ['truncate', 'writeFile'], path, effect: NO_SPACE })
      expect(() => log.roll()).toThrow(/full|space/i)

      await lives.commit(isIdle ? await lives.reopenAfter('stop') : log, 3)
      return lives.survivors()
    }))
})

test.for([0, 1])('a clean stop makes a killed truncation to offset %i durable', (offset) =>
  expectOfEachSeed({}, offset, async (lives, first) => {
    await lives.commit(first, 3)
    await lives.rest()
    first.truncateTo(offset).catch(() => {})
    const { disk } = lives.machine.process('other').io
    const sizeBytes = offset * batch().buffer.length
    await lives.world.run({
      until: () => disk.stat(`${FIRST_SEGMENT}.log`)?.sizeBytes === sizeBytes,
    })
    expect((await lives.reopenAfter('kill')).logEnd).toBe(offset)
    if (lives.world.seed % 2 === 0) await lives.rest()
    await lives.stop()
    return (await lives.reopenAfter('powerCut')).logEnd
  }),
)

test('deleted segments of the metadata log do not come back with a gap after them', () =>
  expectOfEachSeed({ isUnlisted: true, fileDeleteDelayMs: 60_000 }, 5, async (lives, log) => {
    for (let i = 0; i < 3; i++) {
      await lives.commit(log, 1)
      log.roll()
    }
    await lives.commit(log, 1)
    log.highWatermark = log.logEnd
    await lives.world.settle(log.deleteRecordsBefore(3))
    await lives.commit(log, 1)
    return (await lives.reopenAfter('powerCut')).logEnd
  }))

describe('a new log that has rolled does not keep a later segment without its first one', () => {
  test.each([
    { isUnlisted: false, isKilled: false },
    { isUnlisted: false, isKilled: true },
    { isUnlisted: true, isKilled: false },
  ])('metadata log: $isUnlisted, killed before the roll: $isKilled', ({ isUnlisted, isKilled }) =>
    expectOfEachSeed({ isUnlisted }, 0, async (lives, first) => {
      first.append(batch(), EPOCH)
      const log = isKilled ? await lives.reopenAfter('kill') : first
      for (let i = 0; i < 3; i++) {
        log.roll()
        log.append(batch(), EPOCH)
      }
      await lives.world.run({ forMs: (lives.world.seed % 4) ** 3 })
      return (await lives.reopenAfter('powerCut')).logStart
    }),
  )
})

describe('the epochs of deleted records', () => {
  const EPOCH_FILE = FIRST_SEGMENT.replace(/\d+$/, LEADER_EPOCH_CHECKPOINT_FILE)

  test('stay in the epoch file until the deletion is durable', async () => {
    const lives = new Lives(1)
    const log = await lives.open()
    const { disk } = lives.machine.process('other').io
    for (const leaderEpoch of [0, 1, 2]) log.append(batch(), { leaderEpoch })
    log.highWatermark = 3
    const path = new RegExp(LOG_START_CHECKPOINT_FILE)
    const removeFault = lives.machine.volume.inject({ path, effect: NO_SPACE, times: Infinity })
    await expect(lives.world.settle(log.deleteRecordsBefore(2))).rejects.toThrow(/full|space/i)
    await lives.rest()
    expect(disk.readFile(EPOCH_FILE).toString()).toBe('0\n3\n0 0\n1 1\n2 2\n')

    removeFault()
    await lives.world.settle(log.deleteRecordsBefore(2))
    await lives.stop()
    expect(disk.readFile(EPOCH_FILE).toString()).toBe('0\n1\n2 2\n')
  })

  test.each([false, true])(
    'are read from the batches that come back, if the epoch file has dropped them (compacted: %s)',
    async (cleanupCompact) => {
      const lives = new Lives(1, { cleanupCompact })
      const log = await lives.open()
      for (const leaderEpoch of [0, 1, 2]) log.append(batch(), { leaderEpoch })
      await lives.rest()
      // As Apache Kafka leaves it, if it crashes before it has checkpointed the log start.
      lives.machine.process('other').io.disk.writeFile(EPOCH_FILE, Buffer.from('0\n1\n2 2\n'))
      const reopened = await lives.reopenAfter('kill')
      expect([0, 1, 2].map((offset) => reopened.epochAt(offset))).toEqual([0, 1, 2])
    },
  )

  test('are not looked for in a log that begins with a gap, so its epoch file is kept', async () => {
    const lives = new Lives(1, { cleanupCompact: true })
    const log = await lives.open()
    log.appendFollower(batch({ baseOffset: 5, leaderEpoch: 1 }).buffer)
    // Only the file knows where this epoch begins.
    log.assignEpoch(2)
    log.appendFollower(batch({ baseOffset: 9, leaderEpoch: 2 }).buffer)
    await lives.rest()
    expect((await lives.reopenAfter('kill')).epochEndOffset(1).endOffset).toBe(6)
  })
})

describe.each([
  { logStart: 0, logEnd: 1 },
  { logStart: 5, logEnd: 5 },
])('a truncation after an unknown gap, which ends the log at $logEnd', ({ logStart, logEnd }) => {
  test('lowers the recovery point that far, so later unflushed records are verified', async () => {
    const lives = new Lives(1)
    const first = await lives.open()
    const { disk } = lives.machine.process('other').io
    for (const baseOffset of [0, 10]) first.appendFollower(batch({ baseOffset, ...EPOCH }).buffer)
    first.highWatermark = logStart
    await lives.world.settle(first.deleteRecordsBefore(logStart))
    await lives.stop()
    // The clean end is the only note of the gap.
    disk.removeFile(`/d/log/${CLEANER_CHECKPOINT_FILE}`)

    const log = await lives.open()
    await lives.world.settle(log.truncateTo(10))
    expect(log.logEnd).toBe(logEnd)
    const [, checkpointed] = /t 0 (\d+)/.exec(
      String(disk.readFile(`/d/log/${RECOVERY_POINT_CHECKPOINT_FILE}`)),
    )!
    expect(Number(checkpointed)).toBeLessThanOrEqual(logEnd)

    log.append(batch(), EPOCH)
    await lives.world.settle(log.advanceAckableOffset())
    const next = await lives.reopenAfter('kill')
    expect(next.recovery.verifiedBytes).toBe(batch().buffer.length)
  })
})

test('the producer snapshots that a killed process wrote are synced before their records are deleted', () =>
  expectOfEachSeed({}, 'duplicate', async (lives, first) => {
    for (const producerId of [7, 8]) {
      first.append(numbered(producerId, 0), EPOCH)
      first.roll()
    }
    await lives.world.settle(first.flush())
    const log = await lives.reopenAfter('kill')
    log.highWatermark = log.logEnd
    await lives.world.settle(log.deleteRecordsBefore(1))
    return (await lives.reopenAfter('powerCut')).append(numbered(7, 0), EPOCH).kind
  }))

test.each([false, true])(
  'an emptied log forgets its epochs (metadata log: %s)',
  async (isUnlisted) => {
    const lives = new Lives(1, { isUnlisted })
    const log = await lives.open()
    log.append(batch(), { leaderEpoch: 5 })
    await lives.rest()
    await lives.world.settle(log.truncateFully(100))
    await lives.commit(log, 3)
    const next = await lives.reopenAfter('powerCut')
    expect([next.logEnd, next.epochAt(100)]).toEqual([103, EPOCH.leaderEpoch])
  },
)

describe('the transaction index', () => {
  test('loses a half-written entry with the truncation of its marker', () =>
    expectOfEachSeed({}, [], async (lives, log) => {
      await lives.commit(log, 2)
      transact(log, 7, false)
      transact(log, 8, false)
      const effect = { ...NO_SPACE, afterBytes: 40 }
      lives.machine.volume.inject({ operations: ['write'], path: /\.txnindex$/, effect })
      expect(() => log.roll()).toThrow(/full|space/i)

      await lives.world.settle(log.truncateTo(2))
      transact(log, 7, true)
      await lives.rest()
      return abortedIn(lives, await lives.reopenAfter('kill'))
    }))

  test('stays as the scrub has corrected it', () =>
    expectOfEachSeed({}, [7], async (lives, first) => {
      transact(first, 7, false)
      first.roll()
      await lives.commit(first, 1)
      await lives.rest()
      // The last byte of the entry's producer id.
      await lives.overwrite(`${FIRST_SEGMENT}.txnindex`, Buffer.of(9), 9)
      const log = await lives.reopenAfter('stop')
      expect(await lives.world.settle(scrub(log, async () => {}))).toHaveLength(1)
      await lives.rest()
      return abortedIn(lives, await lives.reopenAfter('powerCut'))
    }))
})

test('a first offset gap that arrives during a flush counts as durable only with its entry in the cleaner checkpoint', async () => {
  for (const seed of SEEDS) {
    const lives = new Lives(seed, { hasJournal: seed % 2 === 0 })
    const log = await lives.open()
    const follow = (baseOffset: number) =>
      expect(log.appendFollower(batch({ baseOffset, leaderEpoch: 0 }).buffer).kind).toBe('appended')
    await lives.commit(log, COMMITS)
    await lives.rest()
    follow(COMMITS)
    const flushed = log.flush()
    for (let turn = 0; turn < seed % 10; turn++) await Promise.resolve()
    follow(COMMITS + 5)
    await lives.world.settle(flushed)

    const { durableEnd } = log
    const { logEnd } = await lives.reopenAfter('powerCut')
    expect(logEnd, `seed ${seed}`).toBeGreaterThanOrEqual(durableEnd)
  }
})
