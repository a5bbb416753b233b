/**
 * A journal is removed to make way for a larger one. Until the removal is durable, a power cut can
 * bring back all its entries.
 */
import { afterEach, expect, test, vi } from 'vitest'
import { DiskError } from '../../io/index.ts'
import type { Disk } from '../../io/index.ts'
import { journalPath } from './file.ts'
import type { LogManager } from '../log-manager.ts'
import type { PartitionLog } from '../partition-log.ts'
import {
  batch,
  EPOCH,
  FaultyDisk,
  freshUuid,
  openManager,
  PatientDisk,
  realDisk,
  settleDown,
  SMALL,
  temporaryDirectory,
} from '../test-support.ts'

const FIRST_BYTES = 4 * 1024 * 1024
const CONFIG = { ...SMALL, segmentBytes: 1024 * 1024 * 1024 }

let path = ''
let manager: LogManager

afterEach(async () => {
  await manager.close()
  realDisk.removeTree(path)
})

const sizeBytes = (): number => manager.dirs[0]?.journalFigures?.sizeBytes ?? 0

async function commit(log: PartitionLog): Promise<void> {
  log.append(batch({ valueBytes: 60_000 }), EPOCH)
  await log.flush()
}

/** Creates logs with a journal of the initial size. */
async function begin(disk: Disk): Promise<PartitionLog[]> {
  const opened = await openManager(path, { disk, config: CONFIG, journalBytes: FIRST_BYTES * 4 })
  manager = opened.manager
  const logs = await Promise.all(
    [0, 1, 2, 3].map((index) => manager.openOrCreate('t', index, freshUuid(), CONFIG)),
  )
  for (const log of [...logs, ...logs]) await commit(log)
  await expect.poll(sizeBytes).toBe(FIRST_BYTES)
  return logs
}

/**
 * Commits until `isGoing` is true. Returns the pending commit, and logs that have journal entries.
 */
async function outgrow(
  logs: readonly PartitionLog[],
  isGoing: () => boolean,
): Promise<{ readonly last: Promise<void>; readonly others: readonly PartitionLog[] }> {
  const going = vi.waitUntil(isGoing, { timeout: 20_000, interval: 1 })
  for (let turn = 0; ; turn++) {
    const last = commit(logs[turn % logs.length] as PartitionLog)
    last.catch(() => undefined)
    await Promise.race([last.catch(() => undefined), going])
    if (isGoing()) return { last, others: logs.filter((_, index) => index !== turn % logs.length) }
  }
}

test('what is cut waits until the journal cannot come back', async () => {
  path = temporaryDirectory()
  const names = new PatientDisk(path, 'syncDirectory')
  const logs = await begin(names.disk)
  const held: (() => void)[] = []
  names.held = held
  const { last, others } = await outgrow(logs, () => held.length > 0)
  expect(realDisk.exists(journalPath(path))).toBe(false)
  let isCut = false
  const cut = others[0]?.truncateTo(1).then(() => (isCut = true))
  await settleDown()
  const isCutEarly = isCut
  names.release()
  await Promise.all([last, cut])
  expect(isCutEarly).toBe(false)
})

test('also when there were no descriptors to make that sure at first', async () => {
  path = temporaryDirectory()
  const faulty = new FaultyDisk()
  const logs = await begin(faulty.disk)
  const answers: string[] = []
  faulty.fault = (action, at) => {
    if (action !== 'syncDirectory' || at !== path) return null
    answers.push(answers.length === 0 ? 'refused' : 'synced')
    return answers.length === 1 ? 'TOO_MANY_FILES' : null
  }
  const { last, others } = await outgrow(logs, () => answers.length > 0)
  await expect(last).rejects.toMatchObject({ code: 'TOO_MANY_FILES' })
  await others[0]?.truncateTo(1)
  expect(answers).toEqual(['refused', 'synced'])
})

test('however much is committed meanwhile, the next one is larger', async () => {
  path = temporaryDirectory()
  const names = new PatientDisk(path, 'syncDirectory')
  const logs = await begin(names.disk)
  const held: (() => void)[] = []
  names.held = held
  const { last, others } = await outgrow(logs, () => held.length > 0)
  const more = (async () => {
    for (let i = 0; i < 10; i++) await commit(others[0] as PartitionLog)
  })()
  await settleDown()
  names.release()
  await Promise.all([last, more])
  await expect.poll(sizeBytes).toBe(FIRST_BYTES * 4)
})

test('the journal stays while a sync runs that a failed attempt has begun', async () => {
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
  const logs = await begin({ ...slow.disk, open })
  for (const log of logs) await commit(log)
  refusals = 1
  slow.held = []
  const others = logs.filter(({ partition }) => partition !== 1)
  for (let turn = 0; turn < 100; turn++) await commit(others[turn % others.length] as PartitionLog)
  const [{ length: running }, size] = [slow.held, sizeBytes()]
  slow.release()
  expect([running, size]).toEqual([1, FIRST_BYTES])
})
