import { expect, test } from 'vitest'
import { stampBatch } from '#kafka/records'
import { batch } from '../logs.fixture.ts'
import { validateReplacement } from './replacement.ts'

/** Three batches: offsets 10 and 11 of epoch 3, then 12 to 14, and 15 of epoch 4. */
const BATCHES = [stamped(2, 10, 3), stamped(3, 12, 3), stamped(1, 15, 4)]
const ALL = Buffer.concat(BATCHES)
const GAP = { offset: 10, offsetEnd: 16, availableBytes: ALL.length, mustFillExactly: true }

function stamped(records: number, baseOffset: number, leaderEpoch: number): Buffer {
  const { buffer } = batch({ records, mark: baseOffset })
  stampBatch(buffer, 0, baseOffset, leaderEpoch)
  return buffer
}

function epochAt(offset: number): number {
  return offset < 15 ? 3 : 4
}

function sizeOf(count: number): number {
  return BATCHES.slice(0, count).reduce((sum, { length }) => sum + length, 0)
}

test('a repair accepts batches that fill the damaged range or its beginning, and ignores later ones', () => {
  const whole = { kind: 'valid', sizeBytes: ALL.length, offsetEnd: 16 }
  expect(validateReplacement(ALL, GAP, epochAt)).toEqual(whole)
  expect(validateReplacement(Buffer.concat([ALL, ALL]), GAP, epochAt)).toEqual(whole)
  const part = { kind: 'valid', sizeBytes: sizeOf(1), offsetEnd: 12 }
  expect(validateReplacement(ALL.subarray(0, sizeOf(1)), GAP, epochAt)).toEqual(part)
  // As Apache Kafka cuts off the last batch.
  expect(validateReplacement(ALL.subarray(0, sizeOf(2) - 1), GAP, epochAt)).toEqual(part)
})

test('a repair refuses a fetched batch in which any bit has changed', () => {
  for (let at = 0; at < ALL.length; at++) {
    const wrong = Buffer.from(ALL)
    wrong[at] = (wrong[at] ?? 0) ^ (1 << (at % 8))
    const found = validateReplacement(wrong, GAP, epochAt)
    // A length that is too large looks like a batch that was cut off.
    if (found.kind === 'valid') expect(found.sizeBytes, `byte ${at}`).toBeLessThanOrEqual(at)
  }
})

test.each([
  ['nothing', Buffer.alloc(0), GAP],
  ['a batch that begins in front of the gap', ALL, { ...GAP, offset: 11 }],
  ['a batch that begins behind its beginning', ALL.subarray(sizeOf(1)), GAP],
  ['a batch that reaches out of it', ALL, { ...GAP, offsetEnd: 14 }],
  [
    'offsets that are missing in between',
    Buffer.concat([stamped(2, 10, 3), stamped(1, 15, 4)]),
    GAP,
  ],
  ['the right offsets in too many bytes', ALL, { ...GAP, availableBytes: ALL.length - 1 }],
  ['the right offsets in too few bytes', ALL, { ...GAP, availableBytes: ALL.length + 1 }],
  ['too few offsets that leave no room', ALL, { ...GAP, offsetEnd: 17 }],
  [
    'another history of these offsets',
    stamped(6, 10, 2),
    { ...GAP, availableBytes: stamped(6, 10, 2).length },
  ],
])('a repair refuses %s as a replacement', (_, bytes, gap) => {
  expect(validateReplacement(bytes, gap, epochAt)).toMatchObject({ kind: 'refused' })
})

test('a repair refuses batches at offsets whose leader epoch is unknown', () => {
  const unknown = stamped(6, 10, -1)
  const gap = { ...GAP, availableBytes: unknown.length }
  expect(validateReplacement(unknown, gap, () => -1)).toMatchObject({ kind: 'refused' })
})

test('at the end of a file, a replacement may be smaller than the available space, but not larger', () => {
  const roomy = { ...GAP, availableBytes: ALL.length + 100, mustFillExactly: false }
  expect(validateReplacement(ALL, roomy, epochAt)).toMatchObject({ kind: 'valid', offsetEnd: 16 })
  const tight = { ...roomy, availableBytes: ALL.length - 1 }
  expect(validateReplacement(ALL, tight, epochAt)).toMatchObject({ kind: 'refused' })
})
