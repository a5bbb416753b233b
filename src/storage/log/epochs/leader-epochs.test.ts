import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { LeaderEpochCache } from './leader-epochs.ts'

const of = (...pairs: [number, number][]): LeaderEpochCache =>
  new LeaderEpochCache(pairs.map(([epoch, startOffset]) => ({ epoch, startOffset })))
const pairs = (epochs: LeaderEpochCache): number[][] =>
  epochs.entries.map(({ epoch, startOffset }) => [epoch, startOffset])

describe('the end offset of a leader epoch', () => {
  const epochs = of([2, 10], [5, 20], [6, 30])

  test('is where the next epoch begins, or the log end for the latest epoch', () => {
    expect(epochs.endOffsetFor(2, 40)).toEqual({ leaderEpoch: 2, endOffset: 20 })
    expect(epochs.endOffsetFor(5, 40)).toEqual({ leaderEpoch: 5, endOffset: 30 })
    expect(epochs.endOffsetFor(6, 40)).toEqual({ leaderEpoch: 6, endOffset: 40 })
  })

  test('without records is the end of the previous epoch', () => {
    expect(epochs.endOffsetFor(3, 40)).toEqual({ leaderEpoch: 2, endOffset: 20 })
  })

  test('older than all known ones is where the first begins, and is unknown for a newer or invalid epoch', () => {
    expect(epochs.endOffsetFor(1, 40)).toEqual({ leaderEpoch: 1, endOffset: 10 })
    expect(epochs.endOffsetFor(7, 40)).toEqual({ leaderEpoch: -1, endOffset: -1 })
    expect(epochs.endOffsetFor(-1, 40)).toEqual({ leaderEpoch: -1, endOffset: -1 })
    expect(new LeaderEpochCache().endOffsetFor(0, 0)).toEqual({ leaderEpoch: -1, endOffset: -1 })
  })
})

test('a leader epoch is assigned once, and replaces the entries that contradict it', () => {
  const epochs = of([1, 10])
  expect(epochs.assign(1, 15)).toBe(false)
  expect(epochs.assign(2, 20)).toBe(true)
  // Two leaders without a record between them: only the later one counts.
  expect(epochs.assign(3, 20)).toBe(true)
  expect(pairs(epochs)).toEqual([
    [1, 10],
    [3, 20],
  ])
  epochs.assign(2, 15)
  expect(pairs(epochs)).toEqual([
    [1, 10],
    [2, 15],
  ])
  expect(() => epochs.assign(-1, 5)).toThrow('Cannot assign')
})

test('leader epochs can be truncated from the end and from the start', () => {
  const epochs = of([1, 10], [2, 20], [3, 30])
  expect(epochs.truncateFromEnd(31)).toBe(false)
  expect(epochs.truncateFromEnd(30)).toBe(true)
  expect(epochs.truncateFromStart(5)).toBe(false)
  expect(epochs.truncateFromStart(10)).toBe(false)
  expect(epochs.truncateFromStart(25)).toBe(true)
  expect(pairs(epochs)).toEqual([[2, 25]])
  expect([epochs.epochAt(24), epochs.epochAt(25), epochs.latest]).toEqual([-1, 2, 2])
  epochs.truncateFromEnd(0)
  expect(epochs.latest).toBe(-1)
})

test('leader epochs and their start offsets ascend after any sequence of operations', async () => {
  const number = fc.integer({ min: 0, max: 20 })
  const step = fc.tuple(fc.constantFrom('assign', 'end', 'start'), number, number)
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      const epochs = new LeaderEpochCache()
      for (const [what, a, b] of steps) {
        if (what === 'assign') epochs.assign(a, b)
        else if (what === 'end') epochs.truncateFromEnd(a)
        else epochs.truncateFromStart(a)
        for (const [index, entry] of epochs.entries.entries()) {
          const before = epochs.entries[index - 1]
          if (before === undefined) continue
          expect(entry.epoch).toBeGreaterThan(before.epoch)
          expect(entry.startOffset).toBeGreaterThan(before.startOffset)
        }
      }
    }),
  )
})
