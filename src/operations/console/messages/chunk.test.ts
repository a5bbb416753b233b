import { expect, it } from 'vitest'
import { buildBatch, buildEndTransactionMarker, offsetEndOf, readBatchHeader } from '#kafka/records'
import type { FetchedPartition } from '#client/consumer'
import type { Range } from '../contract/index.ts'
import { readChunk } from './chunk.ts'
import type { Chunk } from './chunk.ts'
import { scanRanges } from './scan.ts'

const RECORD = { key: null, value: Buffer.from('x') }
const PRODUCER = { producerId: 7, producerEpoch: 0 }
const LAST_STABLE = 40
const END = 42

function inTransaction(baseOffset: number): Buffer {
  return buildBatch([RECORD], { ...PRODUCER, baseOffset, baseSequence: 0, transactional: true })
}

function marker(baseOffset: number, commit: boolean): Buffer {
  return buildEndTransactionMarker(
    { ...PRODUCER, commit, coordinatorEpoch: 0 },
    { baseOffset, timestampMs: 0 },
  )
}

const LOG = [
  buildBatch([RECORD], { baseOffset: 3, lastOffsetDelta: 4 }),
  inTransaction(10),
  inTransaction(11),
  marker(12, false),
  inTransaction(13),
  marker(14, true),
  buildBatch([], { baseOffset: 20, lastOffsetDelta: 5 }),
  inTransaction(LAST_STABLE),
  buildBatch([RECORD], { baseOffset: 41 }),
]

/** Answers as a broker does, with at most `batchesMax` batches for each fetch. */
function read(range: Range, batchesMax: number): Promise<Chunk> {
  return readChunk((isolation) => {
    const isCommitted = isolation === 'read_committed'
    const batches = LOG.filter((batch) => {
      const end = offsetEndOf(readBatchHeader(batch, 0))
      return end > range.from && end <= (isCommitted ? LAST_STABLE : END)
    })
    const fetched: Partial<FetchedPartition> = {
      records: Buffer.concat(batches.slice(0, batchesMax)),
      lastStableOffset: LAST_STABLE,
      abortedTransactions:
        isCommitted && range.from <= 12 ? [{ producerId: 7, firstOffset: 10 }] : null,
    }
    return Promise.resolve(fetched as FetchedPartition)
  }, range)
}

it.each([
  ['forward', 1],
  ['forward', 9],
  ['backward', 1],
  ['backward', 9],
] as const)(
  'labels transactions and passes markers, gaps and empty batches: %s, %i at a time',
  async (direction, limit) => {
    const source = { read: (range: Range) => read(range, limit), isOver: () => true }
    const found: Array<[number, string | null]> = []
    let ranges = [{ partition: 0, from: 0, to: END }]
    for (let round = 0; round < END; round++) {
      const scan = await scanRanges(source, { topic: 't', ranges, direction, search: '', limit })
      for (const { offset, transaction } of scan.messages) found.push([offset, transaction])
      ranges = scan.rest
    }
    expect(ranges).toEqual([])
    expect(found.sort(([a], [b]) => a - b)).toEqual([
      [3, null],
      [10, 'aborted'],
      [11, 'aborted'],
      [13, 'committed'],
      [40, 'pending'],
      [41, null],
    ])
  },
)
