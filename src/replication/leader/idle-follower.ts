/**
 * A follower that has all records of a partition is idle in its fetch session (KIP-227). The
 * session's fetches then keep it in sync without naming the partition, and the leader does no work
 * for it.
 */
import type { DataListener, DataSubscription } from '../requests/waiting.ts'
import type { FetchTimes } from './follower-progress.ts'
import type { Leader } from './leader.ts'

/**
 * Makes the follower idle until the partition's next change, of which `session` is notified.
 * Returns null if it cannot be idle: see `LeaderState.beginIdle`.
 *
 * @param sessionTimes the times of the session's fetches
 */
export function markFollowerIdle(
  leader: Leader,
  nodeId: number,
  sessionTimes: FetchTimes,
  session: DataListener,
): DataSubscription | null {
  const { state, replica } = leader
  const { logEnd } = replica.log
  if (replica.highWatermark < logEnd || !state.beginIdle(nodeId, sessionTimes, logEnd)) return null
  return new IdleFollower(leader, nodeId, sessionTimes, session)
}

/** Forwards a replica's changes to a fetch session. Either side can end the idle state. */
class IdleFollower implements DataListener, DataSubscription {
  readonly #leader: Leader
  readonly #nodeId: number
  readonly #sessionTimes: FetchTimes
  readonly #session: DataListener

  constructor(leader: Leader, nodeId: number, sessionTimes: FetchTimes, session: DataListener) {
    this.#leader = leader
    this.#nodeId = nodeId
    this.#sessionTimes = sessionTimes
    this.#session = session
    leader.replica.followerFetchWaiters.add(this)
  }

  notify(newBytes: number, stableBytes: number): void {
    this.#leader.state.endIdle(this.#nodeId, this.#sessionTimes)
    this.#session.notify(newBytes, stableBytes)
  }

  remove(): void {
    this.#leader.state.endIdle(this.#nodeId, this.#sessionTimes)
    this.#leader.replica.followerFetchWaiters.remove(this)
  }
}
