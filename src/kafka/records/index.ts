/** Builds, reads, compresses and validates Kafka's record batches. See README.md. */
export { buildBatch } from './encoding/build.ts'
export type { BatchOptions, RecordDraft, RecordHeader } from './encoding/build.ts'
export { checkProduced } from './gateway/check.ts'
export type {
  Checked,
  CheckedBatch,
  CompressionType,
  BatchValidationConfig,
  RecordError,
  BatchRefusal,
  BatchSummary,
  TimestampType,
} from './gateway/check-rules.ts'
export { isCompressedBatch, summarizeBatch } from './gateway/summary.ts'
export type { Codec } from './compression/codec.ts'
export { compress, decompress } from './compression/compress.ts'
export {
  ABORT,
  buildControlBatch,
  buildEndTransactionMarker,
  COMMIT,
  coordinatorEpochOf,
  isAbortMarker,
  readControlRecord,
} from './encoding/control.ts'
export type {
  ControlBatchOptions,
  ControlDraft,
  ControlRecord,
  EndTransactionMarker,
} from './encoding/control.ts'
export { RecordsError } from './error.ts'
export type { RecordsErrorCode } from './error.ts'
export {
  BATCH_HEADER_SIZE,
  BATCH_PREFIX_SIZE,
  codecOf,
  deleteHorizonOf,
  hasTransactionalBatch,
  isControl,
  isLogAppendTime,
  isTransactional,
  lastOffsetOf,
  lastSequenceOf,
  isSequenceBehind,
  offsetEndOf,
  readBatchHeader,
} from './batch/header.ts'
export type { BatchHeader } from './batch/header.ts'
export { verifyBatch, wholeBatches } from './batch/iterate.ts'
export type { BatchProblem } from './batch/iterate.ts'
export { BatchFilter, batchFrom, buildEmptyBatch, emptiedBatch } from './encoding/filter.ts'
export { findRecord, readRecords } from './encoding/read.ts'
export type { RecordView } from './encoding/read.ts'
export { RecordSlice } from './encoding/slice.ts'
export { SharedBatchBuilder, truncateBatch } from './encoding/shared-batch.ts'
export { RECORD_SIZE_MIN } from './encoding/record-cursor.ts'
export { READ_LIMIT_BYTES } from './limits.ts'
export { crc32cOfBatches, shiftTimestamps, stampBatch } from './batch/stamp.ts'
export { baseOffsetAt, batchSizeAt, offsetEndAt, BatchWalker } from './batch/walker.ts'
export type { KnownEpochs, WalkContext } from './batch/walker.ts'
