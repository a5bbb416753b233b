/**
 * The directories that moves leave in the log dirs (their traces), and what startup concludes from
 * them.
 *
 * - A future (`…-future`) is the copy. By itself it proves nothing: it may be half made or stale.
 * - A marker is the source after the commit: a `…-delete` directory with the id of its future. It
 *   stays until the controller knows the new log dir. Until then the metadata still names the old
 *   one, and without the marker a startup that lacks the new one would create an empty log.
 *
 * | the start finds | it concludes |
 * |---|---|
 * | the log and a future | not committed: the move begins again |
 * | a future and its marker | committed: the future becomes the log |
 * | the log and a marker | finished: the controller is told |
 * | a future or a marker alone | the log is in a log dir that is missing: both stay as they are |
 * | a future beside the log, or one without topic id and records | left over from an ended move: it is removed |
 *
 * Call the methods that change something in the catalog's queue for that name.
 */
import { partitionName } from '../../base/index.ts'
import type { TopicPartition, Uuid } from '../../base/index.ts'
import { DiskError } from '../../io/index.ts'
import type { LogDir } from '../dirs/log-dir.ts'
import { renameInLogDir } from '../dirs/move-dir.ts'
import { readPartitionMetadata } from '../dirs/partition-metadata.ts'
import { LogError } from '../errors.ts'
import type { MissingLog } from '../manager-options.ts'
import { moveIdOf, suffixedDirName, parseSuffixedDirName, SHORT_NAME_LENGTH_MAX } from '../names.ts'
import type { DirSuffix } from '../names.ts'

export interface MoveDir extends TopicPartition {
  /** `topic-partition` */
  readonly name: string
  readonly dir: LogDir
  readonly dirName: string
  readonly path: string
  /** Null for a future of Apache Kafka. */
  readonly moveId: string | null
  readonly topicId: Uuid | null
}

/** What the traces need to know of a log. */
interface FoundLog {
  readonly parentDir: LogDir
  belongsTo(topicId: Uuid): boolean
}

export class MoveDirRegistry {
  /** By partition. A log that moves again before the controller has answered has several. */
  readonly #sourceMarkers = new Map<string, MoveDir[]>()
  /** The future directories that startup has found. */
  #futures: MoveDir[] = []
  #interrupted: MoveDir[] = []
  #leftOver: MoveDir[] = []

  /**
   * Registers a directory of a log dir if it is a future or a marker. Returns false for any other.
   */
  add(dir: LogDir, dirName: string): boolean {
    const moved = parseSuffixedDirName(dirName)
    const moveId = moveIdOf(dirName)
    const isMarker = moved?.suffix === 'delete' && moveId !== null
    if (moved === null || !(isMarker || moved.suffix === 'future')) return false
    const { topic, partition } = moved
    const [name, path] = [partitionName(moved), `${dir.path}/${dirName}`]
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
    if (isMarker) this.#sourceMarkers.set(name, [...(this.#sourceMarkers.get(name) ?? []), moveDir])
    else this.#futures.push(moveDir)
    return true
  }

  /**
   * Gives the committed futures their partitions' names, and returns them.
   *
   * @param isTaken true if a log dir has a directory with this name
   */
  async finishCommitted(isTaken: (name: string) => boolean): Promise<MoveDir[]> {
    const finished: MoveDir[] = []
    for (const future of this.#futures) {
      const { name, dir, dirName } = future
      const marker = this.#markerOf(future)
      if (marker === undefined || isTaken(name)) continue
      await ignoringLogError(async () => {
        // A killed process may have left the commit in the page cache.
        await marker.dir.health.awaitOrFailDir(marker.dir.syncLogDirectory())
        await renameInLogDir(dir, dirName, name)
        finished.push(future)
        await dir.syncLogDirectory().catch((error: unknown) => {
          throw dir.health.takeOffline(dir.health.handleError(error))
        })
        const message = `${name} has moved from ${marker.dir.path} to ${dir.path}: the start has finished the switch`
        dir.telemetry.log('info', 'log.move.finished', message, { partition: name })
      })
    }
    this.#futures = this.#futures.filter((future) => !finished.includes(future))
    return finished
  }

