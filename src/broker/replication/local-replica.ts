/**
 * The state of a local replica that outlives role changes, and the per-topic counters for metrics.
 */
import { AssertionError, partitionName } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { LogError } from '#storage/log'
import type { PartitionLog } from '#storage/log'
import type { AbandonedAppends } from './requests/waiting.ts'
import { ProduceWaiters, FetchWaiters } from './requests/waiting.ts'

/** The roles in which a replica is subject to the replication quota (KIP-73). */
export interface ThrottledRoles {
  readonly asLeader: boolean
  readonly asFollower: boolean
  /** As leader it has the rate for replicas that the controller adds, and not the operator's. */
  readonly isAutomatic?: boolean
}

/** Shared by all unthrottled replicas, to save memory. */
export const UNTHROTTLED: ThrottledRoles = { asLeader: false, asFollower: false }

/**
 * Per-topic counters for metrics (BrokerTopicMetrics in Apache Kafka). The local replicas of a
 * topic share one instance, so that the counters do not decrease when a replica moves to another
 * broker. A request counts once for each partition in it.
 */
export class BrokerTopicMetrics {
  recordsIn = 0
  bytesIn = 0
  /** Bytes sent to consumers. */
  bytesOut = 0
  /**
   * Bytes sent to internal readers: the backup, a replica that repairs its log, or the web console.
   * Bytes sent to followers are counted neither here nor in `bytesOut`.
   */
  internalBytesOut = 0
  produces = 0
  failedProduces = 0
  fetches = 0
  failedFetches = 0
}

/** The state of a replica that outlives role changes: log, high watermark and waiting requests. */
export class LocalReplica {
  readonly topic: string
  readonly topicId: Uuid
  readonly index: number
  readonly log: PartitionLog
  /** Requests that wait for the high watermark (acks=all). */
  readonly commitWaiters = new ProduceWaiters()
  /**
   * Requests with acks=1 that wait for the leader's local write to complete: for an fsync if the
   * configuration requires one, and otherwise for the page cache. The end offset of the completed
   * writes is `PartitionLog.ackableOffset`.
   */
  readonly localWriteWaiters = new ProduceWaiters()
  /** Fetches of consumers, which wait for bytes below the high watermark. */
  readonly consumerFetchWaiters = new FetchWaiters()
  /** Fetches of followers, which wait for bytes below the log end. */
  readonly followerFetchWaiters = new FetchWaiters()
  /** DeleteRecords requests that wait for the followers to move their log start. */
  readonly logStartWaiters = new FetchWaiters()
  readonly traffic: BrokerTopicMetrics
  /** The partition has other replicas, from which damage in this one can be repaired. */
  hasPeers = false
  /** One in-sync replica is enough to commit, so the leader's log may be the only complete one. */
  commitsOnOneReplica = false
  /** Whether the topic's configuration throttles this replica in each role; see throttle.ts. */
  throttled = UNTHROTTLED
  /**
   * The id of the leader from which this replica copies a compacted log, having started with an
   * empty log. Reset to null when the replica reaches that leader's high watermark, so it is never
   * set for an in-sync replica.
   */
  initialSyncLeaderId: number | null = null
  /**
   * The leader's high watermark when this replica last fetched batches with compaction gaps. The
   * newer records that superseded the removed ones are all below this offset. 0 if the replica has
   * fetched no such batches since startup.
   */
  highWatermarkAtLastCompactedFetch = 0
  /**
   * `copying` once this replica has fetched records that were committed without it. `flushed` once
   * it has put them on its disk, until it keeps up with the leader again.
   */
  catchUp: 'none' | 'copying' | 'flushed' = 'none'
  /**
   * Uncommitted acks=all appends whose Produce requests have stopped waiting for the commit.
   * Allocated on first use.
   */
  abandonedAppends: AbandonedAppends | null = null
  #highWatermark: number

  constructor(log: PartitionLog, topicId: Uuid, traffic = new BrokerTopicMetrics()) {
    this.traffic = traffic
    this.topic = log.topic
    this.topicId = topicId
    this.index = log.partition
    this.log = log
    this.#highWatermark = log.highWatermark
  }

  get name(): string {
    return partitionName(this.topic, this.index)
  }

  /** False when the log was closed or its log dir has failed. */
  get isUsable(): boolean {
    return this.log.isUsable
  }

  /** Exclusive end of the committed records, which consumers may read. Starts at the checkpoint. */
  get highWatermark(): number {
    return this.#highWatermark
  }

  /**
   * Advances the high watermark to `end`, and completes the requests that wait for it. `newBytes`
   * estimates how many more bytes consumers can now read.
   */
  raiseHighWatermark(end: number, newBytes: number): void {
    const { log } = this
    if (end <= this.#highWatermark || end > log.logEnd) {
      const details = `it is ${this.#highWatermark}, and the log ends at ${log.logEnd}`
      throw new AssertionError(
        `Cannot raise the high watermark of ${this.name} to ${end}: ${details}`,
      )
    }
    const oldStableOffset = log.firstUnstableOffset === null ? null : log.lastStableOffset
    this.#highWatermark = end
    log.highWatermark = end
    const bytes = Math.max(1, newBytes)
    let stableBytes = bytes
    // When the last stable offset passes a transaction, all records that it held back become
    // visible at once. Their size is unknown, so Infinity wakes every read_committed fetch.
    if (oldStableOffset !== null)
      stableBytes = log.lastStableOffset > oldStableOffset ? Infinity : 0
    this.commitWaiters.advance(end)
    this.consumerFetchWaiters.notify(bytes, stableBytes)
    // A follower's fetch may have read the old high watermark, and be about to mark the partition
    // as caught up, so that its fetch session skips it. This notification makes the session read
    // the partition again.
    this.followerFetchWaiters.notify(0)
  }

  /**
   * Makes the incremental fetch sessions read this replica again. Call it after any change that
   * adds no records but may change a fetch response: role, ISR or log start offset.
   */
  invalidateFetchSessions(): void {
    this.consumerFetchWaiters.notify(0)
    this.followerFetchWaiters.notify(0)
  }

  /** Reloads the high watermark from the log after a truncation. Throws LogError. */
  resetHighWatermark(): void {
    this.#highWatermark = this.log.highWatermark
    this.invalidateFetchSessions()
  }

  /**
   * Retries a truncation that a full disk interrupted. Returns null if there is none. The promise
   * also resolves if the disk is still full.
   */
  retryIncompleteTruncation(): Promise<void> | null {
    const { log } = this
    if (!log.isTruncationIncomplete) return null
    return log.truncateTo(log.logEnd).catch((error: unknown) => {
      if (!(error instanceof LogError)) throw error
    })
  }

  /** Fails all pending acknowledgements and wakes all other waiting requests. */
  failWaiters(outcome: 'leadershipLost' | 'storageFailed'): void {
    this.abandonedAppends = null
    this.commitWaiters.fail(outcome)
    this.localWriteWaiters.fail(outcome)
    this.consumerFetchWaiters.notify(Infinity)
    this.followerFetchWaiters.notify(Infinity)
    this.logStartWaiters.notify(0)
  }
}
