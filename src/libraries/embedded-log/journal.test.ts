/** The commit journal of an embedded log, and flushes that block the event loop. */
import { expect, test } from 'vitest'
import type { Disk } from '#foundation/io'
import { journalPath } from '../../storage/log/journal/file.ts'
import { FaultyDisk, MovableClock, realDisk, realIo } from '../../storage/log/logs.fixture.ts'
import {
  afterCrash,
  codeOf,
  log,
  open,
  path,
  soon,
  values,
  withLogs,
} from './embedded-logs.fixture.ts'
import type { OpenLogOptions } from './index.ts'

withLogs()

function inCallback(value: string): Promise<number> {
  return new Promise((resolve) => realIo.clock.soon(() => resolve(log.commit(value))))
}

/** Opens a log and commits until it uses its journal. Returns the list of all later syncs. */
async function openBusy(options: OpenLogOptions, faults = new FaultyDisk()): Promise<string[]> {
  const syncs: string[] = []
  const openFile: Disk['open'] = (at, mode) => {
    const file = faults.disk.open(at, mode)
    const name = at === journalPath(path) ? 'journal' : 'other'
    return {
      ...file,
      sync: () => (syncs.push(name), file.sync()),
      syncNow: () => (syncs.push(`${name}, blocking`), file.syncNow()),
    }
  }
  const io = { ...realIo, clock: new MovableClock(), disk: { ...faults.disk, open: openFile } }
  await open(path, { ...options, io })
  while (log.end < 20 || (options.journalBytes !== 0 && !syncs[0]?.startsWith('journal'))) {
    syncs.length = 0
    await log.commit('early')
  }
  syncs.length = 0
  return syncs
}

test.each([
  [{}, 'journal'],
  [{ blockingFlush: true }, 'journal, blocking'],
  [{ journalBytes: 0 }, 'other'],
])('with %j, the commits of one turn share one sync: %s', async (options, sync) => {
  const syncs = await openBusy(options)
  const { end } = log
  const commits = Array.from({ length: 100 }, () => log.commit('x'.repeat(1000)))
  expect((await Promise.all(commits)).at(-1)).toBe(end + 99)
  expect([syncs, log.durableEnd]).toEqual([[sync], end + 100])
  await log.close()
  expect(realDisk.exists(journalPath(path))).toBe(false)
})

test('single commits make the journal grow, so that their segment is flushed less often', async () => {
  await openBusy({})
  const ringMiB = (): number =>
    Math.floor((realDisk.stat(journalPath(path))?.sizeBytes ?? 0) / 2 ** 20)
  expect(ringMiB()).toBe(1)
  for (let count = 0; count < 5000 && ringMiB() === 1; count++) await log.commit('x')
  expect(ringMiB()).toBe(4)
})

test('a commit begins its flush before it writes the segment, and reads nothing back', async () => {
  const faults = new FaultyDisk()
  await openBusy({}, faults)
  const actions: string[] = []
  faults.fault = (action) => (actions.push(action), null)
  await log.commit('x'.repeat(1000))
  expect(actions).toEqual(['write', 'sync', 'write'])
})

test('the commits of all callbacks of one turn share one write', async () => {
  const faults = new FaultyDisk()
  await openBusy({}, faults)
  const actions: string[] = []
  faults.fault = (action) => (actions.push(action), null)
  await Promise.all([inCallback('a'), inCallback('b'), inCallback('c')])
  expect(actions).toEqual(['write', 'sync', 'write'])
})

test('commits that start together and find the disk full are all rejected', async () => {
  const faults = new FaultyDisk()
  await openBusy({}, faults)
  const { end } = log
  let writes = 0
  faults.fault = (action, file) =>
    action === 'write' && file.endsWith('.log') && writes++ === 0 ? 'NO_SPACE' : null
  const codes = await Promise.all(Array.from({ length: 64 }, () => codeOf(() => log.commit('x'))))
  expect([new Set(codes), log.end]).toEqual([new Set(['NO_SPACE']), end])
})

test('blocking commits let the event loop turn, and one flush serves all its callbacks', async () => {
  const syncs = await openBusy({ blockingFlush: true })
  await Promise.all([inCallback('a'), inCallback('b')])
  expect(syncs).toEqual(['journal, blocking'])
})

test('after a failed blocking flush no commit resolves', async () => {
  const faults = new FaultyDisk()
  await openBusy({ blockingFlush: true }, faults)
  faults.fault = (action) => (action === 'sync' ? 'NO_SPACE' : null)
  expect(await codeOf(() => log.commit('a'))).toBe('FAILED')
  faults.fault = () => null
  expect(await codeOf(() => log.commit('b'))).toBe('FAILED')
})

test('a blocking flush does not overtake a truncation, which its frame would undo', async () => {
  const syncs = await openBusy({ blockingFlush: true })
  const { end } = log
  const codes = ['a', 'b'].map((value) => codeOf(() => log.commit(value)))
  await log.truncateFrom(end)
  expect(await Promise.all(codes)).toEqual(['TRUNCATED', 'TRUNCATED'])
  await soon()
  expect(syncs).not.toContain('journal, blocking')
  expect((await afterCrash()).end).toBe(end)
})

test('a truncation between the commits of one write rejects only those that it removes', async () => {
  await open()
  await log.commit('first')
  const codes = ['a', 'b', 'c'].map((value) => codeOf(() => log.commit(value)))
  await log.truncateFrom(3)
  expect(await Promise.all(codes)).toEqual([
    'nothing was thrown',
    'nothing was thrown',
    'TRUNCATED',
  ])
  expect(await values()).toEqual(['first', 'a', 'b'])
})

test.each([
  { journalBytes: -1 },
  { journalBytes: 4096 },
  { journalBytes: Infinity },
  { blockingFlush: 'yes' as never },
  { blockingFlush: true, journalBytes: 0 },
])('openLog refuses the journal options %o', async (options) => {
  expect(await codeOf(() => open(path, options))).toBe('INVALID')
})
