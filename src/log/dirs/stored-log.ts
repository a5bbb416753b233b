import { partitionName, randomUuid } from '../../base/index.ts'
import type { TopicPartition, Uuid } from '../../base/index.ts'
import { DiskError, nextTurn } from '../../io/index.ts'
import type { LogConfig } from '../config.ts'
import { LogError } from '../errors.ts'
import { closedError } from '../log-state.ts'
import { abandonLog, closeLog } from '../maintenance.ts'
import type { LogManagerOptions } from '../manager-options.ts'
import { LOG_SUFFIX, offsetFileName, offsetsOf } from '../names.ts'
import { PartitionLog } from '../partition-log.ts'
import { loadLog } from '../recovery/loader.ts'
import { contentOf } from '../recovery/partition-dir.ts'
import type { DirContent } from '../recovery/partition-dir.ts'
import type { LogDir } from './log-dir.ts'
import { readLostMark, writeLostMark } from './markers.ts'
import {
  readPartitionMetadata,
  syncPartitionMetadata,
  writePartitionMetadata,
} from './partition-metadata.ts'

/** `found` on disk, `created` by this process, or `unlisted`: the metadata log. */
export type Origin = 'found' | 'created' | 'unlisted'

const DONE = Promise.resolve()

/**
 * A partition's directory. It has a name and a topic id, but no offsets: those belong to the
 * PartitionLog that {@link StoredLog.open} returns. So a starting node can list ten thousand
 * partitions without reading their logs.
 */
export class StoredLog {
  readonly topic: string
  readonly partition: number
  /** `topic-partition` */
  readonly name: string
  /** The log dir that holds the directory. Only the catalog changes it, after a move. */
  home: LogDir
  /** The log, once it is open. */
  opened: PartitionLog | null = null
  /**
   * If the log has lost records: the end that the checkpoints had recorded for it. 0 otherwise, and
   * after {@link forgetLoss}.
   */
  lostEnd = 0
  readonly #options: LogManagerOptions
  readonly #origin: Origin
  #topicId: Uuid | null = null
  #opening: Promise<PartitionLog> | null = null
  /** Kept until the log opens, because nothing changes its files before. */
  #closedExtent: LogExtent | null = null
  #isClosed = false
  #marking: Promise<void> = DONE

  constructor(home: LogDir, which: TopicPartition, origin: Origin, options: LogManagerOptions) {
    this.topic = which.topic
    this.partition = which.partition
    this.name = partitionName(which.topic, which.partition)
    this.home = home
    this.#origin = origin
    this.#options = options
  }

  /** The path of the partition's directory. */
  get dir(): string {
    return `${this.home.path}/${this.name}`
  }

  get logDir(): string {
    return this.home.path
  }

