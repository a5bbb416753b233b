/**
 * Deleting a log or segment that is in use gives its user an error, and does not fail the log dir.
 */
import { afterEach, describe, expect, test } from 'vitest'
import type { LogConfig } from '../config.ts'
import type { LogManager } from '../log-manager.ts'
import type { PartitionLog } from '../partition-log.ts'
import {
  batch,
  crashCopy,
  EPOCH,
  FaultyDisk,
  freshUuid,
  logOf,
  openManager,
  realDisk,
  settleDown,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import { applyRetention } from '../maintenance.ts'

const T0 = 1_700_000_000_000
const BATCHES = 60
const SEGMENTS: LogConfig = { ...SMALL, segmentBytes: 600 }
const paths: string[] = []
let manager: LogManager

afterEach(async () => {
  await manager.close()
  for (const path of paths.splice(0)) realDisk.removeTree(path)
})

/** A disk whose reads off the loop wait until {@link SlowReads.go} is called. */
class SlowReads {
  readonly disk = { ...new FaultyDisk().disk }
  #waiting: Array<() => void> = []
  isSlow = false

  constructor() {
    const { disk } = new FaultyDisk()
    this.disk.open = (path, mode) => {
      const file = disk.open(path, mode)
      const readAsync = async (target: Uint8Array, position: number): Promise<number> => {
        const count = await file.readAsync(target, position)
        if (this.isSlow) await new Promise<void>((resolve) => this.#waiting.push(resolve))
        return count
      }
      return { ...file, path: file.path, readAsync }
    }
  }

  go(): void {
    this.isSlow = false
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}

async function open(path = temporaryDirectory()): Promise<SlowReads> {
  paths.push(path)
  const slow = new SlowReads()
  manager = (await openManager(path, { config: SEGMENTS, disk: slow.disk })).manager
  return slow
}

async function filled(): Promise<{ slow: SlowReads; log: PartitionLog }> {
  const slow = await open()
  const log = await manager.openOrCreate('t', 0, freshUuid(), SEGMENTS)
  for (let i = 0; i < BATCHES; i++) log.append(batch({ timestampMs: T0 + i }), EPOCH)
  log.highWatermark = log.logEnd
  await log.flush()
  return { slow, log }
}

async function expectHealthy(): Promise<void> {
  expect(manager.dirs[0]?.failure).toBeNull()
  const again = await manager.openOrCreate('u', 0, freshUuid(), SEGMENTS)
  expect(again.append(batch(), EPOCH)).toMatchObject({ baseOffset: 0 })
}

describe('deleting a log', () => {
  test.each([
    ['a search by time', (log: PartitionLog) => log.offsetForTimestamp(T0 + 50)],
    ['a search for the largest time', (log: PartitionLog) => log.offsetOfMaxTimestamp()],
    ['retention', (log: PartitionLog) => applyRetention(log, T0)],
  ])('during %s ends that work with CLOSED, and the log dir stays online', async (_name, work) => {
    const { slow, log } = await filled()
    slow.isSlow = true
    const working = work(log)
    const failure = expect(working).rejects.toMatchObject({ code: 'CLOSED' })
    await settleDown()
    await manager.delete('t', 0)
    slow.go()
    await failure
    await expectHealthy()
  })

  test('and recreating it during a search ends the search, which leaves the new log alone', async () => {
    const { slow, log } = await filled()
    slow.isSlow = true
    const working = expect(log.offsetForTimestamp(T0 + 50)).rejects.toMatchObject({
      code: 'CLOSED',
    })
    await settleDown()
    await manager.delete('t', 0)
    const anew = await manager.openOrCreate('t', 0, freshUuid(), SEGMENTS)
    for (let i = 0; i < BATCHES; i++) anew.append(batch({ timestampMs: T0 - i }), EPOCH)
    slow.go()
    await working
    await anew.flush()
    expect(await anew.offsetForTimestamp(T0)).toMatchObject({ offset: 0 })
    await expectHealthy()
  })

  test('while it is recovered does not harm a new log with its name, and the log dir stays online', async () => {
    await filled()
    const copy = crashCopy(paths[0] as string)
    await manager.close()
    const slow = await open(copy)
    slow.isSlow = true
    const loading = expect(logOf(manager, 't', 0)).rejects.toMatchObject({ code: 'CLOSED' })
    await settleDown()
    const deleted = manager.delete('t', 0)
    const created = manager.openOrCreate('t', 0, freshUuid(), SEGMENTS)
    await settleDown()
    slow.go()
    const [anew] = await Promise.all([created, deleted])
    for (let i = 0; i < BATCHES * 2; i++) anew.append(batch({ timestampMs: T0 + i }), EPOCH)
    await loading
    await settleDown()
    expect([anew.logStart, anew.logEnd]).toEqual([0, BATCHES * 2])
    expect(await anew.offsetForTimestamp(T0 + 100)).toMatchObject({ offset: 100 })
    await expectHealthy()
  })
})

describe('deleting segments', () => {
  test('during a search by time lets the search continue in the remaining segments', async () => {
    const { slow, log } = await filled()
    slow.isSlow = true
    const searching = log.offsetForTimestamp(T0)
    await settleDown()
    const deleting = log.deleteRecordsBefore(BATCHES / 2)
    await settleDown()
    slow.go()
    expect(await deleting).toBe(BATCHES / 2)
    expect(await searching).toMatchObject({ offset: BATCHES / 2 })
    await expectHealthy()
  })
})
