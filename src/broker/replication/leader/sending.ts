/** Reads records for a follower: up to the log end, within the replication quota (KIP-73). */
import { readReplica } from '../requests/partition-read.ts'
import type { FetchOutcome, FetchSpec } from '../requests/partition-read.ts'
import type { ReplicationThrottle } from '../throttle.ts'
import type { Leader } from './leader.ts'

/**
 * True if the quota is exceeded, so that the follower gets an empty response. An in-sync follower
 * is never throttled.
 */
export function shouldLeaderThrottle(leader: Leader, followerId: number): boolean {
  return throttleOf(leader, followerId)?.isExceeded(leader.env.clock.monotonicMs()) ?? false
}

/** Reads up to the log end, and records what was sent to the follower. Throws LogError. */
export function readForFollower(
  leader: Leader,
  followerId: number,
  spec: FetchSpec,
): FetchOutcome | Promise<FetchOutcome> {
  const { replica } = leader
  const outcome = readReplica(replica, spec, replica.log.logEnd, false)
  return outcome instanceof Promise
    ? recordSentAsync(leader, followerId, outcome)
    : recordSent(leader, followerId, outcome)
}

/**
 * {@link recordSent} for an asynchronous read. It is a separate function, because a closure in the
 * caller would cost an allocation on every read, even a synchronous one.
 */
async function recordSentAsync(
  leader: Leader,
  followerId: number,
  pendingRead: Promise<FetchOutcome>,
): Promise<FetchOutcome> {
  return recordSent(leader, followerId, await pendingRead)
}

/** Marks the records as sent but unacknowledged, and counts their bytes against the quota. */
function recordSent(leader: Leader, followerId: number, outcome: FetchOutcome): FetchOutcome {
  const { replica, state, env } = leader
  const sizeBytes = outcome.records.length
  if (sizeBytes === 0 || !replica.isUsable) return outcome
  const nowMs = env.clock.monotonicMs()
  state.recordSent(followerId, replica.log.logEnd, nowMs)
  throttleOf(leader, followerId)?.record(sizeBytes, nowMs)
  return outcome
}

function throttleOf(
  { replica, state, env }: Leader,
  followerId: number,
): ReplicationThrottle | null {
  const { throttled } = replica
  if (!throttled.asLeader || state.isr.committed.includes(followerId)) return null
  return throttled.isAutomatic === true ? env.automaticThrottle : env.throttle
}
