import { gzipSync } from 'node:zlib'
import { expect, test, vi } from 'vitest'
import { writeDurably } from '#foundation/io'
import { World } from '#foundation/simulated'
import { LogError } from '../errors.ts'
import { LogManager } from '../log-manager.ts'
import { batch, EPOCH, SMALL } from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import { diskWithReserve } from './disk-with-reserve.ts'
import { noSpaceError, DiskReserve } from './reserve.ts'

const KIB = 1024
const DIR = '/log'
const FILE = `${DIR}/highwater.reserve`
const RESERVE_BYTES = 128 * KIB
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const CONFIG = { ...SMALL, segmentBytes: 1024 * 1024 * KIB, fileDeleteDelayMs: 0 }

/** A log manager on a simulated disk of 2 MiB, with one partition and the metadata log. */
async function start(reserveBytes = RESERVE_BYTES, machine = new World({ seed: 1 }).machine('a')) {
  const { world, volume } = machine
  volume.capacityBytes = 2048 * KIB
  const { io } = machine.process('node')
  const options = { dirs: [DIR], clusterId: 'c', nodeId: 1, format: true, reserveBytes }
  const logs = await world.settle(LogManager.open(io, { ...options, configOf: () => CONFIG }))
  const log = await world.settle(logs.openOrCreate('t', 0, TOPIC_ID, CONFIG))
  const metadata = await world.settle(
    logs.openMetadataLog(DIR, '__cluster_metadata', 0, TOPIC_ID, CONFIG),
  )
  const pass = (): Promise<void> => world.run({ forMs: 3_000 })
  await pass()
  return {
    world,
    machine,
    volume,
    logs,
    log,
    metadata,
    pass,
    disk: io.disk,
    held: () => io.disk.stat(FILE)?.sizeBytes ?? null,
    /** As another program would. */
    takeAllFreeSpace: () => void (volume.capacityBytes = volume.usedBytes),
  }
}

/** False if the log refuses the batch for lack of space. */
function append(log: PartitionLog, valueBytes = 10 * KIB): boolean {
  try {
    return log.append(batch({ valueBytes }), EPOCH).kind === 'appended'
  } catch (error) {
    if (error instanceof LogError && error.code === 'NO_SPACE') return false
    throw error
  }
}

function fill(log: PartitionLog): void {
  for (const valueBytes of [50 * KIB, KIB]) while (append(log, valueBytes));
  log.highWatermark = log.logEnd
}

test('appends and new partitions are refused before they use the reserve, and the error says what to do', async () => {
  const { world, logs, log, held, pass } = await start()
  fill(log)
  await pass()
  expect(() => log.append(batch({ valueBytes: KIB }), EPOCH)).toThrow(
    /Delete a topic or its old records/,
  )
  const created = world.settle(logs.openOrCreate('u', 0, TOPIC_ID, CONFIG))
  await expect(created).rejects.toMatchObject({ code: 'NO_SPACE' })
  expect(held()).toBe(RESERVE_BYTES)
})

test('another program that keeps filling the disk gets only the small part of the reserve that a write has freed', async () => {
  const { world, logs, metadata, held, takeAllFreeSpace, pass } = await start()
  for (let i = 0; i < 5; i++) {
    takeAllFreeSpace()
    expect(append(metadata, 4 * KIB)).toBe(true)
    takeAllFreeSpace()
    await world.settle(writeDurably(logs.diskOf(DIR), DIR, `file-${i}`, 'text'))
    await pass()
  }
  expect(held()).toBeGreaterThan(0)
})

test('free space goes back into the reserve before records get any', async () => {
  const { volume, log, metadata, held, takeAllFreeSpace, pass } = await start()
  for (let round = 0; round < 2; round++) {
    takeAllFreeSpace()
    expect(append(metadata, 100 * KIB)).toBe(true)
    volume.capacityBytes += 512 * KIB
    expect(append(log)).toBe(false)
    await pass()
    expect([held(), append(log)]).toEqual([RESERVE_BYTES, true])
  }
})

test('records do not use up the reserve if the file system reports more free space than it grants', async () => {
  const { volume, log, held, pass } = await start()
  const effect = { kind: 'fail', code: 'NO_SPACE', afterBytes: 0 } as const
  volume.inject({ operations: ['write'], path: /reserve/, times: Infinity, effect })
  volume.inject({ operations: ['write'], path: /\.log$/, effect })
  expect(append(log)).toBe(true)
  await pass()
  expect([append(log), held()]).toEqual([false, RESERVE_BYTES - 8 * KIB])
})

