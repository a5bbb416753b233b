import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { crc32c, INT64_MAX, Prng, varint } from '#foundation/base'
import { byDepth, firstSeed, isLong } from '../../../../test/harness/depth.ts'
import { readBatchHeader } from '../batch/header.ts'
import { verifyBatch } from '../batch/iterate.ts'
import type { Codec } from '../compression/codec.ts'
import { compress } from '../compression/compress.ts'
import { withDecoderWork } from '../compression/decoder-work.fixture.ts'
import { buildBatch } from '../encoding/build.ts'
import type { RecordDraft } from '../encoding/build.ts'
import { readRecords } from '../encoding/read.ts'
import { RecordCursor } from '../encoding/record-cursor.ts'
import { producedLimitBytes } from '../limits.ts'
import type { Checked, BatchValidationConfig } from './check-rules.ts'
import { checkProduced } from './check.ts'

const MIB = 1024 * 1024
const NOW = 1_700_000_000_000
const rules: BatchValidationConfig = {
  maxMessageBytes: 1_048_588,
  segmentBytes: 2 ** 30,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: INT64_MAX,
  timestampAfterMaxMs: 3_600_000,
  compacted: false,
  compressionType: 'producer',
  nowMs: NOW,
  zstdAllowed: true,
}
const codecs: readonly Codec[] = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']
const compressing = ['gzip', 'snappy', 'lz4', 'zstd'] as const

const drafts: readonly RecordDraft[] = [
  { key: Buffer.from('k'), value: Buffer.from('a value '.repeat(10)), timestampMs: NOW },
  { key: null, value: null, timestampMs: NOW + 300 },
  {
    key: Buffer.alloc(0),
    value: Buffer.alloc(200, 'v'),
    timestampMs: NOW - 9,
    headers: [
      { key: 'trace', value: Buffer.from('1234') },
      { key: 'none', value: null },
    ],
  },
]

/** The gateway must either refuse the batch or return one that every reader can rely on. */
function expectSafe(checked: Checked): void {
  if (!checked.ok) {
    expect(checked.refusal.message).toMatch(/^Cannot |^Only /)
    return
  }
  const { buffer, header } = checked.batch
  expect(verifyBatch(buffer, 0, buffer.length)).toBeNull()
  const records = readRecords(buffer, header)
  expect(records.map((record) => record.offset)).toEqual(records.map((_, index) => index))
  expect(records).toHaveLength(header.lastOffsetDelta + 1)
  const newest = Math.max(-1, ...records.map((record) => record.timestampMs))
  expect(header.maxTimestamp).toBe(newest)
  expect(newest).toBeLessThanOrEqual(NOW + rules.timestampAfterMaxMs)
}

function sealed(batch: Buffer): Buffer {
  batch.writeUInt32BE(crc32c(batch, 21), 17)
  return batch
}

