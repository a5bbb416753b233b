import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { BufferPool } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk, DiskFile } from '#foundation/io'
import {
  FaultyDisk,
  keepBusy,
  PatientDisk,
  realDisk,
  realIo,
  temporaryDirectory,
  writerOn,
} from '../logs.fixture.ts'
import { LogFile } from './log-file.ts'

const NO_SPACE = expect.objectContaining({ code: 'NO_SPACE' }) as Error
const X = Buffer.from('x')
let root = ''

beforeEach(() => void (root = temporaryDirectory()))
afterEach(() => realDisk.removeTree(root))

const text = (name: string): string => realDisk.readFile(`${root}/${name}`).toString()

/** A writer with the empty files `a` and `b`. Its device is busy until `endSync` is called. */
function busyWriter(disk: Disk) {
  const clock = { ...realIo.clock, monotonicMs: () => 0 }
  const onFailure = vi.fn<(error: Error) => void>()
  const buffers = new BufferPool(1_000_000, 1)
  const writer = writerOn(disk, { clock, buffers, onFailure, synchronousWrites: false })
  const [a, b] = [new LogFile(writer, `${root}/a`), new LogFile(writer, `${root}/b`)]
  a.create()
  b.create()
  return { writer, a, b, clock, onFailure, endSync: keepBusy(writer.device) }
}

function diskWith(change: (file: DiskFile) => Partial<DiskFile>): Disk {
  const { disk } = new FaultyDisk()
  const open: Disk['open'] = (path, mode) => {
    const file = disk.open(path, mode)
    return { ...file, ...change(file) }
  }
  return { ...disk, open }
}

test('the queued appends of one turn reach each file with one write in the thread pool', async () => {
  const calls: number[] = []
  const { writer, a, b } = busyWriter(
    diskWith((file) => ({
      writeAsync: (buffers, position) => {
        calls.push(buffers.length)
        return file.writeAsync(buffers, position)
      },
    })),
  )
  for (let i = 0; i < 3; i++) {
    a.append(Buffer.from(`a${i}`), i * 2)
    b.append(Buffer.from(`b${i}`), i * 2)
  }
  await writer.whenQueueDrained()
  expect([calls, text('a'), text('b')]).toEqual([[3, 3], 'a0a1a2', 'b0b1b2'])
})

test('queued bytes are written on the event loop once the device is idle again', async () => {
  const { writer, a, endSync } = busyWriter(
    diskWith(() => ({ writeAsync: () => expect.fail('off the loop') })),
  )
  a.append(X, 0)
  expect(text('a')).toBe('')
  await endSync()
  await writer.whenQueueDrained()
  expect(text('a')).toBe('x')
})

test('the first queued append is refused if its segment gets no descriptor', () => {
  const disk = { ...realDisk }
  const { writer, a } = busyWriter(disk)
  writer.files.closeUnused()
  disk.open = (path) => {
    throw new DiskError('TOO_MANY_FILES', 'open', path)
  }
  expect(() => a.appendBatches(X, 0, 0, false)).toThrow('TOO_MANY_FILES')
  expect(writer.queue.isEmpty).toBe(true)
})

test('a slow read keeps its queued bytes when their memory is reused', async () => {
  const reads = new PatientDisk('/a', 'readAsync')
  const { writer, a, b } = busyWriter(reads.disk)
  a.append(X, 0)
  await writer.whenQueueDrained()
  a.append(Buffer.from('first'), 1)
  reads.held = []
  const target = Buffer.alloc(6)
  const read = a.readAsync(target, 0)
  await writer.whenQueueDrained()
  b.append(Buffer.from('other'), 0)
  await writer.whenQueueDrained()
  reads.release()
  expect([await read, target.toString()]).toEqual([6, 'xfirst'])
})

test('a closed file still gets its queued changes, and keeps no descriptor', async () => {
  const { writer, a, b } = busyWriter(realDisk)
  a.create()
  a.append(X, 0)
  expect(a.size()).toBe(1)
  for (const file of [a, b]) file.close()
  expect(() => a.append(X, 1)).toThrow('no longer part of a log')
  await writer.whenQueueDrained()
  expect([text('a'), writer.files.openCount]).toEqual(['x', 0])
})

test.each(['busy', 'idle'])(
  'queued renames and removals keep their order on a device that is then %s',
  async (state) => {
    const { writer, endSync } = busyWriter(new FaultyDisk().disk)
    writer.makeDirectory(`${root}/d`)
    if (state === 'idle') await endSync()
    writer.writeFile(`${root}/d/one`, Buffer.from('longer'))
    writer.writeFile(`${root}/d/one`, X)
    writer.rename(`${root}/d/one`, `${root}/d/two`)
    writer.rename(`${root}/d/missing`, `${root}/d/two`)
    writer.writeFile(`${root}/d/one`, X)
    for (const name of ['one', 'missing']) writer.remove(`${root}/d/${name}`)
    expect(realDisk.exists(`${root}/d`)).toBe(false)
    await writer.syncDirectory(`${root}/d`)
    expect([realDisk.list(`${root}/d`).length, text('d/two')]).toEqual([1, 'x'])
  },
)

