/**
 * The gateway takes the compressed data that consumers can read, and no other. The verdicts are
 * those of the decoders in kafka-clients 4.3.1.
 */
import { describe, expect, it } from 'vitest'
import { INT64_MAX } from '#foundation/base'
import { BATCH_HEADER_SIZE, readBatchHeader } from '../batch/header.ts'
import { sealBatch } from '../batch/stamp.ts'
import type { Codec } from '../compression/codec.ts'
import { compress } from '../compression/compress.ts'
import { buildBatch } from '../encoding/build.ts'
import { readRecords } from '../encoding/read.ts'
import type { BatchValidationConfig } from './check-rules.ts'
import { checkProduced } from './check.ts'
import { replaceRecords } from './correct.ts'
import { summarizeBatch } from './summary.ts'

const rules: BatchValidationConfig = {
  maxMessageBytes: 1_048_588,
  segmentBytes: 2 ** 30,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: INT64_MAX,
  timestampAfterMaxMs: INT64_MAX,
  compacted: false,
  compressionType: 'producer',
  nowMs: 0,
  zstdAllowed: true,
}

/**
 * Makes a batch of one record whose value is a run of one byte. Returns the gateway's verdict, and
 * checks that the batch is readable if it is stored already.
 */
function verdictOn(codec: Codec, valueBytes: number, encode: (records: Buffer) => Buffer): string {
  const value = Buffer.alloc(valueBytes, 'a')
  const plain = buildBatch([{ key: null, value }], { timestampMs: 0 })
  const batch = replaceRecords(plain, codec, encode(plain.subarray(BATCH_HEADER_SIZE)))
  sealBatch(batch)
  expect(readRecords(batch, readBatchHeader(batch, 0))[0]?.value?.equals(value)).toBe(true)
  const checked = checkProduced(batch, rules)
  if (checked.ok) return 'accepted'
  expect(summarizeBatch(batch), 'a thread must not accept it either').toBeNull()
  return checked.refusal.message
}

function uint(value: number, sizeBytes: number): Buffer {
  const bytes = Buffer.alloc(sizeBytes)
  bytes.writeUIntLE(value, 0, sizeBytes)
  return bytes
}

describe.each([
  ['an lz4 frame for blocks of 64 KiB', '04224d18604082'],
  ['an lz4 frame for blocks of 256 KiB', '04224d186050fb'],
])('%s', (_, header) => {
  /** A literal, and a match that repeats its last byte. */
  function sequence(literal: Buffer, matchBytes?: number): number[] {
    const rest = (length: number): number[] =>
      length < 15
        ? []
        : [...Buffer.alloc(Math.floor((length - 15) / 255), 255), (length - 15) % 255]
    const code = (matchBytes ?? 4) - 4
    const tag = (Math.min(literal.length, 15) << 4) | Math.min(code, 15)
    return [tag, ...rest(literal.length), ...literal, ...(matchBytes ? [1, 0, ...rest(code)] : [])]
  }

  /** One block, which ends in a match and a literal of these lengths. */
  const endingIn = (matchBytes: number, literalBytes: number) => (records: Buffer) => {
    const block = Buffer.from([
      ...sequence(records.subarray(0, 20), records.length - 20 - matchBytes - literalBytes),
      ...sequence(Buffer.alloc(0), matchBytes),
      ...sequence(records.subarray(-literalBytes)),
    ])
    return Buffer.concat([Buffer.from(header, 'hex'), uint(block.length, 4), block, uint(0, 4)])
  }

  it('is refused if a block ends in fewer than five literal bytes', () => {
    expect(verdictOn('lz4', 100, endingIn(10, 1))).toMatch(/ends in 1 literal bytes/)
    expect(verdictOn('lz4', 100, endingIn(10, 4))).toMatch(/ends in 4 literal bytes/)
    expect(verdictOn('lz4', 100, endingIn(10, 5))).toBe('accepted')
  })

  it('is refused if a match begins in the last twelve bytes of a full block', () => {
    // The record has 11 bytes beside its value.
    const fullBytes = (header.endsWith('82') ? 64 : 256) * 1024 - 11
    expect(verdictOn('lz4', fullBytes, endingIn(6, 5))).toMatch(/last 12 bytes/)
    expect(verdictOn('lz4', fullBytes, endingIn(7, 5))).toBe('accepted')
    expect(verdictOn('lz4', fullBytes - 1, endingIn(6, 5))).toBe('accepted')
  })
})

describe('a zstd frame that declares its size', () => {
  /** One block that is stored as it is. */
  const frame = (windowDescriptor: number) => (content: Buffer) =>
    Buffer.concat([
      Buffer.from('28b52ffd80', 'hex'),
      uint(windowDescriptor, 1),
      uint(content.length, 4),
      uint(8 * content.length + 1, 3),
      content,
    ])
  const [MIB_128, MIB_144, GIB_1] = [0x88, 0x89, 0xa0]

  it('is refused if its window is above 128 MiB', () => {
    expect(verdictOn('zstd', 50_000, frame(MIB_128))).toBe('accepted')
    expect(verdictOn('zstd', 50_000, frame(MIB_144))).toMatch(/window of 150994944 bytes/)
    expect(verdictOn('zstd', 50_000, frame(GIB_1))).toMatch(/window of 1073741824 bytes/)
  })

  it('is refused for its window also behind a sound frame', () => {
    const two = (records: Buffer) =>
      Buffer.concat([compress('zstd', records.subarray(0, 9)), frame(GIB_1)(records.subarray(9))])
    expect(verdictOn('zstd', 50_000, two)).toMatch(/window of 1073741824 bytes/)
  })
})

it('accepts concatenated streams of snappy-java, also empty ones', () => {
  const streams = (records: Buffer) =>
    [0, 0, 9, 40_000, Infinity].map((start, index, starts) =>
      compress('snappy', records.subarray(start, starts[index + 1])),
    )
  expect(verdictOn('snappy', 50_000, (records) => Buffer.concat(streams(records)))).toBe('accepted')
})
