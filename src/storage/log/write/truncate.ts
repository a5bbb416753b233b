/**
 * Truncates a log, like Kafka's `UnifiedLog.truncateTo` and `truncateFullyAndStartAt`. Nothing may
 * be appended meanwhile. All exported functions reject with LogError.
 *
 * The commit point is the recovery point in the checkpoint. It is lowered first, so recovery
 * verifies whatever a crash leaves above it and keeps a valid prefix of the old log.
 */
import { present } from '#foundation/base'
import { corruptRangeAt } from '../damage/damage.ts'
import { dropEndGaps } from '../damage/end-gaps.ts'
import { runReadsAsync, runReadsSync } from '../disk/read-steps.ts'
import { LogError } from '../errors.ts'
import { lowerCleanerCheckpoint, saveEpochs } from '../flush/log-flush.ts'
import { activeSegment, checkUsable, segmentAt, unsyncedBytesOf } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { CLEANED_SUFFIX } from '../names.ts'
import { reloadProducers } from '../producers/producer-replay.ts'
import type { Segment } from '../segments/segment.ts'
import { checkpointLogStart } from './log-start.ts'
import { createSegment, deleteSegments, newSegment, rollTo } from './roll.ts'
import { writeSegmentCopy } from './segment-copy.ts'
import type { SegmentCopy } from './segment-copy.ts'
import { findLogEndAfterTruncation, planSegmentTruncation } from './truncate-segment.ts'
import type { SegmentTruncation } from './truncate-segment.ts'

interface TruncationPlan {
  /**
   * The recovery point must be lowered to this offset before {@link apply}. It is at most the new
   * log end offset.
   */
  readonly recoveryPointMax: number
  /**
   * Synchronous, so that no reader sees half of the change. Call it right after planning, with no
   * `await` in between.
   */
  apply(): void
}

/**
 * Removes all batches that contain `offset` or higher offsets, and the leader epochs that then have
 * no batch.
 *
 * @param lastBatch if `offset` lies inside a batch: that batch, shortened to the records below
 *   `offset`, which then stay. Only for a log dir with `synchronousWrites`.
 */
export async function truncateLogTo(
  log: LogState,
  offset: number,
  lastBatch?: Buffer,
): Promise<void> {
  if (offset >= log.offsets.logEnd && !log.flushState.isTruncationIncomplete) {
    // This node may have been the leader in an epoch in which it appended nothing. Remove that
    // epoch, so that the next leader's records are not counted as part of it.
    log.epochs.truncateFromEnd(log.offsets.logEnd)
    if (!log.epochFile.hasTruncatedEpoch) return
    return runExclusively(log, async () => {
      log.flushState.isTruncationIncomplete = true
      await syncEpochs(log)
      log.flushState.isTruncationIncomplete = false
    })
  }
  await runExclusively(log, async () => {
    const end = await runReadsAsync(findLogEndAfterTruncation(log, offset))
    if (lastBatch !== undefined && offset >= log.offsets.logStart)
      return truncateInsideBatch(log, offset, lastBatch)
    await runTruncation(log, () => planTruncation(log, offset, end))
  })
}

async function truncateInsideBatch(
  log: LogState,
  offset: number,
  lastBatch: Buffer,
): Promise<void> {
  const segment = present(segmentAt(log, offset), 'a segment holds each offset of the log')
  const path = segment.log.path + CLEANED_SUFFIX
  // This pauses retention, and also reads, because Windows cannot replace a file that is open.
  const { promise: done, resolve } = Promise.withResolvers<void>()
  log.compaction.runningSwap = { offsetEnd: Infinity, done }
  try {
    const copy = await writeSegmentCopy(log, segment, lastBatch, path)
    await runTruncation(log, () => planReplacement(log, segment, offset, copy))
  } catch (error) {
    const failure = log.env.health.handleError(error)
    await log.env.disk.removeAsync(path)
    throw failure
  } finally {
    log.compaction.runningSwap = null
    resolve()
  }
}

function planReplacement(
  log: LogState,
  segment: Segment,
  offset: number,
  copy: SegmentCopy,
): TruncationPlan {
  const removed = log.segments.filter(({ baseOffset }) => baseOffset > segment.baseOffset)
  const plan = runReadsSync(planSegmentTruncation(log, segment, offset, copy))
  // A crash may leave either file, and only the start of the last batch is a boundary in both.
  const recoveryPointMax = copy.lastBatch.baseOffset
  return { recoveryPointMax, apply: () => applyTruncation(log, removed, plan) }
}

