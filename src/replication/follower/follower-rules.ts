/** How a follower reacts to fetch responses. Pure (AbstractFetcherThread in Apache Kafka). */
import { errorCodes } from '../../protocol/index.ts'

/** Where an epoch ends in the follower's log, as PartitionLog.epochEndOffset returns it. */
export interface LocalEpochEnd {
  readonly leaderEpoch: number
  readonly endOffset: number
}

/**
 * Returns where to truncate a log that diverges from the leader's (KIP-101, KIP-279, KIP-595). What
 * remains may still diverge: the next fetch will say so.
 *
 * @param diverging the largest epoch that the leader has, at or below the follower's, and where it
 *   ends there
 * @param local the largest epoch that the follower has, at or below `diverging.epoch`, and where it
 *   ends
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
  /** Retry soon. Usually one of the two nodes has stale metadata. */
  | 'later'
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
      return 'later'
  }
}

export interface LogRange {
  readonly logStart: number
  readonly logEnd: number
}

export type OutOfRangeAction =
  | { readonly kind: 'truncateTo'; readonly offset: number }
  | { readonly kind: 'restartAt'; readonly offset: number }
  | { readonly kind: 'none' }

/**
 * An empty log has no epoch that could show where it diverges. After an unclean election its start
 * may come from a diverged log, and would hide the leader's records below it once this replica
 * leads. So it takes the leader's start. It keeps its own if both end alike, because then it may be
 * in sync.
 */
export function isEmptyPastLeaderStart(local: LogRange, leader: LogRange): boolean {
  const isEmpty = local.logStart === local.logEnd
  return isEmpty && leader.logStart < local.logStart && leader.logEnd !== local.logEnd
}

/**
 * Decides how to recover from OFFSET_OUT_OF_RANGE. The follower's log can end after the leader's
 * because of an unclean election. It can end before the leader's start if the follower was away for
 * longer than the retention time. See also {@link isEmptyPastLeaderStart}.
 */
export function actionForOutOfRange(local: LogRange, leader: LogRange): OutOfRangeAction {
  if (isEmptyPastLeaderStart(local, leader)) return { kind: 'restartAt', offset: leader.logStart }
  if (leader.logEnd < local.logEnd) return { kind: 'truncateTo', offset: leader.logEnd }
  if (leader.logStart > local.logEnd) return { kind: 'restartAt', offset: leader.logStart }
  return { kind: 'none' }
}
