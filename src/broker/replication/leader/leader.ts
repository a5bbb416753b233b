/**
 * The leader role for one leader epoch: advances the high watermark and maintains the ISR.
 * {@link LeaderState} makes the decisions. The leader's other jobs are in `append.ts`,
 * `restore.ts`, `follower-monitor.ts`, `idle-follower.ts` and `sending.ts`.
 *
 * The log's ackable offset is the offset up to which this replica may acknowledge. With
 * `flush.before.ack` it is the fsynced offset, so the high watermark means "on the disks of all
 * in-sync replicas". Without that setting, a write to the page cache is enough, as in Kafka.
 */
import { LogError } from '#storage/log'
import type { LocalReplica } from '../local-replica.ts'
import type { EffectiveTopicConfig } from '../policy.ts'
import type { ReplicationThrottle } from '../throttle.ts'
import { FollowerMonitor } from './follower-monitor.ts'
import type { FollowerMonitorEnv } from './follower-monitor.ts'
import { selectReadReplica } from './follower-progress.ts'
import type { FollowerFetch } from './follower-progress.ts'
import type { IsrResponse, IsrProposal, IsrOutcome } from './isr.ts'
import { LeaderState } from './leader-state.ts'
import type { BrokerLookup, LeaderAssignment } from './leader-state.ts'
import { LeaderLease } from './lease.ts'
import type { UnconfirmedSequenceGaps } from './lease.ts'
import type { ReplicaOffsets } from './unflushed-records.ts'

/** The services and settings of the broker that a leader uses. */
export interface LeaderEnv extends FollowerMonitorEnv {
  readonly nodeId: number
  readonly brokers: BrokerLookup
  /** `replica.lag.time.max.ms` */
  lagMsMax(): number
  /** Limits the rate at which throttled partitions send to followers outside the ISR. */
  readonly throttle: ReplicationThrottle
  /** The same for partitions to which the controller adds replicas by itself. */
  readonly automaticThrottle: ReplicationThrottle
  /** Is told of each leader with uncommitted records. */
  readonly commitWatch: { add(leader: Leader): void }
  /** Queues an AlterPartition request. {@link Leader.handleIsrResponse} receives the response. */
  submitIsrProposal(leader: Leader, proposal: IsrProposal): void
  /**
   * Removes this replica from the ISR by reporting its log dir to the controller as offline: see
   * `../disk-handover-driver.ts`.
   */
  onDiskFull(replica: LocalReplica): void
  /** True if `disk.step.aside.enable` is off. */
  readonly staysWhenFull?: boolean
}

export class Leader {
  readonly replica: LocalReplica
  readonly state: LeaderState
  readonly lease: LeaderLease
  /** The high watermark when the epoch began. */
  readonly initialHighWatermark: number
  readonly env: LeaderEnv
  /** When the epoch began here, on the monotonic clock. */
  readonly startedMs: number
  readonly followerMonitor: FollowerMonitor
  /**
   * Gaps in producers' sequence numbers that `append.ts` may not report until the followers have
   * confirmed, by fetching again, that this node is still the leader. Allocated at the first gap.
   */
  sequenceGaps: UnconfirmedSequenceGaps | null = null
  #policy: EffectiveTopicConfig
  /** True while a write or flush is in flight. The high watermark is recomputed when it ends. */
  #isLocalWriteInFlight = false
  #hasResigned = false
  #highWatermarkCatchUp: Promise<void> | null = null
  /** An estimate of the bytes above the high watermark, for consumers that wait for `minBytes`. */
  #uncommittedBytes = 0

