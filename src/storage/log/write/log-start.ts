/**
 * Advances the log start offset and deletes the segments below it, for retention and DeleteRecords.
 *
 * The commit point is the write of `log-start-offset-checkpoint`. Segments are deleted after that
 * checkpoint is durable, and opening the log deletes any segments that a crash left below it.
 * Without a checkpoint, the directory is fsynced after each deletion. That applies on a full disk,
 * and to the KRaft metadata log, the only log for which `isDataLog` is false.
 */
import { LogError } from '../errors.ts'
import { saveCleanerCheckpoint } from '../flush/log-flush.ts'
import { activeSegment, checkUsable, segmentAt } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'
import { deleteSegments, rollTo, segmentsBelow } from './roll.ts'

/**
 * Raises the log start offset to `offset` immediately. Resolves with the log start offset once it
 * is checkpointed, or for the metadata log, once the segments entirely below it are durably
 * deleted. Rejects with LogError.
 */
export async function deleteBefore(log: LogState, offset: number): Promise<number> {
  incrementLogStart(log, offset)
  const { logStart } = log.offsets
  rollIfAllDeleted(log)
  // If the disk was full, try once more, and let NO_SPACE reach the caller.
  if (!(await persistLogStart(log))) await log.env.checkpoints.write('logStart')
  markDurable(log, logStart)
  return logStart
}

/**
 * Like {@link deleteBefore}, for a DeleteRecords request. Also records the deleted range, so that
 * {@link retentionDeletedEndOf} can tell it from what retention has deleted.
 */
export function deleteRecordsForClient(log: LogState, offsetEnd: number): Promise<number> {
  const { logStart } = log.offsets
  if (offsetEnd > logStart)
    log.deleteRecordsRange = { offset: deleteRecordsRangeStart(log), offsetEnd }
  return deleteBefore(log, offsetEnd)
}

/**
 * Returns the offset below which retention may have deleted records. The records from there to the
 * log start offset were deleted by DeleteRecords. The reason for a deletion is not stored, and a
 * follower does not learn it from its leader. So in a log with retention, every deleted record
 * counts as expired unless this process has seen a client delete it.
 */
export function retentionDeletedEndOf(log: LogState): number {
  const { cleanupDelete, retentionMs, retentionBytes } = log.config
  const hasRetention = cleanupDelete && (retentionMs >= 0 || retentionBytes >= 0)
  return hasRetention
    ? deleteRecordsRangeStart(log)
    : Math.min(log.logStartAfterRetention, log.offsets.logStart)
}

function deleteRecordsRangeStart({ deleteRecordsRange, offsets: { logStart } }: LogState): number {
  return deleteRecordsRange?.offsetEnd === logStart ? deleteRecordsRange.offset : logStart
}

/**
 * Deletes the first `count` segments, which may be all. Returns how many it could delete. Rejects
 * with LogError.
 */
export async function deleteOldestSegments(log: LogState, count: number): Promise<number> {
  // Do not roll during an unfinished truncation, and so keep the last segment. A roll writes a
  // producer snapshot, and the truncation may have reloaded only part of the producer state.
  if (log.flushState.isTruncationIncomplete) count = Math.min(count, log.segments.length - 1)
  if (count === 0) return 0
  try {
    if (count === log.segments.length) rollTo(log, log.offsets.logEnd)
  } catch (error) {
    // A full disk has no room for a new segment. So keep the last segment and delete the others,
    // which makes room for the next attempt.
    const failure = log.env.health.handleError(error)
    if (failure.code !== 'NO_SPACE' || count === 1) throw failure
    count -= 1
  }
  const offset = log.segments[count]?.baseOffset ?? 0
  if (offset > log.offsets.logStart) log.logStartAfterRetention = offset
  incrementLogStart(log, offset)
  await persistLogStart(log)
  return count
}

/** Writes `offset` to the checkpoint as the log start offset. Rejects with LogError. */
export function checkpointLogStart(log: LogState, offset: number): Promise<void> {
  log.offsets.setCheckpointLogStart(offset)
  return log.env.checkpoints.writeIfChanged(log.name, 'logStart')
}

/**
 * Rolls if the disk is nearly full and all records are deleted. Only deleting a whole segment frees
 * space, and the active segment cannot be deleted. Throws LogError.
 */
