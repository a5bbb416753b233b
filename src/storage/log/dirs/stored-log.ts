import { partitionName, randomUuid } from '#foundation/base'
import type { TopicPartition, Uuid } from '#foundation/base'
import { DiskError, nextTurn } from '#foundation/io'
import type { LogConfig } from '../config.ts'
import { ignoreLogError, LogError } from '../errors.ts'
import { closedError } from '../log-state.ts'
import { assessLoss, NO_LOSS } from '../loss/evidence.ts'
import type { LossEvidence } from '../loss/evidence.ts'
import { closeLogWithoutFlush, closeLog } from '../maintenance.ts'
import type { LogManagerOptions } from '../manager-options.ts'
import { LOG_SUFFIX, offsetFileName, offsetsOfFileNames } from '../names.ts'
import { PartitionLog } from '../partition-log.ts'
import { loadLog } from '../recovery/loader.ts'
import { classifyDirContent } from '../recovery/partition-dir.ts'
import type { DirContent } from '../recovery/partition-dir.ts'
import type { LogDir } from './log-dir.ts'
import { readDataLossMarker, readEndsBeforeLoss, writeDataLossMarker } from './markers.ts'
import {
  readPartitionMetadata,
  syncPartitionMetadata,
  writePartitionMetadata,
} from './partition-metadata.ts'

/**
 * How a log came to be registered: `existing` on disk at startup, `created` by this process, or
 * opened as the KRaft `metadataLog`.
 */
export type LogOrigin = 'existing' | 'created' | 'metadataLog'

const NO_PENDING_WRITES = Promise.resolve()

/**
 * A handle on a partition's directory, whose log is opened lazily. It has a name and a topic id;
 * {@link StoredLog.open} recovers the log and returns the PartitionLog. So a starting node can list
 * ten thousand partitions without reading their logs.
 */
export class StoredLog {
  readonly topic: string
  readonly partition: number
  /** `topic-partition` */
  readonly name: string
  /**
   * The log dir that holds the directory. Only the catalog (the node's registry of logs) changes
   * it, after a move between log dirs.
   */
  parentDir: LogDir
  /** The log, once it is open. */
  openedLog: PartitionLog | null = null
  /** How far the log had reached, if it has lost records. {@link clearLossMarker} resets it. */
  endsBeforeLoss = NO_LOSS
  readonly #options: LogManagerOptions
  readonly #origin: LogOrigin
  #topicId: Uuid | null = null
  #opening: Promise<PartitionLog> | null = null
  /** Cached until the log opens, because its files do not change before that. */
  #offsetsAndSizeWhileClosed: LogOffsetsAndSize | null = null
  #isClosed = false
  /** Serializes the writes of the data loss marker. */
  #dataLossMarkerWrites: Promise<void> = NO_PENDING_WRITES

  constructor(
    parentDir: LogDir,
    topicPartition: TopicPartition,
    origin: LogOrigin,
    options: LogManagerOptions,
  ) {
    this.topic = topicPartition.topic
    this.partition = topicPartition.partition
    this.name = partitionName(topicPartition.topic, topicPartition.partition)
    this.parentDir = parentDir
    this.#origin = origin
    this.#options = options
  }

  /** The path of the partition's directory. */
  get dir(): string {
    return `${this.parentDir.path}/${this.name}`
  }

  get logDir(): string {
    return this.parentDir.path
  }

