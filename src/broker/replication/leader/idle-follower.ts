/**
 * Once a follower is caught up on a partition, its incremental fetch session (KIP-227) skips that
 * partition. The session's fetches then keep the follower in the ISR without listing the partition,
 * and the leader does no per-fetch work for that partition.
 */
import type { DataListener, DataSubscription } from '../requests/waiting.ts'
import type { FetchTimes } from './follower-progress.ts'
import type { Leader } from './leader.ts'

/**
 * Lets each fetch of `session` count as a caught-up fetch of this partition, until the partition
 * next changes. Then notifies `session`. Returns null if the session must not skip the partition:
 * see `LeaderState.beginImplicitFetches`.
 *
 * @param sessionTimes the times of the session's fetches
 */
export function skipWhileCaughtUp(
  leader: Leader,
  nodeId: number,
  sessionTimes: FetchTimes,
  session: DataListener,
): DataSubscription | null {
  const { state, replica } = leader
  const { logEnd } = replica.log
  if (replica.highWatermark < logEnd || !state.beginImplicitFetches(nodeId, sessionTimes, logEnd))
    return null
  return new SkippedPartitionSubscription(leader, nodeId, sessionTimes, session)
}

/**
 * Forwards a replica's change notifications to a fetch session. Once the partition has new records
 * or offsets, or the session unsubscribes, the session's fetches no longer update the follower's
 * last caught-up time for it.
 */
class SkippedPartitionSubscription implements DataListener, DataSubscription {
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

  /** @param stableBytes the new bytes below the last stable offset */
  notify(newBytes: number, stableBytes: number): void {
    this.#leader.state.endImplicitFetches(this.#nodeId, this.#sessionTimes)
    this.#session.notify(newBytes, stableBytes)
  }

  remove(): void {
    this.#leader.state.endImplicitFetches(this.#nodeId, this.#sessionTimes)
    this.#leader.replica.followerFetchWaiters.remove(this)
  }
}