/** Removes everything. The log starts again at `offset`, which may lie beyond its old end. */
export async function truncateFullyAndStartAt(log: LogState, offset: number): Promise<void> {
  // The metadata log has no checkpointed log start offset, so if only a later segment survived a
  // power loss, it would be mistaken for the log's start. So durably remove the later segments
  // first, while the first segment still exists.
  if (!log.isDataLog) await truncateLogTo(log, log.offsets.logStart)
  // Lower the recovery point to 0. A crash may leave any part of the old log on disk, and recovery
  // must then verify all of it.
  const truncation = { recoveryPointMax: 0, apply: () => truncateFullyAt(log, offset) }
  return runExclusively(log, () => runTruncation(log, () => truncation))
}

/**
 * Fsyncs the active segment and the directory, so that a power loss cannot bring truncated records
 * back.
 */
export async function syncLogEnd(log: LogState): Promise<void> {
  const { health, writer } = log.env
  const active = activeSegment(log)
  if (active.onDisk) await health.awaitOrTakeOffline(active.sync())
  await health.awaitOrTakeOffline(writer.syncDirectory(log.path))
}

/**
 * Runs `work` under the log's exclusive lock. Then rejects the callers that wait for a flush of
 * truncated records.
 */
function runExclusively(log: LogState, work: () => Promise<void>): Promise<void> {
  return log.lock.run('exclusive', async () => {
    checkUsable(log)
    try {
      await log.env.health.withErrorHandling(work)
    } finally {
      const message = `Cannot wait for records of ${log.name}: they were truncated`
      log.env.commitQueue.rejectFrom(log, log.offsets.logEnd, new LogError('TRUNCATED', message))
    }
    checkUsable(log)
  })
}

/**
 * Runs a truncation: lowers the checkpoints, applies the plan, rebuilds the producer state, and
 * fsyncs.
 */
async function runTruncation(log: LogState, plan: () => TruncationPlan): Promise<void> {
  const { flushState, env } = log
  flushState.needsFlushOnClose = true
  let truncation = plan()
  // Plan again after waiting, because retention may have moved the log start meanwhile.
  for (let loweredTo = Infinity; truncation.recoveryPointMax < loweredTo; truncation = plan()) {
    loweredTo = truncation.recoveryPointMax
    await lowerCleanerCheckpoint(log, loweredTo)
    await lowerRecoveryPoint(log, loweredTo)
    if (env.durableEndFile !== null) await env.durableEndFile.lowerTo(loweredTo)
    // Make sure that a replay of the commit journal (the log dir's shared write-ahead file) after a
    // crash cannot bring the truncated records back.
    await env.journal?.detachLog(log)
    checkUsable(log)
  }

  const { recoveryPoint } = log.offsets
  flushState.isTruncationIncomplete = true
  truncation.apply()
  const { logStart, logEnd } = log.offsets
  // With a recovery point above the new log end offset, recovery would trust the unflushed records
  // that get those offsets next.
  if (recoveryPoint > logEnd)
    throw log.offsets.failAssertion(`truncate below the recovery point ${recoveryPoint}`)
  // Capture the log end offset that the fsyncs below will make durable.
  const flushTarget = log.offsets.flushTarget()
  const isEmpty = log.segments[0]?.baseOffset === logEnd
  await runReadsAsync(reloadProducers(log, logEnd))
  log.producers.onHighWatermark(log.offsets.highWatermark)

  await syncLogEnd(log)
  await syncEpochs(log)
  // If the log now ends in a corrupt range, roll. Repairing that range from another replica may
  // need more or fewer bytes than the range has, which is possible only at the end of an inactive
  // segment.
  if (corruptRangeAt(activeSegment(log), logEnd - 1) !== null) rollTo(log, logEnd)
  if (isEmpty) {
    // Raise the recovery point only now that the deletion of the old segments is durable. Otherwise
    // a power loss could bring them back, and recovery would trust their unflushed records.
    log.offsets.advanceDurableEnd(flushTarget)
    log.offsets.advanceRecoveryPoint(logEnd)
    await checkpointLogStart(log, logStart)
  }
  flushState.isTruncationIncomplete = false
}

