/** All logs of a node, over its log dirs. */
import type { BufferPool, Uuid } from '../base/index.ts'
import { DiskError } from '../io/index.ts'
import type { Clock, Disk, Entropy, Telemetry } from '../io/index.ts'
import type { LogConfig } from './config.ts'
import { LogError } from './errors.ts'
import type { FlushFigures } from './flush-times.ts'
import { Housekeeping } from './housekeeping.ts'
import type { JournalFigures } from './journal.ts'
import { LogDir } from './log-dir.ts'
import type { CheckpointKind } from './log-dir.ts'
import { moveDir } from './move-dir.ts'
import { isTopicName, parseMovedDirName, parsePartitionDirName, partitionDirName } from './names.ts'
import type { Fate } from './names.ts'
import { PartitionLog } from './partition-log.ts'
import { writePartitionMetadata } from './partition-metadata.ts'
import { Scrubber } from './scrubber.ts'
import type { ScrubStatus } from './scrubber.ts'

/** Of a partition that was deleted: one for each time. */
interface Grave {
  readonly dir: LogDir
}

/** A log dir needs some at once, whatever is allowed. */
const FILES_MIN = 2
const FILES_MAX = 500
const aDay = (): number => 24 * 60 * 60 * 1000

export interface LogDeps {
  readonly disk: Disk
  readonly clock: Clock
  readonly entropy: Entropy
  readonly telemetry: Telemetry
}

export interface LogManagerOptions {
  /** `log.dirs`. */
  readonly dirs: readonly string[]
  /** `metadata.log.dir`: where it is none of the others it gets no partition, only what {@link LogManager.openUnlisted} puts there. */
  readonly metadataDir?: string
  readonly clusterId: string
  readonly nodeId: number
  /** Write a missing `meta.properties` instead of refusing NOT_FORMATTED. */
  readonly format: boolean
  /** Configuration of a partition that was found on disk. Asked when it is loaded, so that ten thousand cost nothing at the start. */
  readonly configOf: (topic: string) => LogConfig
  /** Resolves when `configOf` knows: no log is recovered, dropped from or scrubbed before, unless it is used. Default: at once. */
  readonly configsKnown?: Promise<void>
  /** Id of the topic, if this node has a replica of the partition; else null. A directory of another topic is not even recovered. Default: all belong here. */
  readonly topicIdOf?: (topic: string, partition: number) => Uuid | null
  /** `log.retention.check.interval.ms`; default five minutes. */
  readonly retentionCheckIntervalMs?: number
  /** `replica.high.watermark.checkpoint.interval.ms`; default five seconds. */
  readonly highWatermarkIntervalMs?: number
  /** `producer.id.expiration.ms`, which may change while the node runs; default one day. */
  readonly producerExpirationMs?: () => number
  /** `log.flush.journal.bytes`: the largest commit journal of a dir that flushes before it acknowledges; default 0, none. */
  readonly journalBytes?: number
  /** `log.scrub.interval.ms`; -1, the default: no scrub. */
  readonly scrubIntervalMs?: number
  /** `log.scrub.bytes.per.second`; default 8 MiB. */
  readonly scrubBytesPerSecond?: number
  /** An append has written into the page cache when it returns, even if the loop waits for a slow device. Default false: it may be written somewhat later. */
  readonly writesNow?: boolean
  /** Memory for what waits to be written. Default: none of it is used again. */
  readonly buffers?: BufferPool
  /** Files held open at once. Default 500, or fewer where the process may open few. */
  readonly openFilesMax?: number
  /** Partition directories that are somebody else's: neither listed nor touched. Default `__cluster_metadata-0`. */
  readonly unlisted?: readonly string[]
  /** Called once for a dir that failed for good. Its logs are gone from {@link LogManager.list} and throw FAILED. */
  readonly onDirFailure?: (dir: LogDirStatus, error: LogError) => void
}

