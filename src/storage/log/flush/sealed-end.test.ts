/**
 * A segment's file may have held more than its batches. A power cut must not bring those bytes back
 * in a sealed segment, and if they are there, they must not cost the later segments.
 */
import { describe, expect, test } from 'vitest'
import { seeds } from '../../../../test/harness/depth.ts'
import type { LogConfig } from '../config.ts'
import type { PartitionLog } from '../partition-log.ts'
import { batch, EPOCH } from '../logs.fixture.ts'
import { FIRST_SEGMENT, Lives } from './processes.fixture.ts'

const SEEDS = seeds(3, 20, 120)
/** More than a log dir needs before it makes a journal. */
const COMMITS = 12
const ALL_BATCHES = { batches: COMMITS + 3, damage: [] }

interface Cause {
  readonly config: Partial<LogConfig>
  readonly leaveExcess: (lives: Lives, log: PartitionLog) => void
}

const causes: Record<string, Cause> = {
  'the part of a batch that fitted on a full disk': {
    config: {},
    leaveExcess({ machine }, log) {
      const effect = { kind: 'fail', code: 'NO_SPACE', afterBytes: 70 } as const
      machine.volume.inject({ operations: ['write'], path: /\.log$/, effect })
      expect(() => log.append(batch({ valueBytes: 100 }), EPOCH)).toThrow(/full|space/i)
    },
  },
  'the zeros of preallocation': { config: { preallocate: true }, leaveExcess() {} },
}

/** Each returns the log with a new active segment. */
const ways: Record<string, (lives: Lives, log: PartitionLog) => Promise<PartitionLog>> = {
  'a roll': async (_, log) => rolled(log),
  'a roll and a kill': (lives, log) => {
    log.roll()
    return lives.reopenAfter('kill')
  },
  'a roll and a stop': (lives, log) => {
    log.roll()
    return lives.reopenAfter('stop')
  },
  'a kill and a roll': async (lives) => rolled(await lives.reopenAfter('kill')),
  'a stop and a roll': async (lives) => rolled(await lives.reopenAfter('stop')),
}

function rolled(log: PartitionLog): PartitionLog {
  log.roll()
  return log
}

describe.each(Object.entries(causes))(
  'a sealed segment with excess bytes (%s)',
  (_, { config, leaveExcess }) => {
    test.each(Object.entries(ways))('a power cut after %s loses nothing', async (_, rollOver) => {
      for (const seed of SEEDS) {
        const lives = new Lives(seed, config)
        const first = await lives.open()
        await lives.commit(first, COMMITS)
        await lives.rest()
        leaveExcess(lives, first)

        await lives.commit(await rollOver(lives, first), 3)
        expect(await lives.survivors(), `seed ${seed}`).toEqual(ALL_BATCHES)
      }
    })

    // A truncation syncs the active segment and the directory, but not the sealed segment.
    test('the journal commits nothing while the excess can still come back', async () => {
      for (const seed of SEEDS) {
        const lives = new Lives(seed, { ...config, hasJournal: true })
        const first = await lives.open()
        await lives.commit(first, COMMITS)
        await lives.rest()
        leaveExcess(lives, first)
        rolled(first).append(batch(), EPOCH)
        first.append(batch(), EPOCH)
        await lives.world.settle(first.truncateTo(first.logEnd - 1))
        await lives.commit(first, 1)

        const { recovery } = await lives.reopenAfter('powerCut')
        const excess = recovery.warnings.filter((note) => note.includes('after the last batch'))
        expect(excess, `seed ${seed}`).toEqual([])
      }
    })
  },
)

test('recovery truncates excess bytes in a sealed segment, and keeps the later segments', async () => {
  const lives = new Lives(1)
  const first = await lives.open()
  await lives.commit(first, COMMITS)
  const { sizeBytes } = first
  await lives.commit(rolled(first), 3)
  await lives.overwrite(`${FIRST_SEGMENT}.log`, batch().buffer.subarray(0, 70), sizeBytes)

  const log = await lives.reopenAfter('kill')
  expect(log.recovery).toMatchObject({ cut: null, warnings: [expect.stringContaining('70 bytes')] })
  await lives.rest()
  expect(await lives.survivors()).toEqual(ALL_BATCHES)
})
