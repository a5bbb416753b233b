/**
 * The follower role for one leader epoch. Appends fetched records, adopts the leader's high
 * watermark and log start, and truncates a diverging log. follower-rules.ts makes the decisions;
 * the fetcher sends the requests.
 */
import { assert, readInt64, retryDelayMs } from '#foundation/base'
import type { Clock, Telemetry } from '#foundation/io'
import { SHARE_STATE_TOPIC } from '#kafka/metadata'
import { errorName, isRetriable } from '#kafka/protocol'
import { BATCH_PREFIX_SIZE, verifyBatch } from '#kafka/records'
import { isDiskFull, LogError } from '#storage/log'
import type { FollowerAppendResult } from '#storage/log'
import type { LocalReplica } from '../local-replica.ts'
import { summarizeLog } from '../log-verification/log-comparison.ts'
import {
  actionForError,
  actionForOutOfRange,
  hasGaps,
  mustResetEmptyLog,
  truncationOffset,
} from './follower-rules.ts'
import type { FetchErrorAction, LogRange } from './follower-rules.ts'
import { truncateAndReport, truncateOrReset, truncateToLeader } from './truncations.ts'

/** Where a follower's next fetch starts. */
export interface FetchPosition {
  readonly fetchOffset: number
  /** The leader epoch of the last record; -1 if the log is empty. */
  readonly lastFetchedEpoch: number
  /** The durable one, because the leader confirms a DeleteRecords request on the strength of it. */
  readonly logStart: number
}

/** One partition of the leader's fetch response. */
export interface FetchedPartition {
  readonly errorCode: number
  readonly records: Buffer | null
  readonly highWatermark: number
  readonly logStartOffset: number
  /** The epoch is negative if the logs agree. */
  readonly divergingEpoch: { readonly epoch: number; readonly endOffset: number }
}

/**
 * What the fetcher does next. `ok`: keep fetching. `busy`: resume when {@link Follower.isReady} is
 * true again. `failed`: stop, because the log is unusable.
 */
export type FetcherAction = 'ok' | 'busy' | 'failed' | FetchErrorAction

/** One attempt to replace a follower's records with its leader's. */
export interface Recopy {
  readonly replica: LocalReplica
  readonly leaderId: number
  readonly retryCount: number
  /** Aborts when the role ends. */
  readonly signal: AbortSignal
}

export interface FollowerOptions {
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>
  readonly telemetry: Telemetry
  /** Resolves with true if it has succeeded. See recopy-driver.ts. */
  readonly recopy?: (recopy: Recopy) => Promise<boolean>
  /** Makes it durable that the log loses the records from `offset` on, which may be committed. */
  readonly markLoss?: (replica: LocalReplica, offset: number) => Promise<void>
  /** Called once, at the first response without records after reaching the high watermark. */
  readonly onCaughtUp?: (replica: LocalReplica) => void
  /** Called each time that a write fails because the disk is full. */
  readonly onDiskFull?: (replica: LocalReplica) => void
}

export interface FollowerListener {
  /** The follower can fetch again, after a truncation or a pause for a log dir move. */
  onReady(follower: Follower): void
  /**
   * The follower's fetch position has changed other than through a fetch response, or its log has
   * become unusable. The fetcher must check the follower before it builds its next request.
   */
  markDirty(follower: Follower): void
  /** The follower role has ended. */
  remove(follower: Follower): void
}

/** Byte position of the leader epoch in a batch header. */
const LEADER_EPOCH_POSITION = 12
const RECOPY_BACKOFF_MS_FIRST = 1_000
const RECOPY_BACKOFF_MS_MAX = 60_000

