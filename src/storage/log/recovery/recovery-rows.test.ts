/**
 * Rows of the table in README.md that no other test file covers: gaps, and
 * directories of another topic.
 */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { readBatchHeader } from '#kafka/records'
import type { LogManager } from '../log-manager.ts'
import {
  baseOffsets,
  batch,
  EPOCH,
  freshUuid,
  openManager,
  readAll,
  realDisk,
  SMALL,
  temporaryDirectory,
  logOf,
} from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'
import type { PartitionLog } from '../partition-log.ts'

let path = ''
let manager: LogManager
const topicId = freshUuid()

beforeEach(async () => {
  path = temporaryDirectory()
  manager = (await openManager(path)).manager
  const log = await manager.openOrCreate('t', 0, topicId, SMALL)
  for (let i = 0; i < 12; i++) log.append(batch({ records: 3, mark: i }), EPOCH)
  await manager.close()
})

afterEach(async () => {
  await manager.close()
  realDisk.removeTree(path)
})

async function reopen(): Promise<PartitionLog> {
  manager = (await openManager(path)).manager
  return logOf(manager, 't', 0)
}

/** Removes batches from the middle of the log's only file, as compaction does. */
function compact(removed: readonly number[]): void {
  const file = `${path}/t-0/00000000000000000000.log`
  const bytes = realDisk.readFile(file)
  const size = bytes.length / 12
  const kept = Array.from({ length: 12 }, (_, index) =>
    bytes.subarray(index * size, (index + 1) * size),
  ).filter((_, index) => !removed.includes(index))
  realDisk.writeFile(file, Buffer.concat(kept))
}

test('offset gaps from compaction are no damage, and a read in a gap returns the next batch', async () => {
  compact([0, 3, 4, 8])
  const log = await reopen()
  const expected = [3, 6, 15, 18, 21, 27, 30, 33]
  expect(baseOffsets(await readAll(log))).toEqual(expected)
  for (let offset = 0; offset < log.logEnd; offset++) {
    const options = { maxBytes: 1, offsetEndMax: log.logEnd, minOneBatch: true }
    const result = await log.read(offset, options)
    if (result.kind !== 'batches') throw new Error(`offset ${offset}: ${result.kind}`)
    const next = expected.find((baseOffset) => baseOffset + 2 >= offset)
    expect(readBatchHeader(result.buffer, 0).baseOffset).toBe(next)
  }
  await scrub(log, () => Promise.resolve())
  expect(log.damage).toEqual([])
})

test('a directory with the id of another topic is not opened, and is left unchanged', async () => {
  let owner = freshUuid()
  manager = (await openManager(path, { topicIdOf: () => owner })).manager
  const stored = manager.get('t', 0)
  expect([stored?.belongsTo(owner), stored?.belongsTo(topicId)]).toEqual([false, true])
  await expect(stored?.open()).rejects.toMatchObject({ code: 'WRONG_IDENTITY' })
  owner = topicId
  expect((await stored?.open())?.logEnd).toBe(36)
})

test('a cleanly closed directory with an unreadable topic id is accepted, and gets the id again', async () => {
  const file = `${path}/t-0/partition.metadata`
  realDisk.writeFile(file, Buffer.from('version: 0\ntop'))
  manager = (await openManager(path)).manager
  expect((await manager.openOrCreate('t', 0, topicId, SMALL)).logEnd).toBe(36)
  expect(realDisk.readFile(file).toString()).toContain(topicId)
})
