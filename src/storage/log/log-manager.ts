/**
 * Manages all logs of a node, like Kafka's LogManager: opens and closes the log dirs, and runs the
 * background work.
 */
import { partitionName, Semaphore } from '#foundation/base'
import type { TopicPartition, Uuid } from '#foundation/base'
import type { AsyncDisk } from '#foundation/io'
import type { Cleaner, CreateCleaner } from './compaction/cleaner.ts'
import type { LogConfig } from './config.ts'
import { Scrubber } from './damage/scrubber.ts'
import type { ScrubStatus } from './damage/scrubber.ts'
import { LogRegistry } from './dirs/catalog.ts'
import { LogDir } from './dirs/log-dir.ts'
import type { LogDirOptions } from './dirs/log-dir.ts'
import { StoredLog } from './dirs/stored-log.ts'
import { Eraser } from './erasure/eraser.ts'
import { LogError } from './errors.ts'
import { Housekeeping } from './housekeeping.ts'
import { rejectFlushWaiters } from './maintenance.ts'
import { producerExpirationMsOf } from './manager-options.ts'
import type {
  LogDeps,
  LogDirStatus,
  LogManagerOptions,
  MissingLog,
  UncleanableLog,
} from './manager-options.ts'
import { LogDirMoves } from './moves/moves.ts'
import { META_PROPERTIES } from './names.ts'
import type { PartitionLog } from './partition-log.ts'

const OPEN_FILES_PER_DIR_MIN = 2
const DEFAULT_OPEN_FILES_MAX = 500
const CONCURRENT_CLOSES_MAX = 8
const DEFAULT_MOVE_SETTINGS = { concurrentMovesMax: 1, bytesPerSecond: Infinity }

interface OpenOptions extends LogManagerOptions {
  /** From `cleanerWith`. Without it, no log is compacted. */
  readonly cleaner?: CreateCleaner
}

export class LogManager {
  /** Called when new corruption ("damage") is found in the flushed records of a log. */
  onDamage: (log: PartitionLog) => void = () => {}
  /** The log cleaner; null if the options do not enable it. */
  readonly cleaner: Cleaner | null
  /** Removes deleted records from the disk. */
  readonly eraser: Eraser
  /** Moves logs between the log dirs. */
  readonly moves: LogDirMoves
  readonly #options: LogManagerOptions
  readonly #dirs: LogDir[] = []
  /** The registry of which log dir holds which partition. */
  readonly #catalog: LogRegistry
  readonly #metadataLogs = new Map<string, StoredLog>()
  /** Runs retention, producer id expiration, and the recovery of unopened logs. */
  readonly #housekeeping: Housekeeping
  /** Runs the scrub: a periodic background check of all logs for corruption. */
  readonly #scrubber: Scrubber
  #isClosed = false

