/** Decides which segments have expired (`retention.ms`, `retention.bytes`, the log start). Pure. */
import type { LogConfig } from '../config.ts'
import { ageOf } from '../retention-clock.ts'
import type { WallTime } from '../retention-clock.ts'

export interface SegmentFacts {
  readonly sizeBytes: number
  /** Offset where its records end (exclusive). */
  readonly offsetEnd: number
  /** Largest timestamp of its records, or when the file was last written if they have none. */
  readonly timestampMs: number
  /** How long this process has not appended to it. Default 0. */
  readonly quietMs?: number
}

export interface LogFacts extends WallTime {
  readonly logStart: number
  readonly highWatermark: number
  /** The size of the segments after the given ones, if the log has more. */
  readonly restBytes?: number | undefined
}

/**
 * Counts the expired segments at the front of `segments` (ascending). Keeps records at or above the
 * high watermark, and an empty last segment.
 */
export function countExpired(
  segments: readonly SegmentFacts[],
  log: LogFacts,
  config: LogConfig,
): number {
  const { retentionMs, retentionBytes, cleanupDelete } = config
  const { restBytes } = log
  let excessBytes = -Infinity
  if (cleanupDelete && retentionBytes >= 0) {
    excessBytes =
      segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, restBytes ?? 0) - retentionBytes
  }
  let count = 0
  for (const segment of segments) {
    const isLast = restBytes === undefined && count === segments.length - 1
    if (segment.offsetEnd > log.highWatermark || (isLast && segment.sizeBytes === 0)) break
    const ageMs = ageOf(segment.timestampMs, segment.quietMs ?? 0, log)
    const isOld = cleanupDelete && retentionMs >= 0 && ageMs > retentionMs
    const isExcess = excessBytes >= segment.sizeBytes
    const isBeforeStart = !isLast && segment.offsetEnd <= log.logStart
    if (!isOld && !isExcess && !isBeforeStart) break
    excessBytes -= segment.sizeBytes
    count += 1
  }
  return count
}
