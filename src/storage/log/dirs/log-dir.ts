/**
 * One directory of `log.dirs`: its lock, its `meta.properties`, and the services that its logs
 * share.
 */
import { dirname } from 'node:path'
import { randomUuid, Semaphore } from '#foundation/base'
import type { DiskReading, Uuid } from '#foundation/base'
import { DirLock, DiskError } from '#foundation/io'
import type { AsyncDisk, Clock, Disk, Entropy, Telemetry } from '#foundation/io'
import { withDeviceLimits } from '../disk/device.ts'
import { DirWriter } from '../disk/dir-writer.ts'
import { diskWithReserve } from '../disk/disk-with-reserve.ts'
import { DiskReserve } from '../disk/reserve.ts'
import type { DiskWaits } from '../disk/waits.ts'
import { DiskWatch } from '../disk/watch.ts'
import { LogError } from '../errors.ts'
import { GroupCommitQueue } from '../flush/commit-queue.ts'
import { FlushTimes } from '../flush/flush-times.ts'
import { Flusher } from '../flush/flusher.ts'
import { removeResizeTempFile } from '../journal/file.ts'
import { Journal } from '../journal/journal.ts'
import { discardJournal, replayJournal } from '../journal/replay.ts'
import type { LogDirContext, LogState } from '../log-state.ts'
import { producerExpirationMsOf } from '../manager-options.ts'
import type { JournalStats, LogDeps, LogDirStatus, LogManagerOptions } from '../manager-options.ts'
import {
  METADATA_PARTITION,
  parsePartitionDirName,
  RECOVERY_POINT_CHECKPOINT_FILE,
} from '../names.ts'
import { staleProducersKept } from '../producers/stale-producers.ts'
import { checkNoUnfinishedRestore } from '../restore/log-dir.ts'
import { CoalescingTask } from '../tasks/coalescing-task.ts'
import { Checkpoints } from './checkpoints.ts'
import { DirHealth } from './dir-health.ts'
import { throwLockError } from './dir-lock.ts'
import { DurableEndFile } from './durable-end-file.ts'
import {
  readCleanShutdown,
  removeCleanShutdown,
  removeContiguousMarker,
  writeCleanShutdown,
  writeContiguousMarker,
} from './markers.ts'
import type { CleanShutdown } from './markers.ts'
import {
  addDirectoryId,
  checkClusterAndNodeId,
  readMetaProperties,
  writeMetaProperties,
} from './meta-properties.ts'
import { probeDisk, removeProbeFile } from './probe.ts'
import { Trash } from './trash.ts'

/** How many partitions are created or opened, and how many renamed, at the same time. */
const CONCURRENT_PARTITIONS_MAX = 8

export interface LogDirOptions extends LogManagerOptions {
  /** True if the node may compact its logs. */
  readonly hasCleaner?: boolean
  /** This log dir's share of the node's limit on open file descriptors. */
  readonly openFilesMax: number
  /** How many logs the node has, in all log dirs. */
  readonly logCount: () => number
  /** Called with the name of a log in which damage (corrupt flushed bytes) was found. */
  readonly onDamage: (name: string) => void
  readonly onFailure: (dir: LogDir, error: LogError) => void
}

export class LogDir implements LogDirContext, LogDirStatus {
  readonly path: string
  readonly lock: DirLock
  readonly writer: DirWriter
  readonly disk: AsyncDisk
  readonly clock: Clock
  readonly entropy: Entropy
  readonly telemetry: Telemetry
  readonly health: DirHealth
  readonly checkpoints: Checkpoints
  readonly trash: Trash
  /**
   * The commit journal: a write-ahead file in which one fsync covers small appends to many
   * partitions. Null if it is disabled.
   */
  readonly journal: Journal | null
  readonly durableEndFile: DurableEndFile | null
  readonly commitQueue: GroupCommitQueue
  /**
   * A ballast file that reserves disk space, so that the node can still delete data on a full disk.
   */
  readonly reserve: DiskReserve | null
  readonly flushTimes = new FlushTimes()
  /**
   * Limits concurrent partition creations and opens, so that thousands of them cannot starve the
   * node's other disk I/O.
   */
  readonly partitionOpenPermits = new Semaphore(CONCURRENT_PARTITIONS_MAX)
  /**
   * A separate limit for renames. On Windows a rename may block on a file that another program
   * holds open, and must not keep logs from opening.
   */
  readonly partitionRenamePermits = new Semaphore(CONCURRENT_PARTITIONS_MAX)
  directoryId: Uuid | null = null
  /** True for a data directory; false for a log dir that holds only the metadata log. */
  holdsPartitions: boolean
  /** Whether the previous process shut down cleanly. */
  lastShutdown: CleanShutdown = { clean: false, brokerEpoch: null }
  readonly #options: LogDirOptions
  readonly #rawDisk: Disk
  readonly #flusher: Flusher
  readonly #diskWatch: DiskWatch
  readonly #directorySync = new CoalescingTask(() => this.disk.syncDirectory(this.path))
  /**
   * The names of stray directories: those that look like partitions, but are not replicas of this
   * node.
   */
  readonly #strays = new Set<string>()

