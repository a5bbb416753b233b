/**
 * Asks the failure detector about a leader's followers while a commit or the lease waits for them.
 * So a dead follower leaves the ISR long before `replica.lag.time.max.ms`, which
 * `Leader.checkIsr` applies. A partition that waits for nothing is not watched.
 */
import type { FailureDetector } from '../../liveness/index.ts'
import type { LocalReplica } from '../local-replica.ts'
import type { FollowerProgress } from './follower-progress.ts'
import type { IsrProposal } from './isr.ts'
import type { FollowerLiveness, LeaderState } from './leader-state.ts'
import { hasControllerLease } from './lease.ts'
import type { LeaderLease, LeaseEnv } from './lease.ts'

export interface WatchEnv extends LeaseEnv {
  readonly detector: FailureDetector
  /** When the broker last sent a fetch, whatever partitions it named; -Infinity: never. */
  lastFetchMsOf(brokerId: number): number
}

/** What the watch needs of `Leader`. */
interface WatchingLeader {
  readonly replica: LocalReplica
  readonly state: LeaderState
  readonly lease: LeaderLease
  readonly env: WatchEnv
  readonly startedMs: number
  readonly hasResigned: boolean
  proposeIsrChange(proposal: IsrProposal | null): void
  advanceHighWatermark(): void
}

export class FollowerWatch {
  readonly #leader: WatchingLeader
  #isRunning = false
  /**
   * No follower's silence counts before this time: the start of the epoch, or when commits last
   * waited only for the leader's own disk. Its followers may share that disk.
   */
  #silenceCountsFromMs: number

  constructor(leader: WatchingLeader) {
    this.#leader = leader
    this.#silenceCountsFromMs = leader.startedMs
  }

  /** Call it whenever something waits for the followers. The watch ends by itself. */
  start(): void {
    if (this.#isRunning || this.#leader.state.followers.length === 0) return
    this.#isRunning = true
    const { detector } = this.#leader.env
    if (detector.timing.watchesFollowers) detector.watch(() => this.#checkFollowers())
  }

  /**
   * True if the controller and an in-sync follower are both gone, so that another node probably
   * leads. That is a reason to refuse new records, but never to fail those in the log: they may yet
   * be committed, and their producer would send them again.
   *
   * Once a producer has given up waiting, an expired lease alone is enough. Its retry would only be
   * stored once more, and keep it from the new leader for another timeout.
   */
  isLeaderIsolated(): boolean {
    const { env, lease, state, replica } = this.#leader
    if (!env.detector.timing.watchesFollowers || !lease.isExpired) return false
    if (replica.abandonedAppends?.isAnyUncommitted(replica.highWatermark) === true) return true
    return state.followers.some(
      (follower) =>
        state.isr.committed.includes(follower.nodeId) &&
        this.#livenessOf(follower).byFetches === 'dead',
    )
  }

  /** Acts on followers that the detector finds dead. Returns false if nothing waits for them. */
  #checkFollowers(): boolean {
    const leader = this.#leader
    const { state, replica, lease, env } = leader
    this.#isRunning =
      !leader.hasResigned &&
      replica.isUsable &&
      (replica.highWatermark < replica.log.logEnd || lease.hasPendingConfirmation)
    if (!this.#isRunning) return false
    const nowMs = env.clock.monotonicMs()
    const { ackableOffset, logEnd } = replica.log
    if (ackableOffset <= replica.highWatermark && ackableOffset < logEnd)
      this.#silenceCountsFromMs = nowMs
    leader.proposeIsrChange(
      state.maybeRemoveDeadFollowers(
        (follower) => this.#livenessOf(follower),
        hasControllerLease(env),
        nowMs,
      ),
    )
    leader.advanceHighWatermark()
    return true
  }

  #livenessOf({ nodeId, lastReadMs, unackedSinceMs }: FollowerProgress): FollowerLiveness {
    const { env } = this.#leader
    const peerStateSince = (lastHeardMs: number) =>
      env.detector.stateOf(nodeId, Math.max(this.#silenceCountsFromMs, lastHeardMs), 'unconfirmed')
    // Any fetch of a follower's node counts, because it may not have opened this partition yet.
    const lastFetchMs = Math.max(lastReadMs, env.lastFetchMsOf(nodeId))
    return {
      byFetches: peerStateSince(lastFetchMs),
      byAcks: peerStateSince(unackedSinceMs ?? lastFetchMs),
    }
  }
}
