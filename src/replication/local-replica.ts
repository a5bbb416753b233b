import { AssertionError, partitionName } from '../base/index.ts'
import type { Uuid } from '../base/index.ts'
import { LogError } from '../log/index.ts'
import type { PartitionLog } from '../log/index.ts'
import type { AbandonedAppends } from './requests/waiting.ts'
import { CommitWaiters, DataWaiters } from './requests/waiting.ts'

export interface ThrottledRoles {
  readonly asLeader: boolean
  readonly asFollower: boolean
}

/** Nearly all replicas share this object. */
export const UNTHROTTLED: ThrottledRoles = { asLeader: false, asFollower: false }

/**
 * Totals for metrics. The local replicas of a topic share them, so that they do not fall when one
 * replica moves away. A request counts once for each partition in it.
 */
export class TopicTraffic {
  recordsIn = 0
  bytesIn = 0
  /** Sent to consumers. */
  bytesOut = 0
  /** Sent to the backup, to a repair or to the console. What followers get is counted in neither. */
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
  readonly commitWaiters = new CommitWaiters()
  /**
   * Requests that wait for the leader's own ackable offset (acks=1): for a required flush, or for a queued
   * write to reach the page cache.
   */
  readonly ackableOffsetWaiters = new CommitWaiters()
  /** Fetches of consumers, which wait for bytes below the high watermark. */
  readonly consumerFetchWaiters = new DataWaiters()
  /** Fetches of followers, which wait for bytes below the log end. */
  readonly followerFetchWaiters = new DataWaiters()
  /** DeleteRecords requests that wait for the followers to move their log start. */
  readonly logStartWaiters = new DataWaiters()
  readonly traffic: TopicTraffic
  /** Whether the topic's configuration throttles this replica in each role; see throttle.ts. */
  throttled = UNTHROTTLED
  /**
   * The leader from which a compacted log, empty at first, is being copied. Null once the copy has
   * reached that leader's high watermark, so never set for a replica that is in sync.
   */
  initialSyncLeaderId: number | null = null
  /**
   * The leader's high watermark when this replica last copied compacted batches. The records that
   * replaced the missing ones lie below it. 0 if it has copied none since the node started.
   */
  highWatermarkAtCompactedCopy = 0
  /** Uncommitted appends whose producers have stopped waiting. Null until there is one. */
  abandonedAppends: AbandonedAppends | null = null
  #highWatermark: number

  constructor(log: PartitionLog, topicId: Uuid, traffic = new TopicTraffic()) {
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

  /** Also wakes waiting requests. `newBytes` estimates how much more consumers can now read. */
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
    // Records behind an open transaction become visible all at once, and we do not know their size.
    if (oldStableOffset !== null)
      stableBytes = log.lastStableOffset > oldStableOffset ? Infinity : 0
    this.commitWaiters.advance(end)
    this.consumerFetchWaiters.notify(bytes, stableBytes)
    // A follower's request may have read the old value, and be about to make the partition idle.
    this.followerFetchWaiters.notify(0)
  }

  /**
   * Makes the fetch sessions read this replica again. Call it after any change that brings no
   * records but may change an answer: role, ISR, log start.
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
  finishTruncation(): Promise<void> | null {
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
    this.ackableOffsetWaiters.fail(outcome)
    this.consumerFetchWaiters.notify(Infinity)
    this.followerFetchWaiters.notify(Infinity)
    this.logStartWaiters.notify(0)
  }
}
