import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { BufferPool } from '#foundation/base'
import { World } from '#foundation/simulated'
import { seeds } from '../../../../test/harness/depth.ts'
import { Rig } from '../compaction/cleaned-log.fixture.ts'
import { LogFile } from '../disk/log-file.ts'
import { FIRST_SEGMENT, Lives } from '../flush/processes.fixture.ts'
import { batch, EPOCH, marker, numbered, BY_COORDINATOR } from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { ReadBatches, ReadOptions, ReadResult } from '../results.ts'
import { ReadCache } from './read-cache.ts'

const KIB = 1024

function append(log: PartitionLog, count: number, valueBytes: number, mark = 1): void {
  for (let left = count; left > 0; left--) log.append(batch({ valueBytes, mark }), EPOCH)
}

function textOf(result: ReadResult): unknown {
  if (result.kind !== 'batches') return result
  const { buffer, offsetEnd, oversizedBatchBytes } = result
  return { bytes: buffer.toString('latin1'), offsetEnd, oversizedBatchBytes }
}

/** Readers of a log whose records have long left the range that is read without a check. */
async function readersOf(fill: (log: PartitionLog) => void, seed = 1) {
  const lives = new Lives(seed, { segmentBytes: 8192 * KIB })
  const { world } = lives
  const log = await lives.open()
  fill(log)
  await lives.rest()
  const buffers = new BufferPool(8192 * KIB)
  const memory = {
    sizeBytesMax: 1024 * KIB,
    sizeBytes: 0,
    isWanted: false,
    resize(sizeBytes: number) {
      if (this.isWanted && sizeBytes > this.sizeBytes) return false
      this.sizeBytes = sizeBytes
      return true
    },
  }
  const cache = new ReadCache(lives.machine.process('reader').io.clock, buffers, memory)
  const spies = (['read', 'readAsync'] as const).map((name) => vi.spyOn(LogFile.prototype, name))
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()))
  const optionsOf = (options: Partial<ReadOptions>): ReadOptions => ({
    maxBytes: 128 * KIB,
    offsetEndMax: log.logEnd,
    minOneBatch: true,
    ...options,
  })
  const begin = async (offset: number, options: Partial<ReadOptions> = {}) =>
    log.read(offset, { ...optionsOf(options), buffers, cache })
  const read = (offset: number, options: Partial<ReadOptions> = {}) =>
    world.settle(begin(offset, options)) as Promise<ReadBatches>
  /** The log's readers share from the second read on. */
  const readTwice = async (offset: number) => {
    buffers.release((await read(offset)).buffer)
    return read(offset)
  }
  const expectSameAsLog = async (offset: number, options: Partial<ReadOptions> = {}) => {
    const found = await read(offset, options)
    const wanted = await world.settle(Promise.resolve(log.read(offset, optionsOf(options))))
    expect(textOf(found), JSON.stringify({ offset, ...options })).toEqual(textOf(wanted))
    if (found.kind === 'batches') buffers.release(found.buffer)
  }
  /** How many reads of files the work makes. */
  const countReads = async (work: () => Promise<unknown>): Promise<number> => {
    for (const spy of spies) spy.mockClear()
    await work()
    return spies.reduce((sum, { mock }) => sum + mock.calls.length, 0)
  }
  return { lives, world, log, buffers, memory, begin, read, readTwice, expectSameAsLog, countReads }
}

const tenBatches = (log: PartitionLog): void => append(log, 10, 10 * KIB)

test('later readers get a cached range, or a part of it, without a disk read', async () => {
  const { read, readTwice, countReads } = await readersOf(tenBatches)
  const first = await readTwice(0)
  const count = await countReads(async () => {
    for (const [offset, offsetEndMax] of [
      [0, 10],
      [3, 10],
      [2, 8],
    ] as const) {
      const { buffer, offsetEnd } = await read(offset, { offsetEndMax })
      expect([buffer.buffer === first.buffer.buffer, offsetEnd]).toEqual([true, offsetEndMax])
    }
  })
  expect(count).toBe(0)
})

