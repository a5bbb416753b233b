/**
 * Renames partition directories to `…-delete`, `…-stray` (kept, but no longer a replica) or
 * `…-future` (the copy of a move between log dirs), and removes them after a deletion.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { DiskError } from '#foundation/io'
import { LogError } from '../errors.ts'
import { suffixedDirName, SHORT_NAME_LENGTH_MAX } from '../names.ts'
import type { DirSuffix } from '../names.ts'
import type { LogDir } from './log-dir.ts'

/**
 * Renames a partition's directory to `topic-partition.id-suffix`, without an fsync. Returns the new
 * name. Rejects with LogError.
 *
 * @param moveId the id of a move between log dirs, used instead of a random id. Startup matches the
 *   move's directories by name, so with this id a name that is too long for the file system is an
 *   error, instead of being shortened.
 */
export function renamePartitionDir(
  dir: LogDir,
  topicPartition: TopicPartition,
  suffix: DirSuffix,
  moveId?: string,
): Promise<string> {
  const from = partitionName(topicPartition.topic, topicPartition.partition)
  const id = moveId ?? dir.entropy.randomBytes(16).toString('hex')
  const renameWithFallback = (): Promise<string> =>
    rename(dir, from, suffixedDirName(topicPartition, id, suffix)).catch((error: unknown) => {
      const isTooLong = error instanceof DiskError && error.code === 'NAME_TOO_LONG'
      if (!isTooLong || moveId !== undefined) throw error
      return rename(dir, from, suffixedDirName(topicPartition, id, suffix, SHORT_NAME_LENGTH_MAX))
    })
  return dir.partitionRenamePermits.run(() => dir.health.withErrorHandling(renameWithFallback))
}

/** Renames a directory of the log dir, without an fsync. Rejects with LogError. */
export async function renameInLogDir(dir: LogDir, from: string, to: string): Promise<void> {
  await dir.health.withErrorHandling(() => rename(dir, from, to))
}

async function rename(dir: LogDir, from: string, to: string): Promise<string> {
  dir.health.throwIfFailed()
  await dir.disk.renameAsync(`${dir.path}/${from}`, `${dir.path}/${to}`).catch((error: unknown) => {
    if (!dir.openFilesBlockRenames || !(error instanceof DiskError) || error.code !== 'DENIED')
      throw error
    // On Windows, any process that uses the directory causes this, even a shell that has it as its
    // working directory. The log dir itself is healthy.
    const message = `${error.message}. The directory seems to be in use, so it is left in place for now`
    dir.telemetry.log('warn', 'log.remove.failed', message)
    throw new LogError('BUSY', message, error)
  })
  return to
}

/**
 * Removes the checkpoint entries of deleted partitions, and then their `…-delete` directories.
 * While the entries exist, only the `…-delete` directory shows that the partition was deleted and
 * not lost. So an offline log dir keeps the directory for the next startup. If the checkpoints
 * cannot be written because the disk is full, the directory is emptied to free space, and removed
 * once a retry has removed the entries.
 */
export async function finishDeletion(
  dir: LogDir,
  partitionNames: readonly string[],
  dirNames: readonly string[],
  delayMs: number,
): Promise<void> {
  const { checkpoints, trash } = dir
  const paths = dirNames.map((name) => `${dir.path}/${name}`)
  const removeDirectories = (): void => {
    if (dir.failure === null) trash.scheduleRemoval(paths, delayMs)
  }
  try {
    await Promise.all(partitionNames.map((name) => checkpoints.remove(name)))
  } catch (error) {
    if (dir.failure === null) {
      trash.scheduleRemoval(paths, delayMs, { onlyContents: true })
      checkpoints.retryRemoval(removeDirectories)
    }
    throw error
  }
  removeDirectories()
}
