import { expect, test, vi } from 'vitest'
import { BufferPool } from '../../base/index.ts'
import { Lives } from '../flush/processes.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { ReadOptions } from '../results.ts'
import { batch, EPOCH } from '../logs.fixture.ts'
import { ReadAhead } from './read-ahead.ts'

const KIB = 1024
const LOG_END = 6

function append(log: PartitionLog, mark: number): void {
  while (log.logEnd < LOG_END) log.append(batch({ valueBytes: 70 * KIB, mark }), EPOCH)
}

/** A consumer has read the first two of six old batches, and some time has passed. */
async function afterFirstRead(first: Partial<ReadOptions> = {}, memoryBytesMax?: number) {
  const lives = new Lives(1, { segmentBytes: 1024 * KIB })
  const { world } = lives
  const log = await lives.open()
  append(log, 1)
  await lives.rest()
  const buffers = new BufferPool(1024 * KIB)
  const usual = { maxBytes: 200 * KIB, offsetEndMax: LOG_END, minOneBatch: true, buffers }
  const ahead = new ReadAhead(lives.machine.process('reader').io.clock, memoryBytesMax)
  const reads = vi.spyOn(log, 'read')
  const read = (offset: number, options: Partial<ReadOptions> = {}) =>
    world.settle(Promise.resolve(ahead.read(log, offset, { ...usual, ...options })))
  /** What a consumer gets must be what the log itself gives. */
  const expectSameAsLog = async (offset: number, options: Partial<ReadOptions> = {}) => {
    const found = await read(offset, options)
    const wanted = await world.settle(Promise.resolve(log.read(offset, { ...usual, ...options })))
    const [foundText, wantedText] = [found, wanted].map((result) =>
      result.kind === 'batches' ? { ...result, buffer: result.buffer.toString('latin1') } : result,
    )
    expect(foundText).toEqual(wantedText)
  }
  await read(0, first)
  await world.run({ forMs: 200 })
  const offsetsRead = () => reads.mock.calls.map(([offset]) => offset)
  return { world, log, buffers, read, expectSameAsLog, offsetsRead }
}

test('each piece is read once, before the consumer asks for it, and none after the last', async () => {
  const { world, read, offsetsRead } = await afterFirstRead()
  expect(offsetsRead()).toEqual([0, 2])
  expect(await read(2)).toMatchObject({ offsetEnd: 4 })
  await world.run({ forMs: 200 })
  expect(offsetsRead()).toEqual([0, 2, 4])
  expect(await read(4)).toMatchObject({ offsetEnd: 6 })
  await world.run({ forMs: 200 })
  expect(offsetsRead()).toEqual([0, 2, 4])
})

test('a piece stays while a fetch has used up its bytes on other partitions', async () => {
  const { read, offsetsRead } = await afterFirstRead()
  expect(await read(2, { maxBytes: 0, minOneBatch: false })).toMatchObject({ offsetEnd: 2 })
  expect(await read(2)).toMatchObject({ offsetEnd: 4 })
  expect(offsetsRead().filter((offset) => offset === 2)).toHaveLength(2)
})

test.each([
  ['the same', {}, {}],
  ['fewer bytes', {}, { maxBytes: 100 * KIB }],
  ['a lower bound', {}, { offsetEndMax: 3 }],
  ['a higher bound', { maxBytes: 250 * KIB, offsetEndMax: 5 }, { maxBytes: 250 * KIB }],
  ['aborted transactions', {}, { abortedTransactions: true }],
])('a consumer that next asks for %s gets what the log gives', async (_, first, next) => {
  const { expectSameAsLog, offsetsRead } = await afterFirstRead(first)
  await expectSameAsLog(offsetsRead()[1] ?? -1, next)
})

test('records that were truncated since are not served', async () => {
  const { world, log, expectSameAsLog } = await afterFirstRead()
  await world.settle(log.truncateTo(3))
  append(log, 2)
  await expectSameAsLog(2)
})

test('records that were deleted since are not served', async () => {
  const { world, log, read } = await afterFirstRead()
  log.highWatermark = LOG_END
  await world.settle(log.deleteRecordsBefore(3))
  expect(await read(2)).toMatchObject({ kind: 'outOfRange' })
})

test('a piece that nobody asks for gives back its memory and its room', async () => {
  const { world, buffers, read, offsetsRead } = await afterFirstRead({}, 64 * 256 * KIB)
  expect(buffers.heldBytes).toBe(0)
  await world.run({ forMs: 1000 })
  expect(buffers.heldBytes).toBe(256 * KIB)
  await read(2)
  await world.run({ forMs: 200 })
  expect(offsetsRead()).toEqual([0, 2, 2, 4])
})

test('a process with too little memory does not read ahead', async () => {
  const { offsetsRead } = await afterFirstRead({}, 64 * 255 * KIB)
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
