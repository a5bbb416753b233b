/** `commit` and `commitAll`: append and wait for durability in one call. */
import { expect, test } from 'vitest'
import { FaultyDisk, MovableClock, realIo } from '../../storage/log/logs.fixture.ts'
import { afterCrash, codeOf, log, open, path, values, withLogs } from './embedded-logs.fixture.ts'

withLogs()

test('commits resolve with their offsets in the order of the calls, also between appends', async () => {
  await open()
  const offsets = [log.commit('a'), log.commitAll(['b', 'c'])]
  expect(log.append('d').offset).toBe(3)
  offsets.push(log.commit('e'))
  expect(await Promise.all(offsets)).toEqual([0, 1, 4])
  expect([log.durableEnd, log.stats().appendedRecords]).toEqual([5, 5])
  expect(await values()).toEqual(['a', 'b', 'c', 'd', 'e'])
})

test('the commits of one turn share a write and a flush, and segments stay within their size limit', async () => {
  const calls = { write: 0, sync: 0 }
  const faults = new FaultyDisk()
  faults.fault = (action, file) => {
    if (file.endsWith('.log') && (action === 'write' || action === 'sync')) calls[action] += 1
    return null
  }
  const io = { ...realIo, disk: faults.disk, clock: new MovableClock() }
  await open(path, { io, segmentBytes: 1024 })
  const all = Array.from({ length: 8 }, (_, i) => `${i}`.repeat(30))
  await Promise.all(all.map((value) => log.commit(value)))
  expect(calls).toEqual({ write: 1, sync: 1 })
  const more = Array.from({ length: 40 }, (_, i) => `${i % 10}`.repeat(100))
  await Promise.all(more.map((value) => log.commit(value)))
  const { segments, sizeBytes } = log.stats()
  expect(segments).toBeGreaterThanOrEqual(sizeBytes / 1024)
  expect(await values()).toEqual([...all, ...more])
})

test('any other operation on the log runs after the earlier commits', async () => {
  await open()
  const works: readonly (() => unknown)[] = [
    () => log.flush(),
    () => log.roll(),
    () => log.truncateBefore(1),
    () => log.truncateFrom(log.end),
    () => log.retain(),
  ]
  for (const work of works) {
    const { end } = log
    const committed = log.commit('x')
    expect(log.end).toBe(end + 1)
    await work()
    expect(await committed).toBe(end)
  }
  const last = log.commit('last')
  await log.close()
  expect(await last).toBe(5)
  await open()
  expect(log.recovery.clean).toBe(true)
  expect(await values()).toEqual(['x', 'x', 'x', 'x', 'last'])
})

test('large commits are not combined into writes above the size limit', async () => {
  const sizes: number[] = []
  const faults = new FaultyDisk()
  const disk = {
    ...faults.disk,
    open: (...args: Parameters<typeof faults.disk.open>) => {
      const file = faults.disk.open(...args)
      if (!file.path.endsWith('.log')) return file
      const write: typeof file.write = (buffers, position) => {
        sizes.push(Buffer.concat(buffers).length)
        return file.write(buffers, position)
      }
      return { ...file, write }
    },
  }
  await open(path, { io: { ...realIo, disk } })
  const all = ['a', 'b', 'c', 'd', 'e'].map((letter) => letter.repeat(100_000))
  expect(await Promise.all(all.map((value) => log.commit(value)))).toEqual([0, 1, 2, 3, 4])
  expect(sizes.map((size) => Math.floor(size / 100_000))).toEqual([2, 2, 1])
  expect(await values()).toEqual(all)
})

test('an invalid commit is rejected without affecting the other commits', async () => {
  await open(path, { batchBytesMax: 1000 })
  const codes = [
    codeOf(() => log.commit('x'.repeat(2000))),
    codeOf(() => log.commitAll([])),
    codeOf(() => log.commit('fine')),
  ]
  expect(await Promise.all(codes)).toEqual(['TOO_LARGE', 'INVALID', 'nothing was thrown'])
  expect(await values()).toEqual(['fine'])
})

test('a full disk rejects the commits that do not fit, and keeps the earlier ones', async () => {
  const faults = new FaultyDisk()
  await open(path, { io: { ...realIo, disk: faults.disk }, segmentBytes: 1024 })
  let writes = 0
  faults.fault = (action, file) =>
    action === 'write' && file.endsWith('.log') && ++writes === 2 ? 'NO_SPACE' : null
  const codes = await Promise.all(
    Array.from({ length: 9 }, () => codeOf(() => log.commit('x'.repeat(200)))),
  )
  expect(codes).toEqual([
    ...Array.from({ length: 4 }, () => 'nothing was thrown'),
    ...Array.from({ length: 5 }, () => 'NO_SPACE'),
  ])
  expect(await log.commit('more')).toBe(4)
  await afterCrash()
  expect(await values()).toHaveLength(5)
})

test('after a failed flush no commit resolves', async () => {
  const faults = new FaultyDisk()
  await open(path, { io: { ...realIo, disk: faults.disk } })
  await log.commit('a')
  faults.fault = (action) => (action === 'sync' ? 'IO' : null)
  const codes = [codeOf(() => log.commit('b')), codeOf(() => log.commit('c'))]
  expect(await Promise.all(codes)).toEqual(['FAILED', 'FAILED'])
  expect(await codeOf(() => log.commit('d'))).toBe('FAILED')
})

test('a commit is rejected while the end is being truncated, and after the log is closed', async () => {
  await open()
  await log.commitAll(['a', 'b'])
  const truncated = log.truncateFrom(0)
  expect(await codeOf(() => log.commit('c'))).toBe('BUSY')
  await truncated
  expect(await log.commit('d')).toBe(0)
  await log.close()
  expect(await codeOf(() => log.commit('e'))).toBe('CLOSED')
})
