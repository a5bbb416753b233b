import type { Uuid } from '../base/index.ts'
import { LogError } from '../log/index.ts'
import type { PartitionLog } from '../log/index.ts'
import { CommitWaiters, DataWaiters } from './requests/waiting.ts'

/** This node's replica of a partition, whoever leads it: the log, how much of it is committed, and who waits for that. */
export class LocalReplica {
  readonly topic: string
  readonly topicId: Uuid
  readonly index: number
  readonly log: PartitionLog
  /** Those who wait for the high watermark (acks=all). */
  readonly committed = new CommitWaiters()
  /** Those who wait for the leader's own disk (acks=1): for its flush where that comes before the ack, else for the page cache of a slow one. */
  readonly durable = new CommitWaiters()
  /** Fetches of consumers, which wait for bytes below the high watermark. */
  readonly readers = new DataWaiters()
  /** Fetches of followers, which wait for bytes below the log end. */
  readonly followers = new DataWaiters()
  /** Those who wait for followers to delete what the leader has deleted. */
  readonly starts = new DataWaiters()
  /** Since the partition came to life on this node; for metrics. */
  readonly traffic = { recordsIn: 0, bytesIn: 0, bytesOut: 0, replicatedIn: 0, replicatedOut: 0 }
  /** Whether the topic's configuration asks for this replica to be held back, as a leader and as a follower; see throttle.ts. */
  readonly throttled = { asLeader: false, asFollower: false }
  #highWatermark: number

  constructor(log: PartitionLog, topicId: Uuid) {
    this.topic = log.topic
    this.topicId = topicId
    this.index = log.partition
    this.log = log
    this.#highWatermark = log.highWatermark
  }

  get name(): string {
    return `${this.topic}-${this.index}`
  }

  /** False when the log was closed or its log dir has failed. */
  get isUsable(): boolean {
    return this.log.isUsable
  }

  /** Exclusive end of what is known to be committed: consumers see no further. Begins as the checkpoint has it. */
  get highWatermark(): number {
    return this.#highWatermark
  }

  /** Wakes who waits for it. `newBytes`: how much more consumers see, at least roughly. */
  raiseHighWatermark(end: number, newBytes: number): void {
    this.#highWatermark = end
    this.log.highWatermark = end
    this.committed.advance(end)
    this.readers.notify(Math.max(1, newBytes))
  }

  /** After a truncation: what the log knows now. Throws LogError. */
  resetHighWatermark(): void {
    this.#highWatermark = this.log.highWatermark
  }

  /** Null when the log is whole. Else finishes what a follower could not, for want of room on the disk, if there is some now; never rejects. */
  finishCut(): Promise<void> | null {
    const { log } = this
    if (!log.isHalfCut) return null
    return log.truncateTo(log.logEnd).catch((error: unknown) => {
      if (!(error instanceof LogError)) throw error
    })
  }

  /** Nobody may be told any more that anything is committed, or go on waiting. */
  failWaiters(outcome: 'leadershipLost' | 'storageFailed'): void {
    this.committed.fail(outcome)
    this.durable.fail(outcome)
    this.readers.notify(Infinity)
    this.followers.notify(Infinity)
    this.starts.notify(0)
  }
}
