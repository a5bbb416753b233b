/**
 * Knows which log dir holds which partition, and creates and deletes their directories, or renames
 * them to strays.
 *
 * Operations on one name run one after another, each to its end. So a new log never meets the
 * files, checkpoint entries or unfinished work of an older log with the same name. Names that
 * differ only in letter case count as one here, because many file systems are case-insensitive. The
 * commit point of a deletion is the rename to `…-delete`: the next startup removes all directories
 * with that suffix, except for the source directories of unconfirmed moves (`moves/traces.ts`).
 *
 * All promises reject with LogError.
 */
import { partitionName } from '../../base/index.ts'
import type { TopicPartition, Uuid } from '../../base/index.ts'
import type { LogConfig } from '../config.ts'
import { LogError } from '../errors.ts'
import { rejectWaiters } from '../maintenance.ts'
import { KeyedQueue } from '../tasks/keyed-queue.ts'
import type { LogDir } from './log-dir.ts'
import type { LogManagerOptions, MissingLog } from '../manager-options.ts'
import { MoveTraces } from '../moves/traces.ts'
import { finishDeletion, moveDir } from './move-dir.ts'
import { movedFrom, parseMovedDirName, replicaOfDirName } from '../names.ts'
import type { PartitionLog } from '../partition-log.ts'
import { writePartitionMetadata } from './partition-metadata.ts'
import { StoredLog } from './stored-log.ts'

/** The blocks that a partition's directory and its small files take. */
const NEW_PARTITION_BYTES = 16 * 1024
/**
 * Limits the preferred log dirs, because requests may name partitions that are never created. The
 * oldest entries are dropped.
 */
const PREFERRED_MAX = 100_000

export class Catalog {
  readonly traces = new MoveTraces()
  /** Called when a log is deleted, or turns out to be no replica. */
  onUnlisted: (stored: StoredLog) => void = () => {}
  readonly #options: LogManagerOptions
  readonly #operations = new KeyedQueue()
  /** The replicas of this node, by directory name. */
  readonly #logs = new Map<string, StoredLog>()
  /** Directories that are not replicas of this node but still have a partition's name. */
  readonly #strays = new Map<string, StoredLog>()
  /**
   * The names that each log dir has, is about to get, or could get back after a power cut. The
   * catalog never creates such a name in another log dir, because two logs would then have
   * different records at the same offsets.
   */
  readonly #names = new Map<LogDir, Set<string>>()
  /** Partitions whose directories are gone, with the log dir that has their checkpoint entries. */
  readonly #missing = new Map<string, LogDir>()
  /** The `…-delete` directories that startup has found, until {@link finishChanges}. */
  readonly #deleted = new Map<LogDir, string[]>()
  /** Where logs that do not exist yet are to be created. */
  readonly #preferred = new Map<string, LogDir>()
  /** A failed log dir could not be listed, so it may hold any partition. */
  #hasUnknownDir = false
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
    this.#names.set(dir, names)
    const deleted: string[] = []
    for (const name of this.#directoriesIn(dir)) {
      if (this.traces.add(dir, name)) continue
      const fate = parseMovedDirName(name)?.fate
      if (fate === 'delete') deleted.push(name)
      else if (fate !== undefined) dir.noteStray(name)
      const which = replicaOfDirName(name)
      if (which === null) continue
      const stored = new StoredLog(dir, which, 'found', this.#options)
      names.add(stored.name)
      if (dir.failure === null) this.#addFound(stored)
    }
    if (deleted.length > 0) this.#deleted.set(dir, deleted)
  }

  /**
   * Finishes interrupted moves and deletions. Call it after the last {@link addDir}: a move leaves
   * directories in two log dirs.
   */
  async finishChanges(): Promise<void> {
    const isTaken = (name: string): boolean => this.#homeOf(name) !== undefined
    for (const { dir, name, ...which } of await this.traces.finishCommitted(isTaken)) {
      this.#names.get(dir)?.add(name)
      if (dir.failure === null) this.#addFound(new StoredLog(dir, which, 'found', this.#options))
    }
    this.traces.classifyFutures((name) => this.get(name))
    // Finish deletions only now, because a write of the checkpoints drops the entries of all
    // partitions that are not registered yet.
    for (const [dir, deleted] of this.#deleted) {
      if (dir.failure !== null) continue
      await dir.syncEntries().then(
        () => this.#finishDeletions(dir, deleted),
        (error: unknown) => dir.health.syncFailed(error),
      )
    }
    this.#deleted.clear()
  }

