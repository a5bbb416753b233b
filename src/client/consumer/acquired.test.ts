import { describe, expect, it } from 'vitest'
import type { ConsumedRecord, RecordSource } from '../record.ts'
import { acknowledgementsOf, acquiredBatches } from './acquired.ts'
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
