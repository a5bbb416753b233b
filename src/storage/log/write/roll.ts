/**
 * Rolls new segments and removes old segments of a log. All functions throw DiskError or LogError.
 */
import { shrinkToFit } from '#foundation/base'
import { scheduleFullFlush } from '../flush/log-flush.ts'
import { activeSegment, countSegmentsUpTo } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { Segment } from '../segments/segment.ts'

/**
 * Closes the active segment for appends, and starts a new segment at `baseOffset`: the log end
 * offset, or the end of an offset gap that would overflow a segment's relative offsets. Also writes
 * a producer snapshot at that offset, so that recovery need not read the older segments.
 */
export function rollTo(log: LogState, baseOffset: number): Segment {
  const { flushState } = log
  if (flushState.journaledAppendError !== null) throw flushState.journaledAppendError
  const active = activeSegment(log)
  if (baseOffset <= active.baseOffset || baseOffset < log.offsets.logEnd) {
    throw log.offsets.failAssertion(
      `roll a new segment at ${baseOffset} after the one at ${active.baseOffset}`,
    )
  }
  active.seal()
  // Fsync the directory before the new file is created. Otherwise a power loss could keep only the
  // new segment, which would be mistaken for the log's first segment.
  if (!isFirstSegmentNameDurable(log)) log.env.writer.enqueueDirectorySyncBarrier(log.path)
  const segment = newSegment(log, baseOffset)
  try {
    createSegment(log, segment)
    log.snapshots.write(baseOffset, log.producers)
  } catch (error) {
    // Remove the new segment's files. Smaller batches may still be appended to the old segment, and
    // their offsets would then overlap the new one.
    segment.deleteFiles()
    throw error
  }
  log.segments = log.segments.concat(segment)
  flushState.bytesSinceSnapshot = 0
  // The cleaner compacts only below the recovery point, so for a compacted log schedule a "full
  // flush", which advances the recovery point.
  if (log.config.cleanupCompact) scheduleFullFlush(log)
  else if (flushState.bytesSinceFullFlush > 0) log.env.enqueueFullFlush(log)
  return segment
}

/**
 * True if the first segment's directory entry is durable, or will be before that of any later
 * segment.
 */
function isFirstSegmentNameDurable(log: LogState): boolean {
  const { segments, directorySync, offsets } = log
  const isFlushed = offsets.durableEnd > activeSegment(log).baseOffset
  const hasRolled = segments.at(-2)?.onDisk === true
  return hasRolled || isFlushed || directorySync.isDurable
}

/** An empty segment that has no files yet. */
export function newSegment(log: LogState, baseOffset: number): Segment {
  return new Segment(log.env.writer, log.path, baseOffset)
}

export function createSegment(log: LogState, segment: Segment): void {
  // Mark the directory dirty first. Even a failed creation may create a file, and the next flush or
  // shutdown must then make the removal of that file durable.
  log.directorySync.markDirty()
  log.flushState.needsFlushOnClose = true
  segment.create(log.config, log.env.entropy.random())
}

/**
 * Removes segments from the log, renames their files to `*.deleted`, and schedules their deletion
 * after `file.delete.delay.ms`. Pass the oldest first when deleting from the front, and the newest
 * first when deleting from the end, so that a crash in between leaves no gap.
 */
export function deleteSegments(log: LogState, segments: readonly Segment[]): void {
  const { trash, health } = log.env
  try {
    // On a full disk, writers wait for this space, and would time out during the delay.
    const isUrgent = segments.length > 0 && log.env.reserve?.isDiskNearlyFull
    const delayMs = isUrgent ? 0 : log.config.fileDeleteDelayMs
    for (const segment of segments) trash.scheduleRemoval(segment.markDeleted(), delayMs)
  } catch (error) {
    // Take the log dir offline: a file that can be neither renamed nor removed would become part of
    // the log again at the next startup.
    throw health.handleFsyncError(error)
  }
  log.segments = shrinkToFit(log.segments.filter(({ isRemoved }) => !isRemoved))
}

/**
 * The segments that hold only records below `offset`, oldest first. Never includes the active
 * segment.
 */
export function segmentsBelow(log: LogState, offset: number): Segment[] {
  return log.segments.slice(0, Math.max(countSegmentsUpTo(log, offset) - 1, 0))
}

/** Starts a new segment at the log end. Throws LogError. */
export function rollUnlessEmpty(log: LogState): void {
  if (activeSegment(log).sizeBytes === 0) return
  try {
    rollTo(log, log.offsets.logEnd)
  } catch (error) {
    throw log.env.health.handleError(error)
  }
}
