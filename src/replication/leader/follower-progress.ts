/**
 * What the leader knows of one follower (org.apache.kafka.server.replica.Replica). Times are
 * monotonic; -Infinity: never.
 */
export interface FollowerProgress {
  readonly nodeId: number
  /**
   * The offset of the follower's last fetch; -1 if it has not fetched in this leader epoch. Earlier
   * records are in its page cache, or on its disk with `flush.before.ack`.
   */
  ackedEnd: number
  /** -1: unknown. */
  logStart: number
  /** From the last fetch; -1 if that had none, null before the first fetch in this leader epoch. */
  brokerEpoch: number | null
  lastFetchMs: number
  /** The leader's log end at the last fetch. */
  leaderEndThen: number
  lastCaughtUpMs: number
  /** The connection of the last fetch; null before the first one. */
  connection: object | null
  /** When the leader last read the log for a fetch on that connection. */
  lastReadMs: number
  /** The follower still followed this leader at this time. */
  confirmedMs: number
}

/** The fields of a fetch that show the follower's progress. */
export interface FollowerFetch {
  readonly nodeId: number
  /** -1 if the request has none. */
  readonly brokerEpoch: number
  readonly fetchOffset: number
  readonly logStart: number
  /** Any object that stands for the connection on which the request came. */
  readonly connection: object
}

/**
 * The state of a follower that has not fetched yet. An ISR member counts as caught up now, which
 * gives it `replica.lag.time.max.ms` to fetch.
 */
export function unseenFollower(nodeId: number, isInSync: boolean, nowMs: number): FollowerProgress {
  return {
    nodeId,
    ackedEnd: -1,
    logStart: -1,
    brokerEpoch: null,
    lastFetchMs: -Infinity,
    leaderEndThen: -1,
    lastCaughtUpMs: isInSync ? nowMs : -Infinity,
    connection: null,
    lastReadMs: -Infinity,
    confirmedMs: -Infinity,
  }
}

/**
 * Records a fetch. If it reaches the leader's log end, the follower is caught up now. If it reaches
 * the log end as of the previous fetch, the follower was caught up then. This keeps a follower in
 * sync that is always slightly behind a busy leader.
 */
export function noteFetch(
  follower: FollowerProgress,
  fetch: FollowerFetch,
  leaderEnd: number,
  nowMs: number,
): void {
  const { fetchOffset } = fetch
  if (fetchOffset >= leaderEnd) {
    follower.lastCaughtUpMs = Math.max(follower.lastCaughtUpMs, nowMs)
  } else if (fetchOffset >= follower.leaderEndThen) {
    follower.lastCaughtUpMs = Math.max(follower.lastCaughtUpMs, follower.lastFetchMs)
  }
  follower.ackedEnd = fetchOffset
  follower.logStart = fetch.logStart
  follower.brokerEpoch = fetch.brokerEpoch
  follower.leaderEndThen = Math.max(leaderEnd, follower.leaderEndThen)
  follower.lastFetchMs = nowMs
  // The time of arrival proves nothing, because the network may have held the request for long. But
  // a follower sends a fetch only after the answer to its previous one on that connection.
  if (fetch.connection === follower.connection) follower.confirmedMs = follower.lastReadMs
  follower.connection = fetch.connection
  follower.lastReadMs = nowMs
}

/** True for a follower that is at the leader's log end, or was lately. */
export function isCaughtUp(
  follower: FollowerProgress,
  leaderEnd: number,
  nowMs: number,
  lagMsMax: number,
): boolean {
  return follower.ackedEnd === leaderEnd || nowMs - follower.lastCaughtUpMs <= lagMsMax
}
