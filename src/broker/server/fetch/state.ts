/** The state of a Fetch in flight, shared by the files of this folder. */
import type { Yielder } from '#foundation/io'
import type { PartitionOrError } from '#broker/partition-leader'
import { failedFetch } from '#broker/replication'
import type { FetchWaiters, FetchOutcome, FetchContext } from '#broker/replication'
import type { FetchSpec, PartitionFetchParams, Partition } from '#broker/replication'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { READ_COMMITTED } from './request.ts'
import type { Request } from './request.ts'

export interface FetchState {
  readonly broker: Broker
  readonly request: Request
  readonly context: RequestContext
  /**
   * The request's fetch session, if any, and whether the response is full or incremental.
   */
  readonly fetchContext: FetchContext
  readonly strategy: FetchStrategy
  yielder: Yielder
  /** The metadata image when the reads began. Only compared by identity. */
  image: unknown
  reads: PartitionRead[]
  readBytes: number
  /** True once the fetch has been delayed to wait for `minBytes`. That happens at most once. */
  hasWaited: boolean
  /**
   * The deadline, on the monotonic clock, for the followers to confirm that this broker is still
   * the leader. All partitions of the request share it.
   */
  leadershipCheckDeadlineMs: number | null
}

/**
 * The behaviour that depends on the sender: a consumer, a follower, or a newly elected leader that
 * asks for this replica's log end offset, to check that its own log is complete.
 */
export interface FetchStrategy {
  findPartition(
    fetch: FetchState,
    params: PartitionFetchParams,
  ): PartitionOrError | Promise<PartitionOrError>
  /** Sets every field of `read` except its outcome, which it returns. Usually synchronous. */
  read(
    fetch: FetchState,
    read: PartitionRead,
    partitionOrError: PartitionOrError,
  ): FetchOutcome | Promise<FetchOutcome>
  /**
   * True if the partition has changed since it was read, so that the request must not be delayed.
   */
  hasNewData(partition: Partition, endOffsetAtRead: number): boolean
  /** True if the sender has the partition's current state, so that it need not be read again. */
  isUpToDate(fetch: FetchState, read: PartitionRead): boolean
  /**
   * Called for each partition read when the response is built. May mark the partition as caught up,
   * so that the fetch session skips it until it changes.
   */
  onResponse(fetch: FetchState, read: PartitionRead, partition: Partition): void
  /** How long the request waits for records. */
  waitMs(fetch: FetchState): number
}

const NOT_READ = failedFetch(-1)

/** The state and the outcome of reading one partition of a Fetch. */
export class PartitionRead {
  readonly params: PartitionFetchParams
  /** Null until the partition has been found and read. */
  partition: Partition | null = null
  /** The partition's delayed fetches, which this request joins if it has to wait. */
  waiters: FetchWaiters | null = null
  outcome = NOT_READ
  /**
   * The high watermark (for a consumer) or the log end offset (for a follower) at the time of the
   * read.
   */
  endOffsetAtRead = -1
  /** The follower that the consumer should read from; -1 for this broker. */
  preferredReplica = -1
  /**
   * Set if the read was skipped because a new leader's high watermark has not yet reached the start
   * of its epoch (KIP-207). The read is retried when the promise resolves.
   */
  highWatermarkCatchUp: Promise<void> | null = null
  /** True if the partition had records, but the memory budget granted less than the fetch size. */
  wasLimitedByMemory = false
  #notificationsAtRead = -1

  constructor(params: PartitionFetchParams) {
    this.params = params
  }

  /**
   * True if the read returned no records, error, diverging epoch or preferred replica, and the
   * partition has not changed since.
   */
  get isEmptyAndUnchanged(): boolean {
    const { records, errorCode, divergingEpoch } = this.outcome
    if (records.length > 0 || errorCode !== 0 || divergingEpoch !== null) return false
    const isUnchanged = this.waiters?.notificationCount === this.#notificationsAtRead
    return isUnchanged && this.preferredReplica < 0 && this.partition?.isUsable === true
  }

  /** Call it just before the partition is read. */
  begin(partition: Partition, waiters: FetchWaiters, endOffsetAtRead: number): void {
    this.partition = partition
    this.waiters = waiters
    this.endOffsetAtRead = endOffsetAtRead
    this.#notificationsAtRead = waiters.notificationCount
  }
}

/** Read limit per partition. Even cached bytes must be copied, which blocks the event loop. */
const PARTITION_BYTES_MAX = 8 * 1024 * 1024

/**
 * Computes the parameters of one partition read within the request's size limits. Reserves memory
 * for the read if `mayHaveRecords` is true.
 */
export function prepareReadSpec(
  fetch: FetchState,
  read: PartitionRead,
  mayHaveRecords: boolean,
): FetchSpec {
  const { broker, request, context, readBytes } = fetch
  const { fetchOffset, partitionMaxBytes, currentLeaderEpoch, lastFetchedEpoch } = read.params
  const { quotaBytesMax = Infinity, memory } = context
  const remainingBytes =
    Math.min(request.maxBytes, broker.settings.fetchBytesMax, quotaBytesMax) - readBytes
  const wantedBytes = Math.max(0, Math.min(partitionMaxBytes, remainingBytes, PARTITION_BYTES_MAX))
  const reservedBytes = mayHaveRecords ? memory.reserveForRead(wantedBytes) : 0
  read.wasLimitedByMemory = reservedBytes < wantedBytes && fetchOffset < read.endOffsetAtRead
  return {
    offset: fetchOffset,
    maxBytes: Math.min(wantedBytes, reservedBytes),
    // KIP-74: the first partition that has records gives at least one batch, whatever its size.
    minOneBatch: readBytes === 0,
    firstBatchBytesMax: reservedBytes,
    readCommitted: request.isolationLevel === READ_COMMITTED,
    currentLeaderEpoch,
    lastFetchedEpoch,
    buffers: broker.buffers,
    cache: broker.readCache,
  }
}
