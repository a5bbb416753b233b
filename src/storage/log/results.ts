/**
 * The results of a log's operations. An error that Kafka's protocol has a code for is returned as
 * one of these values, and never thrown.
 */
import type { BufferPool } from '#foundation/base'

export type AppendResult = Appended | DuplicateAppend | RefusedAppend

export interface Appended {
  readonly kind: 'appended'
  readonly baseOffset: number
  /** Inclusive. */
  readonly lastOffset: number
}

/**
 * The batch duplicates one of its producer's last five batches, which is in the log at these
 * offsets.
 */
export interface DuplicateAppend {
  readonly kind: 'duplicate'
  readonly baseOffset: number
  readonly lastOffset: number
  /** The batch's max timestamp as it was stored. */
  readonly timestampMs: number
}

export interface RefusedAppend {
  readonly kind: 'refused'
  readonly reason: AppendRefusal
  readonly message: string
}

/**
 * Kafka's errors OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE,
 * TRANSACTION_COORDINATOR_FENCED. `producerStateLoading` is retriable: the producer's state was
 * evicted from memory, and the log is searching its segments for the producer's earlier batches.
 * `reusedSequence`: a transactional batch has sequence numbers that its producer has used before,
 * and is no retry within the open transaction.
 */
export type AppendRefusal =
  | 'outOfOrderSequence'
  | 'reusedSequence'
  | 'invalidProducerEpoch'
  | 'invalidTxnState'
  | 'transactionCoordinatorFenced'
  | 'producerStateLoading'

export type FollowerAppendResult =
  | { readonly kind: 'appended'; readonly baseOffset: number; readonly lastOffset: number }
  | {
      readonly kind: 'refused'
      readonly reason: 'corrupt' | 'unexpectedOffset'
      readonly message: string
    }

export interface ReadOptions {
  /** At most this many bytes, except for {@link minOneBatch}. */
  readonly maxBytes: number
  /**
   * The exclusive upper bound of the read: the high watermark, last stable offset or log end
   * offset.
   */
  readonly offsetEndMax: number
  /** Return the first batch with a record even if it is larger than `maxBytes` (KIP-74). */
  readonly minOneBatch: boolean
  /**
   * A hard limit for {@link minOneBatch}, not below `maxBytes`. If the first batch exceeds it, only
   * that batch's size is returned.
   */
  readonly firstBatchBytesMax?: number | undefined
  /** Also collect the aborted transactions of the range (read_committed). */
  readonly abortedTransactions?: boolean
  /**
   * Damage will be repaired from another replica. Until then, the read is `corrupt` if damage may
   * hide the marker of one of its transactions. Otherwise the transaction indexes decide there.
   */
  readonly expectsRepair?: boolean
  /**
   * The reader is a consumer. Its large disk reads have their own concurrency limit, so that they
   * do not delay other reads.
   */
  readonly isConsumer?: boolean
  /**
   * Set by a reader that needs only this many bytes now, and uses the rest of `maxBytes` as
   * read-ahead. The read cache keeps the result of such a read, and counts it as a hit if at least
   * this many bytes are cached.
   */
  readonly neededNowBytes?: number | undefined
  /** The pool for the result's buffer. The caller returns the buffer to it after use. */
  readonly buffers?: BufferPool | undefined
}

export type ReadResult = ReadBatches | ReadOutOfRange | ReadCorrupt

export interface ReadBatches {
  readonly kind: 'batches'
  /** The size of a first batch that was not read, because of `firstBatchBytesMax`. */
  readonly oversizedBatchBytes?: number | undefined
  /**
   * Whole batches, from the one that holds the offset, or the next one after an offset gap. Empty
   * if there is no batch below `offsetEndMax`, or the first batch exceeds the size limit.
   */
  readonly buffer: Buffer
  /** Offset after the last batch of `buffer`; the requested offset when it is empty. */
  readonly offsetEnd: number
  /** True if it is known that no batch belongs to a transaction. */
  readonly isNonTransactional?: boolean | undefined
  /** Null unless `ReadOptions.abortedTransactions` is set. */
  readonly abortedTransactions: readonly AbortedTransaction[] | null
}

export interface ReadOutOfRange {
  readonly kind: 'outOfRange'
  readonly logStart: number
  readonly logEnd: number
}

/**
 * The bytes at this offset are corrupt or cannot be read. Earlier and later batches may still be
 * readable.
 */
export interface ReadCorrupt {
  readonly kind: 'corrupt'
  readonly offset: number
  readonly message: string
}

export interface AbortedTransaction {
  readonly producerId: number
  /** For a transaction that began before the read, perhaps the offset of a later batch of it. */
  readonly firstOffset: number
}

export interface TimestampedOffset {
  readonly offset: number
  readonly timestampMs: number
  /** -1 when unknown. */
  readonly leaderEpoch: number
}

export interface EpochEnd {
  /**
   * The largest epoch at or below the requested epoch. If all epochs of the log are higher, it is
   * the requested epoch; if all are lower, -1.
   */
  readonly leaderEpoch: number
  /** Where that epoch ends (exclusive), -1 when unknown. */
  readonly endOffset: number
}

/** One row of DescribeProducers. */
export interface ActiveProducer {
  readonly producerId: number
  readonly producerEpoch: number
  readonly lastSequence: number
  readonly lastTimestampMs: number
  /** -1 when none was seen. */
  readonly coordinatorEpoch: number
  /** -1 when no transaction is open. */
  readonly currentTxnStartOffset: number
}

/** The result of log recovery, which runs when a log is opened. */
export interface RecoveryOutcome {
  /** Bytes whose checksums were verified: all that lay above the recovery point. */
  readonly verifiedBytes: number
  /** The tail that recovery truncated ("cut") from the log; null if it truncated nothing. */
  readonly cut: CutTail | null
  /** Messages about rebuilt indexes, removed trailing bytes, and corrupt ranges. */
  readonly warnings: readonly string[]
}

/** The invalid tail that recovery truncated: where it began, its size, and why it was invalid. */
export interface CutTail {
  /** The new log end: offset after the last good batch. */
  readonly offset: number
  readonly segmentBaseOffset: number
  readonly position: number
  readonly sizeBytes: number
  readonly reason: string
}

/** A range of a `.log` file whose flushed bytes are corrupt or missing. */
export interface CorruptRange {
  /** The first corrupt byte, which is where the preceding valid batch ends. */
  readonly position: number
  /**
   * Where the next valid batch begins, or the segment ends. The same as `position` where bytes are
   * missing at the end.
   */
  readonly positionEnd: number
  /** The first offset that cannot be read. */
  readonly offset: number
  /** The next readable offset. */
  readonly offsetEnd: number
  readonly problem: string
}

/** A corrupt range, and the path of the segment file that it is in. */
export interface LogDamage extends CorruptRange {
  readonly file: string
}

/** How far a log is compacted. */
export interface CompactionStatus {
  readonly cleanBytes: number
  /** Bytes that were never compacted, including the active segment. */
  readonly dirtyBytes: number
  /**
   * The wall-clock time when the last compaction ended; null if there was none since the log
   * opened.
   */
  readonly cleanedAtMs: number | null
  /** Why the log is uncleanable; null if it is not. */
  readonly problem: string | null
}
