/**
 * Tracks the directories that moves between log dirs (KIP-113) leave behind, and decides at startup
 * what they mean. There are two kinds:
 *
 * - A future directory (`…-future`) is the copy. Unless the move has committed, it cannot be used
 *   as the log: it may be incomplete or stale.
 * - A renamed source is the original directory after the rename that commits the move: a `…-delete`
 *   directory whose name has the same move id as its future. It stays, as a marker of the commit,
 *   until the controller knows the new log dir. Until then the metadata still names the old log
 *   dir, so without it, a startup at which the new log dir is missing would create an empty log.
 *
 * | startup finds | conclusion |
 * |---|---|
 * | the log and a future | not committed: the move restarts |
 * | a future and its renamed source | committed: the future becomes the log |
 * | the same, but the log's name is taken in the future's log dir | both stay as they are |
 * | the log and a renamed source | finished: the node reports the new log dir to the controller |
 * | only a future or a renamed source | the log is in a missing log dir: both stay as they are |
 * | a future in the log's own log dir, or without topic id and records | obsolete: it is removed |
 *
 * Call the mutating methods from the per-partition task queue of the `Catalog` (the node's registry
 * of logs), which serializes them.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition, Uuid } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { LogDir } from '../dirs/log-dir.ts'
import { readPartitionMetadata } from '../dirs/partition-metadata.ts'
import { renameInLogDir } from '../dirs/rename-dir.ts'
import { LogError } from '../errors.ts'
import type { MissingLog } from '../manager-options.ts'
import { moveIdOf, suffixedDirName, parseSuffixedDirName, SHORT_NAME_LENGTH_MAX } from '../names.ts'
import type { DirSuffix } from '../names.ts'

/** A directory that a move between log dirs has left behind: a future or a renamed source. */
export interface MoveLeftoverDir extends TopicPartition {
  /** `topic-partition` */
  readonly name: string
  readonly dir: LogDir
  readonly dirName: string
  readonly path: string
  /** Pairs a future with its renamed source. Null for a future that Apache Kafka created. */
  readonly moveId: string | null
  readonly topicId: Uuid | null
}

/** The part of a stored log that is needed to classify a future. */
interface StoredLogView {
  readonly parentDir: LogDir
  belongsTo(topicId: Uuid): boolean
}

export class MoveDirRegistry {
  /**
   * The renamed sources by partition name. A log that moves again before the controller has
   * responded has several.
   */
  readonly #renamedSources = new Map<string, MoveLeftoverDir[]>()
  /**
   * The future directories that startup has found. After {@link classifyFutures}, only those
   * without a log.
   */
  #futures: MoveLeftoverDir[] = []
  #interruptedFutures: MoveLeftoverDir[] = []
  #obsoleteFutures: MoveLeftoverDir[] = []

  /**
   * Registers a directory of a log dir if it is a future or a renamed source. Returns false for any
   * other.
   */
  add(dir: LogDir, dirName: string): boolean {
    const parsedName = parseSuffixedDirName(dirName)
    const moveId = moveIdOf(dirName)
    const isRenamedSource = parsedName?.suffix === 'delete' && moveId !== null
    if (parsedName === null || !(isRenamedSource || parsedName.suffix === 'future')) return false
    const { topic, partition } = parsedName
    const [name, path] = [partitionName(parsedName), `${dir.path}/${dirName}`]
    const moveDir = {
      topic,
      partition,
      name,
      dir,
      dirName,
      path,
      moveId,
      topicId: readTopicIdOrNull(dir, path),
    }
    if (isRenamedSource)
      this.#renamedSources.set(name, [...(this.#renamedSources.get(name) ?? []), moveDir])
    else this.#futures.push(moveDir)
    return true
  }