  /**
   * Call it after {@link finishChanges}. The entries of a missing partition are the only evidence
   * of the loss, so they stay until the node has dealt with it.
   */
  findMissing(): void {
    for (const dir of this.#names.keys()) {
      for (const name of dir.checkpoints.foundNames()) {
        if (this.#homeOf(name) !== undefined || dir.checkpoints.endOf(name) === 0) continue
        if (this.traces.has(name)) continue
        dir.checkpoints.keep(name)
        this.#missing.set(name, dir)
      }
    }
  }

  missing(): MissingLog[] {
    return [
      ...[...this.#missing.keys()].flatMap((name) => replicaOfDirName(name) ?? []),
      ...this.traces.missing((name) => this.#logs.has(name)),
    ]
  }

  forgetMissing(which: TopicPartition): Promise<void> {
    return this.#run(which, (name) => this.#forgetMissing(name))
  }

  /** Removes the logs of a failed log dir from the catalog, and rejects their waiting callers. */
  dropDir(dir: LogDir, error: LogError): void {
    for (const stored of this.#logs.values()) {
      if (stored.home !== dir) continue
      this.#logs.delete(stored.name)
      if (stored.opened !== null) rejectWaiters(stored.opened.state, error)
    }
  }

  /** Opens the topic's log, or creates it. Anything else with its name is renamed and kept. */
  openOrCreate(which: TopicPartition, topicId: Uuid, config: LogConfig): Promise<PartitionLog> {
    return this.#run(which, async (name) => {
      let stored = this.#logs.get(name)
      if (stored !== undefined && !stored.belongsTo(topicId)) {
        await this.#markStray(stored)
        stored = undefined
      }
      stored ??= this.#relistStray(name, topicId) ?? (await this.#create(which, name, topicId))
      return stored.openAs(topicId, config)
    })
  }

  /** Deletes the log if it exists and, where `topicId` is given, belongs to that topic. */
  delete(which: TopicPartition, topicId?: Uuid): Promise<void> {
    return this.#run(which, async (name) => {
      const stored = this.#logs.get(name)
      if (stored === undefined || (topicId !== undefined && !stored.belongsTo(topicId))) return
      const { home, config } = stored
      this.#logs.delete(name)
      this.onUnlisted(stored)
      await stored.abandon()
      const moved = await moveDir(home, which, 'delete').catch((error: unknown) => {
        this.#listAsStray(stored)
        throw error
      })
      // Make the rename durable before deleting any file. Otherwise a power cut could restore the
      // old directory name, and the log in it would lack some segments.
      await this.#release(home, name)
      await finishDeletion(home, [name], [moved], config.fileDeleteDelayMs)
      if (this.traces.has(name)) await this.traces.release(name, 'deleted')
    })
  }

  /** Removes a log that is not a replica of this node from the catalog, and keeps its files. */
  markStray(stored: StoredLog): Promise<void> {
    return this.#run(stored, async (name) => {
      if (this.#logs.get(name) === stored) await this.#markStray(stored)
    })
  }

  /** Renames a stray now if it has the name of this topic's partition but is not its log. */
  async renameConflictingStray(which: TopicPartition, topicId: Uuid): Promise<void> {
    if (!this.#strays.has(partitionName(which.topic, which.partition))) return
    await this.#run(which, async (name) => {
      const stray = this.#strays.get(name)
      if (stray?.home.failure === null && this.#reread(stray).topicId !== topicId) {
        await this.#renameConflicting(name)
      }
    })
  }

  prefer(name: string, dir: LogDir): void {
    this.#preferred.delete(name)
    this.#preferred.set(name, dir)
    const [oldest = name] = this.#preferred.keys()
    if (this.#preferred.size > PREFERRED_MAX) this.#preferred.delete(oldest)
  }

  /** Runs the switch of a move while the log can be neither deleted nor marked as a stray. */
  runExclusively<T>(stored: StoredLog, work: () => Promise<T>): Promise<T> {
    return this.#run(stored, (name) => {
      stored.home.health.check()
      if (this.#logs.get(name) !== stored) throw closedError(name)
      return work()
    })
  }

  /** Removes the entries of a move's copy, unless a new log with this name has taken them over. */
  forgetCopy(name: string, dir: LogDir): Promise<void> {
    return this.#operations.run(name.toLowerCase(), async () => {
      if (this.#homeOf(name) !== dir) await dir.checkpoints.remove(name)
    })
  }

  /**
   * Assigns a log to the target log dir of its move. Call it in {@link runExclusively}, when the
   * commit is durable.
   */
  changeLogDir(stored: StoredLog, target: LogDir, marker: string): void {
    const { home: source, name } = stored
    this.traces.add(source, marker)
    this.#names.get(source)?.delete(name)
    this.#names.get(target)?.add(name)
    stored.home = target
    if (target.failure === null) this.#logs.set(name, stored)
    else this.#logs.delete(name)
  }

  /**
   * Removes the directories that moves of a log have left behind, if the log is in the log dir with
   * this id or `directoryId` is null. Never rejects: the next startup finds whatever is left.
   */
  async releaseTraces(which: TopicPartition, directoryId: Uuid | null): Promise<void> {
    if (!this.traces.has(partitionName(which))) return
    try {
      await this.#run(which, async (name) => {
        const home = this.#homeOf(name)
        if (directoryId !== null && home?.directoryId !== directoryId) return
        await this.traces.release(name, home ?? 'unknown')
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

  #run<T>(which: TopicPartition, work: (name: string) => Promise<T>): Promise<T> {
    const name = partitionName(which.topic, which.partition)
    if (this.#isClosed) return Promise.reject(closedError(name))
    return this.#operations.run(name.toLowerCase(), () => {
      const home = this.#homeOf(name)
      return home === undefined ? work(name) : home.health.guard(() => work(name))
    })
  }

  #directoriesIn(dir: LogDir): string[] {
    try {
      return dir.disk.list(dir.path).flatMap(({ name, kind }) => (kind === 'directory' ? name : []))
    } catch (error) {
      const failure = dir.health.failed(error)
      if (failure.code !== 'FAILED') throw failure
      this.#hasUnknownDir = true
      return []
    }
  }

  /**
   * A crash may have left checkpoint entries, which would be mistaken for those of a lost
   * partition.
   */
  async #finishDeletions(dir: LogDir, deleted: readonly string[]): Promise<void> {
    const wasDeleted = movedFrom(deleted)
    const names = [...dir.checkpoints.foundNames()].filter(
      (name) =>
        this.#names.get(dir)?.has(name) !== true && !this.traces.has(name) && wasDeleted(name),
    )
    // A full disk must not prevent startup.
    await Promise.allSettled([finishDeletion(dir, names, deleted, 0)])
  }

  async #forgetMissing(name: string): Promise<void> {
    await this.#missing.get(name)?.checkpoints.remove(name)
    this.#missing.delete(name)
  }

  #addFound(stored: StoredLog): void {
    const { home, name } = stored
    const other = this.#logs.get(name)
    if (other !== undefined) {
      const message = `Cannot use log dir ${home.path}: it has a copy of ${name}, as has ${other.logDir}. Move the one that is out of date out of the log dir`
      throw new LogError('UNREADABLE', message)
    }
    this.#logs.set(name, stored)
    home.checkpoints.keep(name)
    // The metadata log dir may have been one of `log.dirs` earlier. Its partitions are still
    // served.
    home.holdsPartitions = true
  }

  async #create(which: TopicPartition, name: string, topicId: Uuid): Promise<StoredLog> {
    const failedDirs = [...this.#names].filter(([dir]) => dir.failure !== null)
    if (this.#hasUnknownDir || failedDirs.some(([, names]) => names.has(name))) {
      throw new LogError('FAILED', `Cannot create ${name}: it may be in a log dir that has failed`)
    }
    const lostIn = this.#missing.get(name)
    const lostEnd = lostIn?.checkpoints.endOf(name) ?? 0
    if (lostIn !== undefined) {
      const message = `${lostIn.path}/${name} is gone, although it had records up to offset ${lostEnd}. A new log starts at 0`
      lostIn.telemetry.log('error', 'log.lost', message, { partition: name })
      await this.#forgetMissing(name)
    }
    await this.#renameConflicting(name)
    if (this.traces.has(name)) await this.traces.release(name, 'unknown')
    const dir = this.#homeOf(name) ?? this.#takePreferred(name) ?? this.#emptiestDir()
    const stored = new StoredLog(dir, which, 'created', this.#options)
    stored.lostEnd = lostEnd
    this.#names.get(dir)?.add(stored.name)
    await dir.checkpoints.remove(name)
    await dir.journal?.invalidate(name)
    await dir.partitionWork.run(() => dir.health.guard(() => this.#makeDirectory(stored, topicId)))
    dir.health.check()
    this.#logs.set(stored.name, stored)
    return stored
  }

  /** Creates the directory and its topic id file without a sync. The first flush syncs both. */
  async #makeDirectory({ home, name, dir: path }: StoredLog, topicId: Uuid): Promise<void> {
    home.health.check()
    if (this.#isClosed) throw closedError(name)
    try {
      home.writer.budget.checkRoomForData(NEW_PARTITION_BYTES, path)
      await home.disk.makeDirectoryAsync(path)
      await writePartitionMetadata(home.disk, path, topicId)
    } catch (error) {
      const failure = home.health.failed(error)
      if (home.failure === null) {
        await home.disk.removeAsync(path)
        await this.#release(home, name)
      }
      throw failure
    }
  }

  async #markStray(stored: StoredLog): Promise<void> {
    const { home, name } = stored
    const isAnonymous = stored.topicId === null && stored.content === 'log'
    this.#listAsStray(stored)
    await stored.abandon()
    // Rename a log without a topic id now. Otherwise the next startup could mistake it for the log
    // of a new partition with the same name.
    if (isAnonymous) await this.#renameToStray(home, stored, name)
  }

  #listAsStray(stored: StoredLog): void {
    this.#logs.delete(stored.name)
    this.onUnlisted(stored)
    this.#strays.set(stored.name, stored)
    stored.home.noteStray(stored.name)
  }

  /**
   * Lists a stray as a replica again if it has this topic id. The metadata may have been out of
   * date when the log was marked as a stray.
   */
  #relistStray(name: string, topicId: Uuid): StoredLog | null {
    const stray = this.#strays.get(name)
    const stored = stray?.home.failure === null ? this.#reread(stray) : null
    if (stored?.topicId !== topicId) return null
    this.#strays.delete(name)
    stored.home.forgetStray(name)
    this.#logs.set(name, stored)
    return stored
  }

  /**
   * Reads the stray from disk again. An operator may have moved or replaced the stray's directory
   * since startup.
   */
  #reread(stray: StoredLog): StoredLog {
    return new StoredLog(stray.home, stray, 'found', this.#options)
  }

  /**
   * Renames everything with this name to a stray, including what somebody copied here since
   * startup.
   */
  async #renameConflicting(name: string): Promise<void> {
    for (const dir of this.#names.keys()) {
      const path = `${dir.path}/${name}`
      if (dir.failure !== null || !dir.disk.exists(path)) continue
      const found = await dir.health.guard(async () => spellingOf(dir, name))
      const which = replicaOfDirName(found)
      if (which === null || this.#logs.has(found)) {
        const message = `Cannot create ${path}: the file system does not tell upper and lower case apart, and ${found} is in use. Delete one of the two topics, or move one to another broker`
        throw new LogError('INVALID', message)
      }
      const moved = await this.#renameToStray(dir, which, found)
      const message = `Renamed ${dir.path}/${found} to ${moved}: it was in the way of a new partition, and is no replica of this node`
      dir.telemetry.log('warn', 'log.stray', message)
    }
    // An operator may have removed the stray. The new partition must not inherit its checkpoint
    // entries.
    const home = this.#strays.get(name)?.home
    if (home?.failure === null) await home.checkpoints.remove(name)
    home?.forgetStray(name)
    this.#strays.delete(name)
  }

  /**
   * Renames a directory to `…-stray`, as Apache Kafka does (LogManager.scala). Returns that name.
   */
  async #renameToStray(dir: LogDir, which: TopicPartition, name: string): Promise<string> {
    this.#names.get(dir)?.add(name)
    // First remove checkpoint entries that show records. Without their directory they would look
    // like a lost partition.
    if (dir.checkpoints.endOf(name) > 0) await dir.checkpoints.remove(name)
    const moved = await moveDir(dir, which, 'stray')
    this.#strays.delete(name)
    dir.forgetStray(name)
    dir.noteStray(moved)
    await this.#release(dir, name)
    await dir.checkpoints.remove(name)
    return moved
  }

  /**
   * Syncs the log dir after the partition's directory was renamed or removed. Only then may another
   * log dir use the name.
   */
  async #release(dir: LogDir, name: string): Promise<void> {
    await dir.health.synced(dir.syncEntries())
    this.#names.get(dir)?.delete(name)
  }

  #takePreferred(name: string): LogDir | undefined {
    const dir = this.#preferred.get(name)
    this.#preferred.delete(name)
    return dir?.failure === null && !dir.isCordoned ? dir : undefined
  }

  #homeOf(name: string): LogDir | undefined {
    return [...this.#names].find(([, names]) => names.has(name))?.[0]
  }

  /**
   * The working log dir with the fewest partitions. A stalled one comes later, and a cordoned one
   * last: the controller may have assigned the replica just before the cordon.
   */
  #emptiestDir(): LogDir {
    const load = (dir: LogDir): number =>
      dir.writer.device.isStalled(dir.clock.monotonicMs())
        ? Number.MAX_SAFE_INTEGER
        : (this.#names.get(dir)?.size ?? 0)
    const [best] = [...this.#names.keys()]
      .filter(({ failure, path }) => failure === null && this.#options.dirs.includes(path))
      .sort((a, b) => Number(a.isCordoned) - Number(b.isCordoned) || load(a) - load(b))
    if (best !== undefined) return best
    throw new LogError('FAILED', 'Cannot create a partition: every log dir has failed')
  }
}

function closedError(name: string): LogError {
  return new LogError('CLOSED', `Cannot change ${name}: the logs are closed`)
}

/** How the directory spells an entry that exists: as asked, unless the file system ignores case. */
function spellingOf({ disk, path }: LogDir, name: string): string {
  const names = disk.list(path).map((entry) => entry.name)
  if (names.includes(name)) return name
  return names.find((other) => other.toLowerCase() === name.toLowerCase()) ?? name
}