async function syncEpochs(log: LogState): Promise<void> {
  await saveEpochs(log)
  await log.env.health.awaitOrTakeOffline(log.directorySync.sync())
}

async function lowerRecoveryPoint(log: LogState, offset: number): Promise<void> {
  const { recoveryPoint } = log.offsets
  if (recoveryPoint <= offset) return
  log.offsets.lowerRecoveryPoint(offset)
  try {
    await log.env.checkpoints.write('recoveryPoint')
  } catch (error) {
    // The disk still has the higher value, so the next attempt must write again.
    log.offsets.advanceRecoveryPoint(recoveryPoint)
    throw error
  }
}

function truncateFullyAt(log: LogState, offset: number): void {
  deleteSegments(log, log.segments.toReversed())
  log.segments = [newSegment(log, offset)]
  log.offsets.truncateFullyAndStartAt(offset)
  log.onLogStartChange?.()
  log.producers.clear()
  log.epochs.truncateFromEnd(0)
  truncateDerivedState(log, offset)
  log.snapshots.remove(() => true)
  createSegment(log, activeSegment(log))
}

/** `newLogEnd` is the result of {@link findLogEndAfterTruncation}. Changes nothing. */
function planTruncation(log: LogState, offset: number, newLogEnd: number): TruncationPlan {
  const { logStart } = log.offsets
  const truncateFully = (): void => truncateFullyAt(log, Math.min(offset, logStart))
  if (newLogEnd < logStart) return { recoveryPointMax: newLogEnd, apply: truncateFully }
  // The segment with the log start stays even if it becomes empty. Without it, later segments that
  // a power loss brings back would look like the start of the log.
  const removed = log.segments.filter(
    ({ baseOffset }) => baseOffset >= offset && baseOffset > logStart,
  )
  const lastKeptSegment = present(log.segments.at(-1 - removed.length), 'the first segment stays')
  const plan = runReadsSync(planSegmentTruncation(log, lastKeptSegment, offset))
  // The plan may end the log below `newLogEnd`, and even below the log start offset, if a corrupt
  // range or an unexpected offset gap precedes the truncation point.
  return {
    recoveryPointMax: Math.min(newLogEnd, plan.offsetEnd),
    apply: plan.offsetEnd < logStart ? truncateFully : () => applyTruncation(log, removed, plan),
  }
}

function applyTruncation(
  log: LogState,
  removed: readonly Segment[],
  plan: SegmentTruncation,
): void {
  deleteSegments(log, removed.toReversed())
  if (removed.length > 0) log.directorySync.markDirty()
  try {
    plan.apply()
  } catch (error) {
    // Segments and index entries have been deleted, but the log end offset still includes their
    // records. Only recovery can make the log consistent again, so take the log dir offline.
    const { health } = log.env
    throw health.takeOffline(health.handleError(error))
  }
  log.offsets.truncateTo(plan.offsetEnd)
  truncateDerivedState(log, plan.offsetEnd)
}

/**
 * Truncates the caches, leader epochs, snapshots and flush counters to `offset`. The caller
 * rebuilds the producer state.
 */
function truncateDerivedState(log: LogState, offset: number): void {
  log.flushState.bytesSinceFullFlush = unsyncedBytesOf(log)
  log.flushState.transactionalEnd = Math.min(log.flushState.transactionalEnd, offset)
  log.recentlyWrittenRange = null
  log.readHints = null
  // `pageCacheEnd` tracks the offset up to which appends are written, but not necessarily fsynced.
  log.pageCacheEnd.recordTruncation(offset)
  log.epochs.truncateFromEnd(offset)
  log.snapshots.remove((snapshot) => snapshot > offset)
  dropEndGaps(log, (gap) => gap.offset >= offset)
}

/**
 * For a newly opened log: fsyncs the active segment and the directory. If the log has no segment
 * file yet, durably creates it.
 */
export function syncOpenedLog(log: LogState): Promise<void> {
  const { health, writer } = log.env
  const sync = (): Promise<void> => {
    if (activeSegment(log).onDisk) return syncLogEnd(log)
    createSegment(log, activeSegment(log))
    return health.awaitOrTakeOffline(writer.syncDirectory(log.path))
  }
  return log.lock.run('shared', () => health.withErrorHandling(sync))
}
