/**
 * Tracks each follower's offsets and fetch times on the leader, decides whether the follower is
 * caught up, and selects the follower from which a consumer should read (KIP-392).
 */

/** The times of a follower's fetches, on the monotonic clock. -Infinity means never. */
export interface FetchTimes {
  lastFetchMs: number
  /** The connection of the last fetch; null before the first one. */
  connection: object | null
  /** When the leader last read the log for a fetch on that connection. */
  lastReadMs: number
  /**
   * The latest time at which the follower is known to have still regarded this node as the leader.
   * The leader lease (`lease.ts`) is based on it.
   */
  leaderConfirmedMs: number
}

/** What the leader knows of one follower (org.apache.kafka.server.replica.Replica). */
export interface FollowerProgress extends FetchTimes {
  readonly nodeId: number
  /**
   * The offset of the follower's last fetch; -1 if it has not fetched in this leader epoch. Earlier
   * records are in its page cache, or on its disk with `flush.before.ack`. Apache Kafka calls it
   * the replica's log end offset.
   */
  ackedEnd: number
  /** The follower's log start offset; -1 if unknown. */
  logStart: number
  /**
   * The broker epoch in the last fetch; -1 if the request had none, and null before the first fetch
   * in this leader epoch.
   */
  brokerEpoch: number | null
  /** The leader's log end at the last fetch (lastFetchLeaderLogEndOffset in Apache Kafka). */
  leaderEndAtLastFetch: number
  lastCaughtUpMs: number
  /** When the records at `ackedEnd` were first sent to the follower; null if not sent yet. */
  unackedSinceMs: number | null
  /**
   * Set while the follower is idle: it is in the ISR and at the log end, and its incremental fetch
   * session skips this partition. The value is the session's fetch times. The follower's own times
   * are then stale until {@link applySessionFetchTimes} copies them.
   */
  sessionFetchTimes: FetchTimes | null
}

/** The fields of a fetch that show the follower's progress. */
export interface FollowerFetch {
  readonly nodeId: number
  /** -1 if the request has none. */
  readonly brokerEpoch: number
  readonly fetchOffset: number
  readonly logStart: number
  /** An object whose identity represents the connection on which the request arrived. */
  readonly connection: object
}

/**
 * The state of a follower that has not fetched yet. An ISR member counts as caught up now, which
 * gives it `replica.lag.time.max.ms` to fetch.
 */
export function initialProgress(
  nodeId: number,
  isInSync: boolean,
  nowMs: number,
): FollowerProgress {
  return {
    nodeId,
    ackedEnd: -1,
    logStart: -1,
    brokerEpoch: null,
    lastFetchMs: -Infinity,
    leaderEndAtLastFetch: -1,
    lastCaughtUpMs: isInSync ? nowMs : -Infinity,
    unackedSinceMs: null,
    connection: null,
    lastReadMs: -Infinity,
    leaderConfirmedMs: -Infinity,
    sessionFetchTimes: null,
  }
}

export function initialFetchTimes(): FetchTimes {
  const never = -Infinity
  return { lastFetchMs: never, connection: null, lastReadMs: never, leaderConfirmedMs: never }
}

export function recordFetchArrival(times: FetchTimes, connection: object, nowMs: number): void {
  // The arrival time does not prove that the follower still accepts this leader, because the
  // network may have delayed the request. But a follower sends a fetch only after it has received
  // the previous response on that connection, so it did still accept this leader when the log was
  // read for that previous response (`lastReadMs`).
  if (connection === times.connection) times.leaderConfirmedMs = times.lastReadMs
  times.connection = connection
  times.lastFetchMs = nowMs
  times.lastReadMs = nowMs
}

/**
 * Copies the fetch session's times to an idle follower. Every fetch of the session counts as a
 * fetch at the log end of this partition.
 */
export function applySessionFetchTimes(follower: FollowerProgress): FollowerProgress {
  const times = follower.sessionFetchTimes
  if (times === null) return follower
  follower.lastFetchMs = times.lastFetchMs
  follower.connection = times.connection
  follower.lastReadMs = times.lastReadMs
  follower.leaderConfirmedMs = Math.max(follower.leaderConfirmedMs, times.leaderConfirmedMs)
  follower.lastCaughtUpMs = Math.max(follower.lastCaughtUpMs, times.lastFetchMs)
  return follower
}

/**
 * Records a fetch. If it reaches the leader's log end, the follower is caught up now. If it reaches
 * the log end as of the previous fetch, the follower was caught up then. This keeps a follower in
 * sync that is always slightly behind a busy leader.
 */
export function updateFetchState(
  follower: FollowerProgress,
  fetch: FollowerFetch,
  leaderLogEnd: number,
  nowMs: number,
): void {
  const { fetchOffset } = fetch
  if (fetchOffset >= leaderLogEnd) {
    follower.lastCaughtUpMs = Math.max(follower.lastCaughtUpMs, nowMs)
  } else if (fetchOffset >= follower.leaderEndAtLastFetch) {
    follower.lastCaughtUpMs = Math.max(follower.lastCaughtUpMs, follower.lastFetchMs)
  }
  if (fetchOffset !== follower.ackedEnd) follower.unackedSinceMs = null
  follower.ackedEnd = fetchOffset
  follower.logStart = fetch.logStart
  follower.brokerEpoch = fetch.brokerEpoch
  follower.leaderEndAtLastFetch = Math.max(leaderLogEnd, follower.leaderEndAtLastFetch)
  recordFetchArrival(follower, fetch.connection, nowMs)
}

/** True if the follower is at the leader's log end, or was caught up within `lagMsMax`. */
export function isCaughtUp(
  follower: FollowerProgress,
  leaderLogEnd: number,
  nowMs: number,
  lagMsMax: number,
): boolean {
  return follower.ackedEnd === leaderLogEnd || nowMs - follower.lastCaughtUpMs <= lagMsMax
}

/**
 * Selects the follower from which a consumer should read `offset`: the most caught-up follower
 * whose log contains the offset (KIP-392; RackAwareReplicaSelector in Apache Kafka). Returns null
 * if no follower's log contains it.
 */
export function selectReadReplica(
  followers: readonly FollowerProgress[],
  offset: number,
): number | null {
  let best: FollowerProgress | null = null
  for (const follower of followers) {
    if (follower.ackedEnd < offset || follower.logStart > offset) continue
    const isBetter =
      best === null ||
      follower.ackedEnd > best.ackedEnd ||
      (follower.ackedEnd === best.ackedEnd && follower.lastCaughtUpMs > best.lastCaughtUpMs)
    if (isBetter) best = follower
  }
  return best?.nodeId ?? null
}
