import type { AssertionError, TopicPartition } from '#foundation/base'
import type { CheckedBatch } from '#kafka/records'
import { RecordsError } from '#kafka/records'
import { compactionStatus, planCompaction, compactionUpperBoundOf } from './compaction/plan.ts'
import type { CompactionContext, CompactionPlan } from './compaction/plan.ts'
import type { LogConfig } from './config.ts'
import { hasUnsavedEndGaps } from './damage/end-gaps.ts'
import { recopyLog } from './damage/recopy.ts'
import { repairDamage } from './damage/repair.ts'
import type { RepairOutcome } from './damage/repair.ts'
import type { FetchBatches } from './damage/replacement.ts'
import { rebuildProducerState, needsProducerStateRebuild } from './damage/rescan-producers.ts'
import { restartOnTruncation, runReadsAsync } from './disk/read-steps.ts'
import type { ReadSteps } from './disk/read-steps.ts'
import { LogError } from './errors.ts'
import { ackableOffsetOf, advanceAckableOffset, whenInPageCache } from './flush/ackable-offset.ts'
import { scheduleFullFlush, whenDurable } from './flush/log-flush.ts'
import { checkLogInvariants } from './invariants.ts'
import { activeSegment, unusableError } from './log-state.ts'
import type { LogDirContext, LogState } from './log-state.ts'
import type { MovePause } from './moves/relocate.ts'
import { relocate } from './moves/relocate.ts'
import { describeProducer } from './producers/producer-entry.ts'
import type { CachedReadOptions } from './read/read-cache.ts'
import { readBatches } from './read/read.ts'
import { findMaxTimestamp, findTimestamp } from './read/timestamps.ts'
import type { LoadedLog } from './recovery/loader.ts'
import type {
  ActiveProducer,
  AppendResult,
  CompactionStatus,
  EpochEnd,
  FollowerAppendResult,
  LogDamage,
  ReadResult,
  RecoveryOutcome,
  TimestampedOffset,
} from './results.ts'
import { unflushedBytesOf, sizeOfLog } from './sealed-segments.ts'
import { CoalescingTask } from './tasks/coalescing-task.ts'
import {
  appendFollower,
  appendLeader,
  appendLeaderBatches,
  validateFetchedBatches,
} from './write/append.ts'
import type { AppendOptions } from './write/append.ts'
import { deleteBefore, retentionDeletedEndOf, deleteRecordsForClient } from './write/log-start.ts'
import { rollUnlessEmpty } from './write/roll.ts'
import { syncOpenedLog, truncateFullyAndStartAt, truncateLogTo } from './write/truncate.ts'

type ConfigOf = (topic: string) => LogConfig

/**
 * The open log of one partition. Recovery completes before it is constructed, so reading its
 * offsets never touches the disk.
 *
 * Unless {@link isUsable}, reading its offsets, and every operation on its records, fails with
 * LogError FAILED or CLOSED.
 *
 * It stays the same object when the log moves to another log dir. During the {@link movePause} in
 * the last step of such a move, appends fail with LogError BUSY, and all other changes wait.
 *
 * This class has the operations of requests and replication, like Kafka's UnifiedLog.
 * `maintenance.ts` has the background work.
 */
export class PartitionLog {
  readonly topic: string
  readonly partition: number
  /** What recovery found and did when the log was opened. */
  readonly recovery: RecoveryOutcome
  #state: LogState
  #movePause: MovePause | null = null
  /**
   * Looks up the topic's current configuration. Null once {@link configure} has set it explicitly.
   */
  #configOf: ConfigOf | null
  /**
   * The number of running repairs of corrupt batches, including the producer state rebuilds that
   * follow them.
   */
  #runningRepairs = 0
  #producerRescan: CoalescingTask | null = null

  constructor(
    topicPartition: TopicPartition,
    { log, outcome }: LoadedLog,
    configOf: ConfigOf | null,
  ) {
    this.topic = topicPartition.topic
    this.partition = topicPartition.partition
    this.recovery = outcome
    this.#state = log
    this.#configOf = configOf
    // Recovery skipped corrupt batches. Rebuild the producer state if they are readable now.
    if (needsProducerStateRebuild(log)) void this.#rescanProducersAfter(Promise.resolve())
  }

  /** The path of the partition's directory. */
  get dir(): string {
    return this.#state.path
  }

  /** The path of the log dir that holds it. */
  get logDir(): string {
    return this.#state.env.path
  }