export interface LogDirStatus {
  readonly path: string
  /** `directory.id`; null when `meta.properties` could not be read. */
  readonly directoryId: Uuid | null
  /** False where only the metadata log lies. */
  readonly holdsPartitions: boolean
  /** The first failure, after which the dir is offline; null while it works. */
  readonly failure: LogError | null
  /** Of data, since the dir was opened. */
  readonly flushTimes: FlushFigures
  /** What its commit journal does; null without one. */
  readonly journalFigures: JournalFigures | null
  /** Names of directories in it that look like partitions and are no replicas of this node. */
  readonly strays: readonly string[]
}

function allDirs({ dirs, metadataDir }: LogManagerOptions): readonly string[] {
  return metadataDir === undefined ? dirs : [...new Set([...dirs, metadataDir])]
}

export class LogManager {
  /** Called when damage was found in a log that was not known. */
  onDamage: (log: PartitionLog) => void = () => {}
  readonly #deps: LogDeps
  readonly #options: LogManagerOptions
  readonly #dirs: LogDir[] = []
  /** By name of the partition's directory. */
  readonly #logs = new Map<string, PartitionLog>()
  readonly #unlisted = new Map<string, PartitionLog>()
  /** Directories of no replica of this node, by name, and where they lie. Those that were renamed are not among them. */
  readonly #strays = new Map<string, LogDir>()
  /** What dirs held that have failed since. */
  readonly #offline = new Set<string>()
  /** Of a dir that has failed nobody could see what it holds. */
  #hasUnseenDir = false
  /** Where partitions were deleted, until that survives a power cut: what is made anew must not stand in one dir, its forerunner in another. */
  readonly #graves = new Map<string, Grave>()
  readonly #housekeeping: Housekeeping
  readonly #scrubber: Scrubber
  #closed = false

