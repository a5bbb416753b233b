import { expect, onTestFinished, test, vi } from 'vitest'
import { BufferPool } from '#foundation/base'
import { LogFile } from '../disk/log-file.ts'
import { Lives } from '../flush/processes.fixture.ts'
import { batch, EPOCH } from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { ReadOptions } from '../results.ts'
import { ReadCache } from './read-cache.ts'

const KIB = 1024
const LOG_END = 6

function append(log: PartitionLog, mark: number): void {
  while (log.logEnd < LOG_END) log.append(batch({ valueBytes: 70 * KIB, mark }), EPOCH)
}

/** A consumer has read the first two of six old batches, and some time has passed. */
async function afterFirstRead(first: Partial<ReadOptions> = {}, sizeBytesMax = 1024 * KIB) {
  const lives = new Lives(1, { segmentBytes: 1024 * KIB })
  const { world } = lives
  const log = await lives.open()
  append(log, 1)
  await lives.rest()
  const buffers = new BufferPool(1024 * KIB)
  const usual = { maxBytes: 200 * KIB, offsetEndMax: LOG_END, minOneBatch: true, buffers }
  const memory = {
    sizeBytesMax,
    sizeBytes: 0,
    resize: (sizeBytes: number) => (memory.sizeBytes = sizeBytes) >= 0,
  }
  const cache = new ReadCache(lives.machine.process('reader').io.clock, buffers, memory)
  const reads = vi.spyOn(LogFile.prototype, 'readAsync')
  onTestFinished(() => reads.mockRestore())
  const begin = async (offset: number, options: Partial<ReadOptions> = {}) =>
    log.read(offset, { ...usual, isConsumer: true, cache, ...options })
  const read = (offset: number, options: Partial<ReadOptions> = {}) =>
    world.settle(begin(offset, options))
  /** What a consumer gets must be what the log itself gives. */
  const expectSameAsLog = async (offset: number, options: Partial<ReadOptions> = {}) => {
    const found = await read(offset, options)
    const wanted = await world.settle(Promise.resolve(log.read(offset, { ...usual, ...options })))
    const [foundText, wantedText] = [found, wanted].map((result) =>
      result.kind === 'batches'
        ? [result.buffer.toString('latin1'), result.offsetEnd, result.abortedTransactions]
        : result,
    )
    expect(foundText).toEqual(wantedText)
  }
  await read(0, first)
  await world.run({ forMs: 200 })
  /** The offsets at which the large reads of the segment began. */
  const offsetsRead = () =>
    reads.mock.calls
      .filter(([target]) => target.length > 64 * KIB)
      .map(([, position]) => Math.round(position / (70 * KIB)))
  return { world, log, buffers, memory, begin, read, expectSameAsLog, offsetsRead }
}

test('read-ahead reads each range once, before the consumer asks for it, and none after the last', async () => {
  const { world, read, offsetsRead } = await afterFirstRead()
  expect(offsetsRead()).toEqual([0, 2])
  expect(await read(2)).toMatchObject({ offsetEnd: 4 })
  await world.run({ forMs: 200 })
  expect(offsetsRead()).toEqual([0, 2, 4])
  expect(await read(4)).toMatchObject({ offsetEnd: 6 })
  await world.run({ forMs: 200 })
  expect(offsetsRead()).toEqual([0, 2, 4])
})

test('a range that was read ahead stays cached while a fetch has used up its bytes on other partitions', async () => {
  const { read, offsetsRead } = await afterFirstRead()
  expect(await read(2, { maxBytes: 0, minOneBatch: false })).toMatchObject({ offsetEnd: 2 })
  expect(await read(2)).toMatchObject({ offsetEnd: 4 })
  expect(offsetsRead().filter((offset) => offset === 2)).toHaveLength(1)
})

test.each([
  ['the same', {}, {}],
  ['fewer bytes', {}, { maxBytes: 100 * KIB }],
  ['a lower bound', {}, { offsetEndMax: 3 }],
  ['a higher bound', { maxBytes: 250 * KIB, offsetEndMax: 4 }, { maxBytes: 300 * KIB }],
  ['aborted transactions', {}, { abortedTransactions: true }],
])(
  'after a read-ahead, a consumer that asks for %s gets the same as from the log',
  async (_, first, next) => {
    const { expectSameAsLog, offsetsRead } = await afterFirstRead(first)
    await expectSameAsLog(offsetsRead()[1] ?? -1, next)
  },
)

test('records that were truncated after they were read ahead are not served', async () => {
  const { world, log, expectSameAsLog } = await afterFirstRead()
  await world.settle(log.truncateTo(3))
  append(log, 2)
  await expectSameAsLog(2)
})

test('records that were deleted after they were read ahead are not served', async () => {
  const { world, log, read } = await afterFirstRead()
  log.highWatermark = LOG_END
  await world.settle(log.deleteRecordsBefore(3))
  expect(await read(2)).toMatchObject({ kind: 'outOfRange' })
})

test('a range that was read ahead and never requested releases its memory', async () => {
  const { world, buffers, memory, read, offsetsRead } = await afterFirstRead({}, 512 * KIB)
  expect([memory.sizeBytes, buffers.heldBytes]).toEqual([256 * KIB, 0])
  await world.run({ forMs: 1000 })
  expect([memory.sizeBytes, buffers.heldBytes]).toEqual([0, 256 * KIB])
  await read(2)
  await world.run({ forMs: 200 })
  expect(offsetsRead()).toEqual([0, 2, 2, 4])
})

test('a consumer that asks during a read-ahead waits for it, and its memory is counted meanwhile', async () => {
  const { world, memory, begin, read, offsetsRead } = await afterFirstRead()
  await read(2)
  await world.run({ until: () => offsetsRead().includes(4) })
  expect(memory.sizeBytes).toBe(256 * KIB)
  expect(await world.settle(begin(4))).toMatchObject({ offsetEnd: 6 })
  expect([offsetsRead(), memory.sizeBytes]).toEqual([[0, 2, 4], 0])
})

test('a process with too little memory does not read ahead', async () => {
  const { offsetsRead } = await afterFirstRead({}, 511 * KIB)
  expect(offsetsRead()).toEqual([0])
})

test.each([
  ["a follower's", { maxBytes: 100 * KIB }],
  ['a small', { maxBytes: KIB, isConsumer: true }],
])('%s read from the disk does not queue behind the large ones of consumers', async (_, other) => {
  const lives = new Lives(1, { segmentBytes: 1024 * KIB })
  const log = await lives.open()
  log.append(batch({ valueBytes: 100, mark: 1 }), EPOCH)
  append(log, 1)
  await lives.rest()
  const ended: object[] = []
  const read = async (options: Pick<ReadOptions, 'maxBytes' | 'isConsumer'>): Promise<void> => {
    await log.read(0, { offsetEndMax: LOG_END, minOneBatch: true, ...options })
    ended.push(options)
  }
  const large = Array.from({ length: 40 }, () => read({ maxBytes: 100 * KIB, isConsumer: true }))
  await lives.world.settle(Promise.all([...large, read(other)]))
  expect(ended.indexOf(other)).toBeLessThan(20)
})