test('without inodes a new file is refused at once, and existing files can grow', async () => {
  const { writer, a } = busyWriter({
    ...realDisk,
    space: () => ({ freeBytes: 1e12, totalBytes: 1e12, freeFiles: 3 }),
  })
  expect(() => new LogFile(writer, `${root}/c`).create()).toThrow(NO_SPACE)
  expect(() => writer.writeFile(`${root}/c`, X)).toThrow(NO_SPACE)
  expect(() => writer.makeDirectory(`${root}/c`)).toThrow(NO_SPACE)
  a.append(X, 0)
  await writer.whenQueueDrained()
  expect([text('a'), realDisk.exists(`${root}/c`)]).toEqual(['x', false])
})

test('an append is refused at once if the disk has no room for it and the queued bytes', async () => {
  const { writer, a } = busyWriter({
    ...realDisk,
    space: () => ({ freeBytes: 200_000, totalBytes: 1e12 }),
  })
  const bytes = Buffer.alloc(100_000)
  a.append(bytes, 0)
  expect(() => a.append(bytes, bytes.length)).toThrow(NO_SPACE)
  expect(a.size()).toBe(bytes.length)
  await writer.whenQueueDrained()
  a.append(bytes, bytes.length)
  await writer.whenQueueDrained()
})

test('rewriting the bytes of a file needs no free space, and takes none from appends', async () => {
  let freeBytes = 200_000
  const { writer, a } = busyWriter({ ...realDisk, space: () => ({ freeBytes, totalBytes: 1e12 }) })
  const bytes = Buffer.alloc(100_000)
  a.append(bytes, 0)
  await writer.whenQueueDrained()
  freeBytes = 0
  a.rewrite(bytes, 0)
  freeBytes = 200_000
  a.append(bytes, bytes.length)
  await writer.whenQueueDrained()
  expect(a.size()).toBe(2 * bytes.length)
})

test('at most 64 MiB of queued writes wait in memory', () => {
  const { writer, a } = busyWriter({
    ...realDisk,
    space: () => ({ freeBytes: 1e12, totalBytes: 1e12 }),
  })
  writer.writeAdmission.admit(64 * 1024 * 1024, a.path)
  expect(() => a.append(X, 0)).toThrow('the device is slow')
})

test.each(['NO_SPACE', 'TOO_MANY_FILES'] as const)(
  'a queued write is retried after %s',
  async (code) => {
    const faults = new FaultyDisk()
    const { writer, a } = busyWriter(faults.disk)
    let calls = 0
    faults.fault = () => (++calls === 1 ? code : null)
    a.append(X, 0)
    await writer.whenQueueDrained()
    expect([calls, text('a')]).toEqual([2, 'x'])
  },
)

test.each([
  ['IO', 0],
  ['NO_SPACE', 31_000],
] as const)('a queued write that fails with %s for %i ms stops the writer', async (code, ms) => {
  const faults = new FaultyDisk()
  const { writer, a, b, clock, onFailure } = busyWriter(faults.disk)
  faults.fault = (_, path) => {
    clock.monotonicMs = () => ms
    return path === a.path ? code : null
  }
  a.append(X, 0)
  b.append(X, 0)
  await expect(writer.whenQueueDrained()).rejects.toMatchObject({ code })
  expect(() => a.append(X, 1)).toThrow('injected')
  expect([text('b'), onFailure.mock.calls.length]).toEqual(['', 1])
})

test('a failed sync is not retried, because the kernel reports lost data only once', async () => {
  const faults = new FaultyDisk()
  const { a } = busyWriter(faults.disk)
  let syncs = 0
  faults.fault = (action) => (action === 'sync' && ++syncs === 1 ? 'NO_SPACE' : null)
  a.append(X, 0)
  await expect(a.sync()).rejects.toThrow(NO_SPACE)
  expect(syncs).toBe(1)
})

test('a lone append after an idle time needs no macrotask, and the next append still counts as the same turn', () => {
  let idleMs = 0
  const macrotasks: Array<() => void> = []
  const soon = (callback: () => void): void => void macrotasks.push(callback)
  const writer = writerOn(realDisk, { clock: { ...realIo.clock, soon, idleMs: () => idleMs } })
  const turnAfterIdling = (): number => {
    idleMs += 1
    return writer.eventLoopIterationId()
  }
  expect([turnAfterIdling(), turnAfterIdling(), macrotasks.length]).toEqual([1, 2, 0])
  expect([writer.eventLoopIterationId(), writer.eventLoopIterationId(), macrotasks.length]).toEqual(
    [2, 2, 1],
  )
  macrotasks.pop()?.()
  expect(writer.eventLoopIterationId()).toBe(3)
})
