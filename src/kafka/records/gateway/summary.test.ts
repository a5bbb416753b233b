import { expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { byDepth, firstSeed } from '../../../../test/harness/depth.ts'
import { sealBatch } from '../batch/stamp.ts'
import { buildBatch } from '../encoding/build.ts'
import type { BatchValidationConfig } from './check-rules.ts'
import { checkProduced } from './check.ts'
import { summarizeBatch } from './summary.ts'

const NOW = 1_700_000_000_000

function batchOf(prng: Prng): Buffer {
  const records = Array.from({ length: prng.int(1, 4) }, (_, index) => ({
    key: prng.chance(0.2) ? null : prng.bytes(2),
    value: prng.bytes(prng.int(0, 20)),
    timestampMs: prng.chance(0.1) ? -1 : NOW + prng.int(-10, 10),
    offsetDelta: index,
  }))
  const batch = buildBatch(records, { codec: prng.pick(['gzip', 'snappy', 'lz4', 'zstd']) })
  if (prng.chance(0.3)) batch[prng.int(0, batch.length - 1)] = prng.int(0, 255)
  if (prng.chance(0.9)) sealBatch(batch)
  return batch
}

function rulesOf(prng: Prng): BatchValidationConfig {
  return {
    maxMessageBytes: 1_000_000,
    maxDecompressedMessageBytes: prng.int(20, 50),
    segmentBytes: 1_000_000,
    timestampType: prng.pick(['CreateTime', 'CreateTime', 'LogAppendTime']),
    timestampBeforeMaxMs: prng.int(5, 15),
    timestampAfterMaxMs: prng.int(5, 15),
    compacted: prng.chance(0.3),
    compressionType: prng.pick(['producer', 'producer', 'lz4', 'uncompressed']),
    nowMs: NOW,
    zstdAllowed: prng.chance(0.9),
  }
}

it('a summary spares the gateway the decompression, and changes none of its results', () => {
  const prng = new Prng(firstSeed)
  const rounds = byDepth(400, 4_000, 100_000)
  let sparedCount = 0
  for (let round = 0; round < rounds; round++) {
    const [batch, rules] = [batchOf(prng), rulesOf(prng)]
    const summary = summarizeBatch(batch) ?? undefined
    const { decompressedBytes, ...helped } = checkProduced(Buffer.from(batch), rules, summary)
    const { decompressedBytes: _, ...alone } = checkProduced(Buffer.from(batch), rules)
    expect(helped).toEqual(alone)
    if (helped.ok && decompressedBytes === 0) sparedCount += 1
  }
  expect(sparedCount).toBeGreaterThan(rounds / 10)
})

it('leaves records that are out of order to the gateway', () => {
  const records = [0, 2].map((offsetDelta) => ({ key: null, value: null, offsetDelta }))
  expect(summarizeBatch(buildBatch(records, { codec: 'lz4', lastOffsetDelta: 1 }))).toBeNull()
})

it('leaves a batch with a wrong CRC to the gateway, which trusts a summary', () => {
  const batch = buildBatch([{ key: null, value: null }], { codec: 'lz4' })
  expect(summarizeBatch(batch)).not.toBeNull()
  batch[17] = (batch[17] as number) ^ 1
  expect(summarizeBatch(batch)).toBeNull()
})
