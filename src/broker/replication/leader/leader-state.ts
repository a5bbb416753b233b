/**
 * The leader's view of a partition in one leader epoch: follower progress, the ISR and the high
 * watermark (Partition.scala in Apache Kafka, without the log). Does no I/O: the caller supplies
 * the time and the broker metadata.
 *
 * A method that returns an `IsrProposal` has already recorded it as pending, which blocks all other
 * proposals. So the caller must pass it to `Leader.proposeIsrChange`, which sends it.
 *
 * A follower's `ackedEnd` is its log end offset, as reported by its last fetch.
 *
 * A handover is a proposal for an ISR without the leader, so that another member is elected. A
 * leadership confirmation proves that this node is still the leader (like Raft's ReadIndex): every
 * ISR member must fetch from it again.
 */
import { assert, AssertionError, NO_ITEMS } from '#foundation/base'
import { diskFaultOf } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { HEARTBEAT_MS } from '#broker/liveness'
import type { PeerState } from '#broker/liveness'
import {
  isCaughtUp,
  applySessionFetchTimes,
  updateFetchState,
  initialProgress,
} from './follower-progress.ts'
import type { FetchTimes, FollowerFetch, FollowerProgress } from './follower-progress.ts'
import { Isr, isHandoverUnsupported } from './isr.ts'
import type { IsrResponse, IsrProposal, IsrOutcome } from './isr.ts'

/** The partition's state in the cluster metadata. */
export interface LeaderAssignment {
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  readonly addingReplicas?: readonly number[]
  readonly elr?: readonly number[]
  readonly directories?: readonly string[]
}

/** Looks up brokers in the cluster metadata. */
export interface BrokerLookup {
  /** The epoch of the broker's registration; null if it is not registered. */
  epochOf(nodeId: number): number | null
  /** True if the broker is registered, not fenced and not shutting down. */
  isActive(nodeId: number): boolean
  /**
   * True if the broker was recently removed from an ISR, and has not yet fetched steadily for long
   * enough to rejoin. This keeps an unstable broker from flapping in and out of the ISR.
   */
  isOnProbation(nodeId: number): boolean
}

/** The offsets of the leader's own log. */
export interface LeaderOffsets {
  readonly logEnd: number
  /** The offset up to which the leader's local write is complete, so that it may acknowledge. */
  readonly ackedEnd: number
  readonly highWatermark: number
}

/**
 * The failure detector's two assessments of a follower. Each is `alive`, `suspect` (no sign of life
 * for half of the timeout) or `dead`.
 */
export interface FollowerLiveness {
  /** Based on the time since the follower's last fetch. */
  readonly byFetches: PeerState
  /** Also based on how long records that were sent to the follower have been unacknowledged. */
  readonly byAcks: PeerState
}

export class LeaderState {
  readonly nodeId: number
  readonly leaderEpoch: number
  /** The log end when the epoch began. */
  readonly epochStartOffset: number
  readonly isr: Isr
  readonly #brokers: BrokerLookup
  #assignment: LeaderAssignment
  #minInsyncReplicas: number
  #followers: FollowerProgress[] = []
  /** See {@link requestConfirmation}. */
  #confirmationRequestedMs = -Infinity
  /** No handover is proposed before this time. */
  #nextHandoverMs = -Infinity

  constructor(
    nodeId: number,
    assignment: LeaderAssignment,
    minInsyncReplicas: number,
    epochStartOffset: number,
    brokers: BrokerLookup,
    nowMs: number,
  ) {
    this.nodeId = nodeId
    this.leaderEpoch = assignment.leaderEpoch
    this.epochStartOffset = epochStartOffset
    this.isr = new Isr(assignment.isr, assignment.partitionEpoch)
    this.#brokers = brokers
    this.#assignment = assignment
    this.#minInsyncReplicas = minInsyncReplicas
    this.#setReplicas(assignment.replicas, nowMs)
  }