  constructor(deps: LogDeps, options: LogDirOptions, path: string) {
    const { clock, entropy, telemetry } = deps
    const lock = options.lock ?? new DirLock(deps.disk, path, options.lockChecks)
    const disk = options.lock === undefined ? lock.disk : deps.disk
    const { journalBytes = 0, highWatermarkIntervalMs = 5_000 } = options
    this.path = path
    this.lock = lock
    this.clock = clock
    this.entropy = entropy
    this.telemetry = telemetry
    this.holdsPartitions = options.dirs.includes(path)
    this.#options = options
    this.#rawDisk = disk
    this.#flusher = new Flusher(clock)
    this.health = new DirHealth(path, (error) => {
      this.#flusher.close()
      void this.reserve?.stop()
      telemetry.log('error', 'log.dir.failed', error.message, { dir: path })
      options.onFailure(this, error)
    })
    const onFailure = (error: DiskError): void => void this.health.takeOffline(error)
    const { reserveBytes: sizeBytesMax } = options
    const onError = (error: unknown): void => void this.health.handleError(error)
    const reserve =
      sizeBytesMax === undefined
        ? null
        : new DiskReserve({ disk, clock, entropy, telemetry, path, sizeBytesMax, onError })
    const retryingDisk =
      reserve === null || sizeBytesMax === 0 ? disk : diskWithReserve(disk, reserve)
    this.reserve = reserve
    this.writer = new DirWriter({
      ...options,
      disk: retryingDisk,
      clock,
      path,
      lock,
      reserve,
      onFailure,
    })
    this.disk = withDeviceLimits(retryingDisk, this.writer.device)
    this.#diskWatch = new DiskWatch(this, this.writer.device.waits, options.expectsSlowDisk)
    this.checkpoints = new Checkpoints(this, highWatermarkIntervalMs)
    this.trash = new Trash(this)
    this.journal = journalBytes > 0 ? new Journal(this, journalBytes, options) : null
    this.durableEndFile =
      options.recordsDurableEnd === true ? new DurableEndFile(this.writer.files, path) : null
    this.commitQueue = new GroupCommitQueue(clock, this.journal, options.waitsForDescriptors)
    this.writer.queue.beforeRun = () => this.commitQueue.runRoundIfDue()
  }

