import { expect, test } from 'vitest'
import { FsyncSize } from './fsync-size.ts'

const KIB = 1024
const MIB = 1024 * KIB

interface Device {
  readonly fixedMs: number
  readonly mbPerSecond: number
}

const LOCAL = { fixedMs: 0.3, mbPerSecond: 2000 }
const VOLUME = { fixedMs: 3, mbPerSecond: 125 }

/** Fsyncs the learned size so many times, and returns how long each took. */
function fsync(size: FsyncSize, { fixedMs, mbPerSecond }: Device, count: number): number[] {
  return Array.from({ length: count }, () => {
    const durationMs = fixedMs + size.bytes / mbPerSecond / 1000
    size.record({ sizeBytes: size.bytes, isJournaled: true }, durationMs)
    return durationMs
  })
}

test.each([
  VOLUME,
  { fixedMs: 0.1, mbPerSecond: 125 },
  { fixedMs: 3, mbPerSecond: 500 },
  { fixedMs: 1, mbPerSecond: 250 },
])('an fsync comes to take about 7 ms on a device with %j', (device) => {
  for (const durationMs of fsync(new FsyncSize(), device, 30).slice(20))
    expect(durationMs).toBeCloseTo(7, 0)
})

test('a device that turns slow has three long fsyncs, and gets the largest size back later', () => {
  const size = new FsyncSize()
  fsync(size, LOCAL, 20)
  expect(fsync(size, VOLUME, 6).map(Math.round)).toEqual([37, 20, 11, 8, 7, 7])
  fsync(size, LOCAL, 15)
  expect(size.bytes).toBe(4 * MIB)
})

test.each([
  ['tiny fsyncs', 4 * KIB, 0.01, 512 * KIB],
  ['small ones with the latency of a volume', 80 * KIB, 3, 512 * KIB],
  ['small and quick ones', 80 * KIB, 1, MIB],
  ['ones whose bytes the kernel has written before', 100 * MIB, 3, 512 * KIB],
  ['ones that take no time on the clock', 80 * KIB, 0, MIB],
])(
  'outside the journal, after %s, of %i bytes in %d ms, the size is %i',
  (_, sizeBytes, durationMs, bytes) => {
    const size = new FsyncSize()
    for (let count = 0; count < 10; count++)
      size.record({ sizeBytes, isJournaled: false }, durationMs)
    expect(size.bytes).toBe(bytes)
  },
)

test('one misleading fsync adds at most an eighth or takes half, and a small one in time keeps it', () => {
  const size = new FsyncSize()
  size.record({ sizeBytes: 1000 * MIB, isJournaled: true }, 3)
  expect(size.bytes).toBe(576 * KIB)
  fsync(size, LOCAL, 20)
  size.record({ sizeBytes: 80 * KIB, isJournaled: false }, 5)
  size.record({ sizeBytes: 4 * MIB, isJournaled: false }, 1000)
  expect(size.bytes).toBe(2 * MIB)
})