test('a small part of a cached range is copied, so that its response does not keep the whole range alive', async () => {
  const { read, readTwice, countReads } = await readersOf(tenBatches)
  await readTwice(0)
  const readLast = async () => expect((await read(9)).buffer.buffer.byteLength).toBe(16 * KIB)
  expect(await countReads(readLast)).toBe(0)
})

test('one read that two readers share by chance does not make the cache keep a whole scan', async () => {
  const { read, readTwice, countReads } = await readersOf((log) => append(log, 40, 10 * KIB))
  const one = { maxBytes: 11 * KIB }
  await readTwice(0)
  for (let offset = 12; offset < 40; offset++) await read(offset, one)
  expect(await countReads(() => read(39, one))).toBeGreaterThan(0)
  expect(await countReads(() => read(13, one))).toBe(0)
})

test('readers that ask at the same moment share one read', async () => {
  const [one, many] = [await readersOf(tenBatches), await readersOf(tenBatches)]
  const together = () => Promise.all(Array.from({ length: 20 }, () => many.begin(0)))
  const wanted = await one.countReads(() => one.read(0))
  expect(await many.countReads(() => many.world.settle(together()))).toBe(wanted)
})

test('a follower does not wait for a queued read of a consumer', async () => {
  const { world, begin } = await readersOf((log) => append(log, 40, 20 * KIB))
  const ended: string[] = []
  const read = (offset: number, isConsumer: boolean) =>
    begin(offset, { isConsumer, maxBytes: 30 * KIB }).then(() => ended.push(`${isConsumer}`))
  const consumers = Array.from({ length: 40 }, (_, offset) => read(offset, true))
  await world.settle(Promise.all([...consumers, read(39, false)]))
  expect(ended.indexOf('false')).toBeLessThan(30)
})

test.each(seeds(2, 10, 200))(
  'readers get the same from the cache as from the log (seed %i)',
  async (seed) => {
    const { world, log, expectSameAsLog } = await readersOf(() => {}, seed)
    const prng = world.prng('test')
    for (let step = 0; step < 300; step++) {
      if (log.logEnd < 10 || prng.chance(0.3)) {
        const draft = { records: prng.int(1, 3), valueBytes: prng.int(0, 1000), mark: step }
        log.append(batch(draft), EPOCH)
      } else if (prng.chance(0.02)) await world.settle(log.truncateTo(log.logEnd - prng.int(1, 9)))
      else if (prng.chance(0.01)) await world.run({ forMs: 3000 })
      const maxBytes = prng.pick([0, 100, 2000, prng.int(0, 9000), 30 * KIB])
      // Half of the readers are near the end, where appends are cached.
      const offsetMin = prng.chance(0.5) ? Math.max(0, log.logEnd - 6) : 0
      await expectSameAsLog(prng.int(offsetMin, log.logEnd), {
        maxBytes,
        offsetEndMax: prng.pick([Infinity, prng.int(0, log.logEnd)]),
        minOneBatch: prng.chance(0.5),
        firstBatchBytesMax: prng.pick([undefined, maxBytes + prng.int(0, 2000)]),
      })
    }
  },
)

test('a consumer gets only the long remainder of a cached range, and a follower gets all that it asks for', async () => {
  const { read, readTwice } = await readersOf((log) => append(log, 30, 10 * KIB))
  const { offsetEnd } = await readTwice(0)
  expect(await read(2, { isConsumer: true })).toMatchObject({ offsetEnd })
  expect(await read(2)).toMatchObject({ offsetEnd: offsetEnd + 2 })
})

test('cached records that were truncated are not served', async () => {
  const { world, log, readTwice, expectSameAsLog } = await readersOf(tenBatches)
  await readTwice(0)
  await world.settle(log.truncateTo(5))
  append(log, 5, 10 * KIB, 2)
  await expectSameAsLog(0)
})