test('a write to a full disk fails once the reserve is used up', async () => {
  const { logs, metadata, takeAllFreeSpace } = await start()
  takeAllFreeSpace()
  expect(append(metadata, 2 * RESERVE_BYTES)).toBe(false)
  expect([append(metadata), logs.dirs[0]?.failure]).toEqual([true, null])
})

test('deleting all records gives their space back, also that of the active segment', async () => {
  const { world, log, takeAllFreeSpace, pass } = await start()
  fill(log)
  takeAllFreeSpace()
  await world.settle(log.deleteRecordsBefore(log.logEnd))
  await pass()
  expect(append(log, 1024 * KIB)).toBe(true)
})

test('a reserve that somebody has removed comes back when the disk is found full', async () => {
  const { volume, disk, metadata, held, takeAllFreeSpace, pass } = await start()
  disk.removeFile(FILE)
  takeAllFreeSpace()
  expect(append(metadata)).toBe(false)
  volume.capacityBytes += 512 * KIB
  await pass()
  expect(held()).toBe(RESERVE_BYTES)
})

test.each([
  [64 * KIB, 64 * KIB],
  [1024 * KIB, RESERVE_BYTES],
  [0, null],
])(
  'the reserve survives a clean shutdown, and a setting of %i changes its size to %s',
  async (setting, size) => {
    const { world, machine, logs, held } = await start()
    await world.settle(logs.close())
    expect(held()).toBe(RESERVE_BYTES)
    await start(setting, machine)
    expect(held()).toBe(size)
  },
)

test('the reserve file grows from one buffer, yet it does not compress and has no equal sectors', async () => {
  const sizeBytesMax = 3 * 1024 * KIB
  const world = new World({ seed: 1 })
  const { io } = world.machine('a').process('node')
  await world.settle(io.disk.makeDirectoryAsync(DIR))
  const randomBytes = vi.spyOn(io.entropy, 'randomBytes')
  const reserve = new DiskReserve({ ...io, path: DIR, sizeBytesMax, onError: () => {} })
  reserve.open()
  reserve.start()
  await world.run({ forMs: 5_000 })
  expect(randomBytes).toHaveBeenCalledOnce()
  const bytes = io.disk.readFile(FILE)
  expect(gzipSync(bytes).length).toBeGreaterThan(sizeBytesMax)
  expect(new Set(bytes.toString('latin1').match(/.{512}/gs)).size).toBe(sizeBytesMax / 512)
})

test('files that are replaced concurrently at startup share the one inode of the reserve', async () => {
  const world = new World({ seed: 1 })
  const { io } = world.machine('a').process('node')
  const names = ['a', 'b', 'c']
  io.disk.makeDirectory(DIR)
  for (const path of [FILE, ...names.map((name) => `${DIR}/${name}`)])
    io.disk.writeFile(path, Buffer.from('old'))
  const freeFiles = (): number => 4 - io.disk.list(DIR).length
  const space = io.disk.space(DIR)
  vi.spyOn(io.disk, 'space').mockImplementation(() => ({ ...space, freeFiles: freeFiles() }))
  vi.spyOn(io.disk, 'openAsync').mockImplementation(async (path, mode) => {
    if (!io.disk.exists(path) && freeFiles() === 0) throw noSpaceError(path, 'no inode is free')
    return io.disk.open(path, mode)
  })
  const options = { ...io, path: DIR, sizeBytesMax: RESERVE_BYTES, onError: vi.fn() }
  const reserve = new DiskReserve(options)
  reserve.open()
  const drawing = diskWithReserve(io.disk, reserve)
  await world.settle(Promise.all(names.map((name) => writeDurably(drawing, DIR, name, 'new'))))
  expect(names.map((name) => io.disk.readFile(`${DIR}/${name}`).toString())).toEqual([
    'new',
    'new',
    'new',
  ])

  // A file that stays keeps the inode, and the wait must end.
  io.disk.writeFile(`${DIR}/stays`, Buffer.alloc(0))
  await expect(world.settle(writeDurably(drawing, DIR, 'a', ''))).rejects.toThrow('no inode')
})
