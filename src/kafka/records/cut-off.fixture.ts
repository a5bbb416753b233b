import { BATCH_PREFIX_SIZE } from './batch/header.ts'

/**
 * For tests: cuts fetched records as an Apache Kafka leader does (LogSegment.read). It sends the
 * first batch whole, then stops at `bytesMax` even inside a batch. Our leaders send whole batches.
 */
export function cutOff(records: Buffer, bytesMax: number): Buffer {
  if (records.length === 0) return records
  const firstSize = records.readInt32BE(8) + BATCH_PREFIX_SIZE
  return records.subarray(0, Math.max(firstSize, bytesMax))
}
