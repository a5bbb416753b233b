/**
 * The interface through which a coordinator's shard uses its partition's log, and the mapping of
 * log errors to coordinator error codes.
 */
import { errorCodes, errorName } from '#kafka/protocol'

/**
 * The log of a shard: one partition of an internal topic. The implementation is responsible for
 * leadership, replication and durability.
 *
 *     log start            high watermark         log end
 *         |----- committed ------|---- appended -----|
 */
export interface ShardLog {
  /** Must resolve before any other member is used. Rejects with {@link ShardLogError}. */
  open(): Promise<void>
  /** The epoch in which this node leads the partition right now; -1 when it does not lead it. */
  readonly currentEpoch: number
  /** True if the partition may have a newer leader that this node has not heard of. */
  readonly isInDoubt: boolean
  /** True if no replica has run without a break, and acknowledged records may not have been on disk. */
  readonly mayHaveLostRecords?: boolean
  /** Set while appends would be refused for a moment. Resolves within seconds. */
  readonly pause?: Promise<void> | null
  /**
   * Whether this node certainly leads the partition now. Finding out may take a round trip; the
   * answer is false if that takes longer than `waitMsMax`.
   */
  confirm(waitMsMax: number): boolean | Promise<boolean>
  /** First offset that can be read (inclusive). */
  readonly logStart: number
  /** Exclusive. Only the shard appends, so it moves only by {@link append}. */
  readonly logEnd: number
  /** All records below this offset are committed. */
  readonly highWatermark: number
  /** Maximum size of a batch (`max.message.bytes` of the topic). */
  readonly batchBytesMax: number
  /**
   * Reads whole batches, at most up to the log end. The first batch contains `fromOffset`, or
   * follows it if compaction left a gap. Returns up to 1 MiB to keep the event loop responsive, but
   * at least one batch if there is any. Rejects with {@link ShardLogError}.
   */
  read(fromOffset: number): Promise<Buffer>
  /**
   * Appends one batch, whose base offset and leader epoch the log stamps. Throws
   * {@link ShardLogError} when nothing was appended.
   */
  append(batch: Buffer): AppendedBatch
  /** Like {@link AppendedBatch.committed}, for records that were already in the log. */
  whenCommitted(offsetEnd: number): Promise<void>
  /**
   * Deletes the records below `offset` in the background, once the later ones are on disk. A log
   * that cannot do so keeps them.
   */
  deleteBefore(offset: number): void
}

export interface AppendedBatch {
  /** The log end after the batch. */
  readonly offsetEnd: number
  /**
   * Resolves when the high watermark has reached `offsetEnd` in the leader epoch of the append;
   * rejects with {@link ShardLogError} when that can no longer happen (leadership lost, log dir
   * failed, partition deleted).
   */
  readonly committed: Promise<void>
}

/** The log of a shard refused or failed, with the error code that a producer would be given. */
export class ShardLogError extends Error {
  override readonly name = 'ShardLogError'
  /** NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, KAFKA_STORAGE_ERROR, MESSAGE_TOO_LARGE... */
  readonly errorCode: number

  constructor(errorCode: number, message: string, cause?: unknown) {
    super(`${message} (${errorName(errorCode)})`, { cause })
    this.errorCode = errorCode
  }
}

/**
 * Maps a log error to one of the few error codes that clients expect from a coordinator
 * (org.apache.kafka.coordinator.common.runtime.CoordinatorOperationExceptionHelper).
 */
export function coordinatorError(logErrorCode: number): number {
  switch (logErrorCode) {
    case errorCodes.NETWORK_EXCEPTION:
      return errorCodes.COORDINATOR_LOAD_IN_PROGRESS
    case errorCodes.UNKNOWN_TOPIC_OR_PARTITION:
    case errorCodes.NOT_ENOUGH_REPLICAS:
    case errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case errorCodes.REQUEST_TIMED_OUT:
      return errorCodes.COORDINATOR_NOT_AVAILABLE
    case errorCodes.NOT_LEADER_OR_FOLLOWER:
    case errorCodes.KAFKA_STORAGE_ERROR:
      return errorCodes.NOT_COORDINATOR
    case errorCodes.MESSAGE_TOO_LARGE:
    case errorCodes.RECORD_LIST_TOO_LARGE:
    case errorCodes.INVALID_FETCH_SIZE:
      return errorCodes.UNKNOWN_SERVER_ERROR
    default:
      return logErrorCode
  }
}
