/**
 * The commit journal: what it saves, what it brings back after a crash, and what it must not bring
 * back.
 */
import { afterEach, describe, expect, test } from 'vitest'
import { crc32c } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { readRecords, stampBatch } from '#kafka/records'
import type { LogError } from '../errors.ts'
import type { LogManager } from '../log-manager.ts'
import {
  batch,
  crashCopy,
  EPOCH,
  FaultyDisk,
  freshUuid,
  logOf,
  openManager,
  PatientDisk,
  readAll,
  realDisk,
  settleDown,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { DiskAction, OpenOptions } from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import { journalPath } from './file.ts'
import { PAGE_BYTES } from './format.ts'
import { readJournal } from './replay.ts'

/** Small enough that the journal has this size from the start. */
const JOURNAL_BYTES = 240 * 1024
const CONFIG = { ...SMALL, segmentBytes: 1024 * 1024 }

let paths: string[] = []
let open: LogManager[] = []
let faults = new FaultyDisk()
/** What the disk was asked to do. */
let done: [DiskAction, string][] = []
let isBroken: (action: DiskAction, path: string) => boolean = () => false

afterEach(async () => {
  isBroken = () => false
  for (const manager of open) await manager.close()
  for (const path of paths) realDisk.removeTree(path)
  open = []
  paths = []
})

async function start(path: string, options: OpenOptions = {}): Promise<LogManager> {
  faults = new FaultyDisk()
  faults.fault = (action, at) => {
    done.push([action, at])
    return isBroken(action, at) ? 'IO' : null
  }
  const { manager } = await openManager(path, {
    disk: faults.disk,
    config: CONFIG,
    journalBytes: JOURNAL_BYTES,
    ...options,
  })
  open.push(manager)
  return manager
}

function fresh(): string {
  const path = temporaryDirectory()
  paths.push(path)
  return path
}

/** What a crash would leave. */
function crashed(path: string): string {
  const copy = crashCopy(path)
  paths.push(copy)
  return copy
}

async function commit(log: PartitionLog, mark: number): Promise<void> {
  log.append(batch({ mark }), EPOCH)
  await log.flush()
}

/**
 * Creates logs whose commits go through the journal: their files are synced, and the journal
 * exists.
 */
async function ready(
  path: string,
  count: number,
  options: OpenOptions = {},
): Promise<PartitionLog[]> {
  const manager = await start(path, options)
  const logs = await Promise.all(
    Array.from({ length: count }, (_, index) =>
      manager.openOrCreate(`t${index}`, 0, freshUuid(), CONFIG),
    ),
  )
  for (const log of logs) await commit(log, 0)
  // The eighth commit creates the journal.
  for (let i = count; i < 8; i++) await commit(logs[0] as PartitionLog, 0)
  for (let tries = 0; manager.dirs[0]?.journalStats?.sizeBytes === 0 && tries < 50; tries++) {
    await settleDown()
  }
  expect(manager.dirs[0]?.journalStats?.sizeBytes).toBe(JOURNAL_BYTES)
  done = []
  return logs
}

function syncsOf(pattern: RegExp): number {
  return done.filter(([action, path]) => action === 'sync' && pattern.test(path)).length
}

async function marksOf(log: PartitionLog): Promise<number[]> {
  const marks: number[] = []
  for (const bytes of await readAll(log)) {
    for (const { value } of readRecords(bytes)) marks.push(value?.[0] ?? -1)
  }
  return marks
}

const segmentOf = (path: string, name: string): string =>
  `${path}/${name}-0/00000000000000000000.log`

/** Shortens a segment to `sizeBytes`, as a power cut would. */
function cutSegment(path: string, name: string, sizeBytes: number): void {
  const file = realDisk.open(segmentOf(path, name), 'write')
  file.truncate(sizeBytes)
  file.close()
}

function sizeOf(path: string, name: string): number {
  return realDisk.stat(segmentOf(path, name))?.sizeBytes ?? -1
}

function setVersion(journal: Buffer, version: number): void {
  journal.writeUInt16BE(version, 12)
  journal.writeUInt32BE(crc32c(journal, 12, 38), 8)
}

describe('with a journal, a commit', () => {
  test('of many partitions takes one flush of the journal, and none of a segment', async () => {
    const logs = await ready(fresh(), 10)
    await Promise.all(logs.map((log) => commit(log, 1)))
    expect([syncsOf(/journal$/), syncsOf(/\.log$/)]).toEqual([1, 0])
    for (const log of logs) expect([log.durableEnd, log.unflushedBytes]).toEqual([log.logEnd, 0])
  })

  test('of a large batch, or the first commit of a new file, syncs the segment instead', async () => {
    const [log] = (await ready(fresh(), 1)) as [PartitionLog]
    log.append(batch({ valueBytes: 100_000 }), EPOCH)
    await log.flush()
    expect([syncsOf(/journal$/), syncsOf(/\.log$/)]).toEqual([0, 1])
    log.roll()
    await commit(log, 1)
    // One sync for the new segment, and one for the length of the sealed one.
    expect([syncsOf(/journal$/), syncsOf(/\.log$/)]).toEqual([0, 3])
    await commit(log, 2)
    expect([syncsOf(/journal$/), syncsOf(/\.log$/)]).toEqual([1, 3])
  })

  test('succeeds however often the journal fills up, because segments are flushed in time', async () => {
    const path = fresh()
    const logs = await ready(path, 3)
    for (let i = 1; i <= 300; i++) await commit(logs[i % 3] as PartitionLog, i % 250)
    expect(syncsOf(/journal$/)).toBeGreaterThan(250)
    expect(syncsOf(/\.log$/)).toBeGreaterThan(3)
    for (const log of logs) expect(log.durableEnd).toBe(log.logEnd)
  })

  test('is rejected when the flush of the journal fails, which takes the log dir offline', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    isBroken = (action, at) => action === 'sync' && at.endsWith('journal')
    const refused = await commit(log, 1).catch((error: unknown) => (error as LogError).code)
    expect(refused).toBe('FAILED')
    expect(() => log.append(batch(), EPOCH)).toThrow(/has failed/)
  })

  test.each([
    ['has little room left', { freeBytes: JOURNAL_BYTES, totalBytes: 1e12 }],
    ['is full', { freeBytes: 1e12, totalBytes: 1e12 }],
  ])('syncs the segments, and no journal is created, when the disk %s', async (_, space) => {
    const path = fresh()
    const { disk: healthy } = new FaultyDisk()
    const disk: Disk = {
      ...healthy,
      space: () => space,
      openAsync: async (at, mode) => disk.open(at, mode),
      open: (at, mode) => {
        if (at.endsWith('journal')) throw new DiskError('NO_SPACE', 'write to', at)
        return healthy.open(at, mode)
      },
    }
    const manager = await start(path, { disk })
    const log = await manager.openOrCreate('t', 0, freshUuid(), CONFIG)
    for (let i = 0; i < 20; i++) await commit(log, i)
    await settleDown()
    expect([log.durableEnd, realDisk.exists(journalPath(path))]).toEqual([20, false])
  })
})

