/** Adds segments to a log and takes them out. All functions throw DiskError or LogError. */
import { activeSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { Segment } from '../segments/segment.ts'
import { settleSoon } from '../flush/log-flush.ts'

/**
 * Seals the active segment and starts a new one at `baseOffset`: the log end, or the end of a gap
 * too wide for one segment. A producer snapshot there spares recovery the older segments.
 */
export function rollTo(log: LogState, baseOffset: number): Segment {
  const { backlog } = log
  activeSegment(log).seal()
  const segment = newSegment(log, baseOffset)
  try {
    createSegment(log, segment)
    log.snapshots.write(baseOffset, log.producers)
  } catch (error) {
    // Smaller batches may still fit into the old segment, so no file may claim their offsets.
    segment.discard()
    throw error
  }
  log.segments = [...log.segments, segment]
  backlog.unsnapshottedBytes = 0
  backlog.needsSealing = true
  // The cleaner takes only settled segments.
  if (log.config.cleanupCompact) settleSoon(log)
  else if (backlog.unsettledBytes > 0) log.env.wantsSettling(log)
  return segment
}

/** An empty segment that has no files yet. */
export function newSegment(log: LogState, baseOffset: number): Segment {
  const segment = new Segment(log.env.writer, log.path, baseOffset)
  segment.indexes.offsetsTrusted = true
  return segment
}

export function createSegment(log: LogState, segment: Segment): void {
  segment.create(log.config, log.env.entropy.random())
  log.directory.changed()
}

/**
 * Takes segments out of the log and hands their files to the trash. Pass the outermost segment
 * first, so that a crash in between leaves no gap.
 */
export function deleteSegments(log: LogState, segments: readonly Segment[]): void {
  const { trash, health } = log.env
  try {
    for (const segment of segments) trash.add(segment.markDeleted(), log.config.fileDeleteDelayMs)
  } catch (error) {
    // A file that can be neither renamed nor removed would rejoin the log at the next start.
    throw health.syncFailed(error)
  }
  log.segments = log.segments.filter(({ retired }) => !retired)
}

/** The segments that hold only records below `offset`, oldest first. Never the active one. */
export function segmentsBelow({ segments }: LogState, offset: number): Segment[] {
  const firstKept = segments.findLastIndex(({ baseOffset }) => baseOffset <= offset)
  return segments.slice(0, Math.max(firstKept, 0))
}