describe.each(codecs)('a damaged batch: %s', (codec) => {
  const batch = buildBatch(drafts, { codec })

  it('is refused for every flipped bit, except those that the leader overwrites', () => {
    for (let at = 0; at < batch.length; at += byDepth(7, 1, 1)) {
      for (let bit = 0; bit < 8; bit++) {
        const broken = Buffer.from(batch)
        broken[at] = (broken[at] ?? 0) ^ (1 << bit)
        const isLeaderEpoch = at >= 12 && at < 16
        expect(checkProduced(broken, rules).ok, `byte ${at}`).toBe(isLeaderEpoch)
      }
    }
  })

  it('is safe with every byte changed and the CRC made right', () => {
    for (let at = 21; at < batch.length; at += byDepth(7, 1, 1)) {
      for (const value of [0x00, 0x01, 0x02, 0x7f, 0x80, 0xff]) {
        const hostile = Buffer.from(batch)
        hostile[at] = value
        expectSafe(checkProduced(sealed(hostile), rules))
      }
    }
  })

  it('is safe after any number of changes, cuts and doublings', () => {
    const prng = new Prng(firstSeed)
    for (let round = 0; round < byDepth(150, 1000, 9000); round++) {
      let hostile = Buffer.from(batch)
      const at = prng.int(61, batch.length - 1)
      if (prng.chance(0.2)) hostile = hostile.subarray(0, at)
      if (prng.chance(0.2)) hostile = Buffer.concat([hostile, batch.subarray(at)])
      for (let n = prng.int(0, 3); n > 0; n--) {
        hostile[prng.int(21, hostile.length - 1)] = prng.int(0, 255)
      }
      hostile.writeInt32BE(hostile.length - 12, 8)
      expectSafe(checkProduced(sealed(hostile), rules))
    }
  })

  it('is safe if it is random bytes', () => {
    const prng = new Prng(firstSeed)
    for (let round = 0; round < byDepth(50, 500, 1500); round++) {
      const noise = prng.bytes(prng.int(0, 300))
      expectSafe(checkProduced(noise, rules))
      if (noise.length <= 61) continue
      batch.copy(noise, 0, 0, 61)
      noise.writeInt32BE(noise.length - 12, 8)
      expectSafe(checkProduced(sealed(noise), rules))
    }
  })

  it('is calm about hostile header fields', () => {
    const extremes = [0, 1, -1, 2 ** 31 - 1, -(2 ** 31)]
    for (const at of [8, 12, 23, 27, 31, 35, 39, 43, 47, 53, 57]) {
      for (const value of extremes) {
        const hostile = Buffer.from(batch)
        hostile.writeInt32BE(value, at)
        expectSafe(checkProduced(sealed(hostile), rules))
      }
    }
  })
})

describe.each(compressing)('a bomb: %s', { tags: 'ci' }, (codec) => {
  /** One record whose value is all zeros, in a batch small enough to be sent. */
  function bombOf(sizeBytes: number): Buffer {
    return buildBatch([{ key: null, value: Buffer.alloc(sizeBytes), timestampMs: NOW }], { codec })
  }

  it('is refused as too large, in bounded memory and time', () => {
    const bomb = bombOf((isLong ? 200 : 32) * MIB)
    const ample = { ...rules, maxMessageBytes: Math.max(rules.maxMessageBytes, bomb.length) }
    const rssBefore = process.memoryUsage().rss
    const [checked, work] = withDecoderWork(() => checkProduced(bomb, ample))
    expect(checked).toMatchObject({ ok: false, refusal: { kind: 'messageTooLarge' } })
    expect(checked.decompressedBytes).toBe(0)
    const limitBytes = producedLimitBytes(bomb.length, ample.maxMessageBytes)
    expect(work.outputBytes).toBeLessThanOrEqual(limitBytes)
    expect(process.memoryUsage().rss - rssBefore).toBeLessThan(64 * MIB)
  })

  it('is not suspected when an honest client compresses repeated bytes', () => {
    const checked = checkProduced(bombOf(3 * MIB), rules)
    expect(checked.ok).toBe(true)
    expect(checked.decompressedBytes).toBeGreaterThan(3 * MIB)
  })

  it('is not suspected when the topic would accept the records uncompressed', () => {
    const value = Buffer.alloc(17_500_000)
    const prng = new Prng(7)
    for (let at = 0; at < value.length; at += 1000) value.writeUInt32BE(prng.uint32(), at)
    const batch = buildBatch([{ key: null, value, timestampMs: NOW }], { codec })
    expect(checkProduced(batch, { ...rules, maxMessageBytes: 18_000_000 }).ok).toBe(true)
  })
})

