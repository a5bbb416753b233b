/**
 * Makes a log durable, in one of three ways. All functions reject with LogError.
 *
 * - A group commit (`whenDurable`) fsyncs only the records, and advances the "durable end": the
 *   offset below which records survive a power loss. It does not affect the high watermark.
 * - A full flush (`flushFully`) also fsyncs the indexes, leader epochs and producer snapshots, and
 *   advances the recovery point.
 * - `flushForClose` also leaves the files as Apache Kafka does at a clean shutdown.
 *
 * A "sealed" segment is any segment but the active one.
 */
import { hasUnsavedEndGaps, saveEndGaps } from '../damage/end-gaps.ts'
import { activeSegment, checkUsable } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { sealedSegmentsOf, segmentsToSync } from '../sealed-segments.ts'
import { FLUSH_REQUESTED_DIRTY_SINCE_MS } from './backlog.ts'

/**
 * A full flush writes a producer snapshot if this many bytes were appended since the last snapshot.
 */
const UNSNAPSHOTTED_BYTES_MAX = 32 * 1024 * 1024

/**
 * Resolves when the records below `offsetEnd` are durable. Concurrent callers share one flush
 * (group commit).
 */
export function whenDurable(log: LogState, offsetEnd: number): Promise<void> {
  return new Promise((resolve, reject) =>
    log.env.commitQueue.add(log, { offsetEnd, resolve, reject }),
  )
}

/**
 * Fsyncs the records and what is derived from them (indexes, epochs, producer snapshots). Then
 * moves the recovery point, which keeps recovery short. Group commits continue meanwhile.
 */
export function flushFully(log: LogState): Promise<void> {
  return log.lock.run('fullFlush', () => log.env.health.withErrorHandling(() => runFullFlush(log)))
}

/**
 * Advances the recovery point to at least `offset` and writes it to the checkpoint, so that
 * recovery never truncates below `offset`.
 */
export async function persistRecoveryPoint(log: LogState, offset: number): Promise<void> {
  if (log.offsets.recoveryPoint < offset) await flushFully(log)
  await log.env.checkpoints.writeIfChanged(log.name, 'recoveryPoint')
}

/**
 * Runs a full flush under the log's exclusive lock, and then invalidates the log's entries in the
 * commit journal (the log dir's shared write-ahead file), so that a replay of the journal after a
 * crash does not write to this log.
 */
export function flushFullyExclusive(log: LogState): Promise<void> {
  const { health, journal } = log.env
  return log.lock.run('exclusive', async () => {
    await health.withErrorHandling(() => runFullFlush(log))
    await journal?.detachLog(log)
  })
}

/**
 * Fully flushes the log, and leaves its files as Apache Kafka leaves them at a clean shutdown. The
 * caller holds the log's lock in the mode `exclusive`.
 */
export async function flushForClose(log: LogState): Promise<void> {
  const { flushState, env } = log
  if (!flushState.needsFlushOnClose) return
  await env.health.withErrorHandling(async () => {
    // Recovery may have rebuilt the indexes of older segments.
    writePendingIndexEntries(log)
    const isFlushed =
      flushState.bytesSinceFullFlush === 0 && log.offsets.durableEnd === log.offsets.logEnd
    const hasStaleFile = log.epochFile.isStale || hasUnsavedEndGaps(log)
    if (!isFlushed || hasStaleFile || !log.directorySync.isDurable) await runFullFlush(log)
    const active = activeSegment(log)
    // Otherwise a power cut could bring truncated batches back into a log that counts as clean.
    if (flushState.followsCrash && active.onDisk && !active.durability.isLengthSynced)
      await env.health.awaitOrTakeOffline(active.sync())
    // Trimming the active segment and writing the last snapshot need no fsync: the next startup
    // truncates excess bytes and skips a corrupt snapshot. `LogDir.close` checkpoints the new
    // recovery point.
    active.seal()
    if (active.onDisk && !flushState.isTruncationIncomplete)
      log.snapshots.write(log.offsets.logEnd, log.producers)
    await syncIndexes(log)
    log.offsets.advanceRecoveryPoint(log.offsets.logEnd)
  })
}

/**
 * Fsyncs the segments that have unflushed bytes, and the sealed segments whose file length is not
 * durable yet. Does not fsync the directory.
 */
export function syncSegments(log: LogState): Promise<void> {
  const active = activeSegment(log)
  const syncs = segmentsToSync(log).map((segment) =>
    segment === active ? segment.syncAppends() : segment.syncSealed(),
  )
  return log.env.health.awaitAllOrTakeOffline(syncs)
}

/**
 * Rewrites `leader-epoch-checkpoint` if it is stale. The next fsync of the directory makes the
 * rename durable.
 */
export async function saveEpochs({ env, epochFile, directorySync }: LogState): Promise<void> {
  if (!epochFile.isStale) return
  await env.health.withErrorHandling(() => epochFile.save())
  directorySync.markDirty()
}

/** Makes the log's entry in the cleaner checkpoint durable. */
export async function saveCleanerCheckpoint({ env, name, flushState }: LogState): Promise<void> {
  await env.checkpoints.writeIfChanged(name, 'firstDirtyOffset')
  flushState.hasUncheckpointedGap = false
}