describe('when the journal is replayed after a crash', () => {
  test('bytes that only the journal has are written into the segments, and the journal is removed', async () => {
    const path = fresh()
    const logs = await ready(path, 3)
    const sizes = logs.map((_, index) => sizeOf(path, `t${index}`))
    const ends: number[] = []
    for (let round = 1; round <= 4; round++)
      await Promise.all(logs.map((log) => commit(log, round)))
    for (const log of logs) ends.push(log.durableEnd)
    const copy = crashed(path)
    for (const [index, size] of sizes.entries()) cutSegment(copy, `t${index}`, size)
    const manager = await start(copy)
    expect(realDisk.exists(journalPath(copy))).toBe(false)
    for (const [index, end] of ends.entries()) {
      const log = await logOf(manager, `t${index}`, 0)
      expect(log.logEnd).toBe(end)
      expect((await marksOf(log)).slice(-4)).toEqual([1, 2, 3, 4])
    }
  })

  test.each(['/t0-0', '.log'])(
    'the journal stays if the disk cannot tell whether %s exists',
    async (suffix) => {
      const path = fresh()
      await commit((await ready(path, 1))[0] as PartitionLog, 1)
      const copy = crashed(path)
      const disk: Disk = {
        ...realDisk,
        exists: (at) => !at.endsWith(suffix) && realDisk.exists(at),
        stat(at) {
          if (at.endsWith(suffix)) throw new DiskError('IO', 'stat', at)
          return realDisk.stat(at)
        },
      }
      await expect(start(copy, { disk })).rejects.toMatchObject({ code: 'FAILED' })
      expect(realDisk.exists(journalPath(copy))).toBe(true)
    },
  )

  test('a second replay gives the same result as the first', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    const size = sizeOf(path, 't0')
    await commit(log, 1)
    const copy = crashed(path)
    const journal = realDisk.readFile(journalPath(copy))
    cutSegment(copy, 't0', size)
    const first = await start(copy)
    const whole = await marksOf(await logOf(first, 't0', 0))
    const again = crashed(copy)
    realDisk.writeFile(journalPath(again), journal)
    const second = await start(again)
    expect(await marksOf(await logOf(second, 't0', 0))).toEqual(whole)
  })

  test('unflushed appends after the journaled ones survive the death of the process', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    await commit(log, 1)
    log.append(batch({ mark: 2 }), EPOCH)
    const manager = await start(crashed(path))
    expect((await marksOf(await logOf(manager, 't0', 0))).slice(-2)).toEqual([1, 2])
  })

  test('truncated records do not come back', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    const { logEnd } = log
    await commit(log, 1)
    await commit(log, 2)
    await log.truncateTo(logEnd + 1)
    const manager = await start(crashed(path))
    const again = await logOf(manager, 't0', 0)
    expect([again.logEnd, (await marksOf(again)).at(-1)]).toEqual([logEnd + 1, 1])
  })

  test('acknowledged records that a truncation kept are still there', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    await commit(log, 1)
    const kept = sizeOf(path, 't0')
    await commit(log, 2)
    done = []
    await log.truncateTo(log.logEnd - 1)
    // The segment is synced before the journal voids its entries.
    const order = done.filter(([action]) => action === 'sync').map(([, at]) => at.split('/').at(-1))
    expect(order.slice(0, 2)).toEqual(['00000000000000000000.log', 'highwater.journal'])
    const copy = crashed(path)
    expect(sizeOf(copy, 't0')).toBe(kept)
    const manager = await start(copy)
    expect((await marksOf(await logOf(manager, 't0', 0))).at(-1)).toBe(1)
  })

  test('a partition that was deleted and recreated gets no records of its predecessor', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    for (let i = 1; i < 5; i++) await commit(log, i)
    const manager = open.at(-1) as LogManager
    const topicId = manager.get('t0', 0)?.topicId
    await manager.delete('t0', 0)
    const anew = await manager.openOrCreate('t0', 0, topicId as string, CONFIG)
    anew.append(batch({ mark: 99 }), EPOCH)
    await anew.advanceAckableOffset()
    const again = await start(crashed(path))
    expect(await marksOf(await logOf(again, 't0', 0))).toEqual([99])
  })

  test('a partition that was recreated while its predecessor was being truncated has all acknowledged records', async () => {
    const path = fresh()
    const segments = new PatientDisk('.log')
    const [old] = (await ready(path, 1, { disk: segments.disk })) as [PartitionLog]
    await commit(old, 1)
    segments.held = []
    const cut = expect(old.truncateTo(0)).rejects.toMatchObject({ code: 'CLOSED' })
    await expect.poll(() => segments.held).toHaveLength(1)
    const held = segments.held
    segments.held = null
    const manager = open.at(-1) as LogManager
    const deleted = manager.delete('t0', 0)
    const created = manager.openOrCreate('t0', 0, freshUuid(), CONFIG)
    await settleDown()
    held[0]?.()
    const [anew] = await Promise.all([created, deleted])
    await commit(anew, 2)
    const size = sizeOf(path, 't0')
    await commit(anew, 3)
    await cut
    await settleDown()
    const copy = crashed(path)
    cutSegment(copy, 't0', size)
    const again = await start(copy)
    expect(await marksOf(await logOf(again, 't0', 0))).toEqual([2, 3])
  })

  test('batches that another broker has written since are not overwritten', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    const size = sizeOf(path, 't0')
    await commit(log, 1)
    const { logEnd } = log
    const copy = crashed(path)
    cutSegment(copy, 't0', size)
    // Another broker finds the shortened log and appends a different batch.
    const { buffer } = batch({ mark: 77, valueBytes: 40 })
    stampBatch(buffer, 0, logEnd - 1, 0)
    const file = realDisk.open(segmentOf(copy, 't0'), 'write')
    file.write([buffer], size)
    file.close()
    const { manager, telemetry } = await openManager(copy, { config: CONFIG })
    open.push(manager)
    expect(telemetry.lines.map(({ event }) => event)).toContain('log.journal.foreign')
    expect((await marksOf(await logOf(manager, 't0', 0))).at(-1)).toBe(77)
  })

  test.each([
    ['of another place', 0, 0],
    ['that a later leader has cut off here', 1, -1],
  ])(
    'old block content that a power cut exposes is overwritten: a batch %s',
    async (_what, isInPlace, leaderEpoch) => {
      const path = fresh()
      const [log] = (await ready(path, 1)) as [PartitionLog]
      const size = sizeOf(path, 't0')
      await commit(log, 1)
      const offset = log.logEnd - 1
      const copy = crashed(path)
      cutSegment(copy, 't0', size)
      const { buffer } = batch({ mark: 77, valueBytes: 40 })
      stampBatch(buffer, 0, offset * isInPlace, leaderEpoch)
      const file = realDisk.open(segmentOf(copy, 't0'), 'write')
      file.write([buffer], size)
      file.close()
      const again = await logOf(await start(copy), 't0', 0)
      expect([again.logEnd, (await marksOf(again)).at(-1)]).toEqual([offset + 1, 1])
    },
  )

  test('a directory that belongs to another topic is left alone', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    const size = sizeOf(path, 't0')
    await commit(log, 1)
    const copy = crashed(path)
    cutSegment(copy, 't0', size)
    const metadata = `version: 0\ntopic_id: ${freshUuid()}`
    realDisk.writeFile(`${copy}/t0-0/partition.metadata`, Buffer.from(metadata))
    await start(copy)
    expect(sizeOf(copy, 't0')).toBe(size)
  })
})

