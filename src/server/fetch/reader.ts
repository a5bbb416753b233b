/** What differs between the senders of a Fetch, and the state of each partition of the request. */
import { failedFetch } from '../../replication/index.ts'
import type {
  DataWaiters,
  FetchOutcome,
  FetchTarget,
  Partition,
  SessionPartitions,
} from '../../replication/index.ts'
import type { ByteLimits } from './byte-limits.ts'

/** Reads partitions for one request of a consumer, a follower, or a broker that vets its log. */
export interface Reader {
  /** Fills in all of `read` but its outcome, and returns that. Usually it makes no promise. */
  read(read: Read, limits: ByteLimits, hasWaited: boolean): FetchOutcome | Promise<FetchOutcome>
  /** True if the request must not begin to wait, because of what has happened since the read. */
  isDue(read: Read): boolean
  /** True if the sender knows all about the partition, and reading it again would change nothing. */
  isSettled(read: Read): boolean
  /** Called for each read that is part of the response. May make it idle in the session. */
  answered(read: Read, session: SessionPartitions | null): void
  /** How long the request waits for records. */
  waitMs(maxWaitMs: number): number
}

const NOT_READ = failedFetch(-1)

/** One partition of a request. */
export class Read {
  readonly target: FetchTarget
  /** Null if it was not found, or may not be read. */
  partition: Partition | null = null
  /** The list on which the request waits for more records of the partition. */
  waiters: DataWaiters | null = null
  outcome = NOT_READ
  /** The end offset that was visible to the sender at the time of the read. */
  seenEnd = -1
  /** The follower that the consumer should read from; -1 for this broker. */
  preferredReplica = -1
  /** Set if a new leader was left unread. Read again when it has resolved. */
  recovery: Promise<void> | null = null
  #seenNotifications = -1

  constructor(target: FetchTarget) {
    this.target = target
  }

  /** True if the outcome has nothing but offsets, and the partition has not changed since. */
  get isQuiet(): boolean {
    const { records, errorCode, divergingEpoch } = this.outcome
    return (
      records.length === 0 &&
      errorCode === 0 &&
      divergingEpoch === null &&
      this.preferredReplica < 0 &&
      this.waiters?.notifications === this.#seenNotifications &&
      this.partition?.isUsable === true
    )
  }

  /** Call it just before the partition is read. */
  begin(partition: Partition, waiters: DataWaiters, seenEnd: number): void {
    this.partition = partition
    this.waiters = waiters
    this.seenEnd = seenEnd
    this.#seenNotifications = waiters.notifications
  }

  /** The outcome for a partition that is not read. The request does not wait for it. */
  refuse(errorCode: number): FetchOutcome {
    this.partition = this.waiters = null
    return failedFetch(errorCode)
  }
}