/**
 * Lowers the log's first dirty offset to `offset` and checkpoints it, so that the cleaner treats
 * the records from there on as not yet compacted.
 */
export async function lowerCleanerCheckpoint(log: LogState, offset: number): Promise<void> {
  const { compaction } = log
  if (compaction.firstDirtyOffset === null) return
  compaction.firstDirtyOffset = Math.min(compaction.firstDirtyOffset, offset)
  await saveCleanerCheckpoint(log)
}

/**
 * Requests a full flush in the background. The background flusher serves a few such requests each
 * time its timer fires, and a shutdown flushes the remaining logs.
 */
export function scheduleFullFlush(log: LogState): void {
  log.flushState.dirtySinceMs = FLUSH_REQUESTED_DIRTY_SINCE_MS
  log.flushState.needsFlushOnClose = true
  log.env.enqueueFullFlush(log)
}

/** Removes the producer snapshots that are neither the newest nor at the start of a segment. */
export function removeOldSnapshots(log: LogState): void {
  const { snapshots, segments } = log
  const sealed = sealedSegmentsOf(log)
  // `files` is copy-on-write, so the same array means no change since the last call.
  if (sealed.snapshotFilesAtLastCleanup === snapshots.files) return
  const { latestOffset } = snapshots
  const baseOffsets = new Set(segments.map(({ baseOffset }) => baseOffset))
  snapshots.remove((offset) => offset < latestOffset && !baseOffsets.has(offset))
  sealed.snapshotFilesAtLastCleanup = snapshots.files
}

/**
 * Fsyncs the log's segments and its directory, and moves the durable end. The caller holds the
 * log's lock. May also reject with DiskError.
 */
export async function syncRecords(log: LogState): Promise<void> {
  const { env, directorySync, offsets } = log
  const target = offsets.flushTarget()
  const active = activeSegment(log)
  const { sizeBytes } = active
  // Recovery accepts offset gaps only in a log that has an entry in the cleaner checkpoint. Without
  // that entry, it would truncate a last batch that follows a gap.
  if (log.flushState.hasUncheckpointedGap) await saveCleanerCheckpoint(log)
  const startedMs = env.clock.monotonicMs()
  const needsDirectorySync = !directorySync.isDurable
  await syncSegments(log)
  if (needsDirectorySync) await env.health.awaitOrTakeOffline(directorySync.sync())
  // Assert that the fsync covered the bytes. Skip the assertion if the segment was rolled
  // meanwhile, or truncated after a failed append: in both cases the in-flight fsync does not
  // update `syncedBytes`.
  const { isLengthSynced, syncedBytes } = active.durability
  if (active === activeSegment(log) && isLengthSynced && syncedBytes < sizeBytes) {
    throw offsets.failAssertion(
      `mark ${sizeBytes} bytes as durable after an fsync of only ${syncedBytes} bytes`,
    )
  }
  if (target.logEnd > offsets.durableEnd) log.flushState.flushedAtMs = env.recordFlush(startedMs)
  offsets.advanceDurableEnd(target)
  env.durableEndFile?.advance(target.logEnd)
}

async function runFullFlush(log: LogState): Promise<void> {
  checkUsable(log)
  const { env, flushState } = log
  const { logEnd } = log.offsets
  const { bytesSinceFullFlush } = flushState
  if (
    flushState.bytesSinceSnapshot >= UNSNAPSHOTTED_BYTES_MAX &&
    !flushState.isTruncationIncomplete
  ) {
    // The records that the snapshot covers may not be durable yet. That is safe, because recovery
    // ignores a snapshot above the recovery point.
    log.snapshots.write(logEnd, log.producers)
    log.directorySync.markDirty()
    flushState.bytesSinceSnapshot = 0
  }
  writePendingIndexEntries(log)
  await saveEpochs(log)
  if (hasUnsavedEndGaps(log)) await saveEndGaps(log)
  await syncRecords(log)
  await syncIndexes(log)
  await env.health.awaitOrTakeOffline(log.snapshots.sync())
  if (env.durableEndFile !== null) await env.durableEndFile.createIfMissing()

  log.offsets.advanceRecoveryPoint(logEnd)
  flushState.bytesSinceFullFlush -= bytesSinceFullFlush
  flushState.dirtySinceMs = flushState.bytesSinceFullFlush > 0 ? env.clock.monotonicMs() : null
  // The KRaft metadata log has no checkpoint entries.
  if (log.isDataLog) env.checkpoints.scheduleWrite('recoveryPoint')
  removeOldSnapshots(log)
}

/**
 * Writes the index entries that are still in memory to their files. If that creates a transaction
 * index (at a segment's first abort), marks the directory for an fsync. The other indexes are
 * rebuilt when they are missing, but without the transaction index, read_committed consumers would
 * receive aborted records.
 */
function writePendingIndexEntries(log: LogState): void {
  for (const { indexes } of segmentsToSync(log)) {
    indexes.writePending()
    if (indexes.getAndClearIsTxnFileNew()) log.directorySync.markDirty()
  }
}

function syncIndexes(log: LogState): Promise<void> {
  return log.env.health.awaitAllOrTakeOffline(
    segmentsToSync(log).flatMap((segment) => segment.syncIndexes()),
  )
}