  /** From `partition.metadata`; null when that file is missing or torn. Throws DiskError. */
  get topicId(): Uuid | null {
    return (this.#topicId ??= readPartitionMetadata(this.parentDir.disk, this.dir))
  }

  /**
   * The log end offset in the data loss marker (the file `highwater.lost`), available
   * without opening the log. 0 if it cannot be read.
   */
  get persistedLogEndBeforeLoss(): number {
    try {
      return readDataLossMarker(this.parentDir.disk, this.dir)
    } catch (error) {
      this.parentDir.health.handleError(error)
      return 0
    }
  }

  /** Whether the directory holds a log, is empty, or holds only unrelated files (`other`). */
  get content(): DirContent {
    return classifyDirContent(this.parentDir.disk, this.dir)
  }

  get config(): LogConfig {
    return this.openedLog?.config ?? this.#options.configOf(this.topic)
  }

  /**
   * The log's offsets and size, without opening it. Null if they are not known: the log cannot be
   * used, or waits for its recovery after a crash.
   */
  get offsetsAndSize(): LogOffsetsAndSize | null {
    const { openedLog: opened, parentDir } = this
    if (opened !== null) return opened.isUsable ? opened : null
    if (!this.#needsNoRecovery || this.#isClosed || parentDir.failure !== null) return null
    if (this.#opening === null)
      this.#offsetsAndSizeWhileClosed ??= offsetsAndSizeOfClosedLog(parentDir, this.name)
    return this.#offsetsAndSizeWhileClosed
  }

  /** True if the checkpoints show that a log with this name has had records in this log dir. */
  get hasCheckpointedRecords(): boolean {
    // A high watermark entry is no evidence: Apache Kafka leaves it in the checkpoint when it
    // deletes a log dir's last log.
    return this.#hasRecoveryPoint
  }

  /**
   * False while the log still needs recovery after an unclean shutdown. True for a stray (a
   * directory that is not a replica of this node), which is never recovered.
   */
  get isRecovered(): boolean {
    return this.openedLog !== null || this.#needsNoRecovery || this.parentDir.hasStray(this.name)
  }

  /**
   * Returns false if the clean-shutdown marker must not be written, because this log still needs
   * crash recovery.
   *
   * A stray is never recovered, but a later process may use it as a replica again. So it gets a
   * recovery point, which makes that process verify it despite the marker. Only a stray without a
   * topic id prevents writing the marker, because {@link belongsTo} would then accept it for any
   * topic with its name.
   */
  prepareCleanShutdown(): boolean {
    const { parentDir, name } = this
    if (this.openedLog !== null || this.#needsNoRecovery) return true
    if (parentDir.failure !== null || !parentDir.hasStray(name)) return false
    try {
      if (this.content !== 'log') return true
      if (this.topicId === null) return false
    } catch (error) {
      if (error instanceof DiskError) return false
      throw error
    }
    parentDir.checkpoints.ensureRecoveryPoint(name)
    return true
  }

  /**
   * True when this is the log of that topic. A log without a topic id is accepted only if it was
   * closed cleanly or has a recovery point above 0. Otherwise it may be left over, after a power
   * cut, from an older topic with the same name. Throws LogError.
   */
  belongsTo(topicId: Uuid): boolean {
    try {
      if (this.topicId !== null) return this.topicId === topicId
      return this.#wasClosedCleanlyOrCheckpointed && this.content !== 'other'
    } catch (error) {
      throw this.parentDir.health.handleError(error)
    }
  }

  /**
   * Opens and recovers the log off the event loop, if the cluster's metadata assigns it to this
   * node. All callers get the same log. Rejects with LogError; a later call tries again.
   */
  open(): Promise<PartitionLog> {
    if (this.#isClosed) return Promise.reject(closedError(this.name))
    return this.parentDir.health.withErrorHandling(
      () => this.#existingOpen() ?? this.#open(this.#expectedTopicId()),
    )
  }

  /** Like {@link open}, for a caller who knows that the log belongs to this topic. */
  async openWithTopicId(topicId: Uuid, config: LogConfig): Promise<PartitionLog> {
    const log = await (this.#existingOpen() ?? this.#open(topicId, config))
    log.configure(config)
    return log
  }

  /** Rejects an open that is still queued, so that a shutdown need not wait for it. */
  cancelOpening(): void {
    this.#isClosed = true
  }

  /** Flushes and closes the log if it is open. Rejects with LogError. */
  close(): Promise<void> {
    return this.#closeWith(closeLog)
  }

  /** Closes without a full flush. Resolves when nothing touches the directory any more. */
  closeWithoutFlush(): Promise<void> {
    return this.#closeWith(closeLogWithoutFlush)
  }

  async #closeWith(close: (log: PartitionLog) => Promise<void>): Promise<void> {
    this.cancelOpening()
    if (this.openedLog === null) await this.#opening?.catch(() => undefined)
    if (this.#dataLossMarkerWrites !== NO_PENDING_WRITES) await this.#dataLossMarkerWrites
    if (this.openedLog !== null) await close(this.openedLog)
  }

  get #needsNoRecovery(): boolean {
    return this.#origin === 'created' || this.parentDir.lastShutdown.clean
  }

  /**
   * True if the checkpointed recovery point is above 0. An entry alone is not enough, because the
   * checkpoint also lists logs whose recovery point has never advanced.
   */
  get #hasRecoveryPoint(): boolean {
    return (this.parentDir.checkpoints.offsetOf(this.name, 'recoveryPoint') ?? 0) > 0
  }

  get #wasClosedCleanlyOrCheckpointed(): boolean {
    return this.parentDir.lastShutdown.clean || this.#hasRecoveryPoint
  }

  /**
   * The topic id that the directory should have; null when unknown. Throws LogError if the metadata
   * does not assign this log to this node.
   */
  #expectedTopicId(): Uuid | null {
    const { topicIdOf } = this.#options
    if (topicIdOf === undefined) {
      if (this.topicId !== null || this.#wasClosedCleanlyOrCheckpointed) return this.topicId
      // Give the log a random id. Once its recovery point has advanced, `belongsTo` would accept a
      // log without an id for any later topic with the same name.
      return randomUuid((size) => this.parentDir.entropy.randomBytes(size))
    }
    const topicId = topicIdOf(this.topic, this.partition)
    if (topicId === null) throw closedError(this.name)
    if (this.belongsTo(topicId)) return topicId
    const message = `Cannot open ${this.dir}: its topic id is ${this.topicId ?? 'unreadable'}, but topic ${this.topic} has id ${topicId}`
    this.parentDir.addStray(this.name, message)
    throw new LogError('WRONG_IDENTITY', message)
  }

  /** The promise of the open that is running or has succeeded; null if there is none. */
  #existingOpen(): Promise<PartitionLog> | null {
    return this.openedLog === null ? this.#opening : Promise.resolve(this.openedLog)
  }

  #open(topicId: Uuid | null, config?: LogConfig): Promise<PartitionLog> {
    const { health, partitionOpenPermits } = this.parentDir
    this.#opening = partitionOpenPermits
      .run(() => this.#load(topicId, config))
      .catch((error: unknown) => {
        throw health.handleError(error)
      })
      .finally(() => (this.#opening = null))
    return this.#opening
  }

  async #load(topicId: Uuid | null, config?: LogConfig): Promise<PartitionLog> {
    const { parentDir, name, dir: path } = this
    // Yield to the event loop first. An empty log opens without waiting for the disk, so thousands
    // in a row would block the event loop.
    await nextTurn(parentDir.clock)
    this.#checkUsable()
    if (topicId !== null && this.topicId === null) await this.#writeMissingTopicId(topicId)
    // The ids are equal. Keep the caller's string instance to save memory: all partitions of the
    // topic share it.
    if (topicId === this.#topicId) this.#topicId = topicId
    const { configOf } = this.#options
    const evidence = this.#gatherLossEvidence()
    const loaded = await loadLog({
      env: parentDir,
      path,
      name,
      config: config ?? configOf(this.topic),
      isDataLog: this.#origin !== 'metadataLog',
      leaderEpochMax: this.#options.leaderEpochMax,
      isClean: this.#needsNoRecovery,
      // Until the log has been flushed, its directory's entry in the log dir may not be durable.
      isNewDirectory: !this.#hasRecoveryPoint,
      // If flushed records were lost, finds an application snapshot from whose offset the log can
      // continue.
      findSnapshotOffsetInRange: this.#options.findSnapshotOffsetInRange,
      mustNotTruncate: () =>
        this.#origin === 'metadataLog' &&
        this.#needsNoRecovery &&
        this.#options.isOnlyMetadataCopy?.() === true,
      beforeCheckpoints: async (logEnd) => {
        const loss = assessLoss(evidence, logEnd)
        if (loss.logEnd > this.endsBeforeLoss.logEnd) this.#reportLostRecords(logEnd, loss.logEnd)
        this.endsBeforeLoss = loss
        const isMarkerCurrent =
          loss.logEnd === evidence.marker.logEnd &&
          loss.flushedCommittedEnd === evidence.marker.flushedCommittedEnd
        // If this fails, the log stays closed, and so its checkpoints go on showing the loss.
        if (!isMarkerCurrent) await this.#persistDataLossMarker()
      },
    })
    this.openedLog = new PartitionLog(this, loaded, config === undefined ? configOf : null)
    this.#offsetsAndSizeWhileClosed = null
    this.#checkUsable()
    // `damage` lists the ranges of flushed records that were found corrupt.
    if (this.openedLog.damage.length > 0) parentDir.notifyDamage(name)
    return this.openedLog
  }

  /**
   * Writes the data loss marker, before the open log gives up its records from `offset` on. Rejects
   * with LogError if it cannot, and the log must then keep them.
   */
  async markLoss(offset: number): Promise<void> {
    const { logEnd = 0, durableEnd = 0, highWatermark = 0 } = this.openedLog ?? {}
    const before = this.endsBeforeLoss
    const flushedCommittedEnd = Math.min(durableEnd, highWatermark)
    this.endsBeforeLoss = {
      logEnd: Math.max(before.logEnd, logEnd),
      flushedCommittedEnd: Math.max(
        before.flushedCommittedEnd,
        flushedCommittedEnd > offset ? flushedCommittedEnd : 0,
      ),
    }
    await this.#persistDataLossMarker()
  }

  /**
   * Clears {@link endsBeforeLoss}, because the lost records were replicated again or their loss
   * was accepted.
   */
  clearLossMarker(): void {
    this.endsBeforeLoss = NO_LOSS
    // A marker that stays only makes the next process compare the log with its peers again.
    if (!this.#isClosed) this.#persistDataLossMarker().catch(ignoreLogError)
  }

  /**
   * Runs `work`, which may rename the log's directory, while no write of its `highwater.lost` file
   * is running.
   */
  withDataLossMarkerLock<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#dataLossMarkerWrites.then(work)
    this.#dataLossMarkerWrites = Promise.allSettled([done]).then(() => {})
    return done
  }

  /** Writes or removes `highwater.lost`. Rejects with LogError, as on a full disk. */
  async #persistDataLossMarker(): Promise<void> {
    // The marker only serves replication, so an embedded log and the metadata log have none.
    if (this.#options.topicIdOf === undefined || this.#origin === 'metadataLog') return
    const { disk, health } = this.parentDir
    const write = (): Promise<void> =>
      writeDataLossMarker(
        disk,
        this.dir,
        this.endsBeforeLoss.logEnd,
        this.endsBeforeLoss.flushedCommittedEnd,
      )
    await this.withDataLossMarkerLock(() => health.withErrorHandling(write))
  }

  /** Call it before recovery, which overwrites the checkpoints. Throws DiskError. */
  #gatherLossEvidence(): LossEvidence {
    const { checkpoints, disk } = this.parentDir
    return {
      isReplica: this.#options.topicIdOf !== undefined,
      checkpoints: {
        logStart: checkpoints.offsetOf(this.name, 'logStart') ?? 0,
        recoveryPoint: checkpoints.offsetOf(this.name, 'recoveryPoint') ?? 0,
        highWatermark: checkpoints.offsetOf(this.name, 'highWatermark') ?? 0,
      },
      marker: readEndsBeforeLoss(disk, this.dir),
      foundEarlier: this.endsBeforeLoss,
    }
  }

  #reportLostRecords(logEnd: number, previousEnd: number): void {
    const message = `${this.dir} ends at offset ${logEnd}, but had reached ${previousEnd}: it is an older copy, or has lost files or unflushed records. Unless another replica has them, new records will reuse the offsets from ${logEnd} on`
    this.parentDir.telemetry.log('warn', 'log.lost', message, {
      partition: this.name,
      logEnd,
      knownEnd: previousEnd,
    })
  }

  /**
   * Writes a missing topic id. Fsyncs it now only if the log was flushed before; otherwise the
   * log's first flush does that.
   */
  async #writeMissingTopicId(topicId: Uuid): Promise<void> {
    const { disk, writer, health } = this.parentDir
    await writePartitionMetadata(disk, this.dir, topicId)
    this.#topicId = topicId
    if (!this.#hasRecoveryPoint) return
    await health.awaitOrTakeOffline(syncPartitionMetadata(writer, this.dir))
    await health.awaitOrTakeOffline(disk.syncDirectory(this.dir))
  }

  #checkUsable(): void {
    this.parentDir.health.throwIfFailed()
    if (this.#isClosed) throw closedError(this.name)
  }
}

// The start offset, end offset and size of a log. For a log that is not open, they are derived from
// its checkpoints and file names.

export interface LogOffsetsAndSize {
  readonly logStart: number
  readonly logEnd: number
  readonly sizeBytes: number
}

/**
 * Only for a log that was closed cleanly, because only then do the checkpoints have its end offset.
 * Reads no file. Returns null if the directory cannot be listed, or has records that the
 * checkpoints do not cover.
 */
function offsetsAndSizeOfClosedLog(
  { disk, checkpoints, path }: LogDir,
  name: string,
): LogOffsetsAndSize | null {
  const dir = `${path}/${name}`
  try {
    const names = disk.list(dir).map((entry) => entry.name)
    const baseOffsets = offsetsOfFileNames(names, LOG_SUFFIX)
    const sizes = baseOffsets.map(
      (offset) => disk.stat(`${dir}/${offsetFileName(offset, LOG_SUFFIX)}`)?.sizeBytes ?? 0,
    )
    const lastBase = baseOffsets.at(-1) ?? 0
    const logEnd = Math.max(checkpoints.highestOffsetOf(name), lastBase)
    if (logEnd === lastBase && (sizes.at(-1) ?? 0) > 0) return null
    return {
      logStart: Math.max(checkpoints.offsetOf(name, 'logStart') ?? 0, baseOffsets[0] ?? 0),
      logEnd,
      sizeBytes: sizes.reduce((sum, size) => sum + size, 0),
    }
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}