  /** From `partition.metadata`; null when that file is missing or torn. Throws DiskError. */
  get topicId(): Uuid | null {
    return (this.#topicId ??= readPartitionMetadata(this.home.disk, this.dir))
  }

  /** The {@link lostEnd} that is on disk, also while the log is closed. 0 if it cannot be read. */
  get markedLostEnd(): number {
    try {
      return readLostMark(this.home.disk, this.dir)
    } catch (error) {
      this.home.health.failed(error)
      return 0
    }
  }

  get content(): DirContent {
    return contentOf(this.home.disk, this.dir)
  }

  get config(): LogConfig {
    return this.opened?.config ?? this.#options.configOf(this.topic)
  }

  /**
   * The log's offsets and size, without opening it. Null if they are not known: the log cannot be
   * used, or waits for its recovery after a crash.
   */
  get extent(): LogExtent | null {
    const { opened, home } = this
    if (opened !== null) return opened.isUsable ? opened : null
    if (!this.#isClean || this.#isClosed || home.failure !== null) return null
    if (this.#opening === null) this.#closedExtent ??= closedExtent(home, this.name)
    return this.#closedExtent
  }

  /** True if the checkpoints show that a node has had a log with this name open here. */
  get wasServed(): boolean {
    // Not the high watermark: Apache Kafka leaves that line when it deletes a log dir's last log.
    return this.#hasRecoveryPoint
  }

  /**
   * False while a crash may have left something that this process has to recover. True for a stray,
   * which this process never recovers.
   */
  get isRecovered(): boolean {
    return this.opened !== null || this.#isClean || this.home.hasStray(this.name)
  }

  /**
   * Returns false if a clean-shutdown marker would hide what a crash did to this log.
   *
   * Nobody recovers a stray, but a later process may use it as a replica again. A recovery point
   * makes that process verify it despite the marker. Only a stray without a topic id forbids the
   * marker, because the marker would let it be accepted as the log of any topic with its name.
   */
  prepareCleanStop(): boolean {
    const { home, name } = this
    if (this.opened !== null || this.#isClean) return true
    if (home.failure !== null || !home.hasStray(name)) return false
    try {
      if (this.content !== 'log') return true
      if (this.topicId === null) return false
    } catch (error) {
      if (error instanceof DiskError) return false
      throw error
    }
    home.checkpoints.ensureRecoveryPoint(name)
    return true
  }

  /**
   * True when this is the log of that topic. A log without a topic id is accepted only if it was
   * ever fully flushed. Otherwise it may be left over, after a power cut, from an older topic with
   * the same name. Throws LogError.
   */
  belongsTo(topicId: Uuid): boolean {
    try {
      if (this.topicId !== null) return this.topicId === topicId
      return this.#wasFullyFlushed && this.content !== 'other'
    } catch (error) {
      throw this.home.health.failed(error)
    }
  }

  /**
   * Opens and recovers the log off the event loop, if the cluster's metadata assigns it to this
   * node. All callers get the same log. Rejects with LogError; a later call tries again.
   */
  open(): Promise<PartitionLog> {
    if (this.#isClosed) return Promise.reject(closedError(this.name))
    return this.home.health.guard(() => this.#existingOpen() ?? this.#open(this.#expectedTopicId()))
  }

  /** Like {@link open}, for a caller who knows that the log belongs to this topic. */
  async openAs(topicId: Uuid, config: LogConfig): Promise<PartitionLog> {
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
    return this.#closeBy(closeLog)
  }

  /** Closes without flushing. Resolves when nothing touches the directory any more. */
  abandon(): Promise<void> {
    return this.#closeBy(abandonLog)
  }

  async #closeBy(close: (log: PartitionLog) => Promise<void>): Promise<void> {
    this.cancelOpening()
    if (this.opened === null) await this.#opening?.catch(() => undefined)
    if (this.#marking !== DONE) await this.#marking
    if (this.opened !== null) await close(this.opened)
  }

  get #isClean(): boolean {
    return this.#origin === 'created' || this.home.lastStop.clean
  }

  /** True only above 0, because the checkpoint also lists logs that were never fully flushed. */
  get #hasRecoveryPoint(): boolean {
    return (this.home.checkpoints.offsetOf(this.name, 'recoveryPoint') ?? 0) > 0
  }

  get #wasFullyFlushed(): boolean {
    return this.home.lastStop.clean || this.#hasRecoveryPoint
  }

  /**
   * The topic id that the directory should have; null when unknown. Throws LogError if the metadata
   * does not assign this log to this node.
   */
  #expectedTopicId(): Uuid | null {
    const { topicIdOf } = this.#options
    if (topicIdOf === undefined) {
      if (this.topicId !== null || this.#wasFullyFlushed) return this.topicId
      // Give the log a random id. Once it is fully flushed, `belongsTo` would accept a log without
      // an id for any later topic with the same name.
      return randomUuid((size) => this.home.entropy.randomBytes(size))
    }
    const topicId = topicIdOf(this.topic, this.partition)
    if (topicId === null) throw closedError(this.name)
    if (this.belongsTo(topicId)) return topicId
    const message = `Cannot open ${this.dir}: its topic id is ${this.topicId ?? 'not readable'}, that of ${this.topic} is ${topicId}`
    this.home.noteStray(this.name, message)
    throw new LogError('WRONG_IDENTITY', message)
  }

  /** The promise of the open that is running or has succeeded; null if there is none. */
  #existingOpen(): Promise<PartitionLog> | null {
    return this.opened === null ? this.#opening : Promise.resolve(this.opened)
  }

  #open(topicId: Uuid | null, config?: LogConfig): Promise<PartitionLog> {
    const { health, partitionWork } = this.home
    this.#opening = partitionWork
      .run(() => this.#load(topicId, config))
      .catch((error: unknown) => {
        throw health.failed(error)
      })
      .finally(() => (this.#opening = null))
    return this.#opening
  }

  async #load(topicId: Uuid | null, config?: LogConfig): Promise<PartitionLog> {
    const { home, name, dir: path } = this
    // Yield to the event loop first. An empty log opens without waiting for the disk, so thousands
    // in a row would block the event loop.
    await nextTurn(home.clock)
    this.#checkUsable()
    if (topicId !== null && this.topicId === null) await this.#restoreId(topicId)
    // Keep the caller's string, which all partitions of the topic share.
    if (topicId === this.#topicId) this.#topicId = topicId
    const { configOf } = this.#options
    const markedEnd = readLostMark(home.disk, path)
    const knownEnd = Math.max(this.#knownEnd, markedEnd)
    const loaded = await loadLog({
      env: home,
      path,
      name,
      config: config ?? configOf(this.topic),
      listed: this.#origin !== 'unlisted',
      isClean: this.#isClean,
      isNewDirectory: !this.#hasRecoveryPoint,
      snapshotWithin: this.#options.snapshotWithin,
      mustNotTruncate: () =>
        this.#origin === 'unlisted' &&
        this.#isClean &&
        this.#options.isOnlyMetadataCopy?.() === true,
    })
    this.opened = new PartitionLog(this, loaded, config === undefined ? configOf : null)
    this.#closedExtent = null
    if (this.opened.logEnd < knownEnd) this.#reportLostEnd(this.opened.logEnd, knownEnd)
    if (this.lostEnd !== markedEnd) await this.#markLoss()
    this.#checkUsable()
    if (this.opened.damage.length > 0) home.damaged(name)
    return this.opened
  }

  /** The missing records are back, or were given up. */
  forgetLoss(): void {
    this.lostEnd = 0
    if (!this.#isClosed) void this.#markLoss()
  }

  /**
   * Runs `work`, which may rename the log's directory, while no write of its `highwater.lost` file
   * is running.
   */
  withLostMarkLock<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#marking.then(work)
    this.#marking = Promise.allSettled([done]).then(() => {})
    return done
  }

  /**
   * Writes or removes `highwater.lost`. Never rejects: on a full disk, the loss is known only for
   * as long as this process lives.
   */
  #markLoss(): Promise<void> {
    // Only a broker's partitions have other replicas to compare with.
    if (this.#options.topicIdOf === undefined || this.#origin === 'unlisted') return this.#marking
    return (this.#marking = this.#marking
      .then(() => writeLostMark(this.home.disk, this.dir, this.lostEnd))
      .catch((error: unknown) => void this.home.health.failed(error)))
  }

  /** How far the checkpoints say that the log has reached. */
  get #knownEnd(): number {
    const { checkpoints } = this.home
    // An embedded log truncates below its high watermark at will, and checkpoints that only later.
    const isEmbedded = this.#options.topicIdOf === undefined
    if (isEmbedded) return checkpoints.offsetOf(this.name, 'recoveryPoint') ?? 0
    return checkpoints.endOf(this.name)
  }

  #reportLostEnd(logEnd: number, knownEnd: number): void {
    this.lostEnd = knownEnd
    const message = `${this.dir} ends at offset ${logEnd}, but had reached ${knownEnd}: it is an older copy, or has lost files or unflushed records. Unless another replica has them, new records get the offsets from ${logEnd} on again`
    this.home.telemetry.log('warn', 'log.lost', message, { partition: this.name, logEnd, knownEnd })
  }

  /**
   * Writes a missing topic id. Syncs it now only if the log was flushed before; otherwise the log's
   * first flush does that.
   */
  async #restoreId(topicId: Uuid): Promise<void> {
    const { disk, writer, health } = this.home
    await writePartitionMetadata(disk, this.dir, topicId)
    this.#topicId = topicId
    if (!this.#hasRecoveryPoint) return
    await health.synced(syncPartitionMetadata(writer, this.dir))
    await health.synced(disk.syncDirectory(this.dir))
  }

  #checkUsable(): void {
    this.home.health.check()
    if (this.#isClosed) throw closedError(this.name)
  }
}

// The offsets and the size of a log that is not open, from its checkpoints and file names.

export interface LogExtent {
  readonly logStart: number
  readonly logEnd: number
  readonly sizeBytes: number
}

/**
 * Only for a log that was closed cleanly, because its checkpoints then name its end. Reads no file.
 * Returns null if the directory cannot be listed, or has records that the checkpoints do not know.
 */
function closedExtent({ disk, checkpoints, path }: LogDir, name: string): LogExtent | null {
  const dir = `${path}/${name}`
  try {
    const names = disk.list(dir).map((entry) => entry.name)
    const baseOffsets = offsetsOf(names, LOG_SUFFIX)
    const sizes = baseOffsets.map(
      (offset) => disk.stat(`${dir}/${offsetFileName(offset, LOG_SUFFIX)}`)?.sizeBytes ?? 0,
    )
    const lastBase = baseOffsets.at(-1) ?? 0
    const logEnd = Math.max(checkpoints.endOf(name), lastBase)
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
