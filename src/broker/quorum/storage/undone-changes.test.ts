/** The start of a quorum on a real log, after kills and power cuts between two file changes. */
import { setImmediate as nextRealTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { Io } from '#foundation/io'
import type { Machine } from '#foundation/simulated'
import type { PartitionLog } from '#storage/log'
import { seeds } from '../../../../test/harness/depth.ts'
import { unflushed } from '../../../foundation/simulated/disk/unflushed.fixture.ts'
import { Lives } from '../../../storage/log/flush/processes.fixture.ts'
import { encodeSnapshot, snapshotFileName } from '../snapshots/snapshot-file.ts'
import { readElection, replaceFile, writeElection } from './files-driver.ts'
import { noControlState } from './metadata-batch.ts'
import { loadQuorumFiles } from './open-driver.ts'

const OPTIONS = { isUnlisted: true, hasJournal: false, fileDeleteDelayMs: 60_000 }
const SYNC_OF_NAMES = { operations: ['syncDirectory'], path: /metadata-0$/ } as const

let processes = 0
const ioOn = (machine: Machine): Io => machine.process(`quorum ${++processes}`).io

/** Starts each seed with a settled log of three records. */
async function eachSeed(
  allSeeds: readonly number[],
  run: (lives: Lives, log: PartitionLog) => Promise<void>,
): Promise<void> {
  for (const seed of allSeeds) {
    const lives = new Lives(seed, OPTIONS)
    const log = await lives.open()
    await lives.commit(log, 3)
    await lives.rest()
    await run(lives, log).catch((cause: unknown) => {
      throw new Error(`seed ${seed}`, { cause })
    })
  }
}

/** Writes a snapshot of an epoch that the log does not have. */
function putSnapshot({ machine }: Lives, log: PartitionLog, offsetEnd: number): Promise<unknown> {
  const draft = {
    epoch: 2,
    lastContainedLogTimestampMs: 0,
    nowMs: 0,
    controlState: noControlState,
    values: [],
  }
  const name = snapshotFileName({ offsetEnd, epoch: 2 })
  return replaceFile(ioOn(machine).disk, log.dir, name, encodeSnapshot(draft))
}

/** Runs `work` until its `nth` sync of the log's directory, and ends it there. */
async function interrupt(
  { machine, world }: Lives,
  kind: 'kill' | 'powerCut',
  work: () => Promise<unknown>,
  nth = 1,
): Promise<void> {
  const withdraw = machine.volume.inject({
    ...SYNC_OF_NAMES,
    nth,
    effect: { kind, when: 'before' },
  })
  work().catch(() => {})
  // The world jumps to its deadline unless `work` has scheduled something by then.
  await nextRealTurn()
  await world.run({ forMs: 200 })
  withdraw()
}

async function logEndAfterPowerCut(lives: Lives): Promise<number> {
  const log = await lives.reopenAfter('powerCut')
  await lives.world.settle(loadQuorumFiles(ioOn(lives.machine), log))
  return log.logEnd
}

test.each([1, 3])('the quorum can start after a power cut at fsync %i of emptying its log', (nth) =>
  eachSeed(seeds(10, 100, 600), async (lives, log) => {
    log.roll()
    await lives.commit(log, 1)
    await lives.world.settle(putSnapshot(lives, log, 2))
    await interrupt(lives, 'powerCut', () => log.truncateFully(2), nth)
    expect(lives.machine.isOn).toBe(false)
    expect(await logEndAfterPowerCut(lives)).toBe(2)
  }),
)

test('a snapshot that a killed process renamed is made durable before the log is emptied', () =>
  eachSeed(seeds(8, 30, 240), async (lives, first) => {
    await interrupt(lives, 'kill', () => putSnapshot(lives, first, 100))
    const log = await lives.reopenAfter('kill')
    const nth = 1 + (lives.world.seed % 4)
    await interrupt(lives, 'powerCut', () => loadQuorumFiles(ioOn(lives.machine), log), nth)
    expect([3, 100]).toContain(await logEndAfterPowerCut(lives))
  }))

test('a vote that the quorum has read at startup survives a power cut', () =>
  eachSeed(seeds(4, 20, 60), async (lives, first) => {
    const { machine, world } = lives
    const vote = { epoch: 2, leaderId: null, votedFor: { id: 2, directoryId: 'A'.repeat(22) } }
    await interrupt(lives, 'kill', () => writeElection(ioOn(machine).disk, first.dir, vote, 1, []))
    const log = await lives.reopenAfter('kill')
    await world.settle(loadQuorumFiles(ioOn(machine), log))
    expect(readElection(ioOn(machine).disk, log.dir)).toEqual(vote)
    await lives.reopenAfter('powerCut')
    expect(readElection(ioOn(machine).disk, log.dir)).toEqual(vote)
  }))

test('a vote that a killed process renamed is on disk once the files are loaded', () =>
  eachSeed([1], async ({ machine, world }, log) => {
    const io = ioOn(machine)
    io.disk.writeFile(`${log.dir}/quorum-state`, Buffer.alloc(0))
    await world.settle(loadQuorumFiles(io, log))
    expect(unflushed(machine.volume, /quorum-state/)).toEqual([])
  }))
