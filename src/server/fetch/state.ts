/** The state of a Fetch in progress, on which the other files of this folder work. */
import type { Yielder } from '../../io/index.ts'
import type { FoundPartition } from '../../leading/index.ts'
import { failedFetch } from '../../replication/index.ts'
import type { DataWaiters, FetchOutcome, FetchPlan } from '../../replication/index.ts'
import type { FetchSpec, FetchTarget, Partition } from '../../replication/index.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { READ_COMMITTED } from './request.ts'
import type { Request } from './request.ts'

export interface Fetch {
  readonly broker: Broker
  readonly request: Request
  readonly context: RequestContext
  readonly plan: FetchPlan
  readonly reader: Reader
  yielder: Yielder
  /** The metadata when the reads began. */
  image: unknown
  reads: Read[]
  readBytes: number
  hasWaited: boolean
  /** The deadline, on the monotonic clock, for confirming leadership. All partitions share it. */
  confirmEndMs: number | null
}

/** What differs between a consumer, a follower, and a broker that vets its log. */
export interface Reader {
  find(fetch: Fetch, target: FetchTarget): FoundPartition | Promise<FoundPartition>
  /** Sets every field of `read` except its outcome, which it returns. Usually synchronous. */
  read(fetch: Fetch, read: Read, found: FoundPartition): FetchOutcome | Promise<FetchOutcome>
  /** True if the request must not begin to wait, because of what has happened since the read. */
  isDue(partition: Partition, seenEnd: number): boolean
  /** True if the sender has the partition's current state, so that it need not be read again. */
  isUpToDate(fetch: Fetch, read: Read): boolean
  /** Called for each read that is part of the response. May make it idle in the session. */
  onResponse(fetch: Fetch, read: Read, partition: Partition): void
  /** How long the request waits for records. */
  waitMs(fetch: Fetch): number
}

const NOT_READ = failedFetch(-1)

/** One partition of a request. */
export class Read {
  readonly target: FetchTarget
  /** Null unless it was found and read. */
  partition: Partition | null = null
  /** The list on which the request waits for more records of the partition. */
  waiters: DataWaiters | null = null
  outcome = NOT_READ
  /** The end offset that was visible to the sender at the time of the read. */
  seenEnd = -1
  /** The follower that the consumer should read from; -1 for this broker. */
  preferredReplica = -1
  /**
   * Set if the read was skipped because a new leader is still recovering. Retry when it resolves.
   */
  recovery: Promise<void> | null = null
  /** It had records, and got less memory for them than it wanted. */
  lacksRoom = false
  #seenNotifications = -1

  constructor(target: FetchTarget) {
    this.target = target
  }

  /** True if the outcome has nothing but offsets, and the partition has not changed since. */
  get isQuiet(): boolean {
    const { records, errorCode, divergingEpoch } = this.outcome
    if (records.length > 0 || errorCode !== 0 || divergingEpoch !== null) return false
    const isUnchanged = this.waiters?.notifications === this.#seenNotifications
    return isUnchanged && this.preferredReplica < 0 && this.partition?.isUsable === true
  }

  /** Call it just before the partition is read. */
  begin(partition: Partition, waiters: DataWaiters, seenEnd: number): void {
    this.partition = partition
    this.waiters = waiters
    this.seenEnd = seenEnd
    this.#seenNotifications = waiters.notifications
  }
}

/** Read limit per partition. Even cached bytes must be copied, which blocks the event loop. */
const PARTITION_BYTES_MAX = 8 * 1024 * 1024

/** Says how to read a partition, within the request's limits. Reserves memory if it may have records. */
export function specFor(fetch: Fetch, read: Read, mayHaveRecords: boolean): FetchSpec {
  const { broker, request, context, readBytes } = fetch
  const { fetchOffset, partitionMaxBytes, currentLeaderEpoch, lastFetchedEpoch } = read.target
  const { quotaBytesMax = Infinity, memory } = context
  const leftBytes =
    Math.min(request.maxBytes, broker.settings.fetchBytesMax, quotaBytesMax) - readBytes
  const wantedBytes = Math.max(0, Math.min(partitionMaxBytes, leftBytes, PARTITION_BYTES_MAX))
  const roomBytes = mayHaveRecords ? memory.reserve(wantedBytes) : 0
  read.lacksRoom = roomBytes < wantedBytes && fetchOffset < read.seenEnd
  return {
    offset: fetchOffset,
    maxBytes: Math.min(wantedBytes, roomBytes),
    // KIP-74: the first partition that has records gives at least one batch, whatever its size.
    minOneBatch: readBytes === 0,
    firstBatchBytesMax: roomBytes,
    readCommitted: request.isolationLevel === READ_COMMITTED,
    currentLeaderEpoch,
    lastFetchedEpoch,
    buffers: broker.buffers,
    cache: broker.readCache,
  }
}
