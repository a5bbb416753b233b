/**
 * Decides how a follower reacts to a fetch response: where to truncate a diverging log, and how to
 * recover from errors (AbstractFetcherThread in Apache Kafka). Pure.
 */
import { errorCodes } from '#kafka/protocol'
import { wholeBatches } from '#kafka/records'

/** Where an epoch ends in the follower's log, as PartitionLog.epochEndOffset returns it. */
export interface LocalEpochEnd {
  readonly leaderEpoch: number
  readonly endOffset: number
}

/**
 * Returns the offset to which to truncate a log that diverges from the leader's (KIP-101, KIP-279,
 * KIP-595). The remaining log may still diverge; the next fetch detects that.
 *
 * @param diverging the leader's largest epoch that is at most the follower's last epoch, and its
 *   end offset on the leader
 * @param local the follower's largest epoch that is at most `diverging.epoch`, and its end offset
 *   on the follower
 */
export function truncationOffset(
  diverging: { readonly epoch: number; readonly endOffset: number },
  local: LocalEpochEnd,
  logEnd: number,
): number {
  if (local.leaderEpoch < 0 || local.endOffset < 0) return Math.min(diverging.endOffset, logEnd)
  if (local.leaderEpoch < diverging.epoch) return Math.min(local.endOffset, logEnd)
  return Math.min(local.endOffset, diverging.endOffset, logEnd)
}

/** What the fetcher does with a partition after a fetch error. */
export type FetchErrorAction =
  /** Back off and retry. Usually one of the two nodes has stale metadata. */
  | 'backOff'
  /** The fetch offset is outside the leader's log. */
  | 'outOfRange'
  /** This node's leader epoch is stale. Stop fetching until new metadata arrives. */
  | 'fenced'

export function actionForError(errorCode: number): FetchErrorAction {
  switch (errorCode) {
    case errorCodes.OFFSET_OUT_OF_RANGE:
      return 'outOfRange'
    case errorCodes.FENCED_LEADER_EPOCH:
      return 'fenced'
    default:
      return 'backOff'
  }
}

export interface LogRange {
  readonly logStart: number
  readonly logEnd: number
}

export type OutOfRangeAction =
  | { readonly kind: 'truncateTo'; readonly offset: number }
  /** Delete all records and start the log at `offset` (truncateFullyAndStartAt in Apache Kafka). */
  | { readonly kind: 'truncateFullyAndStartAt'; readonly offset: number }
  | { readonly kind: 'none' }

/**
 * True if the follower's log is empty, starts above the leader's log start offset, and must be
 * reset to start at that offset (truncateFullyAndStartAt in Apache Kafka).
 *
 * An empty log has no leader epoch from which divergence could be detected. After an unclean
 * election, its log start offset may be left over from a diverged log. The follower would never
 * fetch the leader's records below that offset, and they would be lost if it became leader. The
 * follower keeps its log start offset if both logs have the same end offset, because the follower
 * may then be in the ISR.
 */
export function mustResetEmptyLog(local: LogRange, leader: LogRange): boolean {
  const isEmpty = local.logStart === local.logEnd
  return isEmpty && leader.logStart < local.logStart && leader.logEnd !== local.logEnd
}

/**
 * Decides how to recover from OFFSET_OUT_OF_RANGE. The follower's log end can be above the leader's
 * after an unclean election. It can be below the leader's log start if the follower was offline for
 * longer than the retention time. See also {@link mustResetEmptyLog}.
 */
export function actionForOutOfRange(local: LogRange, leader: LogRange): OutOfRangeAction {
  if (mustResetEmptyLog(local, leader))
    return { kind: 'truncateFullyAndStartAt', offset: leader.logStart }
  if (leader.logEnd < local.logEnd) return { kind: 'truncateTo', offset: leader.logEnd }
  if (leader.logStart > local.logEnd)
    return { kind: 'truncateFullyAndStartAt', offset: leader.logStart }
  return { kind: 'none' }
}

/** True if compaction has removed a record between `offset` and the end of these batches. */
export function hasGaps(records: Buffer, offset: number): boolean {
  let expectedEnd = offset
  for (const { baseOffset, lastOffsetDelta, recordCount } of wholeBatches(records)) {
    expectedEnd += recordCount
    if (baseOffset + lastOffsetDelta >= expectedEnd) return true
  }
  return false
}
