/**
 * Polls the failure detector for a leader's followers while uncommitted records or a leadership
 * confirmation wait for them. (A confirmation proves that this node is still the leader, like
 * Raft's ReadIndex, and needs a new fetch from each ISR member.) This removes a dead follower from
 * the ISR long before `replica.lag.time.max.ms`, which `Leader.maybeShrinkIsr` enforces. A
 * partition in which nothing waits for the followers is not watched.
 */
import type { FailureDetector } from '#broker/liveness'
import type { LocalReplica } from '../local-replica.ts'
import type { FollowerProgress } from './follower-progress.ts'
import type { IsrProposal } from './isr.ts'
import type { FollowerLiveness, LeaderState } from './leader-state.ts'
import { hasControllerLease } from './lease.ts'
import type { LeaderLease, LeaseEnv } from './lease.ts'

export interface FollowerMonitorEnv extends LeaseEnv {
  readonly detector: FailureDetector
  /** When the broker last sent a replica fetch, for any partition; -Infinity if never. */
  lastFetchMsOf(brokerId: number): number
}

/** The members of `Leader` that {@link FollowerMonitor} uses. */
interface LeaderView {
  readonly replica: LocalReplica
  readonly state: LeaderState
  readonly lease: LeaderLease
  readonly env: FollowerMonitorEnv
  readonly startedMs: number
  readonly hasResigned: boolean
  proposeIsrChange(proposal: IsrProposal | null): void
  advanceHighWatermark(): void
}

export class FollowerMonitor {
  readonly #leader: LeaderView
  #isRunning = false
  /**
   * Follower timeouts are measured from this time at the earliest: the start of the leader epoch,
   * or the last time that commits waited only for the leader's own disk. The followers may share
   * that disk, and so be stalled by the same cause.
   */
  #timeoutBaselineMs: number

  constructor(leader: LeaderView) {
    this.#leader = leader
    this.#timeoutBaselineMs = leader.startedMs
  }

  /**
   * Starts polling. Call it whenever a commit or a leadership confirmation waits for the followers.
   * Polling stops by itself when neither does.
   */
  start(): void {
    if (this.#isRunning || this.#leader.state.followers.length === 0) return
    this.#isRunning = true
    const { detector } = this.#leader.env
    if (detector.timing.detectsFollowerFailures) detector.watch(() => this.#checkFollowers())
  }

  /**
   * True if the leader lease has expired (neither the controller nor all in-sync followers have
   * confirmed this leader recently) and an in-sync follower is dead. Another node is then probably
   * the leader. That is a reason to reject new records, but never to fail records that are already
   * in the log: they may still be committed, and the producer's retry would duplicate them.
   *
   * If a produce request has timed out or its client has disconnected, and its records are still
   * uncommitted, an expired lease alone counts as isolation. Otherwise this node would accept the
   * producer's retry, again fail to commit it, and so keep the producer from finding the new leader
   * for another request timeout.
   */
  isLeaderIsolated(): boolean {
    const { env, lease, state, replica } = this.#leader
    if (!env.detector.timing.detectsFollowerFailures || !lease.isExpired) return false
    if (replica.abandonedAppends?.isAnyUncommitted(replica.highWatermark) === true) return true
    return state.followers.some(
      (follower) =>
        state.isr.committed.includes(follower.nodeId) &&
        this.#livenessOf(follower).byFetches === 'dead',
    )
  }

  /**
   * Proposes removing dead followers from the ISR. Returns false, which stops the watch, if nothing
   * waits for the followers.
   */
  #checkFollowers(): boolean {
    const leader = this.#leader
    const { state, replica, lease, env } = leader
    this.#isRunning =
      !leader.hasResigned &&
      replica.isUsable &&
      (replica.highWatermark < replica.log.logEnd || lease.hasPendingConfirmation)
    if (!this.#isRunning) return false
    const nowMs = env.clock.monotonicMs()
    // `ackableOffset` is how far the leader's own log is written, or fsynced if the topic requires
    // that. If the high watermark has reached it, commits wait only for the leader's disk.
    const { ackableOffset, logEnd } = replica.log
    if (ackableOffset <= replica.highWatermark && ackableOffset < logEnd)
      this.#timeoutBaselineMs = nowMs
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
    // The evidence is 'unconfirmed' because the controller does not share this leader's suspicion
    // of the follower. The detector then uses a longer timeout.
    const peerStateSince = (lastHeardMs: number) =>
      env.detector.stateOf(nodeId, Math.max(this.#timeoutBaselineMs, lastHeardMs), 'unconfirmed')
    // A fetch for any partition counts, because the follower may not have opened this partition's
    // log yet.
    const lastFetchMs = Math.max(lastReadMs, env.lastFetchMsOf(nodeId))
    return {
      byFetches: peerStateSince(lastFetchMs),
      byAcks: peerStateSince(unackedSinceMs ?? lastFetchMs),
    }
  }
}
