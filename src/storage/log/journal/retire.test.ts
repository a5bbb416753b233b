/**
 * A journal is removed when the disk has no space for a frame. Until the removal is durable, a power
 * cut can bring back all its entries.
 */
import { afterEach, expect, test } from 'vitest'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import type { LogManager } from '../log-manager.ts'
import {
  batch,
  EPOCH,
  FaultyDisk,
  freshUuid,
  MovableClock,
  openManager,
  PatientDisk,
  realDisk,
  settleDown,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import { journalPath } from './file.ts'

const JOURNAL_BYTES = 128 * 1024

let path = ''
let manager: LogManager
let isFull = false

afterEach(async () => {
  isFull = false
  await manager.close()
  realDisk.removeTree(path)
})

async function commit(log: PartitionLog): Promise<void> {
  log.append(batch(), EPOCH)
  await log.flush()
}

/** Creates two logs with entries in the journal, which then finds no space for its next frame. */
async function begin(disk: Disk): Promise<readonly [PartitionLog, PartitionLog]> {
  const open: Disk['open'] = (at, mode) => {
    const file = disk.open(at, mode)
    const write: typeof file.write = (buffers, position) => {
      if (isFull && at === journalPath(path)) throw new DiskError('NO_SPACE', 'write to', at)
      return file.write(buffers, position)
    }
    return { ...file, write }
  }
  const options = {
    disk: { ...disk, open },
    clock: new MovableClock(),
    journalBytes: JOURNAL_BYTES,
  }
  manager = (await openManager(path, { ...options, config: SMALL })).manager
  const create = (index: number): Promise<PartitionLog> =>
    manager.openOrCreate('t', index, freshUuid(), SMALL)
  const logs = [await create(0), await create(1)] as const
  for (let i = 0; i < 4; i++) for (const log of logs) await commit(log)
  await expect.poll(() => manager.dirs[0]?.journalStats?.sizeBytes).toBe(JOURNAL_BYTES)
  for (const log of logs) await commit(log)
  isFull = true
  return logs
}

test("a truncation waits until the journal's removal is durable", async () => {
  path = temporaryDirectory()
  const names = new PatientDisk(path, 'syncDirectory')
  const [one, other] = await begin(names.disk)
  names.held = []
  const last = commit(one)
  await expect.poll(() => names.held?.length).toBe(1)
  expect(realDisk.exists(journalPath(path))).toBe(false)
  let isCut = false
  const cut = other.truncateTo(1).then(() => (isCut = true))
  await settleDown()
  const isCutEarly = isCut
  names.release()
  await Promise.all([last, cut])
  expect(isCutEarly).toBe(false)
})

test('a truncation syncs the removal of the journal again if the first attempt had no file descriptor', async () => {
  path = temporaryDirectory()
  const faulty = new FaultyDisk()
  const [one, other] = await begin(faulty.disk)
  const answers: string[] = []
  faulty.fault = (action, at) => {
    if (action !== 'syncDirectory' || at !== path) return null
    answers.push(answers.length === 0 ? 'refused' : 'synced')
    return answers.length === 1 ? 'TOO_MANY_FILES' : null
  }
  await commit(one)
  expect(answers).toEqual(['refused'])
  await other.truncateTo(1)
  expect(answers).toEqual(['refused', 'synced'])
})

test('the journal is not removed while a segment sync from a failed attempt is still running', async () => {
  path = temporaryDirectory()
  const slow = new PatientDisk('t-1/00000000000000000000.log')
  let refusals = 0
  const open: Disk['open'] = (at, mode) => {
    const file = slow.disk.open(at, mode)
    const sync = async (): Promise<void> => {
      if (at.includes('t-0/') && refusals-- > 0) throw new DiskError('TOO_MANY_FILES', 'sync', at)
      await file.sync()
    }
    return { ...file, sync }
  }
  const [one] = await begin({ ...slow.disk, open })
  refusals = 1
  slow.held = []
  let isAnswered = false
  const last = commit(one)
    .catch(() => undefined)
    .then(() => (isAnswered = true))
  await expect.poll(() => slow.held?.length).toBe(1)
  await settleDown()
  const early = [isAnswered, realDisk.exists(journalPath(path))]
  slow.release()
  await last
  expect(early).toEqual([false, true])
})