  private constructor(deps: LogDeps, options: LogManagerOptions) {
    this.#deps = deps
    this.#options = options
    this.#housekeeping = new Housekeeping(deps, {
      logs: () => this.#logs.values(),
      retentionCheckIntervalMs: options.retentionCheckIntervalMs ?? 5 * 60 * 1000,
      producerExpirationMs: options.producerExpirationMs ?? aDay,
    })
    this.#scrubber = new Scrubber(deps, {
      logs: () => this.#logs.values(),
      intervalMs: options.scrubIntervalMs ?? -1,
      bytesPerSecond: options.scrubBytesPerSecond ?? 8 * 1024 * 1024,
    })
  }

  /**
   * Locks and checks the dirs and lists their partitions; loads none. Throws LogError LOCKED, NOT_FORMATTED, WRONG_IDENTITY, UNREADABLE
   * (`meta.properties`, or one partition in two dirs); FAILED when no dir is left.
   */
  static async open(deps: LogDeps, options: LogManagerOptions): Promise<LogManager> {
    const manager = new LogManager(deps, options)
    try {
      for (const path of allDirs(options)) await manager.#openDir(path)
      const failure = manager.#dirs[0]?.failure ?? null
      if (failure !== null && manager.#dirs.every((dir) => dir.failure !== null)) throw failure
    } catch (error) {
      for (const dir of manager.#dirs) await dir.giveBack()
      throw error
    }
    if (options.configsKnown === undefined) manager.#keepHouse()
    else void options.configsKnown.then(() => manager.#keepHouse())
    return manager
  }

  #keepHouse(): void {
    this.#housekeeping.start(this.#dirs.some((dir) => !dir.findings.clean))
    this.#scrubber.start()
  }

  get dirs(): readonly LogDirStatus[] {
    return this.#dirs
  }

  /** Open files, at most `openFilesMax`. */
  get openFileCount(): number {
    return this.#dirs.reduce((sum, { files }) => sum + files.openCount, 0)
  }

  /** The broker epoch that every dir's clean stop names; null when one of them was not stopped cleanly. */
  get previousBrokerEpoch(): number | null {
    const epochs = new Set(this.#dirs.map((dir) => dir.findings.brokerEpoch))
    const [epoch] = epochs
    return epochs.size === 1 ? (epoch ?? null) : null
  }

  /** The disk as all must use it who write into one of the log dirs. Throws LogError NOT_FOUND for another. */
  diskOf(path: string): Disk {
    const dir = this.#dirs.find((one) => one.path === path)
    if (dir !== undefined) return dir.disk
    throw new LogError('NOT_FOUND', `Cannot use ${path}: it is not one of the log dirs`)
  }

  /** What the background scrub has done. */
  get scrub(): ScrubStatus {
    return this.#scrubber.status
  }

  /** Null when this node has no such log, or its dir is offline. */
  get(topic: string, partition: number): PartitionLog | null {
    return this.#logs.get(partitionDirName(topic, partition)) ?? null
  }

  list(): Iterable<PartitionLog> {
    return this.#logs.values()
  }

  /**
   * The log is no replica of this node, as the cluster's metadata has it: somebody has copied it here, or the metadata is not what it was. It stays as it is, until
   * a partition of its name is made. One without a topic id is renamed now: after the next start it would pass for that partition. Throws LogError.
   */
  leaveAlone(log: PartitionLog): void {
    const name = partitionDirName(log.topic, log.partition)
    const dir = this.#dirs.find(({ path }) => path === log.logDir)
    if (this.#logs.get(name) !== log || dir === undefined) return
    const isNobodys = log.topicId === null && log.content === 'log'
    this.#logs.delete(name)
    log.abandon()
    this.#strays.set(name, dir)
    dir.noteStray(name)
    if (isNobodys) this.#setAside(dir, log.topic, log.partition)
  }

  /**
   * Makes a partition in the dir that has the fewest, or takes it back if it was left alone. What else has its name is renamed, and kept. Nothing is synced before
   * its first flush. Throws LogError CLOSED, EXISTS, NO_SPACE, INVALID, FAILED: also when a dir that has failed holds the partition, or may hold it.
   * Beginning it anew elsewhere would give its offsets to other records.
   */
  create(topic: string, partition: number, topicId: Uuid, config: LogConfig): PartitionLog {
    const name = partitionDirName(topic, partition)
    // Nobody would flush it.
    if (this.#closed) throw new LogError('CLOSED', `Cannot create ${name}: the logs are closed`)
    if (this.#logs.has(name)) {
      throw new LogError('EXISTS', `Cannot create ${name}: the node has a log of this name`)
    }
    // A deletion that its dir did not live to see through may have left it where it was.
    const grave = this.#graves.get(name)?.dir
    const isUnburied = grave !== undefined && grave.failure !== null
    if (isUnburied || this.#offline.has(name) || this.#hasUnseenDir) {
      throw new LogError('FAILED', `Cannot create ${name}: it may be in a log dir that has failed`)
    }
    const log = this.#takeBack(topic, partition, topicId) ?? this.#begin(topic, partition, topicId)
    log.configure(config)
    this.#logs.set(name, log)
    return log
  }

  #begin(topic: string, partition: number, topicId: Uuid): PartitionLog {
    const name = partitionDirName(topic, partition)
    this.#clearTheWay(topic, partition)
    const dir = this.#graves.get(name)?.dir ?? this.#emptiestDir()
    try {
      dir.makeRoomFor(name)
    } catch (error) {
      throw dir.failed(error)
    }
    return this.#make(dir, topic, partition, topicId, true)
  }

  /** Renames the directory away at once and removes it after `file.delete.delay.ms`. Missing is not an error. Throws LogError. */
  delete(topic: string, partition: number): void {
    const name = partitionDirName(topic, partition)
    const log = this.#logs.get(name)
    const dir = this.#dirs.find(({ path }) => path === log?.logDir)
    if (log === undefined || dir === undefined) return
    const { fileDeleteDelayMs } = log.config
    this.#logs.delete(name)
    log.abandon()
    dir.forget(name)
    let doomed: string
    try {
      doomed = `${dir.path}/${this.#move(dir, topic, partition, 'delete')}`
    } catch (error) {
      // What is still there must not get a namesake in another dir.
      this.#offline.add(name)
      throw error
    }
    // Removed only when its new name survives a power cut: with some of its files gone and its old name back it would be a log with holes.
    this.#bury(name, dir, () => dir.trash.add('directory', [doomed], fileDeleteDelayMs))
  }

  /** Returns the new name. */
  #move(dir: LogDir, topic: string, partition: number, fate: Fate): string {
    const id = this.#deps.entropy.randomBytes(16).toString('hex')
    return moveDir(dir, { topic, partition }, id, fate)
  }

  /** A partition of this name is to be here: what was left alone and is not its log is renamed at once, so that nobody takes it for that. Throws LogError. */
  makeWayFor(topic: string, partition: number, topicId: Uuid): void {
    const dir = this.#strays.get(partitionDirName(topic, partition))
    if (dir === undefined || dir.failure !== null) return
    const { topicId: found } = this.#adopt(dir, topic, partition, true)
    if (found !== topicId) this.#clearTheWay(topic, partition)
  }

  /** The log of the topic, if it was left alone: the metadata may have been behind, or another cluster's, when that was decided. */
  #takeBack(topic: string, partition: number, topicId: Uuid): PartitionLog | null {
    const name = partitionDirName(topic, partition)
    const dir = this.#strays.get(name)
    if (dir === undefined) return null
    const log = this.#adopt(dir, topic, partition, true)
    if (log.topicId !== topicId || !log.claim(topicId)) return null
    this.#strays.delete(name)
    dir.noStray(name)
    return log
  }

  /** Whatever has the name of a partition that is to be made is somebody's: also what was copied here since the start. */
  #clearTheWay(topic: string, partition: number): void {
    const name = partitionDirName(topic, partition)
    for (const dir of this.#dirs) {
      if (dir.failure !== null || !dir.disk.exists(`${dir.path}/${name}`)) continue
      if (!dir.disk.list(dir.path).some((entry) => entry.name === name)) {
        const message = `Cannot create ${dir.path}/${name}: the file system takes it for another one, whose name differs in upper and lower case`
        throw new LogError('INVALID', message)
      }
      const moved = this.#setAside(dir, topic, partition)
      const message = `Renamed ${dir.path}/${name} to ${moved}: it was in the way of a new partition, and is no replica of this node`
      this.#deps.telemetry.log('warn', 'log.stray', message)
    }
  }

  /** As Apache Kafka does with what it calls stray (LogManager.scala). Returns the new name. */
  #setAside(dir: LogDir, topic: string, partition: number): string {
    const name = partitionDirName(topic, partition)
    const moved = this.#move(dir, topic, partition, 'stray')
    this.#strays.delete(name)
    dir.noStray(name)
    dir.noteStray(moved)
    this.#bury(name, dir)
    return moved
  }

  #bury(name: string, dir: LogDir, onBuried?: () => void): void {
    const grave: Grave = { dir }
    this.#graves.set(name, grave)
    const buried = (): void => {
      // A namesake may have been deleted since, which may still come back.
      if (this.#graves.get(name) === grave) this.#graves.delete(name)
      onBuried?.()
    }
    dir.syncEntries().then(buried, (error: unknown) => void dir.syncFailed(error))
  }

  /**
   * A log outside checkpoints and retention, verified in full when it is loaded: `__cluster_metadata-0`. Made if it is missing; the same one for
   * everybody who asks. `dir` is one of the log dirs. Throws LogError NOT_FOUND for another, NO_SPACE, FAILED.
   */
  openUnlisted(
    dir: string,
    topic: string,
    partition: number,
    topicId: Uuid,
    config: LogConfig,
  ): PartitionLog {
    const name = partitionDirName(topic, partition)
    const open = this.#unlisted.get(name)
    if (open !== undefined) return open
    const logDir = this.#dirs.find(({ path }) => path === dir)
    if (logDir === undefined) {
      throw new LogError('NOT_FOUND', `Cannot open ${name}: ${dir} is not one of the log dirs`)
    }
    logDir.check()
    const isThere = logDir.disk.exists(`${dir}/${name}`)
    const log = isThere
      ? this.#adopt(logDir, topic, partition, false)
      : this.#make(logDir, topic, partition, topicId, false)
    // Formatting makes the directory, for its snapshot, before there is a log.
    if (log.topicId === null) writePartitionMetadata(logDir.disk, log.dir, topicId)
    log.configure(config)
    this.#unlisted.set(name, log)
    return log
  }

  /** Flushes and closes everything, then writes the checkpoints and the marks of a clean stop. A failed dir is left as it is. */
  async close(options: { readonly brokerEpoch?: number } = {}): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    await this.#housekeeping.stop()
    await this.#scrubber.stop()
    for (const dir of this.#dirs) await dir.quiesce()
    const unclean = new Set<string>()
    const logs = [...this.#logs.values(), ...this.#unlisted.values()]
    await inParallel(logs, CLOSING_AT_ONCE, async (log) => {
      try {
        await log.close()
      } catch {
        unclean.add(log.logDir)
      }
    })
    for (const dir of this.#dirs) {
      const recovered = logs.every((log) => log.recovered || log.logDir !== dir.path)
      await dir.close(recovered && !unclean.has(dir.path), options.brokerEpoch ?? -1)
    }
  }

  async #openDir(path: string): Promise<void> {
    const { disk, clock, entropy, telemetry } = this.#deps
    const { clusterId, nodeId, format, highWatermarkIntervalMs = 5_000 } = this.#options
    const { journalBytes = 0, writesNow = false } = this.#options
    const { openFilesMax = Math.min(FILES_MAX, disk.filesMax ?? FILES_MAX) } = this.#options
    const { dirs, buffers } = this.#options
    const shares = allDirs(this.#options).length
    const dir = new LogDir(
      {
        disk,
        clock,
        entropy,
        telemetry,
        writesNow,
        buffers,
        openFilesMax: Math.max(FILES_MIN, Math.floor(openFilesMax / shares)),
        clusterId,
        nodeId,
        format,
        highWatermarkIntervalMs,
        journalBytes,
        checkpointLines: (dir, kind) => this.#checkpointLines(dir, kind),
        onDamage: (name) => this.#onDamage(name),
        onFailure: (dir, error) => this.#onFailure(dir, error),
      },
      path,
    )
    dir.holdsPartitions = dirs.includes(path)
    await dir.open()
    this.#dirs.push(dir)
    if (dir.failure !== null) {
      this.#noteOffline(dir)
      return
    }
    const deleted = this.#adoptAll(dir)
    if (deleted.length === 0) return
    try {
      await dir.syncEntries()
    } catch (error) {
      dir.syncFailed(error)
      return
    }
    // Not before, for the same reason as in delete.
    dir.trash.add('directory', deleted, 0)
  }

  /** What a dir holds that has failed already, if at least that can be read. */
  #noteOffline(dir: LogDir): void {
    try {
      for (const { name } of dir.disk.list(dir.path)) this.#offline.add(name)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#hasUnseenDir = true
    }
  }

  /** Returns the directories of deleted partitions, which may get their old names back with a power cut. */
  #adoptAll(dir: LogDir): string[] {
    const deleted: string[] = []
    const unlisted = new Set(this.#options.unlisted ?? ['__cluster_metadata-0'])
    for (const { name, kind } of dir.disk.list(dir.path)) {
      if (kind !== 'directory' || unlisted.has(name)) continue
      const fate = parseMovedDirName(name)?.fate
      if (fate === 'delete') deleted.push(`${dir.path}/${name}`)
      else if (fate !== undefined) dir.noteStray(name)
      const parsed = parsePartitionDirName(name)
      if (parsed === null || !isTopicName(parsed.topic)) continue
      const other = this.#logs.get(name)
      if (other !== undefined) {
        throw new LogError(
          'UNREADABLE',
          `Cannot use log dir ${dir.path}: it has a copy of ${name}, as has ${other.logDir}. Move the one that is out of date out of the log dir`,
        )
      }
      this.#logs.set(name, this.#adopt(dir, parsed.topic, parsed.partition, true))
      // Perhaps it was one of `log.dirs` once. What is there is served.
      dir.holdsPartitions = true
    }
    return deleted
  }

  #adopt(dir: LogDir, topic: string, partition: number, listed: boolean): PartitionLog {
    return this.#stub(dir, topic, partition, null, listed)
  }

  #make(
    dir: LogDir,
    topic: string,
    partition: number,
    topicId: Uuid,
    listed: boolean,
  ): PartitionLog {
    const { disk } = dir
    const path = `${dir.path}/${partitionDirName(topic, partition)}`
    try {
      disk.makeDirectory(path)
      writePartitionMetadata(disk, path, topicId)
    } catch (error) {
      const failure = dir.failed(error)
      this.#unmake(dir, partitionDirName(topic, partition))
      throw failure
    }
    return this.#stub(dir, topic, partition, topicId, listed)
  }

  /** A partition that found no room must not be found again, beside one that did in another dir. */
  #unmake(dir: LogDir, name: string): void {
    try {
      if (dir.failure === null) dir.disk.removeTree(`${dir.path}/${name}`)
    } catch (error) {
      dir.failed(error)
    }
    if (dir.failure === null) this.#bury(name, dir)
    else this.#offline.add(name)
  }

  #stub(
    dir: LogDir,
    topic: string,
    partition: number,
    createdWith: Uuid | null,
    listed: boolean,
  ): PartitionLog {
    const { configOf, topicIdOf } = this.#options
    return new PartitionLog({
      dir,
      topic,
      partition,
      configOf,
      createdWith,
      listed,
      topicIdOf,
    })
  }

  #emptiestDir(): LogDir {
    const { dirs } = this.#options
    const usable = this.#dirs.filter(({ failure, path }) => failure === null && dirs.includes(path))
    const first = usable[0]
    if (first === undefined)
      throw new LogError('FAILED', 'Cannot create a partition: every log dir has failed')
    if (usable.length === 1) return first
    const counts = new Map(usable.map((dir) => [dir.path, 0]))
    for (const { logDir } of this.#logs.values()) counts.set(logDir, (counts.get(logDir) ?? 0) + 1)
    const well = usable.filter(({ disk }) => !disk.isStopped)
    return (well.length > 0 ? well : usable).reduce((best, dir) =>
      (counts.get(dir.path) ?? 0) < (counts.get(best.path) ?? 0) ? dir : best,
    )
  }

  #checkpointLines(dir: LogDir, kind: CheckpointKind): string[] {
    const { findings } = dir
    const before = {
      recoveryPoint: findings.recoveryPoints,
      logStart: findings.logStarts,
      highWatermark: findings.highWatermarks,
    }[kind]
    const lines: string[] = []
    for (const [name, log] of this.#logs) {
      if (log.logDir !== dir.path) continue
      const known = log.checkpointed()
      // Of a log that nobody has loaded the checkpoint says what it said.
      const offset = known === null ? (before.get(name) ?? null) : known[kind]
      if (offset !== null) lines.push(`${log.topic} ${log.partition} ${offset}`)
    }
    for (const [name, where] of this.#strays) {
      const which = parsePartitionDirName(name)
      const offset = where === dir ? before.get(name) : undefined
      if (which === null || offset === undefined) continue
      lines.push(`${which.topic} ${which.partition} ${offset}`)
    }
    return lines
  }

  #onDamage(name: string): void {
    // The metadata log is not among them: the quorum has its own ways to get records back.
    const log = this.#logs.get(name)
    if (log !== undefined) this.onDamage(log)
  }

  #onFailure(dir: LogDir, error: LogError): void {
    for (const [name, log] of this.#logs) {
      if (log.logDir !== dir.path) continue
      this.#logs.delete(name)
      this.#offline.add(name)
      log.refuse(error)
    }
    for (const log of this.#unlisted.values()) if (log.logDir === dir.path) log.refuse(error)
    for (const [name, where] of this.#strays) if (where === dir) this.#offline.add(name)
    this.#options.onDirFailure?.(dir, error)
  }
}

const CLOSING_AT_ONCE = 8

async function inParallel<T>(
  items: readonly T[],
  width: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const queue = items.values()
  await Promise.all(
    Array.from({ length: width }, async () => {
      for (const item of queue) await work(item)
    }),
  )
}
