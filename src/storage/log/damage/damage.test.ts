/**
 * Bit rot in flushed data: a read finds it, no wrong bytes are served, and no other batch is lost.
 */
import { basename } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { readBatchHeader, wholeBatches } from '#kafka/records'
import { byDepth } from '../../../../test/harness/depth.ts'
import { runReads } from '../disk/read-steps.ts'
import type { LogManager } from '../log-manager.ts'
import { activeSegment, segmentAt } from '../log-state.ts'
import type { Opened } from '../logs.fixture.ts'
import {
  batch,
  freshUuid,
  MovableClock,
  openManager,
  readAll,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'
import type { PartitionLog } from '../partition-log.ts'
import { rebuildIndexes } from '../read/locate.ts'
import type { ReadBatches } from '../results.ts'
import { decodeOffsetEntries } from '../segments/offset-index.ts'
import type { Segment } from '../segments/segment.ts'
import { scrubLog } from './check-segment.ts'

const CONFIG = { ...SMALL, segmentBytes: 1000, indexIntervalBytes: 300 }
/** Appends add no segment and no index entry. */
const ROOMY = { ...CONFIG, segmentBytes: 100_000, indexIntervalBytes: 4096 }
const BATCHES = 15

let path = ''
let manager: LogManager
let telemetry: Opened['telemetry']
let batches: Buffer[] = []

beforeEach(async () => {
  path = temporaryDirectory()
  await reopen()
  const log = await manager.openOrCreate('t', 0, freshUuid(), CONFIG)
  for (let i = 0; i < BATCHES; i++) {
    const records = 1 + (i % 3)
    log.append(batch({ records, valueBytes: 60, mark: i }), { leaderEpoch: i < 8 ? 3 : 4 })
  }
  batches = await readAll(log, 1)
  await manager.close()
})

afterEach(async () => {
  await manager.close()
  realDisk.removeTree(path)
})

async function reopen(): Promise<PartitionLog | null> {
  const opened = await openManager(path, { config: CONFIG })
  manager = opened.manager
  telemetry = opened.telemetry
  return manager.get('t', 0)?.open() ?? null
}

function flip(file: string, at: number, bit: number): void {
  const bytes = realDisk.readFile(file)
  bytes[at] = (bytes[at] ?? 0) ^ (1 << bit)
  realDisk.writeFile(file, bytes)
}

/**
 * Reads every offset by itself; returns the offsets that were refused. What is served must be what
 * was written.
 */
async function refused(log: PartitionLog): Promise<number[]> {
  const offsets: number[] = []
  for (let offset = 0; offset < log.logEnd; offset++) {
    const result = await log.read(offset, {
      maxBytes: 400,
      offsetEndMax: log.logEnd,
      minOneBatch: true,
    })
    if (result.kind === 'corrupt') {
      offsets.push(offset)
      continue
    }
    if (result.kind !== 'batches') throw new Error(result.kind)
    const first = batches.findIndex((bytes) => covers(bytes, offset))
    const expected = Buffer.concat(batches.slice(first)).subarray(0, result.buffer.length)
    expect(result.buffer.length, `offset ${offset}`).toBeGreaterThan(0)
    expect(result.buffer.equals(expected), `what is served at offset ${offset}`).toBe(true)
  }
  return offsets
}

function covers(bytes: Buffer, offset: number): boolean {
  const { baseOffset, lastOffsetDelta } = readBatchHeader(bytes, 0)
  return baseOffset <= offset && offset <= baseOffset + lastOffsetDelta
}

/** The file of the middle segment, and its batches. */
function middle(): { file: string; inside: Buffer[] } {
  const names = realDisk.list(`${path}/t-0`).map(({ name }) => name)
  const name = names.filter((one) => one.endsWith('.log')).toSorted()[1] ?? ''
  const file = `${path}/t-0/${name}`
  const first = batches.findIndex((bytes) => covers(bytes, Number.parseInt(name, 10)))
  const inside: Buffer[] = []
  let sizeBytes = realDisk.stat(file)?.sizeBytes ?? 0
  for (const bytes of batches.slice(first)) {
    if (sizeBytes <= 0) break
    inside.push(bytes)
    sizeBytes -= bytes.length
  }
  return { file, inside }
}

const AT_ONCE = (): Promise<void> => Promise.resolve()

test('a read finds a flipped bit anywhere in flushed data, refuses that batch and serves all others', async () => {
  const log = await opened()
  const { file, inside } = middle()
  expect(inside.length).toBeGreaterThan(3)
  let position = 0
  for (const [index, bytes] of inside.entries()) {
    const { baseOffset, lastOffsetDelta } = readBatchHeader(bytes, 0)
    const offsets = Array.from({ length: lastOffsetDelta + 1 }, (_, delta) => baseOffset + delta)
    for (let at = index % 3; at < bytes.length; at += at < 61 ? byDepth(19, 3, 1) : 40) {
      const bit = (at * 5 + index) % 8
      flip(file, position + at, bit)
      telemetry.lines.length = 0
      expect(await refused(log), `byte ${at} bit ${bit} of batch ${index}`).toEqual(offsets)
      const reported = telemetry.lines.filter(({ event }) => event === 'log.damaged')
      expect(reported).toMatchObject([
        { fields: { partition: 't-0', offset: baseOffset, file, position } },
      ])
      expect(log.damage).toMatchObject([
        { offset: baseOffset, offsetEnd: offsets.length + baseOffset },
      ])
      flip(file, position + at, bit)
      await scrub(log, AT_ONCE)
      expect(log.damage).toEqual([])
    }
    position += bytes.length
  }
})

test('a read of any range stops before the damage, and the log still takes appends', async () => {
  const { file, inside } = middle()
  const second = readBatchHeader(inside[1] as Buffer, 0)
  flip(file, (inside[0] as Buffer).length + 70, 3)
  const log = await opened()
  for (let offset = 0; offset < log.logEnd; offset++) {
    for (const maxBytes of [1, 300, 700, 100_000]) {
      const options = { maxBytes, offsetEndMax: log.logEnd, minOneBatch: true }
      const result = await log.read(offset, options)
      const isDamaged = covers(inside[1] as Buffer, offset)
      expect(result.kind, `offset ${offset}`).toBe(isDamaged ? 'corrupt' : 'batches')
      if (result.kind !== 'batches' || offset > second.baseOffset) continue
      expect(result.offsetEnd).toBeLessThanOrEqual(second.baseOffset)
    }
  }
  expect(log.append(batch(), { leaderEpoch: 4 })).toMatchObject({ kind: 'appended' })
  await log.flush()
})

test('a scrub finds damage in unread data, and rebuilds wrong indexes', async () => {
  const { file } = middle()
  const index = file.replace('.log', '.index')
  const times = file.replace('.log', '.timeindex')
  const [rightIndex, rightTimes] = [realDisk.readFile(index), realDisk.readFile(times)]
  expect(rightIndex.length).toBeGreaterThan(8)
  const log = await opened()
  for (const [path, right] of [
    [index, rightIndex],
    [times, rightTimes],
  ] as const) {
    for (let at = 0; at < right.length; at++) {
      flip(path, at, at % 8)
      await scrub(log, AT_ONCE)
      expect(realDisk.readFile(path), `byte ${at} of ${path}`).toEqual(right)
    }
    realDisk.writeFile(path, Buffer.alloc(0))
  }
  expect(log.damage).toEqual([])
  flip(file, 100, 1)
  await scrub(log, AT_ONCE)
  expect(log.damage).toMatchObject([{ position: 0, file }])
})

test('a scrub rebuilds an offset index whose entry has the last offset of a later batch, which may be a flipped bit', async () => {
  const { file } = middle()
  const index = file.replace('.log', '.index')
  const right = realDisk.readFile(index)
  const baseOffset = Number.parseInt(basename(file), 10)
  const entries = decodeOffsetEntries(right, baseOffset)
  const headers = [...wholeBatches(realDisk.readFile(file))]
  // The first unindexed batch that follows an indexed one.
  const found = headers.findIndex(
    ({ position }, at) =>
      entries.some((entry) => entry.position === headers[at - 1]?.position) &&
      !entries.some((entry) => entry.position === position),
  )
  const [told, later] = [headers[found - 1], headers[found]]
  if (told === undefined || later === undefined) throw new Error('every batch has an entry')
  const wrong = Buffer.from(right)
  const at = entries.findIndex(({ position }) => position === told.position) * 8
  wrong.writeInt32BE(later.baseOffset + later.lastOffsetDelta - baseOffset, at)
  realDisk.writeFile(index, wrong)
  const log = await opened()
  expect(await scrub(log, AT_ONCE)).toEqual([])
  expect(realDisk.readFile(index)).toEqual(right)
})

test('the scrub is throttled, starts automatically, and stops with the node', async () => {
  const clock = new MovableClock()
  flip(middle().file, 100, 1)
  const options = { clock, config: CONFIG, scrubIntervalMs: 1000, scrubBytesPerSecond: 1000 }
  const opened = await openManager(path, options)
  manager = opened.manager
  await clock.advance(1000)
  expect(manager.scrubStatus).toMatchObject({ passes: 0 })
  for (let i = 0; i < 60 && manager.scrubStatus.passes === 0; i++) await clock.advance(500)
  expect(manager.scrubStatus.passes).toBeGreaterThan(0)
  expect(manager.scrubStatus.bytes).toBeGreaterThan(2500)
  expect(opened.telemetry.lines.some(({ event }) => event === 'log.damaged')).toBe(true)
})

async function opened(): Promise<PartitionLog> {
  const log = await reopen()
  if (log === null) throw new Error('no log')
  return log
}

/** Raises the offsets of the last batch but one. A lookup of a later offset then stops at that batch. */
async function reopenWithRaisedOffsets(at: number, bit: number): Promise<PartitionLog> {
  const log = (await reopen()) as PartitionLog
  log.configure(ROOMY)
  for (let i = 0; i < 3; i++) log.append(batch({ records: 1, mark: i }), { leaderEpoch: 4 })
  batches = await readAll(log, 1)
  await manager.close()
  const reopened = (await reopen()) as PartitionLog
  reopened.configure(ROOMY)
  const { log: file, sizeBytes } = activeSegment(reopened.state)
  flip(file.path, sizeBytes - Buffer.concat(batches.slice(-2)).length + at, bit)
  return reopened
}

function readOneBatch(log: PartitionLog, offset: number) {
  return log.read(offset, { maxBytes: 1, offsetEndMax: log.logEnd, minOneBatch: true })
}

describe.each([
  ['its base offset, by much', 5, 2],
  ['its base offset, by little', 7, 5],
  ['its last offset', 26, 5],
])('a batch with a flipped bit in %s', (_where, at, bit) => {
  test('hides no batch that was just appended', async () => {
    const log = await reopenWithRaisedOffsets(at, bit)
    const appended = batch({ records: 40, valueBytes: 1 })
    log.append(appended, { leaderEpoch: 4 })
    const { buffer } = (await readOneBatch(log, 63)) as ReadBatches
    expect([...wholeBatches(buffer)]).toMatchObject([{ baseOffset: 33, recordCount: 40 }])
  })

  test('hides no later batch from a read during which a scan finds it', async () => {
    const log = await reopenWithRaisedOffsets(at, bit)
    const file = activeSegment(log.state).log
    const readAsync = file.readAsync.bind(file)
    vi.spyOn(file, 'readAsync').mockImplementationOnce(async (...args) => {
      await scrubLog(log.state, AT_ONCE)
      return readAsync(...args)
    })
    expect(await readOneBatch(log, 32)).toMatchObject({ buffer: batches.at(-1) })
  })
})

/** The last bytes of `baseOffset` and of `lastOffsetDelta`. */
const [BASE_OFFSET, LAST_OFFSET] = [7, 26]

test.each([
  ['a log without gaps', { cleanupCompact: false }],
  ['a compacted log', { cleanupCompact: true }],
  ['a compacted log whose index has every batch', { cleanupCompact: true, indexIntervalBytes: 1 }],
])(
  'in %s, offsets that are damaged after a scrub hide no record from the first read',
  async (_, config) => {
    const log = await opened()
    log.configure({ ...CONFIG, ...config })
    const { file, inside } = middle()
    const segment = segmentAt(log.state, Number.parseInt(basename(file), 10)) as Segment
    const places = [BASE_OFFSET, LAST_OFFSET]
    let position = 0
    for (const bytes of inside) {
      const { baseOffset, lastOffsetDelta } = readBatchHeader(bytes, 0)
      for (const [at, bit] of places.flatMap((at) => [0, 1, 2].map((bit) => [at, bit] as const))) {
        await scrub(log, AT_ONCE)
        // The last damage has cost the index some entries.
        await runReads(rebuildIndexes(log.state, segment, false))
        log.state.readHints = null
        flip(file, position + at, bit)
        const result = await readOneBatch(log, baseOffset + lastOffsetDelta)
        expect(result.kind, `offset ${baseOffset}, bit ${bit} of byte ${at}`).toBe('corrupt')
        flip(file, position + at, bit)
      }
      position += bytes.length
    }
  },
)
