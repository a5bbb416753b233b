/**
 * The registry of a node's logs. It knows which log dir holds which partition, and creates and
 * deletes partition directories. It also renames strays: directories that are not replicas of this
 * node.
 *
 * Operations on one partition name are serialized. So a new log never sees the files, checkpoint
 * entries or in-flight work of an older log with the same name. Names that differ only in letter
 * case share a queue, because many file systems are case-insensitive. The commit point of a
 * deletion is the rename to `…-delete`: the next startup removes all directories with that suffix,
 * except for the source directory of a move between log dirs (KIP-113) that the controller has not
 * acknowledged yet (see `moves/`).
 *
 * All promises reject with LogError.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition, Uuid } from '#foundation/base'
import type { LogConfig } from '../config.ts'
import { LogError } from '../errors.ts'
import { rejectFlushWaiters } from '../maintenance.ts'
import type { LogManagerOptions, MissingLog } from '../manager-options.ts'
import { MoveDirRegistry } from '../moves/move-dir-registry.ts'
import { originalNameMatcher, parseSuffixedDirName, parseReplicaDirName } from '../names.ts'
import type { PartitionLog } from '../partition-log.ts'
import { KeyedQueue } from '../tasks/keyed-queue.ts'
import { removeIfBlank } from './blank-strays.ts'
import type { LogDir } from './log-dir.ts'
import { writePartitionMetadata } from './partition-metadata.ts'
import { finishDeletion, renamePartitionDir } from './rename-dir.ts'
import { StoredLog } from './stored-log.ts'

/** The disk space that a new partition's directory and its small files take. */
const NEW_PARTITION_BYTES = 16 * 1024
/**
 * The maximum number of remembered preferred log dirs. AlterReplicaLogDirs requests may name
 * partitions that are never created. The oldest entries are dropped.
 */
const PREFERRED_DIRS_MAX = 100_000

export class LogRegistry {
  /** The `…-future` and `…-delete` directories that moves between log dirs have left behind. */
  readonly moveDirs = new MoveDirRegistry()
  /** Called when a log is deleted, or is marked as a stray. */
  onLogRemoved: (stored: StoredLog) => void = () => {}
  readonly #options: LogManagerOptions
  readonly #operations = new KeyedQueue()
  /**
   * The replicas of this node, by directory name. A `StoredLog` is a handle on a partition's
   * directory, which opens the log lazily.
   */
  readonly #logs = new Map<string, StoredLog>()
  /** Directories that are not replicas of this node but still have a partition's name. */
  readonly #strays = new Map<string, StoredLog>()
  /**
   * The partition names that each log dir has, is about to get, or could get back if a power cut
   * undid a rename. The catalog never creates such a partition in another log dir, because two logs
   * would then have different records at the same offsets.
   */
  readonly #namesByDir = new Map<LogDir, Set<string>>()
  /**
   * Partitions that have checkpoint entries but no directory, and the log dir with those entries.
   */
  readonly #missingLogs = new Map<string, LogDir>()
  /** The `…-delete` directories that startup has found, until {@link finishInterruptedChanges}. */
  readonly #dirsToDelete = new Map<LogDir, string[]>()
  /** The preferred log dir of partitions that do not exist yet (AlterReplicaLogDirs). */
  readonly #preferredDirs = new Map<string, LogDir>()
  /** A failed log dir could not be listed, so it may hold any partition. */
  #hasUnreadableDir = false
  #isClosed = false

  constructor(options: LogManagerOptions) {
    this.#options = options
  }

  get(name: string): StoredLog | null {
    return this.#logs.get(name) ?? null
  }

  list(): Iterable<StoredLog> {
    return this.#logs.values()
  }

  get size(): number {
    return this.#logs.size
  }

  strays(): Iterable<StoredLog> {
    return this.#strays.values()
  }

