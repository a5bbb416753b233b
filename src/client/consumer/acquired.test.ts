import { describe, expect, it } from 'vitest'
import { buildBatch, stampBatch } from '#kafka/records'
import type { ConsumedRecord, RecordSource } from '../record.ts'
import { acknowledgementsOf, acquiredBatches, acquiredOffsets } from './acquired.ts'
import type { Verdict } from './acquired.ts'
import type { FetchedBatch } from './fetch.ts'

function batchWith(...offsets: number[]): FetchedBatch {
  const records = offsets.map((offset) => ({ offset }) as ConsumedRecord)
  return { source: {} as RecordSource, records, offsetEnd: Math.max(...offsets) + 1 }
}

const ranges = [
  { firstOffset: 1, lastOffset: 2, deliveryCount: 2 },
  { firstOffset: 4, lastOffset: 9, deliveryCount: 1 },
]

describe('acquired records', () => {
  it('are only those in the ranges, split by batch and by delivery count', () => {
    const found = acquiredBatches([batchWith(0, 1, 2, 3, 4), batchWith(7, 8, 10)], ranges)
    expect(found.map((it) => [it.deliveryCount, it.records.map(({ offset }) => offset)])).toEqual([
      [2, [1, 2]],
      [1, [4]],
      [1, [7, 8]],
    ])
  })

  it('are acknowledged with their gaps, and without the offsets of other members', () => {
    const verdicts = new Map<number, Verdict>([
      [1, 'accept'],
      [2, 'accept'],
      [4, 'accept'],
      [7, 'reject'],
      [8, 'release'],
    ])
    const batches = acknowledgementsOf(ranges, verdicts)
    expect(batches.map((it) => [it.firstOffset, it.lastOffset, ...it.acknowledgeTypes])).toEqual([
      [1, 2, 1],
      [4, 4, 1],
      [5, 6, 0],
      [7, 7, 3],
      [8, 8, 2],
      [9, 9, 0],
    ])
  })
})

describe('acquired offsets', () => {
  function batch(baseOffset: number, ...values: string[]): Buffer {
    const drafts = values.map((text) => ({ key: null, value: Buffer.from(text), timestampMs: 1 }))
    const bytes = buildBatch(drafts)
    stampBatch(bytes, 0, baseOffset, 0)
    return bytes
  }

  function outcomesOf(...batches: Buffer[]): string[] {
    const acquiredRecords = [
      { firstOffset: 1, lastOffset: 2, deliveryCount: 2 },
      { firstOffset: 4, lastOffset: 5, deliveryCount: 1 },
    ]
    const records = Buffer.concat(batches)
    return acquiredOffsets({ topic: 't', partitionIndex: 0, records, acquiredRecords }, 1).map(
      ({ offset, deliveryCount, record, unreadable }) =>
        `${offset}/${deliveryCount} ${record?.value?.toString() ?? unreadable?.name ?? 'gap'}`,
    )
  }

  it('have their records, or are gaps', () => {
    const outcomes = outcomesOf(batch(0, 'a', 'b', 'c', 'd'), batch(5, 'f', 'g'))
    expect(outcomes).toEqual(['1/2 b', '2/2 c', '4/1 gap', '5/1 f'])
  })

  it('are no gaps in a damaged batch, and keep their records behind it', () => {
    const damaged = batch(2, 'c', 'd', 'e')
    damaged.fill(0xff, damaged.length - 2)
    expect(outcomesOf(batch(0, 'a', 'b'), damaged, batch(5, 'f'))).toEqual([
      '1/2 b',
      '2/2 DamagedBatchError',
      '4/1 DamagedBatchError',
      '5/1 f',
    ])
  })
})
