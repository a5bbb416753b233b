import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { byDepth } from '../../../../test/harness/depth.ts'
import { readBatchHeader } from '../batch/header.ts'
import { buildBatch } from './build.ts'
import { readRecords } from './read.ts'
import { RecordSlice } from './slice.ts'

const bytes = fc.option(fc.uint8Array({ maxLength: 300 }).map((it) => Buffer.from(it)))
const draft = fc.record({
  timestampMs: fc.nat(),
  key: bytes,
  value: bytes,
  headers: fc.array(fc.record({ key: fc.string(), value: bytes }), { maxLength: 2 }),
})
const codec = fc.constantFrom('uncompressed', 'gzip', 'snappy', 'lz4', 'zstd')

test('slices keep to their limit, and together have the records of their batch, whatever a reader does to those', async () => {
  const drafts = fc.array(draft, { minLength: 1, maxLength: 10 })
  const property = fc.property(drafts, codec, fc.nat(2000), (all, name, bytesMax) => {
    const batch = buildBatch(all, { codec: name, baseOffset: 5, leaderEpoch: 2 })
    const expected = readRecords(Buffer.from(batch)).map((it) => ({ ...it, epoch: 2 }))
    const slices: RecordSlice[] = []
    for (let firstOffset: number | undefined = 5; firstOffset !== undefined;) {
      const limits = { firstOffset, bytesMax, takesFirst: true }
      const slice: RecordSlice = new RecordSlice(batch, readBatchHeader(batch, 0), limits)
      expect(slice.count === 1 || slice.sizeBytes <= bytesMax).toBe(true)
      slices.push(slice)
      firstOffset = slice.following?.offset
    }
    // This overwrites the memory into which the slices were decompressed.
    const other = buildBatch([{ key: null, value: Buffer.alloc(9000) }], { codec: name })
    const whole = { firstOffset: 0, bytesMax, takesFirst: true }
    expect(new RecordSlice(other, readBatchHeader(other, 0), whole).count).toBe(1)
    const read = () =>
      slices.flatMap((it) => Array.from({ length: it.count }, (_, index) => it.recordAt(index)))
    for (const { key, value, headers } of read())
      for (const it of [key, value, ...headers.map((header) => header.value)]) it?.fill(1)
    expect(read()).toEqual(expected)
  })
  await fc.assert(property, { numRuns: byDepth(40, 100, 3000) })
})