export class Follower {
  readonly replica: LocalReplica
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly telemetry: Telemetry
  /**
   * Which batches the follower fsyncs before its next fetch. Each kind has a separate fetcher, so
   * that flushes do not delay the other partitions. The partition's first transaction changes it.
   */
  flushKind: string
  /**
   * The fetcher that serves this follower. The fetcher does not poll its followers: it rereads this
   * one's fetch position only when a response contains the partition, or the follower reports a
   * change through this listener.
   */
  listener: FollowerListener | null = null
  /** The leader's high watermark in the last response; -1 before the first response. */
  #leaderHighWatermark = -1
  readonly #clock: FollowerOptions['clock']
  #pendingLogOperation: Promise<void> | null = null
  #onCaughtUp: FollowerOptions['onCaughtUp']
  readonly #onDiskFull: FollowerOptions['onDiskFull']
  readonly #recopy: FollowerOptions['recopy']
  readonly #markLoss: FollowerOptions['markLoss']
  #recopying: AbortController | null = null
  #recopyCount = 0
  /** The backoff is no pause, because a paused follower cannot repair its leader's damage. */
  #nextRecopyMs = -Infinity
  #isStopped = false
  #isFailed = false
  #loggedErrorCode = 0
  /** The running moves of the log start. */
  #deletionCount = 0
  /** True if the last response led to a deletion instead of an append. */
  #deletesFirst = false
  /** Until this wall-clock time, no leader can have removed a tombstone that this log lacks. */
  #tombstonesStayUntilMs = -Infinity

  constructor(replica: LocalReplica, options: FollowerOptions) {
    this.replica = replica
    this.leaderId = options.leaderId
    this.leaderEpoch = options.leaderEpoch
    this.flushKind = flushKindOf(replica)
    this.#clock = options.clock
    this.telemetry = options.telemetry
    this.#recopy = options.recopy
    this.#markLoss = options.markLoss
    this.#onCaughtUp = options.onCaughtUp
    this.#onDiskFull = options.onDiskFull
    this.#pauseUntil(this.#prepareLog())
  }

  /** False while the log is being truncated, and after a failure. */
  get isReady(): boolean {
    return this.#pendingLogOperation === null && !this.#isFailed && !this.#isStopped
  }