test('cached records of a deleted segment are not served', async () => {
  const { world, log, readTwice, expectSameAsLog } = await readersOf((it) => append(it, 10, 50))
  await readTwice(0)
  await world.settle(log.truncateFully(3))
  append(log, 7, 50, 2)
  await expectSameAsLog(3)
})

test('damage that one reader has found invalidates the cache for all readers', async () => {
  const { lives, world, log, read, readTwice } = await readersOf(tenBatches)
  await readTwice(0)
  lives.machine.volume.flipBit(`${FIRST_SEGMENT}.log`, 500, 1)
  const unshared = { maxBytes: KIB, offsetEndMax: log.logEnd, minOneBatch: true }
  await world.settle(Promise.resolve(log.read(0, unshared)))
  expect(await read(0)).toMatchObject({ kind: 'corrupt' })
})

test('cached records that were deleted are not served', async () => {
  const { world, log, read, readTwice } = await readersOf(tenBatches)
  await readTwice(0)
  log.highWatermark = log.logEnd
  await world.settle(log.deleteRecordsBefore(3))
  expect(await read(2)).toMatchObject({ kind: 'outOfRange' })
})

test('cached records that compaction has removed are not served', async () => {
  const world = new World({ seed: 1 })
  const rig = new Rig(world, 'a')
  const scenario = async (): Promise<void> => {
    await rig.start()
    rig.segment('a=1', 'a=2')
    const read = () => rig.log.read(0, { maxBytes: KIB, offsetEndMax: 2, minOneBatch: true, cache })
    const clock = {
      monotonicMs: () => 0,
      wallMs: () => 0,
      after: () => ({ cancel() {} }),
      soon() {},
    }
    const memory = { sizeBytesMax: Infinity, resize: () => true }
    const cache = new ReadCache(clock, new BufferPool(0), memory)
    await read()
    const before = textOf(await read())
    await rig.sleep()
    expect(await rig.text()).toBe('1:a=2')
    expect(textOf(await read())).not.toEqual(before)
  }
  await world.settle(scenario())
})

test('damage is found within a second, however often the cached bytes are read', async () => {
  const { lives, world, log, read, readTwice } = await readersOf(tenBatches)
  const sound = textOf(await readTwice(0))
  lives.machine.volume.flipBit(`${FIRST_SEGMENT}.log`, 500, 1)
  for (let count = 0; count < 3; count++) {
    expect(textOf(await read(0))).toEqual(sound)
    await world.run({ forMs: 400 })
  }
  expect(await read(0)).toMatchObject({ kind: 'corrupt' })
  expect(await read(0)).toMatchObject({ kind: 'corrupt' })
  expect(log.damage).toHaveLength(1)
})

test('only a cached range without transactions skips the search for aborted ones', async () => {
  const { read, readTwice } = await readersOf((log) => {
    log.append(numbered(7, 0, { transactional: true }), EPOCH)
    log.append(marker(7, false), BY_COORDINATOR)
    append(log, 1, 10)
  })
  const readCommitted = async (offset: number) => {
    await readTwice(offset)
    return read(offset, { abortedTransactions: true })
  }
  expect(await readCommitted(2)).toMatchObject({ isNonTransactional: true })
  const abortedTransactions = [{ producerId: 7, firstOffset: 0 }]
  expect(await readCommitted(0)).toMatchObject({ isNonTransactional: false, abortedTransactions })
})

test('a cached buffer returns to the pool after its last user, and an idle node holds none', async () => {
  const { world, buffers, memory, read, readTwice } = await readersOf(tenBatches)
  const [first, second] = [await readTwice(0), await read(0)]
  buffers.release(first.buffer)
  expect([memory.sizeBytes, buffers.heldBytes]).toEqual([128 * KIB, 0])
  await world.run({ forMs: 1100 })
  expect([memory.sizeBytes, buffers.heldBytes]).toEqual([0, 0])
  buffers.release(second.buffer)
  expect(buffers.heldBytes).toBe(128 * KIB)
})

