/** The input and result types of the gateway, which validates produced batches. */
import type { Codec } from '../compression/codec.ts'
import type { BatchHeader } from '../batch/header.ts'

/** Kafka's `message.timestamp.type`. */
export type TimestampType = 'CreateTime' | 'LogAppendTime'
/** Kafka's `compression.type`. */
export type CompressionType = 'producer' | Codec

/** The topic settings and request details that the gateway checks a batch against. */
export interface BatchValidationConfig {
  /** `max.message.bytes`: maximum size of the compressed batch, including its 12-byte prefix. */
  readonly maxMessageBytes: number
  /**
   * `max.decompressed.message.bytes`: maximum size of one record of a compressed batch, without its
   * length field. Default: no limit.
   */
  readonly maxDecompressedMessageBytes?: number | undefined
  /** `segment.bytes`: a batch must fit one segment. */
  readonly segmentBytes: number
  /** `message.timestamp.type`. */
  readonly timestampType: TimestampType
  /** `message.timestamp.before.max.ms`; INT64_MAX: no limit. */
  readonly timestampBeforeMaxMs: number
  /** `message.timestamp.after.max.ms`; INT64_MAX: no limit. */
  readonly timestampAfterMaxMs: number
  /** True where `cleanup.policy` has `compact`: every record needs a key. */
  readonly compacted: boolean
  /** `compression.type`. */
  readonly compressionType: CompressionType
  /** `compression.gzip.level` or `compression.zstd.level`, whichever belongs to `compressionType`. Default: the codec's own. */
  readonly compressionLevel?: number | undefined
  /** The broker's wall clock. */
  readonly nowMs: number
  /** False for Produce below version 7, whose clients cannot read zstd (KIP-110). */
  readonly zstdAllowed: boolean
}

/** One record that was refused, by its index in the batch: `record_errors` of Produce version 8 and later. */
export interface RecordError {
  readonly index: number
  readonly message: string
}

/**
 * Why a produced batch was refused, and the error it is answered with:
 * `corrupt` CORRUPT_MESSAGE, `invalidRecord` INVALID_RECORD, `invalidTimestamp` INVALID_TIMESTAMP,
 * `messageTooLarge` MESSAGE_TOO_LARGE, `recordListTooLarge` RECORD_LIST_TOO_LARGE,
 * `unsupportedCompression` UNSUPPORTED_COMPRESSION_TYPE, `unsupportedFormat` INVALID_RECORD as well
 * (a batch of format 0 or 1; Produce 3 and later carries format 2 only).
 */
export interface BatchRefusal {
  readonly kind:
    | 'corrupt'
    | 'invalidRecord'
    | 'invalidTimestamp'
    | 'messageTooLarge'
    | 'recordListTooLarge'
    | 'unsupportedCompression'
    | 'unsupportedFormat'
  readonly message: string
  /** The first hundred refused records. Empty if the fault lies in the batch as a whole. */
  readonly recordErrors: readonly RecordError[]
}

/** A batch that may be appended as it is, after `stampBatch`. */
export interface CheckedBatch {
  /**
   * The bytes of the batch. They share memory with the request, unless the gateway rebuilt the
   * batch.
   */
  readonly buffer: Buffer
  readonly header: BatchHeader
}

export type Checked =
  | { readonly ok: true; readonly batch: CheckedBatch; readonly decompressedBytes: number }
  | { readonly ok: false; readonly refusal: BatchRefusal; readonly decompressedBytes: number }

/**
 * What a topic's rules need to know of records that are sound and in order. It holds only numbers,
 * so that it can pass from one thread to another.
 */
export type BatchSummary = readonly [
  minTimestamp: number,
  maxTimestamp: number,
  largestRecordBytes: number,
  keylessCount: number,
]
