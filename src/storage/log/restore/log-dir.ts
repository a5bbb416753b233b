/**
 * Completes a log dir that {@link LogBuilder}s have restored from a backup, and keeps a node from
 * starting on an incomplete restore.
 */
import { writeDurably } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { encodeCheckpoint } from '../dirs/checkpoint-text.ts'
import { writeCleanShutdown } from '../dirs/markers.ts'
import { LogError } from '../errors.ts'
import {
  CLEANER_CHECKPOINT_FILE,
  CLEAN_SHUTDOWN_FILE,
  HIGH_WATERMARK_CHECKPOINT_FILE,
  LOG_START_CHECKPOINT_FILE,
  RECOVERY_POINT_CHECKPOINT_FILE,
  RESTORED_MARKER_FILE,
  RESTORING_MARKER_FILE,
} from '../names.ts'
import type { LogBuilder } from './log-builder.ts'

/**
 * The files that {@link finishLogDir} may leave in the log dir, including the temp files of an
 * interrupted run.
 */
export const RESTORED_LOG_DIR_FILES: readonly string[] = [
  RECOVERY_POINT_CHECKPOINT_FILE,
  HIGH_WATERMARK_CHECKPOINT_FILE,
  LOG_START_CHECKPOINT_FILE,
  CLEANER_CHECKPOINT_FILE,
  CLEAN_SHUTDOWN_FILE,
].flatMap((name) => [name, `${name}.tmp`])

const CONCURRENT_SYNCS = 16

/**
 * Finishes the logs, and writes the checkpoints and the marker of a clean shutdown. Everything is
 * durable when the promise resolves. Rejects with DiskError.
 */
export async function finishLogDir(
  disk: Disk,
  path: string,
  logs: readonly LogBuilder[],
): Promise<void> {
  // With all files written first, one commit of the file system's journal serves many fsyncs.
  for (const log of logs) log.finish()
  const unsyncedLogs = logs.values()
  const syncs = Array.from({ length: CONCURRENT_SYNCS }, async () => {
    for (const log of unsyncedLogs) await log.sync()
  })
  // Wait for all fsyncs to end before throwing the first error.
  await Promise.allSettled(syncs)
  await Promise.all(syncs)

  const writeCheckpoint = (
    file: string,
    includedLogs: readonly LogBuilder[],
    bound: 'start' | 'end',
  ) => {
    const lines = includedLogs.map(
      ({ spec }) => `${spec.name.replace(/-(?=\d+$)/, ' ')} ${spec[bound]}`,
    )
    return writeDurably(disk, path, file, encodeCheckpoint(lines))
  }
  await writeCheckpoint(LOG_START_CHECKPOINT_FILE, logs, 'start')
  await writeCheckpoint(RECOVERY_POINT_CHECKPOINT_FILE, logs, 'end')
  await writeCheckpoint(HIGH_WATERMARK_CHECKPOINT_FILE, logs, 'end')
  // An entry in the cleaner checkpoint makes recovery accept offset gaps, whatever the cleanup
  // policy is. The entry is the log start offset, so nothing counts as compacted.
  const logsWithGaps = logs.filter(({ hasOffsetGaps }) => hasOffsetGaps)
  if (logsWithGaps.length > 0) await writeCheckpoint(CLEANER_CHECKPOINT_FILE, logsWithGaps, 'start')
  await writeCleanShutdown(disk, path, -1)
}

/** @throws LogError UNREADABLE if the log dir has the marker file of a restore in progress */
export function checkNoUnfinishedRestore(disk: Pick<Disk, 'exists'>, path: string): void {
  if (!disk.exists(`${path}/${RESTORING_MARKER_FILE}`)) return
  throw new LogError(
    'UNREADABLE',
    `Cannot use ${path}: a restore from a backup has begun here and is not complete (${RESTORING_MARKER_FILE}). Run the same restore again, or empty the directory`,
  )
}

/**
 * Checks that all directories that a restore has written are present. Call it before a node's first
 * startup. Restored replicas are in the ISR, and the metadata does not yet record their log dirs.
 * So a replica in a missing directory would be recreated empty, could become leader, and would make
 * its followers truncate.
 *
 * @param paths all directories of the node
 * @throws LogError UNREADABLE, DiskError
 */
export function checkAllRestoredDirsPresent(disk: Disk, paths: readonly string[]): void {
  const restored = paths.filter((path) => disk.exists(`${path}/${RESTORED_MARKER_FILE}`))
  const [first] = restored
  if (first === undefined) return
  const marker = disk.readFile(`${first}/${RESTORED_MARKER_FILE}`).toString('utf8')
  const count = Number(/"directoryCount":(\d+)/.exec(marker)?.[1] ?? 0)
  if (restored.length >= count) return
  throw new LogError(
    'UNREADABLE',
    `Cannot start: a restore has written ${count} directories of this node, but it has only ${restored.join(', ')}. Mount the others and list them in log.dirs, or empty them all and restore again`,
  )
}