describe('a large JSON record compressed with zstd', () => {
  function batchOf(sizeBytes: number): Buffer {
    const value = Buffer.alloc(sizeBytes, '{"id":1,"city":"Graz"},')
    return buildBatch([{ key: null, value, timestampMs: NOW }], { codec: 'zstd' })
  }

  it('is accepted at 10 MiB with default settings', () => {
    expect(checkProduced(batchOf(10 * MIB), rules).ok).toBe(true)
  })

  it('is refused above the limit, with the name of the setting that admits it', () => {
    const batch = batchOf(17 * MIB)
    expect(checkProduced(batch, rules)).toMatchObject({
      refusal: { kind: 'messageTooLarge', message: expect.stringContaining('max.message.bytes') },
    })
    expect(checkProduced(batch, { ...rules, maxMessageBytes: 18 * MIB }).ok).toBe(true)
  })
})

describe('a bomb of records', () => {
  it('claims more than its bytes can hold', () => {
    const batch = buildBatch(drafts)
    batch.writeInt32BE(2 ** 31 - 2, 23)
    batch.writeInt32BE(2 ** 31 - 1, 57)
    const reads = vi.spyOn(RecordCursor.prototype, 'next')
    onTestFinished(() => reads.mockRestore())
    expect(checkProduced(sealed(batch), rules).ok).toBe(false)
    expect(reads).not.toHaveBeenCalled()
  })

  /** Builds a small compressed batch of `count` minimal records. */
  function manyRecords(count: number, delta: (index: number) => number): Buffer {
    const records = Buffer.alloc(count * 12)
    let size = 0
    for (let index = 0; index < count; index++) {
      const offsetDelta = delta(index)
      const length = 5 + varint.varintSize(offsetDelta)
      size = varint.writeVarint(records, length, size)
      size = varint.writeVarint(records, offsetDelta, size + 2)
      size += records.write('010100', size, 'hex')
    }
    const body = compress('zstd', records.subarray(0, size))
    const head = buildBatch(drafts, { codec: 'zstd' }).subarray(0, 61)
    const batch = Buffer.concat([head, body])
    batch.writeInt32BE(batch.length - 12, 8)
    batch.writeInt32BE(count - 1, 23)
    batch.writeInt32BE(count, 57)
    return sealed(batch)
  }

  it('is checked in bounded memory with 200,000 records', () => {
    const batch = manyRecords(200_000, (index) => index)
    const ample = { ...rules, maxMessageBytes: 8 * MIB }
    const rssBefore = process.memoryUsage().rss
    expect(checkProduced(batch, ample).ok).toBe(true)
    expect(process.memoryUsage().rss - rssBefore).toBeLessThan(64 * MIB)
  })

  it('is refused as too large with more, so that the client splits it', () => {
    const batch = manyRecords(200_001, () => 0)
    const [checked, work] = withDecoderWork(() => checkProduced(batch, rules))
    expect(checked).toMatchObject({
      ok: false,
      refusal: { kind: 'messageTooLarge' },
      decompressedBytes: 0,
    })
    expect(work.calls).toBe(0)
  })

  it('is rewritten only if it is small', () => {
    const small = checkProduced(
      manyRecords(15_000, () => 0),
      rules,
    )
    expect(small.ok && readBatchHeader(small.batch.buffer, 0).recordCount).toBe(15_000)
    expect(
      checkProduced(
        manyRecords(25_000, () => 0),
        rules,
      ),
    ).toMatchObject({
      ok: false,
      refusal: { kind: 'invalidRecord', message: expect.stringContaining('do not count') },
    })
  })
})

describe('producedLimitBytes', () => {
  it('lets small batches have 16 MiB, large ones 16 times their size up to 64 MiB', () => {
    expect(producedLimitBytes(100, 1_048_588)).toBe(16 * MIB)
    expect(producedLimitBytes(2 * MIB, 10 * MIB)).toBe(32 * MIB)
    expect(producedLimitBytes(10 * MIB, 10 * MIB)).toBe(64 * MIB)
    expect(producedLimitBytes(MIB / 4, 1_048_588)).toBe(16 * MIB)
    expect(producedLimitBytes(MIB, 1_048_588)).toBe(16 * MIB)
  })

  it('never refuses compressed records that the topic would accept uncompressed', () => {
    expect(producedLimitBytes(100, 100 * MIB)).toBe(100 * MIB)
  })
})
