/**
 * An elected replica that may have lost records compares its log with those of its peers before it
 * leads. This file makes that comparison, and decides whether it leads or which other replica
 * should. Pure.
 *
 * The controller elects from the ISR without seeing any log. Its choice is correct unless a disk
 * has lost data. So a peer's log is preferred only if it cannot lack a committed record that the
 * local log has.
 */
import type { PartitionLog } from '#storage/log'

/** The offsets and the last epoch of a replica's log. */
export interface LogSummary {
  /** The leader epoch of the last record; -1 if the log is empty. */
  readonly lastEpoch: number
  readonly logStart: number
  readonly logEnd: number
  /**
   * The replica's own high watermark. After a crash it comes from a checkpoint a few seconds old.
   */
  readonly highWatermark: number
}

/**
 * The log without any damage at its end. Nothing shows which records and leader epochs such damage
 * hides. If the log led in place of one that can read them, that one might truncate them.
 */
export function summarizeLog(log: PartitionLog): LogSummary {
  const { logStart } = log
  let { logEnd } = log
  for (const { offset, offsetEnd } of log.damage.toReversed())
    if (offsetEnd >= logEnd) logEnd = Math.max(logStart, Math.min(logEnd, offset))
  const lastEpoch = logEnd > logStart ? log.epochAt(logEnd - 1) : -1
  return { lastEpoch, logStart, logEnd, highWatermark: Math.min(log.highWatermark, logEnd) }
}

/** A summary of another replica's log, and how it relates to this replica's. */
export interface PeerLog extends LogSummary {
  readonly nodeId: number
  /**
   * An upper bound for the end of the prefix that the peer's log shares with the local log: from
   * this offset on, the logs differ or one of them has ended.
   */
  readonly commonPrefixEnd: number
}

export interface LogComparisonInput {
  readonly localLog: LogSummary
  /** The logs of the replicas that have responded. */
  readonly peerLogs: readonly PeerLog[]
  /** The highest end offset that the partition is known to have reached. */
  readonly highestKnownLogEnd: number
  /**
   * The leader epoch of this replica's first election after it may have lost records.
   */
  readonly firstElectedEpoch: number
  readonly replicaCount: number
  readonly minIsr: number
}

/** Returns the log of the peer that should lead instead of this replica, or null. */
export function betterPeerLog(comparison: LogComparisonInput): PeerLog | null {
  const betterLogs = comparison.peerLogs.filter((peer) => isBetter(peer, comparison))
  return betterLogs.toSorted((a, b) => compareLogs(b, a))[0] ?? null
}

function isBetter(peer: PeerLog, comparison: LogComparisonInput): boolean {
  const { localLog, peerLogs, highestKnownLogEnd, firstElectedEpoch, replicaCount, minIsr } =
    comparison
  if (compareLogs(peer, localLog) <= 0) return false
  // An empty peer log counts as more recent only if its log start offset is past all local records.
  if (peer.lastEpoch < 0) return true
  // A log whose high watermark is beyond the common prefix has committed records that the other log
  // lacks.
  if (peer.highWatermark > peer.commonPrefixEnd) return true
  if (localLog.highWatermark > peer.commonPrefixEnd) return false
  // A restart bumps the leader epoch twice: when the partition becomes leaderless, and at the next
  // election. So if the epochs differ by at most two, no other leader has existed since the peer's
  // last record.
  if (firstElectedEpoch - peer.lastEpoch <= 2) return true
  // The peer's log extends the local log. But if the peer was offline while records were deleted,
  // electing it would bring them back, so do that only if the local log is known to lack records.
  if (peer.commonPrefixEnd >= localLog.logEnd)
    return peer.logStart >= localLog.logStart || localLog.logEnd < highestKnownLogEnd
  // The logs diverge, and the peer's higher epoch alone proves nothing: an even later leader may
  // have committed the local log's tail without writing a record (figure 8 of the Raft paper). That
  // needs `minIsr` replicas with the tail, so prefer the peer only if too few replicas can have it.
  const diverged = peerLogs.filter(
    ({ lastEpoch, commonPrefixEnd }) =>
      lastEpoch > localLog.lastEpoch && commonPrefixEnd < localLog.logEnd,
  )
  return replicaCount - diverged.length < minIsr
}

/** Positive if `a` is more recent: by last epoch, then by log end, then by log start. */
function compareLogs(a: LogSummary, b: LogSummary): number {
  const byEpoch = a.lastEpoch < 0 || b.lastEpoch < 0 ? 0 : a.lastEpoch - b.lastEpoch
  return byEpoch || a.logEnd - b.logEnd || a.logStart - b.logStart
}
