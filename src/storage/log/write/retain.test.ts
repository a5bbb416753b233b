import { afterEach, expect, test } from 'vitest'
import { DiskError } from '#foundation/io'
import type { LogManager } from '../log-manager.ts'
import {
  batch,
  EPOCH,
  freshUuid,
  MovableClock,
  openManager,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import { applyRetention } from '../maintenance.ts'

const managers: LogManager[] = []
const paths: string[] = []
afterEach(async () => {
  for (const manager of managers.splice(0)) await manager.close()
  for (const path of paths.splice(0)) realDisk.removeTree(path)
})

const DAY_MS = 86_400_000

/** Returns retention's warnings for records that are `aheadMs` in the future, one per segment. */
async function warningsFor(aheadMs: readonly number[], config = {}): Promise<string[]> {
  const clock = new MovableClock()
  const path = temporaryDirectory()
  paths.push(path)
  const { manager, telemetry } = await openManager(path, { clock })
  managers.push(manager)
  const log = await manager.openOrCreate('t', 0, freshUuid(), {
    ...SMALL,
    retentionMs: 1000,
    ...config,
  })
  for (const ms of aheadMs) {
    log.roll()
    log.append(batch({ timestampMs: clock.wallMs() + ms }), EPOCH)
  }
  log.highWatermark = log.logEnd
  for (let pass = 0; pass < 3; pass++) await applyRetention(log, clock.wallMs() + 2000)
  return telemetry.lines
    .filter(({ event }) => event === 'log.retention.future')
    .map(({ level, message }) => `${level} ${/offset \d+/.exec(message)?.[0]}`)
}

test('retention warns once of a future timestamp that keeps a segment from expiring', async () => {
  expect(await warningsFor([-DAY_MS, -DAY_MS, 2 * DAY_MS, -DAY_MS])).toEqual(['warn offset 2'])
  // Nanoseconds, read as milliseconds: no calendar has such a day.
  expect(await warningsFor([1.7e15 * 8])).toEqual(['warn offset 0'])
})

test('retention does not warn of small clock differences, or if there is no retention by time', async () => {
  expect(await warningsFor([500, 30_000])).toEqual([])
  expect(await warningsFor([DAY_MS], { retentionMs: -1 })).toEqual([])
  expect(await warningsFor([DAY_MS], { cleanupDelete: false, cleanupCompact: true })).toEqual([])
})

test('a failure to read the age of a segment takes the log dir offline, and does not end the process', async () => {
  const path = temporaryDirectory()
  paths.push(path)
  let isBroken = false
  const stat = (file: string) => {
    if (isBroken) throw new DiskError('IO', 'stat', file)
    return realDisk.stat(file)
  }
  const { manager } = await openManager(path, { disk: { ...realDisk, stat } })
  managers.push(manager)
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  log.append(batch(), EPOCH)
  log.roll()
  await applyRetention(log, 0)
  isBroken = true
  await expect(applyRetention(log, 0)).rejects.toMatchObject({ name: 'LogError', code: 'FAILED' })
  expect(manager.dirs[0]?.failure).not.toBeNull()
})
