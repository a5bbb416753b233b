/** Repair from another replica restores the original files, and never makes the damage worse. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { lastOffsetOf, readBatchHeader } from '#kafka/records'
import { byDepth } from '../../../../test/harness/depth.ts'
import type { LogManager } from '../log-manager.ts'
import {
  batch,
  crashCopy,
  freshUuid,
  openManager,
  readAll,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { RepairOutcome } from './repair.ts'
import type { FetchBatches } from './replacement.ts'

const CONFIG = { ...SMALL, segmentBytes: 1000, indexIntervalBytes: 300 }
const REPAIRED = { kind: 'attempted', problem: null }
const AT_ONCE = (): Promise<void> => Promise.resolve()

let path = ''
let manager: LogManager
let log: PartitionLog
let batches: Buffer[] = []
/** Name of the file in the middle, and all files as they should be. */
let middle = ''
let right = new Map<string, Buffer>()

beforeEach(async () => {
  path = temporaryDirectory()
  log = await opened(path)
  for (let i = 0; i < 15; i++) {
    const draft = batch({ records: 1 + (i % 3), valueBytes: 60, mark: i })
    log.append(draft, { leaderEpoch: i < 8 ? 3 : 4 })
  }
  batches = await readAll(log, 1)
  await manager.close()
  right = filesOf(path)
  middle = [...right.keys()].filter((name) => name.endsWith('.log'))[1] ?? ''
  log = await opened(path)
})

afterEach(async () => {
  await manager.close()
  realDisk.removeTree(path)
})

async function opened(dir: string): Promise<PartitionLog> {
  manager = (await openManager(dir, { config: CONFIG })).manager
  return (
    (await manager.get('t', 0)?.open()) ?? (await manager.openOrCreate('t', 0, freshUuid(), CONFIG))
  )
}

function filesOf(dir: string): Map<string, Buffer> {
  const names = realDisk.list(`${dir}/t-0`).map(({ name }) => name)
  const some = names.filter((name) => /\.(log|index|timeindex)$/.test(name)).toSorted()
  return new Map(some.map((name) => [name, realDisk.readFile(`${dir}/t-0/${name}`)]))
}

function write(name: string, bytes: Uint8Array): void {
  realDisk.writeFile(`${path}/t-0/${name}`, bytes)
}

/** Changes `count` bytes of the middle file. */
function spoil(from: number, count = 1): void {
  const bytes = Buffer.from(right.get(middle) ?? '')
  for (let at = from; at < from + count; at++) bytes[at] = (bytes[at] ?? 0) ^ (1 << (at % 8))
  write(middle, bytes)
}

/** A replica that has everything, and gives `count` batches at a time. */
function replica(count = 1): FetchBatches {
  return (offset) => {
    const first = batches.findIndex((bytes) => lastOffsetOf(readBatchHeader(bytes, 0)) >= offset)
    return Promise.resolve(Buffer.concat(batches.slice(first, first + count)))
  }
}

/** Finds all damage, and repairs each range. */
async function repairAll(fetch: FetchBatches): Promise<RepairOutcome[]> {
  await scrub(log, AT_ONCE)
  const outcomes: RepairOutcome[] = []
  for (const damage of log.damage) outcomes.push(await log.repair(damage, fetch))
  return outcomes
}

test('a repair fixes a changed byte anywhere, and restores the exact files and indexes', async () => {
  const size = right.get(middle)?.length ?? 0
  for (let at = 0; at < size; at += byDepth(131, 13, 5)) {
    spoil(at)
    expect(await repairAll(replica()), `byte ${at}`).toMatchObject([REPAIRED])
    expect(log.damage).toEqual([])
    expect(filesOf(path), `byte ${at}`).toEqual(right)
  }
  expect(await readAll(log)).toEqual(batches)
})

test('a repair restores several batches or a whole segment, with one fetch or with many', async () => {
  const size = right.get(middle)?.length ?? 0
  for (const [from, count] of [
    [0, size],
    [100, 400],
    [size - 300, 300],
  ] as const) {
    for (const atOnce of [1, 2, 15]) {
      spoil(from, count)
      expect(await repairAll(replica(atOnce))).toMatchObject([REPAIRED])
      expect(filesOf(path), `${count} bytes at ${from}`).toEqual(right)
    }
  }
})