  /**
   * Renames each committed future to `topic-partition`, and returns those futures.
   *
   * @param isTaken returns true if any log dir has a directory with this name
   */
  async finishCommittedMoves(isTaken: (name: string) => boolean): Promise<MoveLeftoverDir[]> {
    const finished: MoveLeftoverDir[] = []
    for (const future of this.#futures) {
      const { name, dir, dirName } = future
      const marker = this.#renamedSourceOf(future)
      if (marker === undefined || isTaken(name)) continue
      await ignoringLogError(async () => {
        // A disk that ignores case may have got a topic with a similar name while the source's log
        // dir was offline. A failed rename would take this log dir offline at every startup.
        const path = `${dir.path}/${name}`
        if (await dir.health.withErrorHandling(async () => dir.disk.exists(path))) {
          const [from, to] = [marker.dir.path, dir.path]
          const message = `Cannot finish moving ${name} from ${from} to ${to}: the name ${path} is taken, maybe by a topic in another case. If ${name} is still needed, free the name and restart`
          dir.telemetry.log('warn', 'log.move.failed', message, { partition: name, from, to })
          return
        }
        // A killed process may not have fsynced the rename that committed the move.
        // No test can see this flush: the opening of the log dir has flushed its names too.
        await marker.dir.health.awaitOrTakeOffline(marker.dir.syncLogDirEntries())
        await renameInLogDir(dir, dirName, name)
        finished.push(future)
        await dir.syncLogDirEntries().catch((error: unknown) => {
          throw dir.health.takeOffline(dir.health.handleError(error))
        })
        const message = `${name} has moved from ${marker.dir.path} to ${dir.path}: startup has completed the interrupted move`
        dir.telemetry.log('info', 'log.move.finished', message, { partition: name })
      })
    }
    this.#futures = this.#futures.filter((future) => !finished.includes(future))
    return finished
  }