  /** Lists the partitions of a log dir at startup. */
  addDir(dir: LogDir): void {
    const names = new Set<string>()
    this.#namesByDir.set(dir, names)
    const deleted: string[] = []
    for (const name of this.#directoriesIn(dir)) {
      if (this.moveDirs.add(dir, name)) continue
      const suffix = parseSuffixedDirName(name)?.suffix
      if (suffix === 'delete') deleted.push(name)
      else if (suffix !== undefined) dir.addStray(name)
      const topicPartition = parseReplicaDirName(name)
      if (topicPartition === null) continue
      const stored = new StoredLog(dir, topicPartition, 'existing', this.#options)
      names.add(stored.name)
      if (dir.failure === null) this.#registerExistingLog(stored)
    }
    if (deleted.length > 0) this.#dirsToDelete.set(dir, deleted)
  }

  /**
   * Finishes interrupted moves and deletions, and removes blank `…-stray` directories. Call it after
   * the last {@link addDir}: a move leaves directories in two log dirs.
   */
  async finishInterruptedChanges(): Promise<void> {
    const isNameInUse = (name: string): boolean => this.#logDirOf(name) !== undefined
    for (const { dir, name, ...topicPartition } of await this.moveDirs.finishCommittedMoves(
      isNameInUse,
    )) {
      this.#namesByDir.get(dir)?.add(name)
      if (dir.failure === null)
        this.#registerExistingLog(new StoredLog(dir, topicPartition, 'existing', this.#options))
    }
    // Sort the remaining `…-future` directories into moves to resume, leftovers and strays.
    this.moveDirs.classifyFutures((name) => this.get(name))
    // Finish deletions only now, because a write of the checkpoints drops the entries of all
    // partitions that are not registered yet.
    for (const [dir, deleted] of this.#dirsToDelete) {
      if (dir.failure !== null) continue
      // No test can see this flush: the opening of the log dir has flushed its names too.
      await dir.syncLogDirEntries().then(
        () => this.#finishDeletions(dir, deleted),
        (error: unknown) => dir.health.handleFsyncError(error),
      )
    }
    this.#dirsToDelete.clear()
    for (const dir of this.#namesByDir.keys()) {
      for (const name of dir.strays) {
        const isSetAside = parseSuffixedDirName(name)?.suffix === 'stray'
        if (isSetAside && (await removeIfBlank(dir, name))) dir.removeStray(name)
      }
    }
  }

  /**
   * Call it after {@link finishInterruptedChanges}. Finds the partitions that have checkpoint
   * entries but no directory. Those entries are the only evidence of the loss, so they are retained
   * until {@link forgetMissing}.
   */
  findMissing(): void {
    for (const dir of this.#namesByDir.keys()) {
      for (const name of dir.checkpoints.loadedPartitionNames()) {
        if (this.#logDirOf(name) !== undefined || dir.checkpoints.highestOffsetOf(name) === 0)
          continue
        if (this.moveDirs.has(name)) continue
        dir.checkpoints.retainEntries(name)
        this.#missingLogs.set(name, dir)
      }
    }
  }

  missing(): MissingLog[] {
    return [
      ...[...this.#missingLogs.keys()].flatMap((name) => parseReplicaDirName(name) ?? []),
      ...this.moveDirs.missingLogs((name) => this.#logs.has(name)),
    ]
  }

  forgetMissing(topicPartition: TopicPartition): Promise<void> {
    return this.#runSerialized(topicPartition, (name) => this.#forgetMissing(name))
  }

  /**
   * Removes the logs of a failed log dir from the catalog, and rejects the callers that wait for
   * their flushes.
   */
  dropDir(dir: LogDir, error: LogError): void {
    for (const stored of this.#logs.values()) {
      if (stored.parentDir !== dir) continue
      this.#logs.delete(stored.name)
      if (stored.openedLog !== null) rejectFlushWaiters(stored.openedLog.state, error)
    }
  }

  /**
   * Opens the partition's log, or creates it. A directory with the same name but another topic id
   * is renamed to `…-stray`. So is a stray of this topic, unless `mayUseStray`.
   */
  openOrCreate(
    topicPartition: TopicPartition,
    topicId: Uuid,
    config: LogConfig,
    mayUseStray: boolean,
  ): Promise<PartitionLog> {
    return this.#runSerialized(topicPartition, async (name) => {
      let stored = this.#logs.get(name)
      if (stored !== undefined && !stored.belongsTo(topicId)) {
        await this.#markStray(stored)
        stored = undefined
      }
      stored ??=
        (mayUseStray ? this.#restoreStrayAsReplica(name, topicId) : null) ??
        (await this.#create(topicPartition, name, topicId))
      return stored.openWithTopicId(topicId, config)
    })
  }

  /** Deletes the log if it exists and, where `topicId` is given, belongs to that topic. */
  delete(topicPartition: TopicPartition, topicId?: Uuid): Promise<void> {
    return this.#runSerialized(topicPartition, async (name) => {
      const stored = this.#logs.get(name)
      if (stored === undefined || (topicId !== undefined && !stored.belongsTo(topicId))) return
      const { parentDir, config } = stored
      this.#logs.delete(name)
      this.onLogRemoved(stored)
      await stored.closeWithoutFlush()
      const newName = await renamePartitionDir(parentDir, topicPartition, 'delete').catch(
        (error: unknown) => {
          this.#registerStray(stored)
          throw error
        },
      )
      // Make the rename durable before deleting any file. Otherwise a power cut could restore the
      // old directory name, and the log in it would lack some segments.
      await this.#releaseName(parentDir, name)
      await finishDeletion(parentDir, [name], [newName], config.fileDeleteDelayMs)
      // Rename the directories left by moves, so that none of them can bring the deleted log back.
      if (this.moveDirs.has(name)) await this.moveDirs.invalidateMoveDirs(name, 'deleted')
    })
  }

  /** Removes a log that is not a replica of this node from the catalog, and keeps its files. */
  markStray(stored: StoredLog): Promise<void> {
    return this.#runSerialized(stored, async (name) => {
      if (this.#logs.get(name) === stored) await this.#markStray(stored)
    })
  }

  /** Renames a stray to `…-stray` if it has this partition's name but another topic id. */
  async renameConflictingStray(topicPartition: TopicPartition, topicId: Uuid): Promise<void> {
    if (!this.#strays.has(partitionName(topicPartition.topic, topicPartition.partition))) return
    await this.#runSerialized(topicPartition, async (name) => {
      const stray = this.#strays.get(name)
      if (stray?.parentDir.failure === null && this.#reloadStray(stray).topicId !== topicId) {
        await this.#renameConflictingDirs(name)
      }
    })
  }

