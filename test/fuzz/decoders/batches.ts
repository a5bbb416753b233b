/** Record batches as they are read from a log, as clients produce them, and the codecs under them. */
import {
  buildBatch,
  buildControlBatch,
  buildEndTransactionMarker,
  checkProduced,
  compress,
  coordinatorEpochOf,
  decompress,
  findRecord,
  isControl,
  readControlRecord,
  readRecords,
  RecordsError,
  verifyBatch,
  wholeBatches,
} from '#kafka/records'
import type { BatchHeader, Codec, BatchValidationConfig, RecordView } from '#kafka/records'
import { codecs, seal, soundBatch } from '../batches.ts'
import { must, REFUSED, refusing, same } from './target.ts'
import type { Fate, Target } from './target.ts'

const MIB = 1024 * 1024
/** What a batch may become here. */
const LIMIT_BYTES = MIB
const NOW_MS = 1_700_000_000_000

/** Makes the CRC of every batch in it right. */
export function sealBatches(bytes: Buffer): void {
  for (const { position, sizeBytes } of wholeBatches(bytes)) {
    seal(bytes, position, position + sizeBytes)
  }
}

/** What lies in a segment: batches one after another. */
const batches: Target = {
  name: 'batch',
  seeds: (prng) => [
    ...codecs.map((codec) => soundBatch(prng, codec, NOW_MS)),
    Buffer.concat(codecs.map((codec) => soundBatch(prng, codec, NOW_MS))),
    buildControlBatch([{ type: 3, value: prng.bytes(10) }], { timestampMs: NOW_MS }),
    buildEndTransactionMarker(
      { commit: true, coordinatorEpoch: 3, producerId: 9, producerEpoch: 1 },
      { timestampMs: NOW_MS },
    ),
    buildBatch([], { lastOffsetDelta: 3 }),
    buildBatch([{ key: null, value: null, offsetDelta: 5 }], { logAppendTimeMs: NOW_MS }),
  ],
  seal: sealBatches,
  memoryMax: (sizeBytes) => 8 * MIB + sizeBytes * 512 + 2 * LIMIT_BYTES,
  read(input) {
    let count = 0
    let end = 0
    for (const header of wholeBatches(input)) {
      must(header.position === end, 'a batch does not begin where the last one ended')
      end += header.sizeBytes
      if (verifyBatch(input, header.position, end) !== null) return 'refused'
      if (readBatch(input, header) === 'refused') return 'refused'
      count += 1
    }
    return count > 0 ? 'read' : 'refused'
  },
}

function readBatch(input: Buffer, header: BatchHeader): Fate {
  const records = refusing([RecordsError], () => readRecords(input, header, LIMIT_BYTES))
  if (records === REFUSED) return 'refused'
  must(records.length === header.recordCount, `${records.length} of ${header.recordCount} records`)
  const { offset = 0, timestampMs = 0 } = records.at(-1) ?? {}
  const found = findRecord(input, header, -Infinity, -Infinity)
  same('the first record found', found?.offset, records[0]?.offset)
  if (records.length > 0) must(findRecord(input, header, timestampMs, offset) !== null, 'no last')
  if (isControl(header)) {
    for (const record of records) {
      refusing([RecordsError], () => readControlRecord(record))
      refusing([RecordsError], () => coordinatorEpochOf(record))
    }
  }
  checkRebuilt(records)
  return 'read'
}

/** The records, built into a batch again, are the same but for their offsets. */
function checkRebuilt(records: readonly RecordView[]): void {
  // Times that are no exact numbers are not written by anybody.
  if (!records.every(({ timestampMs }) => Math.abs(timestampMs) < 2 ** 51)) return
  const again = readRecords(buildBatch(records))
  const plain = (all: readonly RecordView[]): unknown =>
    all.map(({ key, value, headers, timestampMs }) => ({ key, value, headers, timestampMs }))
  same('the batch built again', plain(again), plain(records))
}

const RULES: BatchValidationConfig = {
  maxMessageBytes: MIB,
  segmentBytes: 64 * MIB,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: 2 ** 63,
  timestampAfterMaxMs: 2 ** 63,
  compacted: false,
  compressionType: 'producer',
  nowMs: NOW_MS,
  zstdAllowed: true,
}
const RULE_SETS: readonly BatchValidationConfig[] = [
  RULES,
  { ...RULES, timestampType: 'LogAppendTime' },
  { ...RULES, compressionType: 'lz4' },
  { ...RULES, compressionType: 'uncompressed', compacted: true },
  { ...RULES, timestampBeforeMaxMs: 1000, timestampAfterMaxMs: 1000, zstdAllowed: false },
]

/** Which rules (one byte), then the records of one partition in a Produce request: what passes the gateway is sound, and passes again unchanged. */
const produced: Target = {
  name: 'produced',
  seeds: (prng) =>
    [...codecs, ...codecs].map((codec, index) =>
      Buffer.concat([Buffer.from([index % 3]), soundBatch(prng, codec, NOW_MS)]),
    ),
  seal: (input) => {
    const batch = input.subarray(1)
    seal(batch, 0, batch.length)
  },
  memoryMax: (sizeBytes) => 32 * MIB + sizeBytes * 512,
  read(input) {
    const rules = RULE_SETS[input[0] ?? 0] ?? RULES
    const first = checkProduced(input.subarray(1), rules)
    if (!first.ok) return 'refused'
    const { buffer, header } = first.batch
    same('what is wrong with the batch', verifyBatch(buffer, 0, buffer.length), null)
    const records = readRecords(buffer, header)
    same(
      'the offsets',
      records.map(({ offset }) => offset),
      [...records.keys()],
    )
    const before = Buffer.from(buffer)
    // The bit that only the broker sets is taken back, as the next leader would not see it as produced.
    if (rules.timestampType === 'LogAppendTime') return 'read'
    const second = checkProduced(buffer, rules)
    must(second.ok, 'what passed the gateway does not pass again')
    must(second.batch.buffer.equals(before), 'the second pass changes it')
    return 'read'
  },
}

function codecTarget(codec: Codec): Target {
  return {
    name: codec,
    seeds: (prng) =>
      [0, 1, 100, 40_000].flatMap((size) => [
        compress(codec, prng.bytes(size)),
        compress(codec, Buffer.alloc(size, 'a line of a log ')),
      ]),
    memoryMax: (sizeBytes) => 8 * MIB + sizeBytes * 64 + 4 * LIMIT_BYTES,
    read(input) {
      const plain = refusing([RecordsError], () => decompress(codec, input, LIMIT_BYTES))
      if (plain === REFUSED) return 'refused'
      must(plain.length <= LIMIT_BYTES, `${plain.length} bytes are more than the limit`)
      const again = decompress(codec, compress(codec, plain), LIMIT_BYTES)
      must(again.equals(plain), 'compressed again, it is not the same')
      return 'read'
    },
  }
}

export const batchTargets: readonly Target[] = [
  batches,
  produced,
  ...codecs.filter((codec) => codec !== 'uncompressed').map(codecTarget),
]
