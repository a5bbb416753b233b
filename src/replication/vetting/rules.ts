/**
 * Whether an elected replica that may have lost records leads, or which other replica does. Pure.
 *
 * The controller elects from the ISR and sees no log. Its choice is right unless a disk has lost
 * something, so another log wins only if it cannot lack a committed record that this one has.
 */

/** What a replica's log holds. */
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

/** A summary of another replica's log, and how it relates to this replica's. */
export interface PeerLog extends LogSummary {
  readonly nodeId: number
  /** From this offset on, at the latest, the two logs differ or one of them has ended. */
  readonly commonPrefixEnd: number
}

export interface Comparison {
  readonly localLog: LogSummary
  /** The logs of the replicas that have answered. */
  readonly peerLogs: readonly PeerLog[]
  /** The partition is known to have had records up to here. */
  readonly highestKnownEnd: number
  /** The leader epoch in which this process was first elected. */
  readonly electedEpoch: number
  readonly replicaCount: number
  readonly minIsr: number
}

/** Returns the other replica's log that should lead instead of this replica's, or null. */
export function betterPeerLog(comparison: Comparison): PeerLog | null {
  const better = comparison.peerLogs.filter((peer) => isBetter(peer, comparison))
  return better.toSorted((a, b) => compareLogs(b, a))[0] ?? null
}

function isBetter(peer: PeerLog, comparison: Comparison): boolean {
  const { localLog, peerLogs, highestKnownEnd, electedEpoch, replicaCount, minIsr } = comparison
  if (compareLogs(peer, localLog) <= 0) return false
  // An empty log wins only if its log start is past all records of this one.
  if (peer.lastEpoch < 0) return true
  if (peer.highWatermark > peer.commonPrefixEnd) return true
  if (localLog.highWatermark > peer.commonPrefixEnd) return false
  // A restart uses up one epoch without a leader. So with at most two epochs in between, nobody has
  // led since the peer's last record.
  if (electedEpoch - peer.lastEpoch <= 2) return true
  // A peer that was down while records were deleted would bring them back.
  if (peer.commonPrefixEnd >= localLog.logEnd)
    return peer.logStart >= localLog.logStart || localLog.logEnd < highestKnownEnd
  // The later epoch alone proves nothing: a still later leader may have committed this log's tail
  // without writing a record (figure 8 of the Raft paper). That takes `minIsr` replicas.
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