function rollIfAllDeleted(log: LogState): void {
  const { env, isDataLog, flushState } = log
  const { logStart, logEnd } = log.offsets
  if (!isDataLog || log.phase !== 'open' || logStart < logEnd || flushState.isTruncationIncomplete)
    return
  try {
    // `reserve` manages the disk space that the log dir sets aside for deletions on a full disk.
    if (activeSegment(log).sizeBytes > 0 && env.reserve?.isDiskNearlyFull) rollTo(log, logEnd)
  } catch (error) {
    // Ignore ENOSPC: the older segments can be deleted without a roll.
    const failure = env.health.handleError(error)
    if (failure.code !== 'NO_SPACE') throw failure
  }
}

function incrementLogStart(log: LogState, offset: number): void {
  if (offset <= log.offsets.logStart) return
  log.offsets.advanceLogStart(offset)
  log.onLogStartChange?.()
  log.flushState.needsFlushOnClose = true
}

function markDurable(log: LogState, logStart: number): void {
  if (log.offsets.advanceDurableLogStart(logStart)) log.onLogStartChange?.()
}

/**
 * Makes the log start durable and deletes the segments below it. Returns false if the disk has no
 * room for the checkpoint.
 */
function persistLogStart(log: LogState): Promise<boolean> {
  const { health, writer } = log.env
  const work = async (): Promise<boolean> => {
    checkUsable(log)
    const { logStart } = log.offsets
    const deletableSegments = segmentsBelow(log, logStart)
    await writer.whenQueueDrained()
    await syncUpToLogStart(log, logStart)
    if (deletableSegments.length > 0) {
      await syncJournaledBytes(log, deletableSegments)
      // Make the new first segment and its producer snapshot durable before deleting older ones.
      await health.awaitOrTakeOffline(log.snapshots.sync())
      await health.awaitOrTakeOffline(log.directorySync.sync())
    }
    let isCheckpointed = await succeedsUnlessDiskFull(checkpointLogStart(log, logStart))
    // The checkpoint write may fail on a full disk, and the metadata log has no checkpoint entry.
    // In those cases, fsync the directory after each deletion, so that a power loss leaves no gap
    // between segments.
    while (!(isCheckpointed && log.isDataLog) && deletableSegments.length > 0) {
      deletableSegments.shift()?.deleteFiles()
      log.segments = log.segments.slice(1)
      await health.awaitOrTakeOffline(writer.syncDirectory(log.path))
      isCheckpointed = await succeedsUnlessDiskFull(checkpointLogStart(log, logStart))
    }
    deleteSegments(log, deletableSegments)
    const firstOffset = log.segments[0]?.baseOffset ?? 0
    log.snapshots.remove((offset) => offset < firstOffset)
    // Any flush may write `leader-epoch-checkpoint`, so remove epochs only when no power loss can
    // bring their records back. The file need not be written now: opening the log removes the
    // epochs below the log start offset.
    const durableLogStart = isCheckpointed ? logStart : firstOffset
    log.epochs.truncateFromStart(durableLogStart)
    markDurable(log, durableLogStart)
    log.flushState.needsFlushOnClose ||= log.epochFile.isStale
    return isCheckpointed
  }
  return log.lock.run('removeSegments', () => health.withErrorHandling(work))
}

/**
 * Fsyncs the records below `logStart`, so that a power loss cannot leave the log end offset below
 * the log start offset. Recovery would mistake such a log for an older copy that an operator has
 * restored, and keep the deleted records permanently.
 */
async function syncUpToLogStart(log: LogState, logStart: number): Promise<void> {
  const segment = segmentAt(log, logStart)
  if (!log.isDataLog || logStart <= log.offsets.durableEnd) return
  if (segment === null || segment.baseOffset === logStart) return
  // Without an entry in the cleaner checkpoint, recovery would truncate a last batch that follows
  // an offset gap.
  if (log.flushState.hasUncheckpointedGap) await succeedsUnlessDiskFull(saveCleanerCheckpoint(log))
  await log.env.health.awaitOrTakeOffline(segment.syncAppends())
  await log.env.health.awaitOrTakeOffline(log.directorySync.sync())
}

/**
 * Fsyncs segments that are about to be deleted. The commit journal frees their bytes at once, but a
 * power loss can undo the deletion. A segment that came back short would look like lost records.
 */
async function syncJournaledBytes(log: LogState, segments: readonly Segment[]): Promise<void> {
  const { journal, health } = log.env
  if (journal === null) return
  for (const segment of segments) {
    if (segment.durability.syncedBytes < segment.sizeBytes)
      await health.awaitOrTakeOffline(segment.sync())
  }
}

async function succeedsUnlessDiskFull(write: Promise<void>): Promise<boolean> {
  try {
    await write
    return true
  } catch (error) {
    if (error instanceof LogError && error.code === 'NO_SPACE') return false
    throw error
  }
}
