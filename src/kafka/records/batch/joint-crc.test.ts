import { expect, test } from 'vitest'
import { buildBatch } from '../index.ts'
import { areAllIntact } from './joint-crc.ts'
import { BatchWalker } from './walker.ts'

/** One batch for each size of a value, at an odd place in their memory. */
function batchesOf(valueSizes: readonly number[]): Buffer {
  const batches = valueSizes.map((sizeBytes, baseOffset) => {
    const record = { key: null, value: Buffer.alloc(sizeBytes, baseOffset), timestampMs: 1 }
    return buildBatch([record], { baseOffset, leaderEpoch: 3 })
  })
  return Buffer.concat([Buffer.alloc(3), ...batches]).subarray(3)
}

test.each([[[]], [[0]], [[5, 5]], [[1, 70_000, 0, 300, 1024]]])(
  'batches with values of %j bytes are intact, and stay as they were',
  (valueSizes) => {
    const bytes = batchesOf(valueSizes)
    expect(areAllIntact(bytes)).toBe(true)
    expect(bytes.equals(batchesOf(valueSizes))).toBe(true)
  },
)

test('bytes that end inside a batch are not intact', () => {
  const bytes = batchesOf([5, 5])
  for (let end = 1; end < bytes.length; end++) {
    expect(areAllIntact(bytes.subarray(0, end)), `${end} bytes`).toBe(end === bytes.length / 2)
  }
})

test('the same damage in two batches does not cancel out', () => {
  const bytes = batchesOf([5, 5])
  for (const at of [bytes.length / 2 - 2, bytes.length - 2]) bytes[at] = 0xff
  expect(areAllIntact(bytes)).toBe(false)
})

test('whichever bit flips, verifyAll stops where verify does, and for the same reason', () => {
  const sound = batchesOf([0, 80, 7])
  const epochs = { epochAt: () => 3, epochEndOffsetAt: () => Infinity }
  const context = { offsetMin: 0, baseOffset: 0, nextOffset: 3, epochs }
  for (let bit = 0; bit < 8 * sound.length; bit++) {
    const damaged = Buffer.from(sound)
    damaged[bit >> 3] = sound.readUInt8(bit >> 3) ^ (1 << (bit & 7))
    const single = new BatchWalker(context)
    let problem = null
    while (problem === null) problem = single.verify(damaged, single.sizeBytes)

    const bytes = Buffer.from(damaged)
    const joint = new BatchWalker(context)
    const found = [joint.verifyAll(bytes), joint.sizeBytes, bytes.equals(damaged)]
    expect(found, `bit ${bit}`).toEqual([problem, single.sizeBytes, true])
  }
})