  /**
   * Classifies the remaining futures: obsolete ones, futures without a log, interrupted moves, and
   * strays (directories that belong to no replica).
   */
  classifyFutures(logOf: (name: string) => StoredLogView | null): void {
    this.#obsoleteFutures = this.#futures.filter(
      (future) =>
        this.#renamedSourceOf(future) === undefined && isObsoleteFuture(future, logOf(future.name)),
    )
    this.#futures = this.#futures.filter((future) => !this.#obsoleteFutures.includes(future))
    for (const future of this.#futures) {
      const { name, dir, dirName } = future
      const log = logOf(name)
      // A future without a log may belong to a committed move whose source is in a missing log dir.
      // The future then becomes the log later, so keep its checkpoint entries.
      if (log === null) dir.checkpoints.retainEntries(name)
      else if (isCopyOf(log, future)) this.#interruptedFutures.push(future)
      else dir.addStray(dirName)
    }
    this.#futures = this.#futures.filter(({ name }) => logOf(name) === null)
  }

  takeInterruptedFutureDirs(): MoveLeftoverDir[] {
    const interrupted = this.#interruptedFutures
    this.#interruptedFutures = []
    return interrupted
  }

  takeObsoleteFutureDirs(): MoveLeftoverDir[] {
    return this.#obsoleteFutures.splice(0)
  }

  /** The partitions that have renamed sources. */
  movedPartitionNames(): string[] {
    return [...this.#renamedSources.keys()]
  }

  has(name: string): boolean {
    return this.#renamedSources.has(name) || this.#futures.some((future) => future.name === name)
  }

  /** True if this log dir holds a future or a renamed source of the partition. */
  hasInLogDir(name: string, dir: LogDir): boolean {
    return [...(this.#renamedSources.get(name) ?? []), ...this.#futures].some(
      (moveDir) => moveDir.name === name && moveDir.dir === dir,
    )
  }

  /** The partitions that have a future or a renamed source on this node, but no log. */
  missingLogs(hasLog: (name: string) => boolean): MissingLog[] {
    return [...[...this.#renamedSources.values()].flat(), ...this.#futures]
      .filter(({ name }) => !hasLog(name))
      .map(({ topic, partition, topicId }) => ({ topic, partition, topicId }))
  }

  /**
   * Turns the partition's futures and renamed sources into plain deleted or stray directories, so
   * that none of them can become the log any more. Skips offline log dirs. Rejects with
   * LogError.
   *
   * @param logLocation the log dir that has the log. If it is `unknown`, a renamed source may be
   *   the last copy of the records, and is kept as a stray directory.
   */
  async invalidateMoveDirs(
    name: string,
    logLocation: LogDir | 'deleted' | 'unknown',
  ): Promise<void> {
    const currentLogDir = typeof logLocation === 'string' ? undefined : logLocation
    // A killed process may not have fsynced the rename of the future to the log's name.
    if (currentLogDir !== undefined)
      // No test can see this flush: the opening of the log dir has flushed its names too.
      await currentLogDir.health.awaitOrTakeOffline(currentLogDir.syncLogDirEntries())
    const newSuffix = logLocation === 'unknown' ? 'stray' : 'delete'
    for (const source of this.#renamedSources.get(name) ?? [])
      await renameMoveDir(source, newSuffix, currentLogDir)
    this.#renamedSources.delete(name)
    for (const future of this.#futures)
      if (future.name === name) await renameMoveDir(future, 'stray', currentLogDir)
    this.#futures = this.#futures.filter((other) => other.name !== name)
  }

  #renamedSourceOf({ name, moveId }: MoveLeftoverDir): MoveLeftoverDir | undefined {
    return this.#renamedSources.get(name)?.find((other) => other.moveId === moveId)
  }
}

/**
 * True for a future that Highwater created, and that is neither a move to resume nor evidence of a
 * missing log. There are two cases:
 *
 * - The future is in the same log dir as the log: a full disk prevented the future's removal, and a
 *   later move to that log dir succeeded.
 * - The future has no topic id. `partition.metadata` is written first and deleted last, so the
 *   future's creation or removal was interrupted. It may belong to a deleted topic, and must not
 *   make a new topic of that name look lost. But if the checkpoints show records for it, it may be
 *   a committed copy with a corrupt `partition.metadata`, and is not obsolete.
 */
function isObsoleteFuture(
  { name, dir, topicId, moveId }: MoveLeftoverDir,
  log: StoredLogView | null,
): boolean {
  if (moveId === null || dir.failure !== null) return false
  if (log !== null) return log.parentDir === dir
  return topicId === null && dir.checkpoints.highestOffsetOf(name) === 0
}

/**
 * True if the future belongs to a move of this log. A future that Highwater created (it has a move
 * id) matches even without a topic id, because an interrupted creation or removal leaves it without
 * `partition.metadata`.
 */
function isCopyOf(log: StoredLogView, { dir, topicId, moveId }: MoveLeftoverDir): boolean {
  if (log.parentDir === dir || dir.failure !== null) return false
  try {
    return moveId !== null || (topicId !== null && log.belongsTo(topicId))
  } catch (error) {
    if (error instanceof LogError) return false
    throw error
  }
}

/**
 * Durably gives a future or a renamed source a plain `…-delete` or `…-stray` name, without a move
 * id.
 */
async function renameMoveDir(
  moveDir: MoveLeftoverDir,
  newSuffix: DirSuffix,
  currentLogDir: LogDir | undefined,
): Promise<void> {
  const { dir, name, path } = moveDir
  const { disk, health, checkpoints, entropy } = dir
  if (dir.failure !== null) return
  // Remove the checkpoint entries first: without their directory they would look like a lost
  // partition.
  if (dir !== currentLogDir) await checkpoints.remove(name)
  const id = entropy.randomBytes(16).toString('hex')
  const newDirName = disk.exists(path)
    ? suffixedDirName(moveDir, id, newSuffix, SHORT_NAME_LENGTH_MAX)
    : null
  if (newDirName !== null) await renameInLogDir(dir, moveDir.dirName, newDirName)
  await health.awaitOrTakeOffline(dir.syncLogDirEntries())
  if (newDirName === null) return
  if (newSuffix === 'delete') dir.trash.scheduleRemoval([`${dir.path}/${newDirName}`], 0)
  else dir.addStray(newDirName)
}

function readTopicIdOrNull({ disk }: LogDir, path: string): Uuid | null {
  try {
    return readPartitionMetadata(disk, path)
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}

async function ignoringLogError(work: () => Promise<void>): Promise<void> {
  try {
    await work()
  } catch (error) {
    if (!(error instanceof LogError)) throw error
  }
}