test('a scan by two readers stays within the memory of the cache, and the second reader reads no file', async () => {
  const { log, memory, read, readTwice, countReads } = await readersOf((one) =>
    append(one, 30, 100 * KIB),
  )
  await readTwice(0)
  for (let offset = 1; offset < log.logEnd; offset++) {
    await read(offset)
    expect(await countReads(() => read(offset))).toBe(0)
    expect(memory.sizeBytes).toBeLessThanOrEqual(memory.sizeBytesMax)
  }
})

test('readers that follow the log end at different distances leave one cached range', async () => {
  const { log, memory, read, readTwice } = await readersOf(tenBatches)
  await readTwice(0)
  for (let offset = 1; offset < 5; offset++) {
    append(log, 1, 10 * KIB)
    await read(offset)
  }
  expect(memory.sizeBytes).toBe(128 * KIB)
})

test('the cache keeps nothing for a lone reader', async () => {
  const { log, memory, read } = await readersOf(tenBatches)
  for (let offset = 0; offset < log.logEnd; offset++) await read(offset, { maxBytes: 1 })
  expect(memory.sizeBytes).toBe(0)
})

test('many consumers of a backlog go on without a search in the index', async () => {
  const { read, countReads } = await readersOf((log) => append(log, 200, KIB))
  const round = async (step: number): Promise<void> => {
    for (let reader = 0; reader < 12; reader++)
      await read(16 * reader + step, { maxBytes: 2 * KIB })
  }
  for (let step = 0; step < 8; step++) await round(step)
  expect(await countReads(() => round(8))).toBe(12)
})

test('the cache keeps nothing while responses need the memory', async () => {
  const { buffers, memory, readTwice } = await readersOf(tenBatches)
  memory.isWanted = true
  buffers.release((await readTwice(0)).buffer)
  expect([memory.sizeBytes, buffers.heldBytes]).toEqual([0, 128 * KIB])
})

describe('a reader that waits at the end of the log', () => {
  async function waitingReader() {
    const readers = await readersOf(tenBatches)
    await readers.read(10)
    return readers
  }

  test('gets the next appends from memory, together and up to its bound', async () => {
    const { log, read, countReads, expectSameAsLog } = await waitingReader()
    append(log, 3, 100)
    const count = await countReads(async () => {
      expect(await read(10, { offsetEndMax: 12 })).toMatchObject({ offsetEnd: 12 })
      append(log, 1, 100)
      expect(await read(12, { abortedTransactions: true })).toMatchObject({ offsetEnd: 14 })
    })
    expect(count).toBe(0)
    await expectSameAsLog(10)
  })

  test('gets the bytes that were appended, although the writer has reused its buffer', async () => {
    const { log, expectSameAsLog } = await waitingReader()
    for (let offset = 10; offset < 12; offset++) {
      const appended = batch({ valueBytes: 100 })
      log.append(appended, EPOCH)
      appended.buffer.fill(0)
      await expectSameAsLog(offset)
    }
  })

  test('does not get appends that were truncated', async () => {
    const { world, log, expectSameAsLog } = await waitingReader()
    append(log, 3, 100)
    await world.settle(log.truncateTo(11))
    append(log, 2, 100, 2)
    await expectSameAsLog(10)
    await expectSameAsLog(11)
  })

  test('gets the aborted transaction that follows plain batches', async () => {
    const { log, read } = await waitingReader()
    append(log, 1, 100)
    await read(10, { abortedTransactions: true })
    log.append(numbered(7, 0, { transactional: true }), EPOCH)
    log.append(marker(7, false), BY_COORDINATOR)
    const { abortedTransactions } = await read(11, { abortedTransactions: true })
    expect(abortedTransactions).toEqual([{ producerId: 7, firstOffset: 11 }])
  })

  test('costs no memory until an append, and none soon after it has gone', async () => {
    const { world, log, memory } = await waitingReader()
    expect(memory.sizeBytes).toBe(0)
    append(log, 200, 100)
    expect(memory.sizeBytes).toBe(4 * KIB)
    await world.run({ forMs: 1100 })
    append(log, 1, 100)
    expect(memory.sizeBytes).toBe(0)
  })
})