test('a repair restores a segment whose end is lost or followed by garbage', async () => {
  const bytes = right.get(middle) ?? Buffer.alloc(0)
  const junk = Buffer.concat([bytes.subarray(0, bytes.length - 50), Buffer.alloc(500, 7)])
  for (const found of [bytes.subarray(0, bytes.length - 50), bytes.subarray(0, 0), junk]) {
    await manager.close()
    write(middle, found)
    log = await opened(path)
    expect(await repairAll(replica())).toMatchObject([REPAIRED])
    await manager.close()
    expect(filesOf(path)).toEqual(right)
    log = await opened(path)
  }
})

test('a repair writes no unverified bytes, and keeps its progress if the other replica stops answering', async () => {
  const size = right.get(middle)?.length ?? 0
  spoil(0, size)
  const spoilt = filesOf(path).get(middle)
  const strangers: FetchBatches = async (offset, maxBytes) => {
    const bytes = Buffer.from((await replica()(offset, maxBytes)) as Buffer)
    bytes.writeInt32BE(2, 12)
    return bytes
  }
  expect(await repairAll(strangers)).toMatchObject([
    { kind: 'attempted', offsetEnd: Number.parseInt(middle, 10) },
  ])
  expect(filesOf(path).get(middle)).toEqual(spoilt)
  let calls = 0
  const leaving: FetchBatches = (offset, maxBytes) => {
    if (++calls > 2) return Promise.resolve({ problem: 'gone' })
    return replica()(offset, maxBytes)
  }
  const [outcome] = await repairAll(leaving)
  const [left] = log.damage
  expect(log.damage).toHaveLength(1)
  expect(outcome).toMatchObject({ kind: 'attempted', offsetEnd: left?.offset, problem: 'gone' })
  expect(left?.position).toBeGreaterThan(0)
  expect(await repairAll(replica())).toMatchObject([REPAIRED])
  expect(filesOf(path)).toEqual(right)
})

test('after a crash at any moment of a repair, the remaining damage is found and no wrong bytes are served', async () => {
  spoil(0, right.get(middle)?.length ?? 0)
  const copies: string[] = []
  const outcomes = await repairAll((offset, maxBytes) => {
    copies.push(crashCopy(path))
    return replica()(offset, maxBytes)
  })
  expect(outcomes).toMatchObject([REPAIRED])
  expect(copies.length).toBeGreaterThan(2)
  for (const copy of copies) {
    const crashed = await openManager(copy, { config: CONFIG })
    const found = await crashed.manager.get('t', 0)?.open()
    if (found) await scrub(found, AT_ONCE)
    expect(found?.logEnd).toBe(log.logEnd)
    expect(found?.damage).toHaveLength(1)
    const [damage] = found?.damage ?? []
    for (let offset = 0; offset < log.logEnd; offset++) {
      const options = { maxBytes: 1, offsetEndMax: log.logEnd, minOneBatch: true }
      const result = await found?.read(offset, options)
      const isDamaged = offset >= (damage?.offset ?? 0) && offset < (damage?.offsetEnd ?? 0)
      expect(result?.kind, `offset ${offset}`).toBe(isDamaged ? 'corrupt' : 'batches')
      if (result?.kind === 'batches') {
        expect(batches.some((bytes) => bytes.equals(result.buffer))).toBe(true)
      }
    }
    await crashed.manager.close()
    realDisk.removeTree(copy)
  }
})

test('a repair does not write to a range that was truncated or deleted meanwhile', async () => {
  spoil(100)
  await scrub(log, AT_ONCE)
  const [damage] = log.damage
  if (damage === undefined) throw new Error('no damage')
  const cutting: FetchBatches = async (offset, maxBytes) => {
    await log.truncateTo(batches.length > 0 ? Number.parseInt(middle, 10) : 0)
    return replica()(offset, maxBytes)
  }
  expect(await log.repair(damage, cutting)).toEqual({ kind: 'obsolete' })
  expect(log.damage).toEqual([])
  expect(await log.repair(damage, replica())).toEqual({ kind: 'obsolete' })
})

test('a scrub that read the damaged bytes before their repair does not report them again', async () => {
  let hasEnded = false
  for (let repairAt = 1; !hasEnded; repairAt++) {
    spoil(0, 100)
    await scrub(log, AT_ONCE)
    const [damage] = log.damage
    if (damage === undefined) throw new Error('no damage')
    let reads = 0
    await scrub(log, async () => {
      if (++reads === repairAt) await log.repair(damage, replica())
    })
    hasEnded = reads < repairAt
    expect(log.damage.length, `repaired in front of read ${repairAt}`).toBe(hasEnded ? 1 : 0)
  }
})
