import { expect, test } from 'vitest'
import { codecOf, deleteHorizonOf, readBatchHeader } from '../batch/header.ts'
import { verifyBatch } from '../batch/iterate.ts'
import { buildBatch } from './build.ts'
import { BatchFilter } from './filter.ts'
import { readRecords } from './read.ts'

const IDENTITY = {
  baseOffset: 100,
  leaderEpoch: 3,
  producerId: 7,
  producerEpoch: 1,
  baseSequence: 9,
}

function keeping(batch: Buffer, offsets: readonly number[]): BatchFilter {
  const filter = new BatchFilter(batch, readBatchHeader(batch, 0))
  while (filter.next()) if (offsets.includes(filter.offset)) filter.keep()
  return filter
}

test.each(['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const)(
  'a filtered %s batch keeps its identity and its records',
  async (codec) => {
    const records = [50, 10, 40, -1, 20, 60].map((timestampMs, index) => ({
      key: Buffer.of(index),
      // Large enough to be compressed off the loop.
      value: index === 3 ? null : Buffer.alloc(300_000, index),
      headers: [{ key: 'h', value: Buffer.of(index) }],
      timestampMs,
    }))
    const batch = buildBatch(records, { ...IDENTITY, codec })
    const summary = (bytes: Buffer) =>
      readRecords(bytes).map((record) => ({ ...record, value: record.value?.toString('latin1') }))
    const kept = [101, 103, 104]
    for (const horizonMs of [null, 1_800_000_000_000]) {
      const built = await keeping(batch, kept).build(horizonMs)
      const header = readBatchHeader(built, 0)
      expect(verifyBatch(built, 0, built.length)).toBeNull()
      expect(header).toMatchObject({ ...IDENTITY, lastOffsetDelta: 5, maxTimestamp: 20 })
      expect([codecOf(header), deleteHorizonOf(header)]).toEqual([codec, horizonMs])
      expect(summary(built)).toEqual(summary(batch).filter(({ offset }) => kept.includes(offset)))
    }
  },
)

test('a delete horizon may make a batch grow, but never rounds a timestamp', async () => {
  const tombstone = [{ key: Buffer.of(1), value: null }]
  const batch = buildBatch(tombstone, { timestampMs: 1 })
  expect(await keeping(batch, [0]).build(2 ** 50)).toHaveLength(batch.length + 7)
  expect(keeping(batch, [0]).canSetDeleteHorizon(Infinity)).toBe(false)
  expect(keeping(buildBatch(tombstone, { timestampMs: 2 ** 60 }), [0]).canSetDeleteHorizon(1)).toBe(
    false,
  )
})