  constructor(
    replica: LocalReplica,
    assignment: LeaderAssignment,
    policy: EffectiveTopicConfig,
    env: LeaderEnv,
  ) {
    const { log } = replica
    this.replica = replica
    this.initialHighWatermark = replica.highWatermark
    this.env = env
    const startedMs = env.clock.monotonicMs()
    this.startedMs = startedMs
    this.followerMonitor = new FollowerMonitor(this)
    this.#policy = policy
    this.state = new LeaderState(
      env.nodeId,
      assignment,
      policy.minInsyncReplicas,
      log.logEnd,
      env.brokers,
      startedMs,
    )
    this.lease = new LeaderLease(this.state, env, () => this.#wakeFollowerFetches())
    this.advanceHighWatermark()
    if (replica.highWatermark >= this.state.epochStartOffset) return
    this.#highWatermarkCatchUp = new Promise((resolve) => {
      replica.commitWaiters.add(this.state.epochStartOffset, () => {
        this.#highWatermarkCatchUp = null
        resolve()
      })
    })
  }

  get epoch(): number {
    return this.state.leaderEpoch
  }

  get policy(): EffectiveTopicConfig {
    return this.#policy
  }

  get hasResigned(): boolean {
    return this.#hasResigned
  }

  /**
   * Resolves when the high watermark reaches the start of this epoch, or this node loses the
   * leadership, or its log dir fails; null after that. Until then the high watermark may be below
   * what the previous leader acknowledged.
   */
  get highWatermarkCatchUp(): Promise<void> | null {
    return this.#highWatermarkCatchUp
  }

  /**
   * Applies newer metadata of the same leader epoch. The ISR and the topic configuration change
   * atomically, so that no record is committed under a mix of old and new values.
   */
  updateAssignment(assignment: LeaderAssignment, policy: EffectiveTopicConfig): void {
    this.state.applyAssignment(assignment, this.env.clock.monotonicMs())
    this.#policy = policy
    this.state.minInsyncReplicas = policy.minInsyncReplicas
    // DeleteRecords must stop waiting for replicas that were removed.
    this.replica.logStartWaiters.notify(0)
    this.advanceHighWatermark()
  }

  /**
   * Ends the role and fails the waiting requests. If this node also leads the next epoch, they keep
   * waiting: their records stay in the log and will be committed.
   */
  resign(leadsNextEpoch: boolean): void {
    if (this.#hasResigned) return
    this.#hasResigned = true
    this.lease.close()
    if (!leadsNextEpoch) this.replica.failWaiters('leadershipLost')
  }

  /** Call this after an append. Also completes the followers' delayed fetches. */
  onAppend(sizeBytes: number): void {
    this.#uncommittedBytes += sizeBytes
    this.replica.traffic.bytesIn += sizeBytes
    this.advanceHighWatermark()
    this.replica.followerFetchWaiters.notify(sizeBytes)
  }

  /**
   * Records a follower's fetch, which acknowledges all records before its offset.
   *
   * @returns 0, or the error code for the follower
   */
  onFollowerFetch(fetch: FollowerFetch): number {
    const { state, replica } = this
    // If an older fetch session of this follower skips the partition as caught up (idle), this
    // fetch makes that session's state stale.
    if (state.isFetchingImplicitly(fetch.nodeId)) replica.invalidateFetchSessions()
    const { clock, detector, brokers } = this.env
    const ackedRecordsSentMs = state.ackedRecordsSentMs(fetch)
    const errorCode = state.recordFollowerFetch(fetch, replica.log.logEnd, clock.monotonicMs())
    if (errorCode !== 0) return errorCode
    if (ackedRecordsSentMs !== null) {
      // Report the follower's acknowledgement latency, to which the failure detector adapts its
      // timeout.
      const followerProcess = { id: fetch.nodeId, epoch: brokers.epochOf(fetch.nodeId) ?? -1 }
      detector.recordPeerDelay(
        followerProcess,
        detector.elapsedExcludingPausesMs(ackedRecordsSentMs),
      )
    }
    replica.logStartWaiters.notify(0)
    // A replica that was away during a DeleteRecords request would, as the leader, serve those
    // records again. A negative log start is unknown.
    if (fetch.logStart < 0 || fetch.logStart >= replica.log.logStart)
      this.proposeIsrChange(state.maybeExpandIsr(fetch.nodeId, replica.highWatermark))
    this.advanceHighWatermark()
    return 0
  }

  /** Records that a follower's delayed fetch reads the log again, just before it is answered. */
  recordDelayedFetchRead(fetch: FollowerFetch): void {
    this.state.recordDelayedFetchRead(fetch, this.env.clock.monotonicMs())
  }

  /**
   * The smallest log start among the replicas that are alive or may be elected, as far as the leader
   * knows. A replica that has taken itself out of the ISR counts as down. Throws LogError.
   */
  get lowWatermark(): number {
    const { env, state } = this
    const awaited = state.followers.filter(
      ({ nodeId }) =>
        (env.brokers.isActive(nodeId) && !state.hasReportedDiskFault(nodeId)) ||
        state.mayBeElected(nodeId),
    )
    return Math.min(this.replica.log.logStart, ...awaited.map(({ logStart }) => logStart))
  }

  /**
   * The known offsets of each ISR member, for metrics. Other replicas do not count because they
   * cannot be elected. Throws LogError.
   */
  isrOffsets(): ReplicaOffsets[] {
    const { log } = this.replica
    const { flushBeforeAck } = this.#policy.log
    const followers = this.state.followers
      .filter(({ nodeId }) => this.state.isr.committed.includes(nodeId))
      .map(({ nodeId, ackedEnd }) => ({
        nodeId,
        ackedEnd,
        durableEnd: flushBeforeAck ? ackedEnd : -1,
      }))
    const { ackableOffset, durableEnd } = log
    return [{ nodeId: this.state.nodeId, ackedEnd: ackableOffset, durableEnd }, ...followers]
  }

  /** The preferred read replica for a consumer in `rack`; null means the leader. */
  preferredReadReplica(
    rack: string,
    offset: number,
    rackOf: (nodeId: number) => string | null,
  ): number | null {
    const { isr, followers, nodeId } = this.state
    if (rack === '' || rack === rackOf(nodeId)) return null
    const sameRack = followers.filter(
      (follower) => isr.committed.includes(follower.nodeId) && rackOf(follower.nodeId) === rack,
    )
    return selectReadReplica(sameRack, offset)
  }

  /** Proposes removing followers that have lagged for too long. Call it periodically. */
  maybeShrinkIsr(): void {
    if (this.state.followers.length === 0) {
      // A background flush can advance the ackable offset without notifying the leader.
      this.advanceHighWatermark()
      return
    }
    // DeleteRecords must stop waiting for replicas that are no longer alive.
    this.replica.logStartWaiters.notify(0)
    const nowMs = this.env.clock.monotonicMs()
    const { logEnd } = this.replica.log
    this.proposeIsrChange(this.state.maybeShrinkIsr(logEnd, nowMs, this.env.lagMsMax()))
    // The high watermark also waits for caught-up followers outside the ISR. If such a follower has
    // stalled, it may no longer count as caught up, so the high watermark may advance now.
    this.advanceHighWatermark()
  }

  /**
   * Tries a handover: removes this leader from the ISR, so that the controller elects another
   * member. Does nothing unless the other members meet `min.insync.replicas`.
   */
  onDiskFull(): void {
    const { env, state } = this
    // If the broker's settings disable fast failure detection of followers, leaders follow only
    // Apache Kafka's ISR rules, which have no handover.
    if (!env.detector.timing.detectsFollowerFailures || env.staysWhenFull === true) return
    const nowMs = env.clock.monotonicMs()
    if (state.canHandOver) return this.proposeIsrChange(state.maybeHandOver(nowMs))
    // This controller does not support handovers, so the leader reports its log dir as offline
    // instead. The controller then does not check that the followers are alive, so check it here.
    if (state.leadershipConfirmedMs >= nowMs - env.leaseMs) env.onDiskFull(this.replica)
  }

  /**
   * Completes the followers' delayed fetches, because a leadership confirmation (the proof that
   * this node is still the leader: see `lease.ts`) needs a new fetch from each follower.
   */
  #wakeFollowerFetches(): void {
    this.followerMonitor.start()
    this.replica.followerFetchWaiters.notify(Infinity)
  }

  /** Sends an ISR change to the controller. Does nothing if `proposal` is null. */
  proposeIsrChange(proposal: IsrProposal | null): void {
    if (proposal === null) return
    this.state.assertSafeProposal(proposal, this.replica.highWatermark)
    this.env.submitIsrProposal(this, proposal)
  }

  /** Applies the controller's response to a proposal. */
  handleIsrResponse(proposal: IsrProposal, response: IsrResponse): IsrOutcome {
    // The high watermark must not move after the log dir has failed.
    if (this.#hasResigned || !this.replica.isUsable) return 'ignored'
    const outcome = this.state.handleIsrResponse(proposal, response)
    // A joining replica held back the high watermark, so a rejected expansion can advance it too.
    if (outcome === 'committed' || outcome === 'reverted') this.advanceHighWatermark()
    if (outcome === 'reverted') this.replica.logStartWaiters.notify(0)
    return outcome
  }

  /** Starts a write or flush that covers all earlier appends, unless one is already in flight. */
  #startLocalWrite(): void {
    if (this.#isLocalWriteInFlight || this.#hasResigned) return
    this.#isLocalWriteInFlight = true
    void this.#advanceAfterWrite(this.replica.log.advanceAckableOffset())
  }

  async #advanceAfterWrite(localWrite: Promise<void>): Promise<void> {
    try {
      await localWrite
      this.#isLocalWriteInFlight = false
      if (!this.#hasResigned) this.advanceHighWatermark()
    } catch (error) {
      this.#isLocalWriteInFlight = false
      if (!this.#hasResigned) this.replica.failWaiters('storageFailed')
      if (!(error instanceof LogError)) throw error
    }
  }

  /**
   * Advances the high watermark as far as the ISR has acknowledged, which completes delayed produce
   * and fetch requests (maybeIncrementLeaderHW in Apache Kafka). Call it after any event that may
   * allow the high watermark to advance.
   *
   * It also starts the write or flush that the leader's own ackable offset needs, and completes
   * acks=1 requests. So an append must call it even if the high watermark cannot advance yet.
   */
  advanceHighWatermark(): void {
    const { replica, state } = this
    const { logEnd, ackableOffset: ackedEnd } = replica.log
    this.lease.completeConfirmations()
    if (ackedEnd < logEnd) this.#startLocalWrite()
    replica.localWriteWaiters.advance(ackedEnd)
    const oldHighWatermark = replica.highWatermark
    if (oldHighWatermark < logEnd) this.followerMonitor.start()
    if (oldHighWatermark < logEnd) this.env.commitWatch.add(this)
    if (ackedEnd <= oldHighWatermark) return
    // The time and the lag limit matter only for followers outside the ISR, so skip the clock read
    // if there are none.
    const isFullyInSync = state.isFullyInSync
    const nowMs = isFullyInSync ? 0 : this.env.clock.monotonicMs()
    const lagMsMax = isFullyInSync ? 0 : this.env.lagMsMax()
    const newHighWatermark = state.computeHighWatermark(
      { logEnd, ackedEnd, highWatermark: oldHighWatermark },
      nowMs,
      lagMsMax,
    )
    if (newHighWatermark === oldHighWatermark) return
    state.assertCanCommit(newHighWatermark, ackedEnd)
    const newBytes = Math.ceil(
      (this.#uncommittedBytes * (newHighWatermark - oldHighWatermark)) /
        (logEnd - oldHighWatermark),
    )
    this.#uncommittedBytes -= newBytes
    replica.raiseHighWatermark(newHighWatermark, newBytes)
  }
}
