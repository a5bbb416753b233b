/** Small building blocks of the storage engine. */
import { afterAll, describe, expect, test } from 'vitest'
import { LOG_CONFIG_DEFAULTS } from './config.ts'
import { LogFile } from './disk/log-file.ts'
import { countExpired } from './write/retention.ts'
import { CoalescingTask } from './tasks/coalescing-task.ts'
import { runReads, runReadsAsync, runReadsSync } from './disk/read-steps.ts'
import type { ReadSteps } from './disk/read-steps.ts'
import { FaultyDisk, realDisk, temporaryDirectory, writerOn } from './logs.fixture.ts'

const dir = temporaryDirectory()
afterAll(() => realDisk.removeTree(dir))

describe('the cache of open files', () => {
  test('stays within its limit, and reopens the files that it has closed', async () => {
    const writer = writerOn(realDisk, { openFilesMax: 3 })
    const files = Array.from({ length: 10 }, (_, i) => new LogFile(writer, `${dir}/f${i}`))
    for (const [i, file] of files.entries()) {
      file.create()
      file.append(Buffer.from([i]), 0)
      expect(writer.files.openCount).toBeLessThanOrEqual(3)
    }
    for (const [i, file] of files.entries()) {
      const byte = Buffer.alloc(1)
      expect(file.read(byte, 0)).toBe(1)
      expect(byte[0]).toBe(i)
      await file.readAsync(byte, 0)
    }
    expect(writer.files.openCount).toBe(3)
    for (const file of files) file.close()
    expect(writer.files.openCount).toBe(0)
  })

  test('keeps files that are in use open, above the limit if necessary', async () => {
    const writer = writerOn(realDisk, { openFilesMax: 2 })
    const [a, b, c, d] = ['a', 'b', 'c', 'd'].map(
      (name) => new LogFile(writer, `${dir}/${name}`),
    ) as [LogFile, LogFile, LogFile, LogFile]
    for (const file of [a, b, c, d]) {
      realDisk.writeFile(file.path, Buffer.from('x'))
    }
    const byte = Buffer.alloc(1)
    const reads = [a, b, c].map((file) => file.readAsync(byte, 0))
    expect(writer.files.openCount).toBe(3)
    await Promise.all(reads)
    d.read(byte, 0)
    expect(writer.files.openCount).toBeLessThanOrEqual(2)
  })

  test('does not recreate a missing file', () => {
    const writer = writerOn(realDisk, { openFilesMax: 2 })
    expect(() => new LogFile(writer, `${dir}/gone`).read(Buffer.alloc(1), 0)).toThrow('ENOENT')
    expect(realDisk.exists(`${dir}/gone`)).toBe(false)
  })

  test('closes files when the process has no descriptors left', () => {
    const faults = new FaultyDisk()
    const writer = writerOn(faults.disk, { openFilesMax: 100 })
    const files = Array.from({ length: 5 }, (_, i) => new LogFile(writer, `${dir}/g${i}`))
    for (const file of files) file.create()
    let times = 0
    faults.fault = (action) => (action === 'create' && ++times === 1 ? 'TOO_MANY_FILES' : null)
    new LogFile(writer, `${dir}/one-more`).create()
    expect(writer.files.openCount).toBe(1)
  })
})

describe('read steps', () => {
  const writer = writerOn(realDisk, { openFilesMax: 10 })
  realDisk.writeFile(`${dir}/digits`, Buffer.from('0123456789'))
  const file = new LogFile(writer, `${dir}/digits`)

  function* digits(hot: (index: number) => boolean, count = 4): ReadSteps<string> {
    let text = ''
    for (let position = 0; position < count; position++) {
      text += (yield { file, position, sizeBytes: 1, inPageCache: hot(position) }).toString()
    }
    return text
  }

  test('give the same result however they are run, and only cold reads need a promise', async () => {
    expect(runReadsSync(digits(() => false))).toBe('0123')
    expect(await runReadsAsync(digits(() => true))).toBe('0123')
    expect(runReads(digits(() => true))).toBe('0123')
    const mixed = runReads(digits((index) => index !== 2))
    expect(mixed).toBeInstanceOf(Promise)
    expect(await mixed).toBe('0123')
  })

  test('pass an error to the caller, on the event loop and in the thread pool', async () => {
    function* failing(): ReadSteps<string> {
      yield { file, position: 0, sizeBytes: 1, inPageCache: false }
      throw new Error('no')
    }
    expect(() => runReadsSync(failing())).toThrow('no')
    await expect(runReadsAsync(failing())).rejects.toThrow('no')
    const missing = new LogFile(writer, `${dir}/missing`)
    function* catching(): ReadSteps<string> {
      try {
        yield { file: missing, position: 0, sizeBytes: 1, inPageCache: false }
      } catch {
        return 'caught'
      }
      return 'not caught'
    }
    expect([runReadsSync(catching()), await runReadsAsync(catching())]).toEqual([
      'caught',
      'caught',
    ])
  })
})

