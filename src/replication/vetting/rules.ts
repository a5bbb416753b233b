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
  /** As far as the replica knows. After a crash it is a few seconds old. */
  readonly highWatermark: number
}

/** The log of another replica. */
export interface Copy extends LogSummary {
  readonly nodeId: number
  /** From this offset on, at the latest, the two logs differ or one of them has ended. */
  readonly sharedEnd: number
}

export interface Comparison {
  readonly own: LogSummary
  /** Of the replicas that have answered. */
  readonly copies: readonly Copy[]
  /** The partition is known to have had records up to here. */
  readonly knownEnd: number
  /** The leader epoch in which this process was first elected. */
  readonly electedEpoch: number
  readonly replicaCount: number
  readonly minIsr: number
}

/** The copy that should lead in place of the replica's own log, or null. */
export function betterCopy(comparison: Comparison): Copy | null {
  const better = comparison.copies.filter((copy) => isBetter(copy, comparison))
  return better.toSorted((a, b) => compareLogs(b, a))[0] ?? null
}

function isBetter(copy: Copy, comparison: Comparison): boolean {
  const { own, copies, knownEnd, electedEpoch, replicaCount, minIsr } = comparison
  if (compareLogs(copy, own) <= 0) return false
  // An empty copy wins only if it has deleted all that this log has.
  if (copy.lastEpoch < 0) return true
  if (copy.highWatermark > copy.sharedEnd) return true
  if (own.highWatermark > copy.sharedEnd) return false
  // A restart costs one epoch without a leader. So nobody has led since the copy's last record.
  if (electedEpoch - copy.lastEpoch <= 2) return true
  // A copy that was away while records were deleted would bring them back.
  if (copy.sharedEnd >= own.logEnd) return copy.logStart >= own.logStart || own.logEnd < knownEnd
  // The later epoch alone proves nothing: a still later leader may have committed this log's tail
  // without writing a record (figure 8 of the Raft paper). That takes `minIsr` replicas.
  const dissenters = copies.filter(
    ({ lastEpoch, sharedEnd }) => lastEpoch > own.lastEpoch && sharedEnd < own.logEnd,
  )
  return replicaCount - dissenters.length < minIsr
}

/** Positive if `a` has the later history. Of two logs that end alike, that one has deleted more. */
function compareLogs(a: LogSummary, b: LogSummary): number {
  const byEpoch = a.lastEpoch < 0 || b.lastEpoch < 0 ? 0 : a.lastEpoch - b.lastEpoch
  return byEpoch || a.logEnd - b.logEnd || a.logStart - b.logStart
}