  get followers(): readonly FollowerProgress[] {
    for (const follower of this.#followers) applySessionFetchTimes(follower)
    return this.#followers
  }

  /**
   * Like {@link followers}, but does not copy the fetch sessions' times to the followers. So the
   * fetch times may be stale while a follower's session skips this partition (see
   * {@link beginImplicitFetches}).
   */
  get followersWithoutRefresh(): readonly Readonly<FollowerProgress>[] {
    return this.#followers
  }

  /** True if all replicas are in the ISR. */
  get isFullyInSync(): boolean {
    return this.isr.committed.length > this.#followers.length
  }

  /**
   * The latest time at which this node is known to have been the only leader, because every
   * follower in the maximal ISR still accepted it then. Infinity if there is no such follower.
   */
  get leadershipConfirmedMs(): number {
    const electable = this.followers.filter(({ nodeId }) => this.isr.isMaximalMember(nodeId))
    return Math.min(...electable.map(({ leaderConfirmedMs }) => leaderConfirmedMs))
  }

  /**
   * Records that a caller waits for {@link leadershipConfirmedMs} to reach `nowMs`. Until a
   * follower has confirmed the leadership by fetching again, it counts as lagging, as if it lacked
   * a record.
   */
  requestConfirmation(nowMs: number): void {
    this.#confirmationRequestedMs = nowMs
  }

  /**
   * True if a leadership confirmation waits for this follower's next fetch, so its current fetch
   * must be completed immediately.
   */
  needsConfirmationFrom(nodeId: number): boolean {
    return (
      (this.#findFollower(nodeId)?.leaderConfirmedMs ?? Infinity) < this.#confirmationRequestedMs
    )
  }

  /**
   * `min.insync.replicas`, or the number of replicas if that is less. Replicas that are being added
   * do not count, or a partition with one replica would refuse records while it moves.
   *
   * Apache Kafka's controller counts them, and keeps a replica eligible (KIP-966) in the belief that
   * nothing is committed without it. So they count here too while there may be such a replica.
   */
  get minIsr(): number {
    const { replicas, addingReplicas = NO_ITEMS, elr = NO_ITEMS, partitionEpoch } = this.#assignment
    const mayHaveEligible = elr.length > 0 || partitionEpoch < this.isr.partitionEpoch
    const count = replicas.length - (mayHaveEligible ? 0 : addingReplicas.length)
    return Math.min(this.#minInsyncReplicas, Math.max(1, count))
  }

  set minInsyncReplicas(count: number) {
    this.#minInsyncReplicas = count
  }

  get isUnderMinIsr(): boolean {
    return this.isr.committed.length < this.minIsr
  }

  /**
   * The `min.insync.replicas` check after an append. Unlike the check before it, this one counts
   * joining replicas (Partition.checkEnoughReplicasReachOffset).
   */
  get hasMinIsrAfterAppend(): boolean {
    return this.isr.maximalIsrSize >= this.minIsr
  }

  /**
   * True if the controller may elect the replica without an unclean election: it is in the maximal
   * ISR, or an eligible leader replica (KIP-966). The response to an ISR change does not list those,
   * so any replica may be one until the metadata has that change.
   */
  mayBeElected(nodeId: number): boolean {
    const { elr = NO_ITEMS, partitionEpoch } = this.#assignment
    if (this.isr.isMaximalMember(nodeId)) return true
    return partitionEpoch < this.isr.partitionEpoch ? this.isUnderMinIsr : elr.includes(nodeId)
  }

  /** True if the replica stays out of the ISR because of its disk: see `../disk-handover-driver.ts`. */
  hasReportedDiskFault(nodeId: number): boolean {
    const { replicas, directories = NO_ITEMS } = this.#assignment
    return diskFaultOf({ replicas, directories }, nodeId) !== null
  }

  /** Applies newer metadata of the same leader epoch. */
  applyAssignment(assignment: LeaderAssignment, nowMs: number): void {
    if (assignment.partitionEpoch > this.#assignment.partitionEpoch) this.#assignment = assignment
    if (!this.isr.applyMetadata(assignment.isr, assignment.partitionEpoch)) return
    this.#setReplicas(assignment.replicas, nowMs)
  }

  #setReplicas(replicas: readonly number[], nowMs: number): void {
    const existing = new Map(this.#followers.map((follower) => [follower.nodeId, follower]))
    this.#followers = replicas
      .filter((id) => id !== this.nodeId)
      .map((id) => existing.get(id) ?? initialProgress(id, this.isr.committed.includes(id), nowMs))
  }

  /**
   * Records a follower's fetch. The caller has validated it: the fetch offset is in range, and the
   * logs do not diverge before it.
   *
   * @returns 0, or the error code for the follower
   */
  recordFollowerFetch(fetch: FollowerFetch, logEnd: number, nowMs: number): number {
    const follower = this.#findFollower(fetch.nodeId)
    // Our metadata may not list the new replica yet. As in Kafka, tell it to retry.
    if (follower === null) return errorCodes.UNKNOWN_LEADER_EPOCH
    const epoch = this.#brokers.epochOf(fetch.nodeId)
    // A fetch from before the broker's restart does not show what its disk holds now (KIP-903).
    if (fetch.brokerEpoch >= 0 && epoch !== null && epoch > fetch.brokerEpoch) {
      return errorCodes.NOT_LEADER_OR_FOLLOWER
    }
    updateFetchState(follower, fetch, logEnd, nowMs)
    return 0
  }

  /**
   * Until {@link endImplicitFetches}, counts each fetch of the follower's incremental fetch session
   * as a caught-up fetch of this partition, although the request does not list it. Returns false if
   * the leader must process each fetch: the follower lacks records, is outside the ISR, has changed
   * its connection, or has yet to confirm the leadership.
   */
  beginImplicitFetches(nodeId: number, sessionTimes: FetchTimes, logEnd: number): boolean {
    const follower = this.#findFollower(nodeId)
    if (follower?.ackedEnd !== logEnd || follower.connection !== sessionTimes.connection)
      return false
    if (!this.isr.committed.includes(nodeId) || this.needsConfirmationFrom(nodeId)) return false
    follower.sessionFetchTimes = sessionTimes
    return true
  }

  isFetchingImplicitly(nodeId: number): boolean {
    return (this.#findFollower(nodeId)?.sessionFetchTimes ?? null) !== null
  }

  /** Stops counting the session's fetches as fetches of this partition. */
  endImplicitFetches(nodeId: number, sessionTimes: FetchTimes): void {
    const follower = this.#findFollower(nodeId)
    if (follower?.sessionFetchTimes === sessionTimes) follower.sessionFetchTimes = null
  }

  /** Records that a delayed fetch reads the log again, just before its response is sent. */
  recordDelayedFetchRead({ nodeId, connection }: FollowerFetch, nowMs: number): void {
    const follower = this.#findFollower(nodeId)
    if (follower?.connection === connection) follower.lastReadMs = nowMs
  }

  /**
   * Computes the high watermark: the lowest offset acknowledged by a member of the maximal ISR or
   * by a follower that is about to join it. It never decreases during a leader epoch, and does not
   * move while the ISR is smaller than `min.insync.replicas`.
   */
  computeHighWatermark(offsets: LeaderOffsets, nowMs: number, lagMsMax: number): number {
    let minAckedEnd = offsets.ackedEnd
    if (minAckedEnd <= offsets.highWatermark || this.isUnderMinIsr) return offsets.highWatermark
    for (const follower of this.#followers) {
      if (follower.ackedEnd >= minAckedEnd) continue
      const mustWaitForFollower =
        this.isr.isMaximalMember(follower.nodeId) ||
        (isCaughtUp(follower, offsets.logEnd, nowMs, lagMsMax) && this.#isEligibleForIsr(follower))
      if (mustWaitForFollower) minAckedEnd = follower.ackedEnd
    }
    return Math.max(offsets.highWatermark, minAckedEnd)
  }

  /**
   * Asserts that the records below `end` may be committed now. The condition holds only at the
   * moment of the commit: an ISR member that later loses its disk fetches from a lower offset.
   */
  assertCanCommit(end: number, leaderAckedEnd: number): void {
    assert(!this.isUnderMinIsr, 'Cannot commit with fewer replicas than min.insync.replicas')
    assert(end <= leaderAckedEnd, 'Cannot commit records before the leader has written them')
    for (const { nodeId, ackedEnd } of this.#followers) {
      if (ackedEnd >= end || !this.isr.isMaximalMember(nodeId)) continue
      throw new AssertionError(
        `Cannot commit up to ${end}: in-sync replica ${nodeId} has log end offset ${ackedEnd}`,
      )
    }
  }

  /** Asserts that a proposal changes the ISR safely. The controller validates the rest. */
  assertSafeProposal({ kind, isr }: IsrProposal, highWatermark: number): void {
    const { committed } = this.isr
    const keepsLeader = isr.includes(this.nodeId) || !committed.includes(this.nodeId)
    assert(keepsLeader || kind === 'handover', 'Only a handover removes the leader from the ISR')
    // The previous leader may have committed records up to the start of this epoch.
    const end = Math.max(highWatermark, this.epochStartOffset)
    for (const id of isr) {
      if (committed.includes(id)) continue
      assert(this.isr.isMaximalMember(id), `Joining replica ${id} is not in the maximal ISR`)
      const ackedEnd = this.#findFollower(id)?.ackedEnd ?? -1
      assert(
        ackedEnd >= end,
        `Replica ${id} cannot join the ISR: its log ends at ${ackedEnd}, below ${end}`,
      )
    }
  }

  /** Proposes adding the follower to the ISR. Null if it may not join or a change is pending. */
  maybeExpandIsr(nodeId: number, highWatermark: number): IsrProposal | null {
    if (this.isr.pending !== null || this.isr.committed.includes(nodeId)) return null
    const follower = this.#findFollower(nodeId)
    if (follower === null || !this.#isEligibleForIsr(follower)) return null
    const { ackedEnd } = follower
    // The previous leader may have acknowledged records up to the start of this epoch.
    if (ackedEnd < highWatermark || ackedEnd < this.epochStartOffset) return null
    return this.#propose('expand', [...this.isr.committed, nodeId])
  }

  /** Proposes removing lagging followers from the ISR. Null if none lags or a change is pending. */
  maybeShrinkIsr(logEnd: number, nowMs: number, lagMsMax: number): IsrProposal | null {
    if (this.isr.pending !== null) return null
    const remaining = this.isr.committed.filter((id) => {
      const follower = this.#findFollower(id)
      if (follower === null) return id === this.nodeId
      return isCaughtUp(
        follower,
        this.needsConfirmationFrom(id) ? Infinity : logEnd,
        nowMs,
        lagMsMax,
      )
    })
    if (remaining.length === this.isr.committed.length) return null
    return this.#propose('shrink', remaining)
  }

  /** Records that the follower was sent records, which its next fetch should acknowledge. */
  recordSent(nodeId: number, logEnd: number, nowMs: number): void {
    const follower = this.#findFollower(nodeId)
    // A slow read may complete after the follower has received the records through a newer fetch.
    if (follower !== null && follower.ackedEnd < logEnd) follower.unackedSinceMs ??= nowMs
  }

  /**
   * Returns when the leader sent the records that this fetch acknowledges. Null if the fetch
   * acknowledges no new records, or the follower is outside the ISR.
   */
  ackedRecordsSentMs({ nodeId, fetchOffset }: FollowerFetch): number | null {
    const follower = this.#findFollower(nodeId)
    if (follower === null || fetchOffset <= follower.ackedEnd) return null
    return this.isr.committed.includes(nodeId) ? follower.unackedSinceMs : null
  }

  /**
   * Proposes an ISR without the members that the failure detector considers dead. If they are the
   * majority of the ISR, this leader is probably the faulty node, so it proposes a handover to them
   * instead. The controller accepts a handover only if it knows those brokers to be alive. Neither
   * proposal takes the ISR below `min.insync.replicas`.
   *
   * @param hasControllerLease true if the controller was recently reachable. If false, nothing is
   *   proposed, because the proposal would be delayed and take effect after the fault has ended.
   */
  maybeRemoveDeadFollowers(
    livenessOf: (follower: FollowerProgress) => FollowerLiveness,
    hasControllerLease: boolean,
    nowMs: number,
  ): IsrProposal | null {
    const { committed } = this.isr
    const members = new Map<number, FollowerLiveness>()
    for (const follower of this.followers) {
      const liveness = livenessOf(follower)
      if (committed.includes(follower.nodeId)) members.set(follower.nodeId, liveness)
      // An unresponsive follower outside the ISR must stop counting as caught up, or it would hold
      // back the high watermark.
      else if (liveness.byAcks !== 'alive') follower.lastCaughtUpMs = -Infinity
    }
    const deadIds = committed.filter((id) => members.get(id)?.byAcks === 'dead')
    // If the leader itself is isolated, its followers time out one after the other. To tell that
    // case from a single dead follower, wait until no member is in the intermediate state
    // 'suspect'.
    const hasSuspectMember = committed.some((id) => members.get(id)?.byAcks === 'suspect')
    if (deadIds.length === 0 || hasSuspectMember || !hasControllerLease) return null
    const aliveIds = committed.filter((id) => !deadIds.includes(id))
    if (aliveIds.length >= deadIds.length) {
      return aliveIds.length >= this.minIsr ? this.#propose('shrink', aliveIds) : null
    }
    // Followers that still fetch but fail to append would be no better as leaders.
    const haveAllStoppedFetching = deadIds.every((id) => members.get(id)?.byFetches === 'dead')
    return haveAllStoppedFetching ? this.#proposeHandover(deadIds, nowMs) : null
  }

  /** False once the controller has shown that it does not support handovers. */
  get canHandOver(): boolean {
    return this.#nextHandoverMs < Infinity
  }

  /** Proposes a handover to the other ISR members, if they meet `min.insync.replicas`. */
  maybeHandOver(nowMs: number): IsrProposal | null {
    const otherIsrMembers = this.isr.committed.filter((id) => id !== this.nodeId)
    return this.#proposeHandover(otherIsrMembers, nowMs)
  }

  handleIsrResponse(proposal: IsrProposal, response: IsrResponse): IsrOutcome {
    if (isHandoverUnsupported(proposal, response)) this.#nextHandoverMs = Infinity
    return this.isr.handleResponse(proposal, response)
  }

  #proposeHandover(isr: readonly number[], nowMs: number): IsrProposal | null {
    if (isr.length < this.minIsr) return null
    if (nowMs < this.#nextHandoverMs || this.isr.pending !== null) return null
    this.#nextHandoverMs = nowMs + HEARTBEAT_MS
    return this.#propose('handover', isr)
  }

  /**
   * Records the proposal as pending. Its broker epoch is -1, which the controller does not check,
   * for the leader and for existing members that have not fetched in this leader epoch.
   */
  #propose(kind: IsrProposal['kind'], isr: readonly number[]): IsrProposal | null {
    const brokerEpochs = isr.map((id) => this.#findFollower(id)?.brokerEpoch ?? -1)
    return this.isr.propose({ kind, isr, brokerEpochs, leaderEpoch: this.leaderEpoch })
  }

  #isEligibleForIsr({ nodeId, brokerEpoch }: FollowerProgress): boolean {
    if (brokerEpoch === null || !this.#brokers.isActive(nodeId)) return false
    if (!this.isUnderMinIsr && this.#brokers.isOnProbation(nodeId)) return false
    if (this.hasReportedDiskFault(nodeId)) return false
    return brokerEpoch === -1 || brokerEpoch === this.#brokers.epochOf(nodeId)
  }

  #findFollower(nodeId: number): FollowerProgress | null {
    for (const follower of this.#followers)
      if (follower.nodeId === nodeId) return applySessionFetchTimes(follower)
    return null
  }
}