  /** False after the log was closed or deleted, or its log dir has failed. */
  get isUsable(): boolean {
    return this.#state.phase === 'open' && this.#state.env.health.failure === null
  }

  /**
   * Appends are paused during the last step of a move between log dirs. Requests await this
   * promise, which resolves when the pause ends or their wait times out. Null if the log is not
   * paused, and after that timeout.
   */
  get movePause(): Promise<void> | null {
    return this.#movePause?.requestsResumed ?? null
  }

  /** What {@link configure} set last; until then, the topic's current configuration. */
  get config(): LogConfig {
    return this.#configOf?.(this.topic) ?? this.#state.config
  }

  configure(config: LogConfig): void {
    this.#configOf = null
    this.#state.config = config
    this.#saveEndGapsSoon()
  }

  /** Not during the pause of a move, when the log's directory may have another name. */
  #saveEndGapsSoon(): void {
    if (this.#movePause === null && this.isUsable && hasUnsavedEndGaps(this.#state))
      scheduleFullFlush(this.#state)
  }

  get logStart(): number {
    return this.#usableState.offsets.logStart
  }

  /** No power cut of this node brings back the records below this offset. */
  get durableLogStart(): number {
    return this.#usableState.offsets.durableLogStart
  }

  /**
   * The listener is called when the log start moves, for example by retention, and again when that
   * is durable. The listener must not use the log.
   */
  set onLogStartChange(listener: () => void) {
    this.#state.onLogStartChange = listener
  }

  get logEnd(): number {
    return this.#usableState.offsets.logEnd
  }

  /** The records below this offset are fsynced, and survive a power cut of this node. */
  get durableEnd(): number {
    return this.#usableState.offsets.durableEnd
  }

  /**
   * The offset below which records may be acknowledged. It is {@link durableEnd} if the
   * configuration requires an fsync before the acknowledgement. Otherwise it is the offset up to
   * which records have reached the page cache, which can be below {@link logEnd} while a write is
   * queued.
   */
  get ackableOffset(): number {
    return ackableOffsetOf(this.#usableState)
  }

  /** True if a batch of a transaction was appended or replayed since the log opened. */
  get hasSeenTransaction(): boolean {
    return this.#state.flushState.transactionalEnd > 0
  }

  /**
   * Resolves at the end of this event loop iteration, if the log has buffered appends that are
   * written together at that point. Otherwise null.
   */
  get coalescedWrite(): Promise<void> | null {
    const log = this.#state
    const { coalescedWrite } = log.env.writer
    return coalescedWrite !== null && activeSegment(log).log.hasQueuedChanges
      ? coalescedWrite
      : null
  }

  /**
   * Set by replication, at most to the log end. Initially the checkpointed value, clamped to the
   * log's range.
   */
  get highWatermark(): number {
    return this.#usableState.offsets.highWatermark
  }

  set highWatermark(offset: number) {
    const log = this.#usableState
    if (log.offsets.highWatermark === offset) return
    log.offsets.setHighWatermark(offset)
    log.producers.onHighWatermark(offset)
    if (log.isDataLog) log.env.checkpoints.scheduleWrite('highWatermark')
  }

  /** The first offset of a transaction that is open, or ended at or above the high watermark. */
  get firstUnstableOffset(): number | null {
    return this.#usableState.producers.firstUnstableOffset
  }

  get lastStableOffset(): number {
    const { highWatermark, firstUnstableOffset } = this
    if (firstUnstableOffset === null) return highWatermark
    // DeleteRecords may have removed the start of an open transaction.
    return Math.min(highWatermark, Math.max(firstUnstableOffset, this.logStart))
  }

  get sizeBytes(): number {
    return sizeOfLog(this.#usableState)
  }

  get segmentCount(): number {
    return this.#usableState.segments.length
  }

  /** Bytes that no completed flush covers. */
  get unflushedBytes(): number {
    return unflushedBytesOf(this.#state)
  }

  /**
   * The wall-clock time of the last successful flush; null if there was none since the log opened.
   */
  get flushedAtMs(): number | null {
    return this.#state.flushState.flushedAtMs
  }

  /** The latest epoch in the leader epoch cache; -1 if the cache is empty. */
  get latestEpoch(): number {
    return this.#usableState.epochs.latest
  }

  /**
   * Appends as leader: stamps offset and epoch into the batch and writes it. After LogError
   * NO_SPACE, TOO_MANY_FILES or BUSY nothing was appended, and the caller may try again.
   */
  append(batch: CheckedBatch, options: AppendOptions): AppendResult {
    return appendLeader(this.#writableState, batch, options)
  }

  /**
   * Appends several non-idempotent batches as leader, with a single write. Appends only the leading
   * batches that fit into one segment, and returns their count (at least 1).
   */
  appendLeaderBatches(batches: readonly Buffer[], options: AppendOptions): number {
    return appendLeaderBatches(this.#writableState, batches, options)
  }

  /**
   * Appends as follower: checks the fetched batches and keeps their offsets and epochs. Batches at
   * or above the leader's high watermark were produced recently, so the log keeps their producer
   * state even if their timestamps are older than `producer.id.expiration.ms`.
   */
  appendFollower(
    batches: Buffer,
    leaderHighWatermark = Infinity,
    leaderEpoch = -1,
  ): FollowerAppendResult {
    return appendFollower(this.#writableState, batches, leaderHighWatermark, leaderEpoch)
  }

  /** True if {@link appendFollower} would take the batches if the log ended at `logEnd`. */
  canAppendFollowerAt(logEnd: number, batches: Buffer): boolean {
    return Array.isArray(validateFetchedBatches(batches, logEnd, this.#usableState.isDataLog))
  }

  /**
   * True if the producer state was built without some corrupt batches that may still be repaired.
   * The log may then fail to detect a duplicate.
   */
  get mayMissDuplicates(): boolean {
    const { producers, offsets } = this.#usableState
    const isIncomplete = producers.missingRanges.some(
      ({ offsetEnd }) => offsetEnd > offsets.logStart,
    )
    return isIncomplete && (this.#runningRepairs > 0 || this.damage.length > 0)
  }

  /**
   * True if the producer state has the producer's next expected sequence number. If false, the log
   * would accept a gap in its sequence numbers.
   */
  knowsNextSequence(producerId: number): boolean {
    return this.#usableState.producers.knowsNextSequence(producerId)
  }

  /**
   * Reads whole batches from the one that holds `offset`. Returns synchronously for recently
   * appended or cached records, and when there is nothing to read.
   */
  read(offset: number, options: CachedReadOptions): ReadResult | Promise<ReadResult> {
    const log = this.#usableState
    if (this.#movePause?.isRenaming)
      return this.#movePause.ended.then(() => this.read(offset, options))
    const { runningSwap } = log.compaction
    if (runningSwap !== null && offset < runningSwap.offsetEnd) {
      return runningSwap.done.then(() => this.read(offset, options))
    }
    return readBatches(this, offset, options)
  }

  /**
   * The first record at or after the time, or null. Rejects with LogError UNREADABLE at a corrupt
   * batch.
   */
  offsetForTimestamp(timestampMs: number): Promise<TimestampedOffset | null> {
    return this.#runSearch((log) => findTimestamp(log, timestampMs))
  }

  /**
   * The first record with the largest timestamp, or null. Rejects with UNREADABLE at a corrupt
   * batch.
   */
  offsetOfMaxTimestamp(): Promise<TimestampedOffset | null> {
    return this.#runSearch(findMaxTimestamp)
  }

  /**
   * The largest epoch at or below `leaderEpoch` and its end offset, as in an OffsetForLeaderEpoch
   * response.
   */
  epochEndOffset(leaderEpoch: number): EpochEnd {
    return this.#usableState.epochs.endOffsetFor(leaderEpoch, this.logEnd)
  }

  /** The epoch of the record at `offset`; -1 when unknown. */
  epochAt(offset: number): number {
    return this.#usableState.epochs.epochAt(offset)
  }

  /** Records that a new leader's epoch begins at the log end. */
  assignEpoch(leaderEpoch: number): void {
    const { epochs, offsets } = this.#state
    if (leaderEpoch > epochs.latest) epochs.assign(leaderEpoch, offsets.logEnd)
  }

  /** For DescribeProducers. */
  activeProducers(): ActiveProducer[] {
    return Array.from(this.#usableState.producers.entries(), describeProducer)
  }

  /** Null if the producer state has no entry for the producer. */
  producer(producerId: number): ActiveProducer | null {
    const entry = this.#usableState.producers.find(producerId)
    return entry === undefined ? null : describeProducer(entry)
  }

  /**
   * Resolves when the records below `offsetEnd` are durable. Rejects with TRUNCATED if they are
   * truncated first.
   */
  whenDurable(offsetEnd: number): Promise<void> {
    if (!this.isUsable) return Promise.reject(unusableError(this.#state))
    return whenDurable(this.#state, offsetEnd)
  }

  /** Makes all earlier appends durable. */
  flush(): Promise<void> {
    return this.whenDurable(this.logEnd)
  }

  /**
   * Does the pending write or fsync that holds {@link ackableOffset} back. Read that offset again
   * when the promise resolves.
   */
  advanceAckableOffset(): Promise<void> {
    return this.isUsable
      ? advanceAckableOffset(this.#state)
      : Promise.reject(unusableError(this.#state))
  }

  /** False while appended records wait in memory for their write. */
  get isInPageCache(): boolean {
    const { logEnd } = this
    return this.#state.pageCacheEnd.currentOffset(logEnd) >= logEnd
  }

  /** Like {@link advanceAckableOffset}, but never flushes. */
  whenInPageCache(): Promise<void> {
    return this.isUsable ? whenInPageCache(this.#state) : Promise.reject(unusableError(this.#state))
  }

  /**
   * A truncation is running, or has failed halfway. After a failure, `truncateTo(logEnd)` finishes
   * it. Until then the producer state may be incomplete.
   */
  get isTruncationIncomplete(): boolean {
    return this.#state.flushState.isTruncationIncomplete
  }

  /**
   * Removes all batches that have an offset at or above `offset`. Append nothing until it resolves.
   * For `lastBatch`, see {@link truncateLogTo}.
   */
  truncateTo(offset: number, lastBatch?: Buffer): Promise<void> {
    return this.whenUnpaused((log) => truncateLogTo(log, Math.max(offset, 0), lastBatch))
  }

  /** Removes everything and starts the log at `offset`. Append nothing until it resolves. */
  truncateFully(offset: number): Promise<void> {
    return this.whenUnpaused((log) => truncateFullyAndStartAt(log, Math.max(offset, 0)))
  }

  /**
   * Fsyncs what a newly opened log may not have on disk yet: its first segment, which is created
   * now if the log is empty, and a truncation that a killed process may have left in the page cache
   * only.
   */
  syncOpenedLog(): Promise<void> {
    return this.whenUnpaused(syncOpenedLog)
  }

  /**
   * Moves the log start to `offset`, at most to the high watermark. Resolves when that is durable.
   * In the metadata log, only the deletion of whole segments is durable.
   */
  deleteRecordsBefore(offset: number): Promise<number> {
    return this.whenUnpaused((log) => deleteBefore(log, Math.min(offset, this.highWatermark)))
  }

  /**
   * Like {@link deleteRecordsBefore}, for a DeleteRecords request. It also records that retention
   * was not the cause: see {@link retentionDeletedEnd}.
   */
  deleteRecordsForClient(offset: number): Promise<number> {
    return this.whenUnpaused((log) =>
      deleteRecordsForClient(log, Math.min(offset, this.highWatermark)),
    )
  }

  /**
   * The end offset of the records that retention may have deleted. It is the log start offset,
   * unless a DeleteRecords request has deleted the records from here to the log start.
   */
  get retentionDeletedEnd(): number {
    return retentionDeletedEndOf(this.#state)
  }

  /** Starts a new segment, unless the active one is empty. */
  roll(): void {
    rollUnlessEmpty(this.#writableState)
  }

  /**
   * The damage found so far: ranges of flushed bytes that fail validation. The log serves
   * everything else.
   */
  get damage(): readonly LogDamage[] {
    return this.#state.segments.flatMap((segment) =>
      segment.damage.map((damage) => ({ ...damage, file: segment.log.path })),
    )
  }

  /**
   * Replaces corrupt batches with batches that it fetches from another replica and validates. A
   * compacted log may be copied in full.
   */
  repair(damage: LogDamage, fetch: FetchBatches): Promise<RepairOutcome> {
    return this.whenUnpaused((log) => this.#rescanProducersAfter(repairDamage(log, damage, fetch)))
  }

  /** Atomically replaces all records with another replica's. Nothing may be appended meanwhile. */
  recopy(fetch: FetchBatches): Promise<void> {
    return this.whenUnpaused((log) => this.#rescanProducersAfter(recopyLog(log, fetch)))
  }

  /** True if the last compaction of this log has failed. */
  get isUncleanable(): boolean {
    return this.#state.compaction.failure !== null
  }

  /** Null unless the topic is compacted. */
  get compaction(): CompactionStatus | null {
    return this.config.cleanupCompact ? compactionStatus(this.#state) : null
  }

  /**
   * Records below this offset may have superseded older records in a compaction; 0 if the log was
   * never compacted. A follower that truncates below it must copy the whole log again, because the
   * cleaner has removed the superseded records.
   */
  get compactionUpperBound(): number {
    return compactionUpperBoundOf(this.#usableState)
  }

  /** Takes the log dir offline, because an assertion in the calling code has failed. */
  failDir(bug: AssertionError): void {
    this.#state.env.health.takeOffline(bug)
  }

  /** Expires the producers that have not written since `cutoffMs` (monotonic). */
  expireProducers(cutoffMs: number): void {
    const { producers, env } = this.#state
    producers.expire(cutoffMs)
    // Evict stale producers (whose batch timestamps are past the expiration time) above this log's
    // limit. All logs of the node share one limit, so this log's share shrinks when logs are added.
    producers.evictExcess(env.staleProducersMax())
  }

  // Only code in src/storage/log calls the methods from here on.

  /** Throws AssertionError: see invariants.ts. */
  checkInvariants(): void {
    if (this.isUsable) checkLogInvariants(this.#state)
  }

  async planCompaction(context: CompactionContext): Promise<CompactionPlan> {
    this.#usableState.config = this.config
    return this.#runSearch((log) => planCompaction(log, context))
  }

  /**
   * The log's internal state, even if the log is not usable. A move to another log dir replaces the
   * object, so do not keep a reference to it.
   */
  get state(): LogState {
    return this.#state
  }

  /** Runs `work`, which changes files. If the log is paused for a move, waits until it resumes. */
  whenUnpaused<T>(work: (log: LogState) => Promise<T>): Promise<T> {
    if (this.#movePause !== null) return this.#movePause.ended.then(() => this.whenUnpaused(work))
    return work(this.#usableState)
  }

  pauseForMove(pause: MovePause): void {
    this.#movePause = pause
  }

  /**
   * Closes the files, and continues with their copies in the log dir `env`. The log must be paused.
   */
  switchToLogDir(env: LogDirContext): void {
    this.#state = relocate(this.#state, env)
  }

  /** Ends the pause. */
  resume(): void {
    const pause = this.#movePause
    this.#movePause = null
    pause?.end()
    this.#saveEndGapsSoon()
    // The move has closed the old files, which aborted any running repair or producer state
    // rebuild. Start them again.
    if (pause?.isRenaming !== true || !this.isUsable) return
    if (needsProducerStateRebuild(this.#state)) void this.#rescanProducersAfter(Promise.resolve())
    if (this.damage.length > 0) this.#state.env.notifyDamage(this.#state.name)
  }

  get #usableState(): LogState {
    if (!this.isUsable) throw unusableError(this.#state)
    return this.#state
  }

  get #writableState(): LogState {
    if (this.#movePause === null) return this.#usableState
    throw new LogError(
      'BUSY',
      `Cannot append to ${this.#usableState.name} now: it is moving to another log dir`,
    )
  }

  /** Waits for the repair, and then rebuilds the producer state to include the repaired batches. */
  async #rescanProducersAfter<T>(repair: Promise<T>): Promise<T> {
    this.#runningRepairs += 1
    try {
      return await repair
    } finally {
      this.#producerRescan ??= new CoalescingTask(async () => {
        while (this.#movePause !== null) await this.#movePause.ended
        await rebuildProducerState(this.#state)
      })
      await this.#producerRescan.request()
      this.#runningRepairs -= 1
    }
  }

  /** Performs the file reads of `search`. Restarts it if the log's files change in the meantime. */
  async #runSearch<T>(search: (log: LogState) => ReadSteps<T>): Promise<T> {
    for (;;) {
      while (this.#movePause?.isRenaming) await this.#movePause.ended
      const log = this.#usableState
      const { segments } = log
      try {
        const result = await runReadsAsync(restartOnTruncation(log, () => search(log)))
        if (log === this.#state) return result
      } catch (error) {
        // The log has moved to another log dir during the search.
        if (log !== this.#state) continue
        if (error instanceof RecordsError) throw new LogError('UNREADABLE', error.message, error)
        const failure = log.env.health.handleError(error)
        // If a segment was deleted or swapped during the search, search the current ones.
        await log.compaction.runningSwap?.done
        if (failure.code !== 'CLOSED' || log.segments === segments) throw failure
      }
    }
  }
}
