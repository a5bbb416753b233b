/**
 * A follower that has all records of a partition is idle in its fetch session (KIP-227). The
 * session's fetches then keep it in sync without naming the partition, and the leader does no work
 * for it.
 */
import type { DataListener, DataSource } from '../requests/waiting.ts'
import type { FetchTimes } from './follower-progress.ts'
import type { Leader } from './leader.ts'

/**
 * Makes the follower idle until the partition's next change, of which `session` is notified.
 * Returns null if it cannot be idle: see `LeaderState.beginIdle`.
 *
 * @param times the times of the session's fetches
 */
export function idleFollower(
  leader: Leader,
  nodeId: number,
  times: FetchTimes,
  session: DataListener,
): DataSource | null {
  const { state, replica } = leader
  const { logEnd } = replica.log
  if (replica.highWatermark < logEnd || !state.beginIdle(nodeId, times, logEnd)) return null
  return new IdleFollower(leader, nodeId, times, session)
}

/** Forwards a replica's changes to a fetch session. Either side can end the idle state. */
class IdleFollower implements DataListener, DataSource {
  readonly #leader: Leader
  readonly #nodeId: number
  readonly #times: FetchTimes
  readonly #session: DataListener

  constructor(leader: Leader, nodeId: number, times: FetchTimes, session: DataListener) {
    this.#leader = leader
    this.#nodeId = nodeId
    this.#times = times
    this.#session = session
    leader.replica.followerFetches.add(this)
  }

  notify(newBytes: number, stableBytes: number): void {
    this.#leader.state.endIdle(this.#nodeId, this.#times)
    this.#session.notify(newBytes, stableBytes)
  }

  remove(): void {
    this.#leader.state.endIdle(this.#nodeId, this.#times)
    this.#leader.replica.followerFetches.remove(this)
  }
}
