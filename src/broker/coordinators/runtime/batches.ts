/** Packs a shard's records into batches, and applies the batches read from its log. */
import type { DraftRecord } from '#kafka/coordinator-records'
import {
  buildBatch,
  COMMIT,
  isControl,
  isTransactional,
  readControlRecord,
  readRecords,
} from '#kafka/records'
import type { BatchHeader, Codec } from '#kafka/records'
import type { LoggedRecord, RecordsProducer, TransactionMarker } from './machine.ts'

/** Bytes that a record needs besides its key and value: lengths, deltas, attributes. */
const RECORD_OVERHEAD_BYTES = 32
const BATCH_OVERHEAD_BYTES = 128

/** Receives the records and transaction markers of a log, in order. */
export interface Fold {
  apply(record: LoggedRecord): void
  applyMarker(marker: TransactionMarker): void
}

/** Builds one batch with timestamp `nowMs`. The log sets its base offset and leader epoch. */
export function draftBatch(
  records: readonly DraftRecord[],
  nowMs: number,
  codec: Codec,
  producer: RecordsProducer | null = null,
): Buffer {
  const options = { timestampMs: nowMs, codec }
  if (producer === null) return buildBatch(records, options)
  return buildBatch(records, { ...options, ...producer, baseSequence: 0, transactional: true })
}

/** Splits records into parts that each fit one batch. An oversized record gets its own part. */
export function* partsOf(
  records: readonly DraftRecord[],
  batchBytesMax: number,
): Generator<readonly DraftRecord[], void, undefined> {
  let start = 0
  let sizeBytes = BATCH_OVERHEAD_BYTES
  for (const [index, { key, value }] of records.entries()) {
    const recordBytes = RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0)
    if (index > start && sizeBytes + recordBytes > batchBytesMax) {
      yield records.slice(start, index)
      start = index
      sizeBytes = BATCH_OVERHEAD_BYTES
    }
    sizeBytes += recordBytes
  }
  if (start < records.length) yield records.slice(start)
}

/**
 * Applies one batch from `buffer`. Skips records below `fromOffset`, records without a key, and
 * control records that are not transaction markers.
 *
 * @returns how many records were applied
 */
export function applyBatch(
  fold: Fold,
  buffer: Buffer,
  header: BatchHeader,
  fromOffset: number,
): number {
  const records = readRecords(buffer, header)
  if (isControl(header)) {
    if (!isTransactional(header)) return 0
    for (const record of records) {
      const isCommit = readControlRecord(record).type === COMMIT
      fold.applyMarker({ producerId: header.producerId, isCommit })
    }
    return records.length
  }
  const transactionalProducerId = isTransactional(header) ? header.producerId : -1
  let count = 0
  for (const { offset, key, value } of records) {
    if (offset < fromOffset || key === null) continue
    fold.apply({ offset, key, value, transactionalProducerId })
    count += 1
  }
  return count
}