  /** Sorts the other futures into leftovers, those without a log, interrupted moves and strays. */
  classifyFutures(logOf: (name: string) => FoundLog | null): void {
    this.#leftOver = this.#futures.filter(
      (future) => this.#markerOf(future) === undefined && isLeftOver(future, logOf(future.name)),
    )
    this.#futures = this.#futures.filter((future) => !this.#leftOver.includes(future))
    for (const future of this.#futures) {
      const { name, dir, dirName } = future
      const log = logOf(name)
      // A future without a log may be committed. Its checkpoint entries are then those of the log,
      // so keep them.
      if (log === null) dir.checkpoints.retainEntries(name)
      else if (isCopyOf(log, future)) this.#interrupted.push(future)
      else dir.addStray(dirName)
    }
    this.#futures = this.#futures.filter(({ name }) => logOf(name) === null)
  }

  takeInterrupted(): MoveDir[] {
    const interrupted = this.#interrupted
    this.#interrupted = []
    return interrupted
  }

  takeLeftOver(): MoveDir[] {
    return this.#leftOver.splice(0)
  }

  /** The partitions that have markers. */
  movedNames(): string[] {
    return [...this.#sourceMarkers.keys()]
  }

  has(name: string): boolean {
    return this.#sourceMarkers.has(name) || this.#futures.some((future) => future.name === name)
  }

  /** The partitions of which only traces are here. */
  missingLogs(hasLog: (name: string) => boolean): MissingLog[] {
    return [...[...this.#sourceMarkers.values()].flat(), ...this.#futures]
      .filter(({ name }) => !hasLog(name))
      .map(({ topic, partition, topicId }) => ({ topic, partition, topicId }))
  }

  /**
   * Renames the partition's markers and futures, so that none of them can become the log any more.
   * Skips failed log dirs. Rejects with LogError.
   *
   * @param logLocation the log dir that has the log. If that is `unknown`, a trace may be the last copy
   * of the records, and is kept as a stray.
   */
  async release(name: string, logLocation: LogDir | 'deleted' | 'unknown'): Promise<void> {
    const home = typeof logLocation === 'string' ? undefined : logLocation
    // A killed process may have left the log's new name in the page cache.
    if (home !== undefined) await home.health.awaitOrFailDir(home.syncLogDirectory())
    const fate = logLocation === 'unknown' ? 'stray' : 'delete'
    for (const marker of this.#sourceMarkers.get(name) ?? [])
      await renameMoveDir(marker, fate, home)
    this.#sourceMarkers.delete(name)
    for (const future of this.#futures)
      if (future.name === name) await renameMoveDir(future, 'stray', home)
    this.#futures = this.#futures.filter((other) => other.name !== name)
  }

  #markerOf({ name, moveId }: MoveDir): MoveDir | undefined {
    return this.#sourceMarkers.get(name)?.find((other) => other.moveId === moveId)
  }
}

/**
 * True for a future of ours that is neither a move to resume nor the sign of a missing log.
 *
 * - Beside the log: a full disk has prevented its removal, and a later move has succeeded.
 * - Without a topic id: that is the first thing that a copy gets and the last that it loses, so it
 *   was not made yet or nearly removed. It may be of a deleted topic, and must not count against a
 *   new one. But if the checkpoints claim records, it may be a committed copy with a damaged id.
 */
function isLeftOver({ name, dir, topicId, moveId }: MoveDir, log: FoundLog | null): boolean {
  if (moveId === null || dir.failure !== null) return false
  if (log !== null) return log.parentDir === dir
  return topicId === null && dir.checkpoints.highestOffsetOf(name) === 0
}

/** A future of ours without a topic id is one whose creation or removal was interrupted. */
function isCopyOf(log: FoundLog, { dir, topicId, moveId }: MoveDir): boolean {
  if (log.parentDir === dir || dir.failure !== null) return false
  try {
    return moveId !== null || (topicId !== null && log.belongsTo(topicId))
  } catch (error) {
    if (error instanceof LogError) return false
    throw error
  }
}

/** Durably renames a trace to an ordinary name with this suffix. */
async function renameMoveDir(
  moveDir: MoveDir,
  fate: DirSuffix,
  home: LogDir | undefined,
): Promise<void> {
  const { dir, name, path } = moveDir
  const { disk, health, checkpoints, entropy } = dir
  if (dir.failure !== null) return
  // Without their directory the entries would look like a lost partition.
  if (dir !== home) await checkpoints.remove(name)
  const id = entropy.randomBytes(16).toString('hex')
  const newDirName = disk.exists(path)
    ? suffixedDirName(moveDir, id, fate, SHORT_NAME_LENGTH_MAX)
    : null
  if (newDirName !== null) await renameInLogDir(dir, moveDir.dirName, newDirName)
  await health.awaitOrFailDir(dir.syncLogDirectory())
  if (newDirName === null) return
  if (fate === 'delete') dir.trash.scheduleRemoval([`${dir.path}/${newDirName}`], 0)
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