  private constructor(deps: LogDeps, options: OpenOptions) {
    this.#options = options
    this.#catalog = new LogRegistry(options)
    const { moveSettings = () => DEFAULT_MOVE_SETTINGS } = options
    this.moves = new LogDirMoves(this.#catalog, this.#dirs, moveSettings)
    this.#housekeeping = new Housekeeping(deps, {
      logs: () => this.list(),
      retentionCheckIntervalMs: options.retentionCheckIntervalMs ?? 5 * 60 * 1000,
      producerExpirationMs: () => producerExpirationMsOf(options),
      afterRetention: () => this.eraser.check(),
    })
    const { retentionClock } = this.#housekeeping
    const cleanerDeps = { ...deps, logs: () => this.list(), retentionClock }
    this.cleaner = options.cleaner?.(cleanerDeps) ?? null
    this.eraser = new Eraser({ ...cleanerDeps, dirs: this.#dirs, cleaner: this.cleaner })
    this.#scrubber = new Scrubber(deps, {
      logs: () => this.list(),
      intervalMs: options.scrubIntervalMs ?? -1,
      bytesPerSecond: options.scrubBytesPerSecond ?? 8 * 1024 * 1024,
    })
  }

  /**
   * Locks and checks the log dirs and lists their partitions, without opening any. Rejects with
   * LogError LOCKED, NOT_FORMATTED, WRONG_IDENTITY, UNREADABLE (`meta.properties`, or one partition
   * in two log dirs), NO_SPACE, TOO_MANY_FILES, or FAILED when no log dir works.
   */
  static async open(deps: LogDeps, options: OpenOptions): Promise<LogManager> {
    const manager = new LogManager(deps, options)
    try {
      await manager.#openDirs(deps)
      await manager.#catalog.finishInterruptedChanges()
      manager.#catalog.findMissing()
    } catch (error) {
      for (const dir of manager.#dirs) await dir.undoOpen()
      throw error
    }
    if (options.whenConfigsLoaded === undefined) manager.#startBackgroundWork()
    else void options.whenConfigsLoaded.then(() => manager.#startBackgroundWork())
    return manager
  }

  get dirs(): readonly LogDirStatus[] {
    return this.#dirs
  }

  get openFileCount(): number {
    return this.#dirs.reduce((sum, { writer }) => sum + writer.files.openCount, 0)
  }

  /** The broker epoch of the last clean shutdown; null unless all log dirs have the same epoch. */
  get previousBrokerEpoch(): number | null {
    const epochs = new Set(this.#dirs.map((dir) => dir.lastShutdown.brokerEpoch))
    const [epoch] = epochs
    return epochs.size === 1 ? (epoch ?? null) : null
  }

  /** True if a log dir's file system is case-insensitive. */
  get ignoresCase(): boolean {
    const otherSpelling = META_PROPERTIES.toUpperCase()
    return this.#dirs.some(({ disk, path }) => disk.exists(`${path}/${otherSpelling}`))
  }

  get scrubStatus(): ScrubStatus {
    return this.#scrubber.status
  }

  /**
   * Takes a log dir offline, because the caller has left it in a state that only a restart can
   * repair.
   */
  failDir(path: string, cause: LogError): LogError {
    return this.#dirAt(path).health.takeOffline(cause)
  }

  /**
   * The disk through which other modules must write their files in a log dir, so that the log dir
   * can track every fsync on its device.
   */
  diskOf(path: string): AsyncDisk {
    return this.#dirAt(path).disk
  }

  /** False if another process may have taken the log dir. It asks the disk. */
  holdsLockOf(path: string): Promise<boolean> {
    return this.#dirAt(path).lock.check()
  }

  /**
   * For the simulation tests. Throws AssertionError if an open log breaks a rule of invariants.ts.
   */
  checkInvariants(): void {
    for (const { openedLog } of this.list()) openedLog?.checkInvariants()
    for (const { openedLog } of this.#metadataLogs.values()) openedLog?.checkInvariants()
  }

  /** Null when this node has no such log, or its log dir is offline. */
  get(topic: string, partition: number): StoredLog | null {
    return this.#catalog.get(partitionName(topic, partition))
  }

  list(): Iterable<StoredLog> {
    return this.#catalog.list()
  }

  /** The open logs, without the metadata log. */
  *opened(): Generator<PartitionLog> {
    for (const { openedLog } of this.list()) if (openedLog !== null) yield openedLog
  }

  /** The compacted logs whose last compaction has failed. */
  uncleanableLogs(): UncleanableLog[] {
    return [...this.opened()].flatMap((log) => {
      const status = log.isUncleanable ? log.compaction : null
      if (status === null || status.problem === null) return []
      const { topic, partition, logDir } = log
      return { topic, partition, logDir, dirtyBytes: status.dirtyBytes, problem: status.problem }
    })
  }

  /**
   * Opens the log of this topic's partition, or creates it in the log dir with the fewest
   * partitions. A directory with the same name but another topic id is renamed to `…-stray`. So
   * is a stray of this topic, unless `mayUseStray`.
   * Rejects with LogError CLOSED, NO_SPACE, INVALID, UNREADABLE, or FAILED, which includes the case
   * that a failed log dir may hold the partition.
   */
  openOrCreate(
    topic: string,
    partition: number,
    topicId: Uuid,
    config: LogConfig,
    { mayUseStray = true } = {},
  ): Promise<PartitionLog> {
    return this.#catalog.openOrCreate({ topic, partition }, topicId, config, mayUseStray)
  }

  /**
   * Closes the log, renames its directory, and removes that after `file.delete.delay.ms`. Does
   * nothing if the log is missing or belongs to a topic other than `topicId`. Rejects with
   * LogError.
   */
  delete(topic: string, partition: number, topicId?: Uuid): Promise<void> {
    return this.#catalog.delete({ topic, partition }, topicId)
  }

  /**
   * Marks a log as a stray, that is, one that the cluster metadata does not assign to this node.
   * The log is removed from the catalog, but its files stay. Rejects with LogError.
   */
  markStray(log: StoredLog): Promise<void> {
    return this.#catalog.markStray(log)
  }

  /**
   * Renames a stray log to `…-stray` if it has this partition's name but another topic id. Rejects
   * with LogError.
   */
  renameConflictingStray(topic: string, partition: number, topicId: Uuid): Promise<void> {
    return this.#catalog.renameConflictingStray({ topic, partition }, topicId)
  }

  /**
   * The partitions that have no directory in any log dir, although startup found evidence of them:
   * checkpoint entries above offset 0, or a leftover directory of a move between log dirs.
   */
  missing(): MissingLog[] {
    return this.#catalog.missing()
  }

  /** Removes the checkpoint entries of a {@link missing} partition. Rejects with LogError. */
  forgetMissing(topicPartition: TopicPartition): Promise<void> {
    return this.#catalog.forgetMissing(topicPartition)
  }

  /** Resolves when no partition is being created, deleted or renamed. */
  idle(): Promise<void> {
    return this.#catalog.idle()
  }

  /**
   * Opens or creates the KRaft metadata log, `__cluster_metadata-0`. It has no checkpoint entries
   * and no retention, so opening it verifies all of it. Rejects with LogError.
   */
  async openMetadataLog(
    logDir: string,
    topic: string,
    partition: number,
    topicId: Uuid,
    config: LogConfig,
  ): Promise<PartitionLog> {
    const dir = this.#dirAt(logDir)
    dir.health.throwIfFailed()
    const stored =
      this.#metadataLogs.get(partitionName(topic, partition)) ??
      new StoredLog(dir, { topic, partition }, 'metadataLog', this.#options)
    this.#metadataLogs.set(stored.name, stored)
    await dir.health.withErrorHandling(() => dir.disk.makeDirectoryAsync(stored.dir))
    return stored.openWithTopicId(topicId, config)
  }

  /**
   * Flushes and closes all logs. Then writes the clean-shutdown marker in each log dir, unless that
   * log dir is offline, or one of its logs could not be closed or was never recovered.
   */
  async close(options: { readonly brokerEpoch?: number } = {}): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    await Promise.all([
      this.moves.stop(),
      this.#catalog.close(),
      this.#housekeeping.stop(),
      this.#scrubber.stop(),
      this.cleaner?.stop(),
      this.eraser.stop(),
    ])
    for (const dir of this.#dirs) await dir.quiesce()
    const uncleanDirs = new Set<LogDir>()
    const closePermits = new Semaphore(CONCURRENT_CLOSES_MAX)
    const logs = [...this.list(), ...this.#metadataLogs.values()]
    await Promise.all(
      logs.map((stored) =>
        closePermits.run(() => stored.close()).catch(() => uncleanDirs.add(stored.parentDir)),
      ),
    )
    for (const stored of [...logs, ...this.#catalog.strays()]) {
      if (!stored.prepareCleanShutdown()) uncleanDirs.add(stored.parentDir)
    }
    for (const dir of this.#dirs) await dir.close(!uncleanDirs.has(dir), options.brokerEpoch ?? -1)
  }

  async #openDirs(deps: LogDeps): Promise<void> {
    const { dirs, metadataDir } = this.#options
    const {
      openFilesMax = Math.min(DEFAULT_OPEN_FILES_MAX, deps.disk.filesMax ?? DEFAULT_OPEN_FILES_MAX),
    } = this.#options
    const paths = metadataDir === undefined ? dirs : [...new Set([...dirs, metadataDir])]
    const options: LogDirOptions = {
      ...this.#options,
      openFilesMax: Math.max(OPEN_FILES_PER_DIR_MIN, Math.floor(openFilesMax / paths.length)),
      hasCleaner: this.cleaner !== null,
      logCount: () => this.#catalog.size,
      onDamage: (name) => this.#onDamage(name),
      onFailure: (dir, error) => this.#onFailure(dir, error),
    }
    // Take all locks first: after a crash, each may have to wait out the lease of its last holder.
    for (const path of paths) {
      const dir = new LogDir(deps, options, path)
      this.#dirs.push(dir)
      dir.takeLock()
    }
    for (const dir of this.#dirs) {
      await dir.open()
      this.#catalog.addDir(dir)
    }
    if (this.#dirs.every((dir) => dir.failure !== null)) this.#dirs[0]?.health.throwIfFailed()
  }

  #startBackgroundWork(): void {
    this.#housekeeping.start(this.#dirs.some((dir) => !dir.lastShutdown.clean))
    this.#scrubber.start()
    // The reserve is a ballast file that holds space for deleting data on a full disk.
    for (const dir of this.#dirs) if (!this.#isClosed && dir.failure === null) dir.reserve?.start()
    this.cleaner?.start()
    this.moves.resume()
  }

  #dirAt(path: string): LogDir {
    const dir = this.#dirs.find((candidate) => candidate.path === path)
    if (dir !== undefined) return dir
    throw new LogError('NOT_FOUND', `Cannot use ${path}: it is not one of the log dirs`)
  }

  #onDamage(name: string): void {
    const log = this.#catalog.get(name)?.openedLog ?? null
    if (log !== null) this.onDamage(log)
  }

  #onFailure(dir: LogDir, error: LogError): void {
    this.#catalog.dropDir(dir, error)
    this.moves.cancelMovesOfDir(dir)
    for (const { parentDir, openedLog } of this.#metadataLogs.values()) {
      if (parentDir === dir && openedLog !== null) rejectFlushWaiters(openedLog.state, error)
    }
    this.#options.onDirFailure?.(dir, error)
  }
}