test('readJournal shows which frames are needed, and what is wrong with a journal', async () => {
  const path = fresh()
  const [log] = (await ready(path, 1)) as [PartitionLog]
  const position = sizeOf(path, 't0')
  await commit(log, 1)
  await commit(log, 2)
  const file = realDisk.readFile(journalPath(path))
  const { header, frames, problem } = readJournal(file)
  expect([header?.ringBytes, frames.length, problem]).toEqual([JOURNAL_BYTES, 2, null])
  expect(frames[0]).toMatchObject({
    isNeeded: true,
    entries: [{ kind: 'data', name: 't0-0', topicId: open[0]?.get('t0', 0)?.topicId, position }],
  })
  file[PAGE_BYTES + 60] = 255
  expect(readJournal(file).problem).toBe('1 frames that were flushed are damaged')
  setVersion(file, 7)
  expect(readJournal(file).problem).toBe('found version 7, known is 1')
  file.fill(0, 0, 8)
  expect(readJournal(file).problem).toBe('its first page is damaged')
})

describe('at startup', () => {
  test('no journal is left after a clean shutdown', async () => {
    const path = fresh()
    const logs = await ready(path, 2)
    await Promise.all(logs.map((log) => commit(log, 1)))
    await open.at(-1)?.close()
    expect(realDisk.exists(journalPath(path))).toBe(false)
    expect(realDisk.exists(`${path}/.kafka_cleanshutdown`)).toBe(true)
  })

  test('a journal that is older than a clean shutdown is not replayed', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    await commit(log, 1)
    const journal = realDisk.readFile(journalPath(path))
    await log.truncateTo(0)
    await open.at(-1)?.close()
    realDisk.writeFile(journalPath(path), journal)
    const manager = await start(path)
    expect((await manager.get('t0', 0)?.open())?.logEnd).toBe(0)
    expect(realDisk.exists(journalPath(path))).toBe(false)
  })

  test('a journal of another version is refused, and stays', async () => {
    const path = fresh()
    await ready(path, 1)
    const copy = crashed(path)
    const journal = realDisk.readFile(journalPath(copy))
    setVersion(journal, 2)
    realDisk.writeFile(journalPath(copy), journal)
    await expect(start(copy)).rejects.toThrow(/found version 2, wanted 1/)
    expect(realDisk.exists(journalPath(copy))).toBe(true)
  })

  test('a journal with a damaged header is refused if it has frames, and removed if it has none', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    const unborn = crashed(path)
    await commit(log, 1)
    const damaged = crashed(path)
    for (const copy of [unborn, damaged]) {
      const journal = realDisk.readFile(journalPath(copy))
      journal.fill(0, 0, 20)
      realDisk.writeFile(journalPath(copy), journal)
    }
    await expect(start(damaged)).rejects.toThrow(/its first page is damaged/)
    await start(unborn)
    expect(realDisk.exists(journalPath(unborn))).toBe(false)
  })

  test('a torn last frame is ignored, and a damaged earlier one is reported while later frames are replayed', async () => {
    const path = fresh()
    const logs = (await ready(path, 2)) as [PartitionLog, PartitionLog]
    const sizes = [sizeOf(path, 't0'), sizeOf(path, 't1')]
    await commit(logs[0], 1)
    await commit(logs[1], 2)
    for (const [frame, told] of [
      [0, 1],
      [1, 0],
    ] as const) {
      const copy = crashed(path)
      const journal = realDisk.readFile(journalPath(copy))
      const at = PAGE_BYTES * (1 + frame) + 100
      journal[at] = (journal[at] as number) ^ 1
      realDisk.writeFile(journalPath(copy), journal)
      for (const index of [0, 1]) cutSegment(copy, `t${index}`, sizes[index] as number)
      const { manager, telemetry } = await openManager(copy, { config: CONFIG })
      open.push(manager)
      const lines = telemetry.lines.filter(({ event }) => event === 'log.journal.damaged')
      expect(lines).toHaveLength(told)
      expect((await marksOf(await logOf(manager, `t${1 - frame}`, 0))).at(-1)).toBe(2 - frame)
      expect((await marksOf(await logOf(manager, `t${frame}`, 0))).at(-1)).toBe(0)
    }
  })

  test('a segment that lacks flushed bytes before its journaled ones is reported, and gets no hole', async () => {
    const path = fresh()
    const [log] = (await ready(path, 1)) as [PartitionLog]
    await commit(log, 1)
    const copy = crashed(path)
    cutSegment(copy, 't0', 10)
    const { manager, telemetry } = await openManager(copy, { config: CONFIG })
    open.push(manager)
    expect(telemetry.lines.map(({ event }) => event)).toContain('log.journal.gap')
    expect(sizeOf(copy, 't0')).toBe(10)
  })
})
