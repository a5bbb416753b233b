/** Looks at a log dir without locking or changing it. All functions throw DiskError. */
import type { AwaitedDisk } from '../../io/index.ts'
import { decodeOffsets } from './checkpoint-text.ts'
import { readCleanShutdown } from './clean-shutdown.ts'
import type { CleanShutdown } from './clean-shutdown.ts'
import { HIGH_WATERMARKS, RECOVERY_POINTS, replicaOfDirName } from '../names.ts'

export interface LogDirSurvey {
  /** The directories that have the name of a partition, sorted. */
  readonly partitions: readonly string[]
  /** The partitions for which a node has checkpointed a recovery point or a high watermark. */
  readonly checkpointed: readonly string[]
  /** A node has opened this log dir. */
  readonly wasOpened: boolean
  readonly lastStop: CleanShutdown
}

export function surveyLogDir(disk: AwaitedDisk, path: string): LogDirSurvey {
  const entries = disk.stat(path) === null ? [] : disk.list(path)
  const checkpoints = entries
    .filter(({ name }) => name === RECOVERY_POINTS || name === HIGH_WATERMARKS)
    .map(({ name }) => decodeOffsets(disk.readFile(`${path}/${name}`).toString('utf8')))
  return {
    partitions: entries
      .filter(({ name, kind }) => kind === 'directory' && replicaOfDirName(name) !== null)
      .map(({ name }) => name)
      .sort(),
    checkpointed: [...new Set(checkpoints.flatMap((offsets) => [...(offsets?.keys() ?? [])]))],
    wasOpened: checkpoints.length > 0,
    lastStop: readCleanShutdown(disk, path),
  }
}
