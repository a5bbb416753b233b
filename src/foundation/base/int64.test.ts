import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { INT64_MAX, INT64_MIN, setInt64, writeInt64 } from './int64.ts'

test('both writers of an int64 agree with BigInt, and saturate at the ends of the range', async () => {
  const edges = [-1, 0, 2 ** 31, 2 ** 32, -(2 ** 32), INT64_MAX, INT64_MIN, 2 ** 70, -(2 ** 70)]
  const check = (value: number): void => {
    const [written, set] = [Buffer.alloc(8), new DataView(new ArrayBuffer(8))]
    writeInt64(written, value, 0)
    setInt64(set, 0, value)
    const expected = value >= INT64_MAX ? 2n ** 63n - 1n : BigInt(Math.max(value, INT64_MIN))
    expect([written.readBigInt64BE(), set.getBigInt64(0)]).toEqual([expected, expected])
  }
  for (const value of edges) check(value)
  await fc.assert(fc.property(fc.maxSafeInteger(), check))
})