describe('a shared task', () => {
  test('gives the next run to all callers that ask during a run', async () => {
    const finish: (() => void)[] = []
    const task = new CoalescingTask(() => new Promise((resolve) => finish.push(resolve)))
    const first = task.request()
    const [second, third] = [task.request(), task.request()]
    expect(finish.length).toBe(1)
    finish[0]?.()
    await first
    await Promise.resolve()
    expect(finish.length).toBe(2)
    finish[1]?.()
    await Promise.all([second, third])
    await task.idle()
    expect(finish.length).toBe(2)
  })

  test('lets a request at the very end of a run join the next run instead of starting another', async () => {
    const finish: (() => void)[] = []
    const task = new CoalescingTask(() => new Promise((resolve) => finish.push(resolve)))
    const atTheEnd = task.request().then(() => task.request())
    const waiting = task.request()
    finish[0]?.()
    await new Promise((resolve) => setImmediate(resolve))
    expect(finish).toHaveLength(2)
    finish[1]?.()
    await Promise.all([atTheEnd, waiting])
  })

  test('says that it is idle only when no run follows', async () => {
    let runs = 0
    const runsWhenIdle: number[] = []
    const task = new CoalescingTask(
      async () => void (runs += 1),
      () => runsWhenIdle.push(runs),
    )
    await Promise.all([task.request(), task.request()])
    expect(runsWhenIdle).toEqual([2])
  })

  test('rejects the callers of a failed run, but not those of the next run', async () => {
    let runs = 0
    const task = new CoalescingTask(() =>
      ++runs === 1 ? Promise.reject(new Error('no')) : Promise.resolve(),
    )
    const [first, second] = [task.request(), task.request()]
    await expect(first).rejects.toThrow('no')
    await second
    await task.idle()
  })
})

describe('retention counts as expired', () => {
  const log = { logStart: 0, highWatermark: 100, nowMs: 1000 }
  const config = { ...LOG_CONFIG_DEFAULTS, retentionMs: 100, retentionBytes: -1 }
  const segment = (
    offsetEnd: number,
    timestampMs: number,
    sizeBytes = 10,
  ): { sizeBytes: number; offsetEnd: number; timestampMs: number } => ({
    sizeBytes,
    offsetEnd,
    timestampMs,
  })

  test('by age only segments at the front that are strictly older than retention.ms', () => {
    expect(countExpired([segment(10, 899), segment(20, 900), segment(30, 1)], log, config)).toBe(1)
    expect(countExpired([segment(10, 1), segment(20, 1)], log, config)).toBe(2)
    expect(
      countExpired([segment(10, 1), segment(20, 1)], log, { ...config, retentionMs: -1 }),
    ).toBe(0)
  })

  test('by size as many segments as leave at least retention.bytes', () => {
    const bySize = { ...config, retentionMs: -1, retentionBytes: 15 }
    expect(countExpired([segment(10, 1), segment(20, 1), segment(30, 1)], log, bySize)).toBe(1)
    expect(countExpired([segment(10, 1, 100), segment(20, 1, 14)], log, bySize)).toBe(0)
    expect(countExpired([segment(10, 1)], log, { ...bySize, retentionBytes: 0 })).toBe(1)
  })

  test('nothing above the high watermark, no empty last segment, and nothing without the delete policy', () => {
    expect(
      countExpired([segment(10, 1), segment(20, 1)], { ...log, highWatermark: 19 }, config),
    ).toBe(1)
    expect(countExpired([segment(10, 1), segment(10, 1, 0)], log, config)).toBe(1)
    expect(countExpired([segment(10, 1)], log, { ...config, cleanupDelete: false })).toBe(0)
  })

  test('the segments below the log start, with any cleanup policy', () => {
    const compact = { ...config, cleanupDelete: false }
    expect(
      countExpired(
        [segment(10, 1), segment(20, 1), segment(30, 1)],
        { ...log, logStart: 20 },
        compact,
      ),
    ).toBe(2)
    expect(countExpired([segment(10, 1)], { ...log, logStart: 10 }, compact)).toBe(0)
  })
})
