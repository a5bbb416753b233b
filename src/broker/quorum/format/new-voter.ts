/**
 * Decides whether a configured voter with an empty disk may format itself. With kraft.version 0 the
 * quorum knows a voter by its node id alone. A voter that lost its disk would vote as if it had
 * acknowledged nothing, and could elect a leader that lacks committed records. Only the peers can
 * distinguish a new node from a voter that has lost its disk.
 */

/** What another voter says. */
export type PeerReport =
  /** It does not answer. */
  | 'silent'
  /** It is not formatted, or has never taken part in an election. */
  | 'empty'
  /** It has a metadata log, but does not lead: it may not know every member. */
  | 'unsure'
  /** It leads, and the asking node has never registered in its cluster. */
  | 'neverMember'
  /** The asking node is registered in its metadata log. */
  | 'wasMember'
  | 'otherCluster'

/**
 * How long a majority of empty voters waits for the silent ones, which may hold the last copy of
 * the log.
 */
const SILENT_VOTER_WAIT_MS = 5_000

/** @param reports one for each of the other voters */
export function judgeNewVoter(
  reports: readonly PeerReport[],
  waitedMs: number,
): 'format' | 'wait' | 'wasMember' | 'otherCluster' {
  if (reports.includes('otherCluster')) return 'otherCluster'
  if (reports.includes('wasMember')) return 'wasMember'
  // The others of a new cluster were faster, and have elected a leader already.
  if (reports.includes('neverMember')) return 'format'
  if (reports.includes('unsure')) return 'wait'
  const silent = reports.filter((report) => report === 'silent').length
  const isMajorityEmpty = silent < (reports.length + 1) / 2
  return silent === 0 || (isMajorityEmpty && waitedMs >= SILENT_VOTER_WAIT_MS) ? 'format' : 'wait'
}
