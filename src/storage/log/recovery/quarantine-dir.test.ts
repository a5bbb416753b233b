/** Recovery keeps the records that it removes from a log which may have been copied in. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { wholeBatches } from '#kafka/records'
import type { LogManager } from '../log-manager.ts'
import {
  baseOffsets,
  batch,
  EPOCH,
  freshUuid,
  logOf,
  openManager,
  readAll,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'

let path = ''
let manager: LogManager
const BATCHES = 30
const config = { ...SMALL, segmentBytes: 700 }

beforeEach(async () => {
  path = temporaryDirectory()
  manager = (await openManager(path)).manager
  const log = await manager.openOrCreate('t', 0, freshUuid(), config)
  for (let i = 0; i < BATCHES; i++) log.append(batch({ mark: i }), EPOCH)
  await manager.close()
  // As after a crash in which the partition was lost.
  realDisk.removeFile(`${path}/.kafka_cleanshutdown`)
  for (const name of ['recovery-point', 'replication', 'log-start']) {
    realDisk.writeFile(`${path}/${name}-offset-checkpoint`, Buffer.from('0\n0\n'))
  }
})

afterEach(async () => {
  await manager.close()
  realDisk.removeTree(path)
})

const segmentsIn = (dir: string): string[] =>
  realDisk
    .list(dir)
    .map(({ name }) => name)
    .filter((name) => name.endsWith('.log'))
    .sort()

/** Offsets of all whole batches in the segments of a directory. */
function offsetsIn(dir: string): number[] {
  return segmentsIn(dir).flatMap((name) =>
    Array.from(wholeBatches(realDisk.readFile(`${dir}/${name}`)), ({ baseOffset }) => baseOffset),
  )
}

test.each([0, 1])(
  'a damaged log that was restored after a crash loses nothing after the damage (segment %i)',
  async (index) => {
    const file = `${path}/t-0/${segmentsIn(`${path}/t-0`)[index]}`
    const bytes = realDisk.readFile(file)
    const [, second] = wholeBatches(bytes)
    const { baseOffset: lost = 0, position = 0 } = second ?? {}
    bytes.writeUInt8((bytes[position + 70] ?? 0) ^ 1, position + 70)
    realDisk.writeFile(file, bytes)

    manager = (await openManager(path, { config })).manager
    const log = await logOf(manager, 't', 0)
    const before = baseOffsets(await readAll(log))
    const [stray = ''] = manager.dirs[0]?.strays ?? []
    await manager.close()
    expect(before).toEqual(Array.from({ length: lost }, (_, offset) => offset))
    const behind = Array.from({ length: BATCHES - lost - 1 }, (_, i) => lost + 1 + i)
    expect(offsetsIn(`${path}/${stray}`)).toEqual(behind)
  },
)

test('a torn tail leaves nothing to keep in a stray directory', async () => {
  const file = `${path}/t-0/${segmentsIn(`${path}/t-0`).at(-1)}`
  realDisk.writeFile(file, realDisk.readFile(file).subarray(0, -5))
  manager = (await openManager(path)).manager
  await manager.get('t', 0)?.open()
  expect((await manager.get('t', 0)?.open())?.logEnd).toBe(BATCHES - 1)
  expect(manager.dirs[0]?.strays).toEqual([])
})