  /** How many committed records this replica lacks, as of the last response. Throws LogError. */
  get lag(): number {
    return Math.max(0, this.#leaderHighWatermark - this.replica.log.logEnd)
  }

  /**
   * True if the replication quota (KIP-73) applies: the replica is throttled and not known to have
   * caught up.
   */
  get isThrottled(): boolean {
    if (!this.replica.throttled.asFollower) return false
    try {
      return this.#leaderHighWatermark < 0 || this.lag > 0
    } catch (error) {
      this.#handleLogError(error)
      return false
    }
  }

  get isFailed(): boolean {
    return this.#isFailed
  }

  /**
   * Resolves when the running truncation or flush, or the pause for a log dir move, ends. Null if there is
   * none.
   */
  get pendingLogOperation(): Promise<void> | null {
    return this.#pendingLogOperation
  }

  /** Ends the role. Responses that arrive later are ignored. */
  stop(): void {
    this.#isStopped = true
    this.#recopying?.abort()
    this.listener?.remove(this)
    this.replica.failWaiters('leadershipLost')
  }

  /** Call this when the log start offset has changed, or the log has become unusable. */
  markDirty(): void {
    this.listener?.markDirty(this)
  }

  /** Returns where the next fetch starts. Throws LogError. */
  fetchPosition(): FetchPosition {
    const { log } = this.replica
    const { logStart, logEnd } = log
    const lastFetchedEpoch = logEnd > logStart ? log.epochAt(logEnd - 1) : -1
    return { fetchOffset: logEnd, lastFetchedEpoch, logStart: log.durableLogStart }
  }

  /**
   * True if the next fetch must wait for {@link waitUntilAckable}. A fetch acknowledges all records
   * below its offset, so those records must first reach the page cache, or the disk with
   * `flush.before.ack` or in a transaction. The records below the log's `ackableOffset` have.
   *
   * A fetch below the leader's high watermark commits nothing, and lets no replica join the ISR. So
   * a long copy does not wait for a flush after each response.
   */
  get hasUnackableRecords(): boolean {
    if (!this.isReady) return false
    const { log } = this.replica
    try {
      if (this.lag > 0) return !log.isInPageCache
      return log.ackableOffset < log.logEnd
    } catch (error) {
      this.#handleLogError(error)
      return false
    }
  }

  /**
   * Resolves when the appended records may be acknowledged, or writing them has failed. Unless the
   * topic's settings or a transaction demand a flush to disk, it waits only for the page cache.
   */
  waitUntilAckable(): Promise<void> {
    const { log } = this.replica
    const isBehind = log.isUsable && this.lag > 0
    const written = isBehind ? log.whenInPageCache() : log.advanceAckableOffset()
    return written.catch((error: unknown) => this.#handleLogError(error))
  }

  /**
   * Applies the response to a fetch from `fetchOffset`. Ignores the response if the log end offset
   * has changed since the request was sent (KAFKA-18991).
   */
  applyResponse(response: FetchedPartition, fetchOffset: number): FetcherAction {
    if (this.#isStopped || this.#pendingLogOperation !== null) return 'ok'
    if (response.errorCode !== 0) return this.#handleFetchError(response.errorCode)
    try {
      if (this.replica.log.logEnd !== fetchOffset) return 'ok'
      if (response.divergingEpoch.epoch >= 0) return this.#handleDivergence(response.divergingEpoch)
      // A replica that lacks committed records cannot be in the ISR, so it is safe to reset its
      // empty log to start at the leader's log start offset.
      if (response.highWatermark > fetchOffset) {
        const committed = { logStart: response.logStartOffset, logEnd: response.highWatermark }
        if (committed.logStart >= 0 && mustResetEmptyLog(this.replica.log, committed))
          return this.handleOutOfRange(committed)
      }
      const { movePause } = this.replica.log
      if (movePause === null || (response.records?.length ?? 0) === 0) return this.#append(response)
      // The log is about to move to another log dir. Drop these records and refetch them
      // afterwards.
      this.#pauseUntil(movePause)
      return 'busy'
    } catch (error) {
      // Nothing was appended, so retry: disk space may be freed, or the log dir move may finish.
      if (error instanceof LogError && ['NO_SPACE', 'BUSY'].includes(error.code)) {
        if (isDiskFull(error)) this.#onDiskFull?.(this.replica)
        return 'backOff'
      }
      this.#handleLogError(error)
      return 'failed'
    }
  }

  /** Handles OFFSET_OUT_OF_RANGE by moving the log end into the leader's range. */
  handleOutOfRange(leaderRange: LogRange): FetcherAction {
    if (this.#isStopped || this.#pendingLogOperation !== null) return 'ok'
    const { log, name } = this.replica
    try {
      const { logStart, logEnd } = log
      const action = actionForOutOfRange({ logStart, logEnd }, leaderRange)
      if (action.kind === 'none') return 'ok'
      const { kind, offset } = action
      const message = `${name} ${kind === 'truncateTo' ? 'is truncated to' : 'is fully truncated and now starts at'} offset ${offset}: the leader has offsets ${leaderRange.logStart} to ${leaderRange.logEnd}, this replica had ${logStart} to ${logEnd}`
      this.#runTruncation(message, offset, () =>
        kind === 'truncateTo' ? truncateToLeader(this, offset) : log.truncateFully(offset),
      )
      return 'busy'
    } catch (error) {
      this.#handleLogError(error)
      return 'failed'
    }
  }

  /**
   * Maps a partition's error code to an action. Logs a non-retriable error once, because it needs
   * an operator: for example, an Apache Kafka leader has moved the records to tiered storage.
   */
  #handleFetchError(errorCode: number): FetchErrorAction {
    const action = actionForError(errorCode)
    if (action === 'backOff' && !isRetriable(errorCode) && errorCode !== this.#loggedErrorCode) {
      this.#loggedErrorCode = errorCode
      const fields = { partition: this.replica.name, leader: this.leaderId }
      const message = `Cannot replicate ${fields.partition}: broker ${fields.leader} returned ${errorName(errorCode)}`
      this.telemetry.log('warn', 'replica.fetch.error', message, fields)
    }
    return action
  }

  async #prepareLog(): Promise<void> {
    const { log, initialSyncLeaderId } = this.replica
    // A new leader's high watermark may be low enough to take this replica in at its first fetch.
    if (this.replica.catchUp === 'copying') await log.flush()
    this.replica.catchUp = 'none'
    // If the leader changes during the initial sync of a compacted log (the replica started empty
    // and has not reached the high watermark yet), start again from an empty log. The old leader
    // may have sent a record whose tombstone or transaction marker the new leader has already
    // compacted away, and so will never send.
    if (initialSyncLeaderId !== null && initialSyncLeaderId !== this.leaderId) {
      await log.truncateFully(log.logStart)
      this.replica.initialSyncLeaderId = null
    }
    // Without a leader epoch, the leader cannot tell whether a damaged end agrees with its own log,
    // and no repair can check what it fetches. So those records are copied again.
    if (this.#endsInDamage && log.epochAt(log.logEnd - 1) < 0)
      await this.#dropDamagedEnd('their leader epoch is unknown')
    // Removes the leader epoch cache entries of epochs in which this node led but appended nothing.
    await log.truncateTo(log.logEnd)
    this.replica.resetHighWatermark()
  }

  #append({ records, highWatermark, logStartOffset }: FetchedPartition): FetcherAction {
    const { replica } = this
    const { log } = replica
    const sizeBytes = records?.length ?? 0
    const wasBehind = log.logEnd < highWatermark
    // Never twice in a row, or frequent deletions would keep the replica from catching up.
    this.#deletesFirst = wasBehind && !this.#deletesFirst && logStartOffset > log.durableLogStart
    if (this.#deletesFirst) return this.#deleteBeforeCopying(highWatermark, logStartOffset)
    if (records !== null && sizeBytes > 0) {
      const problem = this.#validateBatchEpochs(records)
      if (problem !== null) return this.#rejectRecords(problem)
      const { logStart, logEnd } = log
      const isEmpty = logStart === logEnd
      if (this.#startsInsideFirstBatch(records)) {
        return this.#resetLogToFirstBatch(Buffer.from(records), highWatermark, logStartOffset)
      }
      // Where damage ends is a guess, and can lie inside a batch.
      if (this.#beginsBelowEnd(records) && this.#endsInDamage) {
        this.#pauseUntil(this.#dropDamagedEnd("they end inside a batch of the leader's"))
        return 'busy'
      }
      if (!isEmpty && this.#mayMissTombstone(records, highWatermark))
        return this.#copyAgainIfOld(highWatermark)
      let result: FollowerAppendResult
      try {
        result = log.appendFollower(records, highWatermark, this.leaderEpoch)
      } catch (error) {
        // Advance the high watermark and log start offset anyway. Only deleting segments frees disk
        // space, and deletion stops at the high watermark.
        const isFull = error instanceof LogError && error.code === 'NO_SPACE'
        if (isFull) this.#updateOffsetsFromLeader(highWatermark, logStartOffset, 0)
        throw error
      }
      if (result.kind === 'refused') return this.#rejectRecords(result.message)
      if (isEmpty && log.config.cleanupCompact) replica.initialSyncLeaderId = this.leaderId
      this.#trackCompactionGaps(records, logEnd, highWatermark)
    } else if (log.logEnd >= highWatermark) {
      this.#onCaughtUp?.(replica)
      this.#onCaughtUp = undefined
    }
    this.#updateOffsetsFromLeader(highWatermark, logStartOffset, sizeBytes)
    return this.#flushOnceCaughtUp(wasBehind, highWatermark)
  }

  /**
   * True if a gap in the fetched batches may have held a tombstone or a marker for a record of this
   * log. Leaders keep those for a replica that is away. But they have not kept them for one that
   * was added later or got a new disk, and after a restart it no longer knows that it is new.
   */
  #mayMissTombstone(records: Buffer, highWatermark: number): boolean {
    const { log, initialSyncLeaderId } = this.replica
    if (!log.config.cleanupCompact || log.logEnd >= highWatermark) return false
    if (initialSyncLeaderId === this.leaderId) return false
    return this.#clock.wallMs() >= this.#tombstonesStayUntilMs && hasGaps(records, log.logEnd)
  }

  /**
   * Copies the log again, unless its newest record is so young that every later tombstone must still
   * be there. Half of `delete.retention.ms` is the margin for the clocks of producers.
   *
   * This log ends below the high watermark, so `min.insync.replicas` others have all its records. If
   * those are two or more, it is emptied, which needs no space for a second copy.
   */
  #copyAgainIfOld(highWatermark: number): FetcherAction {
    if (this.#clock.monotonicMs() < this.#nextRecopyMs) return 'backOff'
    const { log, name } = this.replica
    const reset = async (): Promise<void> => {
      const newest = await log.offsetOfMaxTimestamp().catch((error: unknown) => {
        if (error instanceof LogError && error.code === 'UNREADABLE') return null
        throw error
      })
      const newestMs = newest?.timestampMs ?? -Infinity
      this.#tombstonesStayUntilMs = newestMs + log.config.deleteRetentionMs / 2
      if (this.#isStopped || this.#clock.wallMs() < this.#tombstonesStayUntilMs) return
      if (this.replica.commitsOnOneReplica) return this.#replaceRecords(highWatermark)
      const { logStart } = log
      const message = `${name} is copied again from offset ${logStart}: its leader has compacted records that this replica lacks, and may have removed tombstones among them`
      await truncateAndReport(this, message, logStart, () => log.truncateFully(logStart))
    }
    this.#pauseUntil(reset())
    return 'busy'
  }

  /** After a failure, the next response leads here again. */
  async #replaceRecords(highWatermark: number): Promise<void> {
    const { replica, leaderId } = this
    const { signal } = (this.#recopying = new AbortController())
    const retryCount = this.#recopyCount++
    if ((await this.#recopy?.({ replica, leaderId, retryCount, signal })) !== true) {
      const backoffMs = retryDelayMs(retryCount, RECOPY_BACKOFF_MS_MAX, RECOPY_BACKOFF_MS_FIRST)
      this.#nextRecopyMs = this.#clock.monotonicMs() + backoffMs
      return
    }
    // As in a first copy, all records now come from one leader.
    this.#tombstonesStayUntilMs = Infinity
    replica.highWatermarkAtLastCompactedFetch = Math.max(
      replica.highWatermarkAtLastCompactedFetch,
      highWatermark,
    )
  }

  /**
   * Makes a missed deletion durable, and fetches the records again. If they reached the disk first,
   * this log could be the longest after a power cut, lead, and serve the deleted records.
   */
  #deleteBeforeCopying(highWatermark: number, logStartOffset: number): FetcherAction {
    this.#updateOffsetsFromLeader(highWatermark, -1, 0)
    this.#pauseUntil(this.#deleteBefore(logStartOffset).then(() => undefined))
    return 'busy'
  }

  /**
   * Flushes the committed records that this replica has copied, before its next fetch lets it join
   * the ISR. They may have long been on other disks, which an operator gives up once this replica
   * is in sync. What is committed during that flush is new, and needs no second one: on a slow disk
   * the replica would never catch up.
   */
  #flushOnceCaughtUp(wasBehind: boolean, highWatermark: number): FetcherAction {
    const { replica } = this
    if (wasBehind && replica.catchUp === 'none') replica.catchUp = 'copying'
    if (!wasBehind && replica.catchUp === 'flushed') replica.catchUp = 'none'
    if (replica.catchUp !== 'copying' || replica.log.logEnd < highWatermark) return 'ok'
    this.#pauseUntil(replica.log.flush().then(() => void (replica.catchUp = 'flushed')))
    return 'busy'
  }

  /** Applies the leader's high watermark and log start offset, after appending `sizeBytes`. */
  #updateOffsetsFromLeader(highWatermark: number, logStartOffset: number, sizeBytes: number): void {
    const { replica } = this
    const { log } = replica
    this.#leaderHighWatermark = highWatermark
    if (log.logEnd >= highWatermark) replica.initialSyncLeaderId = null
    const newHighWatermark = Math.min(highWatermark, log.logEnd)
    if (newHighWatermark > replica.highWatermark)
      replica.raiseHighWatermark(newHighWatermark, sizeBytes)
    // Unless a deletion is under way, a log start that is not durable is left from a failed one.
    if (logStartOffset <= (this.#deletionCount > 0 ? log.logStart : log.durableLogStart)) return
    const deletion = this.#deleteBefore(logStartOffset)
    this.#deletionCount += 1
    void deletion
      .catch((error: unknown) => this.#handleLogError(error))
      .finally(() => (this.#deletionCount -= 1))
  }

  /**
   * Advances the log start offset. In the share state topic, the coordinator deletes records that
   * newer records have superseded. The newer records must be fsynced first, or a power failure
   * could lose both.
   */
  #deleteBefore(offset: number): Promise<unknown> {
    const { log, topic } = this.replica
    if (topic !== SHARE_STATE_TOPIC) return log.deleteRecordsBefore(offset)
    return log.flush().then(() => (this.#isStopped ? null : log.deleteRecordsBefore(offset)))
  }

  /**
   * Saves the leader's high watermark if compaction has left offset gaps in the fetched batches. A
   * later truncation below that watermark could remove a key's only remaining value: see
   * `truncateOrReset`. Call this after appending the batches at `offset`.
   */
  #trackCompactionGaps(records: Buffer, offset: number, highWatermark: number): void {
    const { replica } = this
    // The leader compacts only committed records, so a follower that keeps up copies no gaps.
    if (offset >= highWatermark || !replica.log.config.cleanupCompact) return
    if (!hasGaps(records, offset)) return
    replica.highWatermarkAtLastCompactedFetch = Math.max(
      replica.highWatermarkAtLastCompactedFetch,
      highWatermark,
    )
  }

  #rejectRecords(problem: string): FetcherAction {
    const { name } = this.replica
    const fields = { partition: name, leader: this.leaderId, epoch: this.leaderEpoch }
    this.telemetry.log('warn', 'replica.fetch.refused', `${name}: ${problem}`, fields)
    return 'backOff'
  }

  /**
   * True if the local log is empty and its start offset is inside the first fetched batch.
   * Validates all batches, so that the log is never truncated for a response that cannot be
   * appended.
   */
  #startsInsideFirstBatch(records: Buffer): boolean {
    const { logStart, logEnd } = this.replica.log
    if (logStart !== logEnd || !this.#beginsBelowEnd(records)) return false
    return this.replica.log.canAppendFollowerAt(readInt64(records, 0), records)
  }

  /** True if the first fetched batch is valid, and begins below the local log end. */
  #beginsBelowEnd(records: Buffer): boolean {
    const offset = records.length < BATCH_PREFIX_SIZE ? -1 : readInt64(records, 0)
    const isBelow = offset >= 0 && offset < this.replica.log.logEnd
    return isBelow && verifyBatch(records, 0, records.length) === null
  }

  get #endsInDamage(): boolean {
    const { log } = this.replica
    return summarizeLog(log).logEnd < log.logEnd
  }

  /**
   * Only for damage that no repair can fix. Other damage stays, because it keeps the offsets of
   * committed records from being used again if this replica is elected. Here the loss marker takes
   * that job: the replica may still be elected, and must then verify its log.
   */
  async #dropDamagedEnd(reason: string): Promise<void> {
    const { log, name } = this.replica
    const { logEnd } = summarizeLog(log)
    const message = `${name} is truncated to offset ${logEnd}: the records after it are damaged, and ${reason}`
    await this.#markLoss?.(this.replica, logEnd)
    await truncateAndReport(this, message, logEnd, () => truncateOrReset(this.replica, logEnd))
  }

  /**
   * Resets the empty log to start at the base offset of the first batch, because a batch cannot be
   * split. Then appends the batches, and advances the log start offset to the leader's. `records`
   * must be a copy: the fetcher reuses its buffer.
   */
  #resetLogToFirstBatch(records: Buffer, highWatermark: number, logStart: number): FetcherAction {
    const { log, name } = this.replica
    const offset = readInt64(records, 0)
    const message = `${name} resets its empty log to start at offset ${offset}: the leader's log start offset is inside the batch at that offset`
    this.#runTruncation(message, offset, async () => {
      await log.truncateFully(offset)
      assert(log.appendFollower(records).kind === 'appended', 'Cannot append validated batches')
      this.#trackCompactionGaps(records, offset, highWatermark)
      const isInitialSyncUnfinished = log.config.cleanupCompact && log.logEnd < highWatermark
      this.replica.initialSyncLeaderId = isInitialSyncUnfinished ? this.leaderId : null
      log.highWatermark = Math.min(highWatermark, log.logEnd)
      await log.deleteRecordsBefore(logStart)
      // These batches may be all that there is to copy: see `#flushOnceCaughtUp`.
      await log.flush()
    })
    return 'busy'
  }

  /**
   * Returns an error message if a batch has a higher leader epoch than the one that this follower
   * fetches in (KAFKA-18723). Otherwise returns null.
   */
  #validateBatchEpochs(records: Buffer): string | null {
    for (let position = 0; position + LEADER_EPOCH_POSITION + 4 <= records.length;) {
      const epoch = records.readInt32BE(position + LEADER_EPOCH_POSITION)
      if (epoch > this.leaderEpoch) {
        return `Cannot append a batch at offset ${readInt64(records, position)}: its leader epoch ${epoch} is above the current leader epoch ${this.leaderEpoch}`
      }
      const sizeBytes = records.readInt32BE(position + 8) + BATCH_PREFIX_SIZE
      if (sizeBytes <= BATCH_PREFIX_SIZE) return null // appendFollower reports the bad size
      position += sizeBytes
    }
    return null
  }

  #handleDivergence(diverging: FetchedPartition['divergingEpoch']): FetcherAction {
    const { log, name } = this.replica
    const { logEnd, durableEnd } = log
    const offset = truncationOffset(diverging, log.epochEndOffset(diverging.epoch), logEnd)
    const message = `${name} is truncated to offset ${offset}: its log ended at ${logEnd} (fsynced up to ${durableEnd}), and epoch ${diverging.epoch} ends at ${diverging.endOffset} on the leader`
    this.#runTruncation(message, offset, () => truncateToLeader(this, offset))
    return 'busy'
  }

  /** Pauses fetching while `truncate` runs. */
  #runTruncation(message: string, offset: number, truncate: () => Promise<void>): void {
    this.#pauseUntil(truncateAndReport(this, message, offset, truncate))
  }

  #pauseUntil(operation: Promise<void>): void {
    this.#pendingLogOperation = operation
      .catch((error: unknown) => this.#handleLogError(error))
      .then(() => {
        this.#pendingLogOperation = null
        if (this.isReady) this.listener?.onReady(this)
      })
  }

  #handleLogError(error: unknown): void {
    if (!(error instanceof LogError)) throw error
    // A flush that a truncation has cancelled is not a failure of the log.
    if (error.code === 'TRUNCATED' || this.#isStopped) return
    if (isDiskFull(error)) this.#onDiskFull?.(this.replica)
    this.#isFailed = true
    this.markDirty()
    this.replica.failWaiters('storageFailed')
  }
}

export function flushKindOf({ log }: LocalReplica): string {
  if (log.config.flushBeforeAck) return 'all'
  return log.config.flushTransactions && log.hasSeenTransaction ? 'transactional' : 'none'
}
