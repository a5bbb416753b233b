import { describe, expect, test } from 'vitest'
import { actionForOutOfRange, truncationOffset } from './follower-rules.ts'

describe('a follower whose log diverges truncates', () => {
  test('at the lower end offset of an epoch that both logs have', () => {
    const own = { leaderEpoch: 3, endOffset: 30 }
    expect(truncationOffset({ epoch: 3, endOffset: 25 }, own, 40)).toBe(25)
    expect(truncationOffset({ epoch: 3, endOffset: 35 }, own, 40)).toBe(30)
  })

  test('at the end of its previous epoch, if it lacks the epoch that the leader names (KIP-279)', () => {
    expect(
      truncationOffset({ epoch: 3, endOffset: 25 }, { leaderEpoch: 2, endOffset: 20 }, 40),
    ).toBe(20)
    expect(
      truncationOffset({ epoch: 3, endOffset: 15 }, { leaderEpoch: 2, endOffset: 20 }, 40),
    ).toBe(20)
  })

  test("at the leader's offset, but not beyond its own log end, if it knows no such epoch", () => {
    const unknown = { leaderEpoch: -1, endOffset: -1 }
    expect(truncationOffset({ epoch: 3, endOffset: 25 }, unknown, 40)).toBe(25)
    expect(truncationOffset({ epoch: 3, endOffset: 45 }, unknown, 40)).toBe(40)
  })
})

test("after OFFSET_OUT_OF_RANGE a follower truncates to the leader's end or restarts at its start", () => {
  const own = { logStart: 10, logEnd: 20 }
  expect(actionForOutOfRange(own, { logStart: 0, logEnd: 15 })).toEqual({
    kind: 'truncateTo',
    offset: 15,
  })
  expect(actionForOutOfRange(own, { logStart: 25, logEnd: 30 })).toEqual({
    kind: 'truncateFullyAndStartAt',
    offset: 25,
  })
  expect(actionForOutOfRange(own, { logStart: 15, logEnd: 30 })).toEqual({ kind: 'none' })
})
