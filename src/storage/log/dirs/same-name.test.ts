/**
 * A log is deleted and recreated while work on it waits for the disk. That work must not touch the
 * new log's files.
 */
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { PartitionLog } from '../partition-log.ts'
import {
  batch,
  crashCopy,
  EPOCH,
  freshUuid,
  MovableClock,
  openManager,
  PatientDisk,
  readAll,
  realDisk,
  settleDown,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { Opened } from '../logs.fixture.ts'

let path = ''
let opened: Opened
let clock: MovableClock
let epochFiles: PatientDisk

beforeEach(async () => {
  path = temporaryDirectory()
  clock = new MovableClock()
  epochFiles = new PatientDisk('leader-epoch-checkpoint.tmp')
  opened = await openManager(path, { disk: epochFiles.disk, clock })
})

afterEach(async () => {
  await opened.manager.close()
  realDisk.removeTree(path)
})

async function create(leaderEpoch: number): Promise<PartitionLog> {
  const log = await opened.manager.openOrCreate('t', 0, freshUuid(), SMALL)
  log.append(batch(), { leaderEpoch })
  return log
}

/** The new log must be whole after a crash, and the log dir in order. */
async function expectUnharmed(log: PartitionLog): Promise<void> {
  const { logStart, logEnd } = log
  const batches = await readAll(log, 1)
  const copy = crashCopy(path)
  const { manager } = await openManager(copy)
  const found = await manager.get('t', 0)?.open()
  expect([found?.logStart, found?.logEnd]).toEqual([logStart, logEnd])
  expect(await readAll(found as PartitionLog, 1)).toEqual(batches)
  await manager.close()
  realDisk.removeTree(copy)
  expect(opened.telemetry.lines.map(({ event }) => event)).not.toContain('log.dir.failed')
}

test.each([
  ['begun anew', (log: PartitionLog) => log.truncateFully(50)],
  ['cut', (log: PartitionLog) => log.truncateTo(0)],
  ['rid of an epoch', (log: PartitionLog) => log.truncateTo(log.logEnd)],
])(
  'a recreated log is unharmed if its predecessor was deleted while it was being %s',
  async (_what, work) => {
    const old = await create(3)
    old.assignEpoch(4)
    // Only an epoch that has reached the file takes disk work to remove.
    await clock.advance(6000)
    await expect.poll(() => realDisk.exists(`${old.dir}/leader-epoch-checkpoint`)).toBe(true)
    await old.flush()
    const cut = expect(work(old)).rejects.toMatchObject({ code: 'CLOSED' })
    await opened.manager.delete('t', 0)
    const anew = await create(0)
    await anew.flush()
    await cut
    await settleDown()
    await expectUnharmed(anew)
  },
)

test('a recreated log is unharmed if its predecessor was deleted while its epoch file was being saved', async () => {
  epochFiles.held = []
  await create(EPOCH.leaderEpoch)
  await clock.advance(6000)
  expect(epochFiles.held).toHaveLength(1)
  const deleted = opened.manager.delete('t', 0)
  const created = create(EPOCH.leaderEpoch)
  await clock.advance(6000)
  const early = opened.manager.get('t', 0)
  epochFiles.release()
  const [anew] = await Promise.all([created, deleted])
  expect(early).toBeNull()
  await clock.advance(6000)
  await expectUnharmed(anew)
})
