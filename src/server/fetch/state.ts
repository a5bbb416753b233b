/** The state of a Fetch in progress, on which the other files of this folder work. */
import type { Yielder } from '../../io/index.ts'
import type { PartitionOrError } from '../../leading/index.ts'
import { failedFetch } from '../../replication/index.ts'
import type { DataWaiters, FetchOutcome, FetchPlan } from '../../replication/index.ts'
import type { FetchSpec, FetchTarget, Partition } from '../../replication/index.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { READ_COMMITTED } from './request.ts'
import type { Request } from './request.ts'

export interface FetchState {
  readonly broker: Broker
  readonly request: Request
  readonly context: RequestContext
  readonly plan: FetchPlan
  readonly strategy: FetchStrategy
  yielder: Yielder
  /** The metadata when the reads began. */
  image: unknown
  reads: PartitionRead[]
  readBytes: number
  hasWaited: boolean
  /** The deadline, on the monotonic clock, for confirming leadership. All partitions share it. */
  confirmDeadlineMs: number | null
}

/** What differs between a consumer, a follower, and a broker that vets its log. */
export interface FetchStrategy {
  findPartition(
    fetch: FetchState,
    target: FetchTarget,
  ): PartitionOrError | Promise<PartitionOrError>
  /** Sets every field of `read` except its outcome, which it returns. Usually synchronous. */
  read(
    fetch: FetchState,
    read: PartitionRead,
    partitionOrError: PartitionOrError,
  ): FetchOutcome | Promise<FetchOutcome>
  /** True if the request must not begin to wait, because of what has happened since the read. */
  hasNewData(partition: Partition, endOffsetAtRead: number): boolean
  /** True if the sender has the partition's current state, so that it need not be read again. */
  isUpToDate(fetch: FetchState, read: PartitionRead): boolean
  /** Called for each read that is part of the response. May make it idle in the session. */
  onResponse(fetch: FetchState, read: PartitionRead, partition: Partition): void
  /** How long the request waits for records. */
  waitMs(fetch: FetchState): number
}

const NOT_READ = failedFetch(-1)

/** One partition of a request. */
export class PartitionRead {
  readonly target: FetchTarget
  /** Null unless it was found and read. */
  partition: Partition | null = null
  /** The list on which the request waits for more records of the partition. */
  waiters: DataWaiters | null = null
  outcome = NOT_READ
  /** The end offset that was visible to the sender at the time of the read. */
  endOffsetAtRead = -1
  /** The follower that the consumer should read from; -1 for this broker. */
  preferredReplica = -1
  /**
   * Set if the read was skipped because a new leader is still recovering. Retry when it resolves.
   */
  recovery: Promise<void> | null = null
  /** It had records, and got less memory for them than it wanted. */
  wasLimitedByMemory = false
  #notificationsAtRead = -1

  constructor(target: FetchTarget) {
    this.target = target
  }

  /** True if the outcome has nothing but offsets, and the partition has not changed since. */
  get isEmptyAndUnchanged(): boolean {
    const { records, errorCode, divergingEpoch } = this.outcome
    if (records.length > 0 || errorCode !== 0 || divergingEpoch !== null) return false
    const isUnchanged = this.waiters?.notifications === this.#notificationsAtRead
    return isUnchanged && this.preferredReplica < 0 && this.partition?.isUsable === true
  }

  /** Call it just before the partition is read. */
  begin(partition: Partition, waiters: DataWaiters, endOffsetAtRead: number): void {
    this.partition = partition
    this.waiters = waiters
    this.endOffsetAtRead = endOffsetAtRead
    this.#notificationsAtRead = waiters.notifications
  }
}

/** Read limit per partition. Even cached bytes must be copied, which blocks the event loop. */
const PARTITION_BYTES_MAX = 8 * 1024 * 1024

/** Says how to read a partition, within the request's limits. Reserves memory if it may have records. */
export function prepareReadSpec(
  fetch: FetchState,
  read: PartitionRead,
  mayHaveRecords: boolean,
): FetchSpec {
  const { broker, request, context, readBytes } = fetch
  const { fetchOffset, partitionMaxBytes, currentLeaderEpoch, lastFetchedEpoch } = read.target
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
