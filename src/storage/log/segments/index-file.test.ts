import { describe, expect, it } from 'vitest'
import { World } from '#foundation/simulated'
import { runReadsSync, runReadsThrottled } from '../disk/read-steps.ts'
import { writerOn } from '../logs.fixture.ts'
import { IndexFile } from './index-file.ts'
import { SegmentIndexes } from './segment-indexes.ts'
import { encodeTimeEntries } from './time-index.ts'

const PATH = '/d/index'
const ENTRY_BYTES = 8

/** A machine with a two-entry index on disk, and a function that opens it in a new process. */
function machineWithIndex() {
  const world = new World({ seed: 1 })
  const machine = world.machine('a')
  machine.process('setup').io.disk.makeDirectory('/d')
  let lives = 0
  const open = (): IndexFile => {
    const { disk, clock } = machine.process(`life ${lives++}`).io
    const file = new IndexFile(writerOn(disk, { clock }), PATH, ENTRY_BYTES)
    runReadsSync(file.open(true))
    return file
  }
  const first = open()
  first.add().fill(1)
  first.add().fill(2)
  first.writePending()
  const sync = (file: IndexFile): Promise<void> => world.settle(file.sync())
  const storedEntries = (): number => machine.volume.durableBytes(PATH).length / ENTRY_BYTES
  return { machine, open, first, sync, storedEntries }
}

it('an index truncation that failed on a full disk succeeds when it is repeated', async () => {
  const { machine, first, sync, storedEntries } = machineWithIndex()
  machine.volume.inject({ operations: ['truncate'], effect: { kind: 'fail', code: 'NO_SPACE' } })
  expect(() => first.truncateToEntries(1)).toThrow(/full|space/i)
  first.truncateToEntries(1)
  await sync(first)
  expect(storedEntries()).toBe(1)
})

it('a second sync of an index waits for the one that is running', async () => {
  const { first, sync, storedEntries } = machineWithIndex()
  void first.sync()
  await sync(first)
  expect(storedEntries()).toBe(2)
})

describe('index entries that a process truncated without a sync', () => {
  it.each([
    ['all of it', 0, (file: IndexFile) => file.reset()],
    ['the last entry', 1, (file: IndexFile) => file.truncateToEntries(1)],
  ])(
    'are gone for good once the next process has truncated and synced them: %s',
    async (_, left, cut) => {
      const { open, first, sync, storedEntries } = machineWithIndex()
      await sync(first)
      cut(open())
      expect(storedEntries()).toBe(2)
      const next = open()
      expect(next.count).toBe(left)
      cut(next)
      await sync(next)
      expect(storedEntries()).toBe(left)
    },
  )
})

it('a read of the largest timestamp keeps the one that an index rebuild has found meanwhile', async () => {
  const world = new World({ seed: 1 })
  const { disk, clock } = world.machine('a').process('life').io
  const largest = { timestampMs: 2000, offset: 9 }
  disk.makeDirectory('/d')
  disk.writeFile(
    '/d/0.timeindex',
    encodeTimeEntries([{ timestampMs: 1000, offset: 4 }, largest], 0),
  )
  const indexes = new SegmentIndexes(writerOn(disk, { clock }), '/d/0', 0)
  runReadsSync(indexes.times.open(true))

  // The rebuilt index is shorter, so the waiting read of its second entry finds nothing.
  const rebuild = async () =>
    indexes.replace({ offsets: [], times: [largest], lastIndexedPosition: 0 })
  const found = await world.settle(runReadsThrottled(indexes.readMaxTimestamp(false), rebuild))
  expect([found, indexes.maxTimestampSoFar]).toEqual([largest, largest])
})
