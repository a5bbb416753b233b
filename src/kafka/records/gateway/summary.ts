/**
 * The costly part of validating a produced batch: the CRC, decompression, and the pass over the
 * records. The result depends only on the batch, so a worker thread can compute it. The topic's
 * rules are applied to the result later, with the topic's configuration at that time.
 */
import { AT, BATCH_HEADER_SIZE, CODEC_MASK, codecOf, readBatchHeader } from '../batch/header.ts'
import { tryKept } from '../compression/compress.ts'
import { RecordsError } from '../error.ts'
import { producedLimitBytes } from '../limits.ts'
import { checkCrc } from './check-batch.ts'
import { RecordsCheck } from './check-records.ts'
import type { BatchValidationConfig, BatchSummary } from './check-rules.ts'

/** What every topic demands. */
const LEAST_RULES: BatchValidationConfig = {
  maxMessageBytes: 0,
  segmentBytes: Infinity,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: Infinity,
  timestampAfterMaxMs: Infinity,
  compacted: false,
  compressionType: 'producer',
  nowMs: 0,
  zstdAllowed: true,
}

/** Looks only at the attributes. An uncompressed batch is not worth a summary. */
export function isCompressedBatch(batch: Buffer): boolean {
  return (
    batch.length >= BATCH_HEADER_SIZE && ((batch[AT.attributes + 1] as number) & CODEC_MASK) !== 0
  )
}

/**
 * Summarizes a compressed batch, which nobody needs to have checked. Returns null unless its CRC is right,
 * and its records are sound, in order, and fit the memory that the decoders keep. So it takes no more.
 */
export function summarizeBatch(batch: Buffer): BatchSummary | null {
  if (!isCompressedBatch(batch) || checkCrc(batch) !== null) return null
  const header = readBatchHeader(batch, 0)
  const limitBytes = producedLimitBytes(batch.length, LEAST_RULES.maxMessageBytes)
  try {
    const codec = codecOf(header) ?? 'uncompressed'
    const plain = tryKept(codec, batch.subarray(BATCH_HEADER_SIZE), limitBytes)
    const check = new RecordsCheck(header, LEAST_RULES)
    return plain !== null && check.run(plain) === null && check.isInOrder ? check.summary : null
  } catch (error) {
    if (error instanceof RecordsError) return null
    throw error
  }
}
