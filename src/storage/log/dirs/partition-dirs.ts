/**
 * Inspects a log dir without locking it, for node startup and for offline tools that have no
 * LogManager.
 */
import type { TopicPartition, Uuid } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { AsyncDisk, Entropy } from '#foundation/io'
import {
  HIGH_WATERMARK_CHECKPOINT_FILE,
  suffixedDirName,
  parseSuffixedDirName,
  RECOVERY_POINT_CHECKPOINT_FILE,
  parseReplicaDirName,
  SHORT_NAME_LENGTH_MAX,
} from '../names.ts'
import type { DirSuffix } from '../names.ts'
import { classifyDirContent } from '../recovery/partition-dir.ts'
import type { DirContent } from '../recovery/partition-dir.ts'
import { decodeOffsetCheckpoint } from './checkpoint-text.ts'
import { readCleanShutdown } from './markers.ts'
import type { CleanShutdown } from './markers.ts'
import { readPartitionMetadata } from './partition-metadata.ts'

export interface PartitionDir extends TopicPartition {
  readonly logDir: string
  readonly name: string
  /** The suffix of a `…-stray` or `…-future` directory; null for a plain `topic-partition` name. */
  readonly suffix: Exclude<DirSuffix, 'delete'> | null
  readonly topicId: Uuid | null
  readonly content: DirContent
  readonly sizeBytes: number
}

/**
 * Lists the partition directories, sorted by name. Skips `…-delete` directories, and those that a
 * running node removes during the call. Throws DiskError.
 */
export function listPartitionDirs(disk: AsyncDisk, logDir: string): PartitionDir[] {
  const names = disk.list(logDir).flatMap(({ name, kind }) => (kind === 'directory' ? name : []))
  return names.sort().flatMap((name) => {
    const suffixed = parseSuffixedDirName(name)
    const topicPartition = suffixed ?? parseReplicaDirName(name)
    const suffix = suffixed?.suffix ?? null
    if (topicPartition === null || suffix === 'delete') return []
    const path = `${logDir}/${name}`
    try {
      const [topicId, content] = [readPartitionMetadata(disk, path), classifyDirContent(disk, path)]
      return {
        ...topicPartition,
        logDir,
        name,
        suffix,
        topicId,
        content,
        sizeBytes: sizeOf(disk, path),
      }
    } catch (error) {
      if (error instanceof DiskError && error.code === 'NOT_FOUND') return []
      throw error
    }
  })
}

/**
 * Removes a partition's directory, after renaming it to `…-delete`. If the removal is interrupted,
 * the remaining files cannot be mistaken for a log, and the node's next start removes them. Rejects
 * with DiskError.
 */
export async function removePartitionDir(
  { disk, entropy }: { readonly disk: AsyncDisk; readonly entropy: Entropy },
  dir: PartitionDir,
): Promise<void> {
  const id = entropy.randomBytes(16).toString('hex')
  const deletePath = `${dir.logDir}/${suffixedDirName(dir, id, 'delete', SHORT_NAME_LENGTH_MAX)}`
  await disk.renameAsync(`${dir.logDir}/${dir.name}`, deletePath)
  await disk.syncDirectory(dir.logDir)
  await disk.removeAsync(deletePath)
}

/** The total size of the files in the directory. Not recursive: a log has no subdirectories. */
function sizeOf(disk: AsyncDisk, path: string): number {
  const files = disk.list(path).filter(({ kind }) => kind === 'file')
  return files.reduce((sum, { name }) => sum + (disk.stat(`${path}/${name}`)?.sizeBytes ?? 0), 0)
}

export interface LogDirContents {
  /** The directories that have the name of a partition, sorted. */
  readonly partitions: readonly string[]
  /** The partitions for which a node has checkpointed a recovery point or a high watermark. */
  readonly checkpointedPartitions: readonly string[]
  /** True if a node has ever opened this log dir, judging by its checkpoint files. */
  readonly wasOpened: boolean
  readonly lastShutdown: CleanShutdown
}

/** Summarizes a log dir without locking or changing it. Throws DiskError. */
export function inspectLogDir(disk: AsyncDisk, path: string): LogDirContents {
  const entries = disk.stat(path) === null ? [] : disk.list(path)
  const checkpoints = entries
    .filter(
      ({ name }) =>
        name === RECOVERY_POINT_CHECKPOINT_FILE || name === HIGH_WATERMARK_CHECKPOINT_FILE,
    )
    .map(({ name }) => decodeOffsetCheckpoint(disk.readFile(`${path}/${name}`).toString('utf8')))
  return {
    partitions: entries
      .filter(({ name, kind }) => kind === 'directory' && parseReplicaDirName(name) !== null)
      .map(({ name }) => name)
      .sort(),
    checkpointedPartitions: [
      ...new Set(checkpoints.flatMap((offsets) => [...(offsets?.keys() ?? [])])),
    ],
    wasOpened: checkpoints.length > 0,
    lastShutdown: readCleanShutdown(disk, path),
  }
}
