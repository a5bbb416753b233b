import { expect, test } from 'vitest'
import { checksumInSteps, checksumOf, decodeFingerprint, encodeFingerprint } from './fingerprint.ts'

const long = 'x'.repeat(300)
const VALUES = [
  [0, 1, -1, 0.5, 2 ** 40, 2 ** 40 + 1, Number.NaN, 1n, true, false, null],
  [
    '',
    '1',
    'ab',
    'ba',
    `${long}a`,
    `${long}b`,
    Buffer.of(1),
    Buffer.of(2),
    new Date(1),
    new Date(2),
  ],
  [[], [0], [[]], [1, 2], [2, 1], {}, { a: 1, b: 2 }, { a: 2, b: 1 }, { a: 0, b: 3 }],
  [new Set([1]), new Set([2]), new Map([[1, 2]]), new Map([[2, 1]])],
].flat()

test('different states have different checksums', () => {
  expect(new Set(VALUES.map((value) => checksumOf({ value }))).size).toBe(VALUES.length)
})

test('the checksum is the one that stored fingerprints have', () => {
  expect(checksumOf(VALUES)).toBe(-1948356091)
})

test('the checksum is the same in steps', () => {
  const list = Array.from({ length: 4000 }, (_, id) => ({ id, tags: [id] }))
  const table = Object.assign(Object.create(null) as object, list, { gap: undefined })
  const state = {
    VALUES,
    list,
    inner: { table, gap: undefined },
    deep: [[[[[[VALUES, undefined]]]]]],
  }
  const steps = checksumInSteps(state)
  let [step, count] = [steps.next(), 1]
  for (; !step.done; count++) step = steps.next()
  expect([step.value, count]).toEqual([checksumOf(state), 4])
})

test('the checksum ignores the order of keys, and what JSON does not keep', () => {
  expect(checksumOf({ a: -0, b: new Set([1, 2]), c: undefined })).toBe(
    checksumOf({ b: new Set([2, 1]), a: 0 }),
  )
})

test('the checksum visits shared objects once, and gives up at a cycle', () => {
  const leaf: unknown[] = []
  let shared = leaf
  for (let depth = 0; depth < 100; depth++) shared = [shared, shared]
  expect(checksumOf(shared)).toBeTypeOf('number')
  leaf.push(shared)
  expect(checksumOf(shared)).toBeNull()
})

test('a damaged fingerprint is ignored, so it cannot refuse a sound log', () => {
  const fingerprint = {
    fingerprint: 1,
    version: 1,
    fields: ['a'],
    offset: 7,
    lastRecord: '0:1',
    checksum: 5,
  } as const
  const bytes = Buffer.from(encodeFingerprint(fingerprint))
  expect(decodeFingerprint(bytes)).toEqual(fingerprint)
  for (const [index, byte] of bytes.entries()) {
    expect(decodeFingerprint(Buffer.from(bytes.with(index, byte ^ 1)))).toBeNull()
  }
})