  /**
   * Locks the log dir, without waiting for an earlier holder. Throws LogError, such as LOCKED. A
   * failing disk sets {@link failure} instead.
   */
  takeLock(): void {
    checkNoUnfinishedRestore(this.disk, this.path)
    try {
      this.lock.take()
    } catch (error) {
      if (error instanceof DiskError && error.code === 'LOCKED')
        throwLockError(error, this.path, this.#options.lockedReason)
      this.#failOrRefuse(error)
    }
  }

  /**
   * Call it after {@link takeLock}. Checks the log dir's identity, replays the journal and reads
   * the checkpoints. Removes the clean-shutdown marker durably. Rejects with LogError NOT_FORMATTED,
   * WRONG_IDENTITY, UNREADABLE, NO_SPACE or TOO_MANY_FILES. A failing disk sets {@link failure}
   * instead.
   */
  async open(): Promise<void> {
    const { disk } = this
    if (this.failure !== null) return
    try {
      await this.lock.acquire()
      this.reserve?.open()
      if (this.#options.beforeRecovery) await this.#options.beforeRecovery()
      this.directoryId = await this.#checkOrWriteMetaProperties()
      const lastShutdown = readCleanShutdown(disk, this.path)
      // Write a marker file which states that unflushed segments are contiguous: each begins at the
      // offset where the previous one ends, even in a compacted log. Recovery can then treat a gap
      // between them as data loss. Without a log cleaner nothing is compacted, so no marker is
      // needed.
      if (this.#options.hasCleaner === true && (lastShutdown.clean || !this.#hasPartitions())) {
        await writeContiguousMarker(disk, this.path)
      }
      await removeResizeTempFile(disk, this.path)
      // Recovery may cut the log below this file's offset. Both branches fsync the directory.
      if (this.durableEndFile !== null) await this.durableEndFile.remove()
      if (lastShutdown.clean) {
        await discardJournal(disk, this.path, this.telemetry)
        await removeCleanShutdown(disk, this.path)
      } else {
        await replayJournal(disk, this.path, this.telemetry, this.#options.isOnlyWriter)
      }
      if (this.#isUnused()) await this.checkpoints.write('recoveryPoint')
      this.checkpoints.load()
      this.lastShutdown = lastShutdown
    } catch (error) {
      if (error instanceof LogError && error.code === 'LOCKED') throw error
      this.#failOrRefuse(error)
    }
  }

  /** A failing disk takes only this log dir offline. Any other error refuses the start. */
  #failOrRefuse(error: unknown): void {
    const failure = this.health.handleError(error)
    if (failure.code !== 'FAILED') throw failure
  }

  get failure(): LogError | null {
    return this.health.failure
  }

  /**
   * A cordoned log dir gets no new partitions (KIP-1066). The metadata log dir may hold old
   * partitions without being in `log.dirs`; it counts as cordoned when all of `log.dirs` are.
   */
  get isCordoned(): boolean {
    const { dirs, cordonedDirs } = this.#options
    const cordoned = cordonedDirs?.() ?? []
    return cordoned.includes(this.path) || cordoned.length === dirs.length
  }

  /** True on Windows, where a rename has to wait while any process holds the file open. */
  get openFilesBlockRenames(): boolean {
    return this.#rawDisk.holdsFiles === true
  }

  get waits(): DiskWaits {
    return this.writer.device.waits
  }

  probe(): Promise<boolean> {
    return probeDisk(this)
  }

  get diskReading(): DiskReading {
    return this.#diskWatch.reading
  }

  get journalStats(): JournalStats | null {
    return this.journal?.stats ?? null
  }

  /**
   * The names of the stray directories. Checks that each still exists, because operators may remove
   * them while the node runs. It does not ask a device that has stalled.
   */
  get strays(): readonly string[] {
    if (this.failure !== null) return []
    if (this.writer.device.isStalled(this.clock.monotonicMs())) return [...this.#strays].sort()
    return [...this.#strays].filter((name) => this.disk.exists(`${this.path}/${name}`)).sort()
  }

  hasStray(name: string): boolean {
    return this.#strays.has(name)
  }

  /** Registers a stray directory, and logs `message` as a warning if it was not registered yet. */
  addStray(name: string, message?: string): void {
    if (message !== undefined && !this.#strays.has(name)) {
      this.telemetry.log('warn', 'log.stray', message)
    }
    this.#strays.add(name)
  }

  removeStray(name: string): void {
    this.#strays.delete(name)
  }

  producerExpirationMs(): number {
    return producerExpirationMsOf(this.#options)
  }

  /**
   * How many stale producers each log may keep in memory. A producer is stale if its last batch was
   * replicated or replayed with a timestamp older than `producer.id.expiration.ms`.
   */
  staleProducersMax(): number {
    return staleProducersKept(this.#options.logCount())
  }

  /**
   * Schedules a full flush, which fsyncs all of the log's files and advances its recovery point.
   */
  enqueueFullFlush(log: LogState): void {
    this.#flusher.track(log)
  }

  /** Records a flush that began at `startedMs` (monotonic). Returns the wall-clock time. */
  recordFlush(startedMs: number): number {
    const atMs = this.clock.wallMs()
    this.flushTimes.recordFlush(this.clock.monotonicMs() - startedMs, atMs)
    return atMs
  }

  notifyDamage(name: string): void {
    this.#options.onDamage(name)
  }

  /** Fsyncs the log dir itself, so that created and renamed partition directories are durable. */
  syncLogDirEntries(): Promise<void> {
    return this.#directorySync.request()
  }

  /** Stops all background work and waits for the work in flight. */
  async quiesce(): Promise<void> {
    this.#flusher.close()
    await Promise.all([
      this.checkpoints.stop(),
      this.journal?.quiesce(),
      this.#directorySync.idle(),
    ])
  }

  /**
   * Writes the checkpoints and the clean-shutdown marker, and unlocks. Call {@link quiesce} first,
   * and then close all logs.
   *
   * @param isClean true if every log closed without an error and none still needs recovery;
   *   otherwise no marker is written
   */
  close(isClean: boolean, brokerEpoch: number): Promise<void> {
    return this.#unlockAfter(async () => {
      await this.trash.removeAllNow()
      if (this.#options.isNeverProbed !== true) await removeProbeFile(this)
      await this.writer.whenQueueDrained()
      await this.checkpoints.writeAll()
      const isJournalRemoved = (await this.journal?.remove()) ?? true
      if (isClean && isJournalRemoved) await this.#markClean(brokerEpoch)
    })
  }

  /** Undoes {@link takeLock} and {@link open} after a failed startup. The checkpoints stay as they were found. */
  undoOpen(): Promise<void> {
    const { clean, brokerEpoch } = this.lastShutdown
    return this.#unlockAfter(async () => {
      if (clean) await this.#markClean(brokerEpoch ?? -1)
    })
  }

  async #markClean(brokerEpoch: number): Promise<void> {
    await removeContiguousMarker(this.disk, this.path)
    if (this.durableEndFile !== null) await this.durableEndFile.remove()
    await writeCleanShutdown(this.disk, this.path, brokerEpoch)
  }

  async #unlockAfter(finalWrites: () => Promise<void>): Promise<void> {
    try {
      await this.lock.check()
      if (this.failure === null) await finalWrites()
    } catch (error) {
      this.health.handleError(error)
    } finally {
      await this.writer.whenQueueDrained().catch(() => undefined)
      await this.reserve?.stop()
      this.journal?.close()
      this.trash.close()
      this.#diskWatch.close()
      // Nobody has closed the logs of a failed log dir.
      this.writer.files.closeUnused()
      await this.lock.release()
    }
  }

  /** Checks or writes `meta.properties`. Returns the directory id. */
  async #checkOrWriteMetaProperties(): Promise<Uuid> {
    const { disk, path, entropy } = this
    const { clusterId, nodeId, format } = this.#options
    const meta = readMetaProperties(disk, path)
    if (meta !== null) {
      checkClusterAndNodeId(path, meta, { clusterId, nodeId })
      if (meta.directoryId !== null) return meta.directoryId
    } else if (format) {
      // Overwrite the recovery point checkpoint with an empty file: without `meta.properties`,
      // nothing proves that an existing checkpoint belongs to these logs. Recovery then verifies
      // them in full after a crash, and trusts them after a clean shutdown.
      await this.checkpoints.write('recoveryPoint')
    } else {
      throw new LogError(
        'NOT_FORMATTED',
        `Cannot use log dir ${path}: it has no meta.properties. If its volume is missing, mount it. If it is new, run 'highwater format --ignore-formatted'`,
      )
    }
    await syncAncestors(disk, path)
    const directoryId = randomUuid((size) => entropy.randomBytes(size))
    if (meta === null) await writeMetaProperties(disk, path, { clusterId, nodeId, directoryId })
    else await addDirectoryId(disk, path, directoryId)
    return directoryId
  }

  /**
   * An unused log dir gets an empty checkpoint before its first partition. Recovery then knows that
   * a partition without an entry has never advanced its recovery point, and that compaction cannot
   * have left a gap in it.
   */
  #isUnused(): boolean {
    return (
      !this.disk.exists(`${this.path}/${RECOVERY_POINT_CHECKPOINT_FILE}`) && !this.#hasPartitions()
    )
  }

  #hasPartitions(): boolean {
    return this.disk
      .list(this.path)
      .some(({ name }) => name !== METADATA_PARTITION && parsePartitionDirName(name) !== null)
  }
}

/**
 * Fsyncs all parents of a directory, so that its whole path survives a power cut. Goes up to the
 * root, because an earlier process may have created part of the path and died. A parent that we may
 * not open needs no fsync: we did not create it.
 */
export async function syncAncestors(disk: AsyncDisk, path: string): Promise<void> {
  for (
    let child = path, parent = dirname(child);
    parent !== child;
    child = parent, parent = dirname(child)
  ) {
    try {
      await disk.syncDirectory(parent)
    } catch (error) {
      const code = error instanceof DiskError ? error.code : null
      if (code === 'DENIED') return
      // In `dist/../data`, the folder `dist` is no real parent, and need not exist.
      if (code !== 'NOT_FOUND' || !path.includes('..')) throw error
    }
  }
}