  setPreferredLogDir(name: string, dir: LogDir): void {
    this.#preferredDirs.delete(name)
    this.#preferredDirs.set(name, dir)
    const [oldest = name] = this.#preferredDirs.keys()
    if (this.#preferredDirs.size > PREFERRED_DIRS_MAX) this.#preferredDirs.delete(oldest)
  }

  /**
   * Runs `work`, the final step of a move between log dirs, while the log can be neither deleted
   * nor marked as a stray.
   */
  runExclusively<T>(stored: StoredLog, work: () => Promise<T>): Promise<T> {
    return this.#runSerialized(stored, (name) => {
      stored.parentDir.health.throwIfFailed()
      if (this.#logs.get(name) !== stored) throw closedError(name)
      return work()
    })
  }

  /**
   * Removes the checkpoint entries of a future log from `dir`, unless `dir` now holds a log with
   * this name.
   */
  removeFutureLogCheckpoints(name: string, dir: LogDir): Promise<void> {
    return this.#operations.run(name.toLowerCase(), async () => {
      if (this.#logDirOf(name) !== dir) await dir.checkpoints.remove(name)
    })
  }

  /**
   * Assigns a log to the target log dir of its move. Call it in {@link runExclusively}, once the
   * move is durably committed.
   *
   * @param sourceDirName the name of the source directory after its rename to `…-delete`
   */
  changeLogDir(stored: StoredLog, target: LogDir, sourceDirName: string): void {
    const { parentDir: source, name } = stored
    this.moveDirs.add(source, sourceDirName)
    this.#namesByDir.get(source)?.delete(name)
    this.#namesByDir.get(target)?.add(name)
    stored.parentDir = target
    if (target.failure === null) this.#logs.set(name, stored)
    else this.#logs.delete(name)
  }

  /**
   * Removes the directories that moves of a log between log dirs have left behind. If `directoryId`
   * is not null, does so only if the log is in the log dir with that id. Never rejects: the next
   * startup finds whatever is left.
   */
  async removeMoveLeftovers(
    topicPartition: TopicPartition,
    directoryId: Uuid | null,
  ): Promise<void> {
    if (!this.moveDirs.has(partitionName(topicPartition))) return
    try {
      await this.#runSerialized(topicPartition, async (name) => {
        const parentDir = this.#logDirOf(name)
        if (directoryId !== null && parentDir?.directoryId !== directoryId) return
        // If no log dir has the log, a leftover may be its last copy, and is kept as a stray.
        await this.moveDirs.invalidateMoveDirs(name, parentDir ?? 'unknown')
      })
    } catch (error) {
      if (!(error instanceof LogError)) throw error
    }
  }

  /** Resolves when no operation is running. Never rejects. */
  idle(): Promise<void> {
    return this.#operations.idle()
  }

  /** Refuses further opens and creations and waits for the running operations. Never rejects. */
  close(): Promise<void> {
    this.#isClosed = true
    for (const stored of this.#logs.values()) stored.cancelOpening()
    return this.idle()
  }

  #runSerialized<T>(
    topicPartition: TopicPartition,
    work: (name: string) => Promise<T>,
  ): Promise<T> {
    const name = partitionName(topicPartition.topic, topicPartition.partition)
    if (this.#isClosed) return Promise.reject(closedError(name))
    return this.#operations.run(name.toLowerCase(), () => {
      const parentDir = this.#logDirOf(name)
      return parentDir === undefined
        ? work(name)
        : parentDir.health.withErrorHandling(() => work(name))
    })
  }

  #directoriesIn(dir: LogDir): string[] {
    try {
      return dir.disk.list(dir.path).flatMap(({ name, kind }) => (kind === 'directory' ? name : []))
    } catch (error) {
      const failure = dir.health.handleError(error)
      if (failure.code !== 'FAILED') throw failure
      this.#hasUnreadableDir = true
      return []
    }
  }

  /**
   * Completes the deletions that a crash interrupted. Their checkpoint entries must be removed too,
   * or they would be mistaken for those of a lost partition. Entries stay if they may belong to
   * another directory of that partition in the same log dir.
   */
  async #finishDeletions(dir: LogDir, deleted: readonly string[]): Promise<void> {
    const wasDeleted = originalNameMatcher(deleted)
    const names = [...dir.checkpoints.loadedPartitionNames()].filter(
      (name) =>
        this.#namesByDir.get(dir)?.has(name) !== true &&
        !this.moveDirs.hasInLogDir(name, dir) &&
        wasDeleted(name),
    )
    // A full disk must not prevent startup.
    await Promise.allSettled([finishDeletion(dir, names, deleted, 0)])
  }

  async #forgetMissing(name: string): Promise<void> {
    await this.#missingLogs.get(name)?.checkpoints.remove(name)
    this.#missingLogs.delete(name)
  }

  #registerExistingLog(stored: StoredLog): void {
    const { parentDir, name } = stored
    const duplicate = this.#logs.get(name)
    if (duplicate !== undefined) {
      const message = `Cannot use log dir ${parentDir.path}: it has a copy of ${name}, and so does ${duplicate.logDir}. Move the outdated copy out of its log dir`
      throw new LogError('UNREADABLE', message)
    }
    this.#logs.set(name, stored)
    parentDir.checkpoints.retainEntries(name)
    // Mark the log dir as a data directory. It may be `metadata.log.dir`, with partitions from when
    // it was one of `log.dirs`. Those partitions are still served.
    parentDir.holdsPartitions = true
  }

  async #create(topicPartition: TopicPartition, name: string, topicId: Uuid): Promise<StoredLog> {
    const failedDirs = [...this.#namesByDir].filter(([dir]) => dir.failure !== null)
    if (this.#hasUnreadableDir || failedDirs.some(([, names]) => names.has(name))) {
      throw new LogError('FAILED', `Cannot create ${name}: it may be in a log dir that has failed`)
    }
    const lostLogDir = this.#missingLogs.get(name)
    // If this partition's directory has disappeared: its last checkpointed end offset, otherwise 0.
    const logEndBeforeLoss = lostLogDir?.checkpoints.highestOffsetOf(name) ?? 0
    if (lostLogDir !== undefined) {
      const message = `${lostLogDir.path}/${name} is gone, although it had records up to offset ${logEndBeforeLoss}. A new log starts at 0`
      lostLogDir.telemetry.log('error', 'log.lost', message, { partition: name })
      await this.#forgetMissing(name)
    }
    await this.#renameConflictingDirs(name)
    // We do not know where the previous log with this name is. A directory left by a move between
    // log dirs may be its last copy, so `'unknown'` keeps that directory as a stray.
    if (this.moveDirs.has(name)) await this.moveDirs.invalidateMoveDirs(name, 'unknown')
    const dir = this.#logDirOf(name) ?? this.#takePreferredDir(name) ?? this.#leastLoadedDir()
    const stored = new StoredLog(dir, topicPartition, 'created', this.#options)
    stored.endsBeforeLoss = { logEnd: logEndBeforeLoss, flushedCommittedEnd: 0 }
    this.#namesByDir.get(dir)?.add(stored.name)
    // The new log must not inherit the checkpoint entries of an older log with this name, nor its
    // entries in the journal (the log dir's write-ahead file).
    await dir.checkpoints.remove(name)
    await dir.journal?.invalidate(name)
    await dir.partitionOpenPermits.run(() =>
      dir.health.withErrorHandling(() => this.#makeDirectory(stored, topicId)),
    )
    dir.health.throwIfFailed()
    this.#logs.set(stored.name, stored)
    return stored
  }

  /** Creates the directory and its topic id file without an fsync. The first flush fsyncs both. */
  async #makeDirectory({ parentDir, name, dir: path }: StoredLog, topicId: Uuid): Promise<void> {
    parentDir.health.throwIfFailed()
    if (this.#isClosed) throw closedError(name)
    try {
      parentDir.writer.writeAdmission.checkSpaceForData(NEW_PARTITION_BYTES, path)
      await parentDir.disk.makeDirectoryAsync(path)
      await writePartitionMetadata(parentDir.disk, path, topicId)
    } catch (error) {
      const failure = parentDir.health.handleError(error)
      if (parentDir.failure === null) {
        await parentDir.disk.removeAsync(path)
        await this.#releaseName(parentDir, name)
      }
      throw failure
    }
  }

  async #markStray(stored: StoredLog): Promise<void> {
    const { parentDir, name } = stored
    // `content` is 'log' unless the directory is empty or holds only unrelated files.
    const lacksTopicId = stored.topicId === null && stored.content === 'log'
    this.#registerStray(stored)
    await stored.closeWithoutFlush()
    // Rename a log without a topic id now. Otherwise the next startup could mistake it for the log
    // of a new partition with the same name.
    if (lacksTopicId) await this.#renameToStray(parentDir, stored, name)
  }

  #registerStray(stored: StoredLog): void {
    this.#logs.delete(stored.name)
    this.onLogRemoved(stored)
    this.#strays.set(stored.name, stored)
    stored.parentDir.addStray(stored.name)
  }

  /**
   * Registers a stray as a replica again if it has this topic id. The cluster metadata may have
   * been stale when the log was marked as a stray.
   */
  #restoreStrayAsReplica(name: string, topicId: Uuid): StoredLog | null {
    const stray = this.#strays.get(name)
    const stored = stray?.parentDir.failure === null ? this.#reloadStray(stray) : null
    if (stored?.topicId !== topicId) return null
    this.#strays.delete(name)
    stored.parentDir.removeStray(name)
    this.#logs.set(name, stored)
    return stored
  }

  /**
   * Reads the stray from disk again. An operator may have moved or replaced the stray's directory
   * since startup.
   */
  #reloadStray(stray: StoredLog): StoredLog {
    return new StoredLog(stray.parentDir, stray, 'existing', this.#options)
  }

  /**
   * Renames every directory with this name to `…-stray`, including any that an operator has copied
   * into a log dir since startup.
   */
  async #renameConflictingDirs(name: string): Promise<void> {
    for (const dir of this.#namesByDir.keys()) {
      const path = `${dir.path}/${name}`
      if (dir.failure !== null || !dir.disk.exists(path)) continue
      // The directory's actual name, which may differ from `name` in letter case.
      const found = await dir.health.withErrorHandling(async () => nameOnDisk(dir, name))
      const topicPartition = parseReplicaDirName(found)
      if (topicPartition === null || this.#logs.has(found)) {
        const message = `Cannot create ${path}: the file system does not tell upper and lower case apart, and ${found} is in use. Delete one of the two topics, or move one to another broker`
        throw new LogError('INVALID', message)
      }
      const newName = await this.#renameToStray(dir, topicPartition, found)
      if (newName === null) continue
      const message = `Renamed ${dir.path}/${found} to ${newName}: it has the name of a new partition, but is not a replica of this node`
      dir.telemetry.log('warn', 'log.stray', message)
    }
    // An operator may have removed the stray. The new partition must not inherit its checkpoint
    // entries.
    const parentDir = this.#strays.get(name)?.parentDir
    if (parentDir?.failure === null) await parentDir.checkpoints.remove(name)
    parentDir?.removeStray(name)
    this.#strays.delete(name)
  }

  /**
   * Renames a directory to `…-stray`, as Apache Kafka does (LogManager.scala). Returns that name,
   * or null if the directory had nothing to keep, and is gone.
   */
  async #renameToStray(
    dir: LogDir,
    topicPartition: TopicPartition,
    name: string,
  ): Promise<string | null> {
    this.#namesByDir.get(dir)?.add(name)
    // First remove checkpoint entries with offsets above 0. Without their directory they would look
    // like a lost partition.
    if (dir.checkpoints.mayShowRecordsOf(name)) await dir.checkpoints.remove(name)
    const newName = await renamePartitionDir(dir, topicPartition, 'stray')
    this.#strays.delete(name)
    dir.removeStray(name)
    dir.addStray(newName)
    await this.#releaseName(dir, name)
    await dir.checkpoints.remove(name)
    if (!(await removeIfBlank(dir, newName))) return newName
    dir.removeStray(newName)
    return null
  }

  /**
   * Fsyncs the log dir after the partition's directory was renamed or removed. Only then may
   * another log dir use the name.
   */
  async #releaseName(dir: LogDir, name: string): Promise<void> {
    await dir.health.awaitOrTakeOffline(dir.syncLogDirEntries())
    this.#namesByDir.get(dir)?.delete(name)
  }

  #takePreferredDir(name: string): LogDir | undefined {
    const dir = this.#preferredDirs.get(name)
    this.#preferredDirs.delete(name)
    return dir?.failure === null && !dir.isCordoned ? dir : undefined
  }

  #logDirOf(name: string): LogDir | undefined {
    return [...this.#namesByDir].find(([, names]) => names.has(name))?.[0]
  }

  /**
   * The online log dir with the fewest partitions. A log dir whose disk has stalled ranks lower,
   * and a cordoned log dir (KIP-1066) lowest. A cordoned log dir is still eligible, because the
   * controller may have assigned the replica just before the cordon.
   */
  #leastLoadedDir(): LogDir {
    const load = (dir: LogDir): number =>
      dir.writer.device.isStalled(dir.clock.monotonicMs())
        ? Number.MAX_SAFE_INTEGER
        : (this.#namesByDir.get(dir)?.size ?? 0)
    const [best] = [...this.#namesByDir.keys()]
      .filter(({ failure, path }) => failure === null && this.#options.dirs.includes(path))
      .sort((a, b) => Number(a.isCordoned) - Number(b.isCordoned) || load(a) - load(b))
    if (best !== undefined) return best
    throw new LogError('FAILED', 'Cannot create a partition: every log dir has failed')
  }
}

function closedError(name: string): LogError {
  return new LogError('CLOSED', `Cannot change ${name}: the log manager is closed`)
}

/**
 * The name of an existing directory entry as it is stored. On a case-insensitive file system it may
 * differ from `name` in letter case.
 */
function nameOnDisk({ disk, path }: LogDir, name: string): string {
  const names = disk.list(path).map((entry) => entry.name)
  if (names.includes(name)) return name
  return names.find((other) => other.toLowerCase() === name.toLowerCase()) ?? name
}
