/**
 * A replica that leads its partition, in one leader epoch: appends, hears from its followers, moves the high watermark, and keeps the in-sync set. Performs
 * what {@link LeaderState} decides.
 *
 * The log says how far this replica may acknowledge (`ackEnd`). With `flush.before.ack` that is its
 * durable end, so the high watermark means "on the disks of all in-sync replicas". Without it, the
 * page cache counts, as in Kafka.
 */
import type { Clock } from '../../io/index.ts'
import { LogError } from '../../log/index.ts'
import type { AppendResult } from '../../log/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { CheckedBatch } from '../../records/index.ts'
import { DoubtedGaps } from './doubted-gaps.ts'
import type { ReplicaEnds } from './exposure.ts'
import type { FollowerFetch } from './follower-progress.ts'
import type { IsrAnswer, IsrProposal, IsrVerdict } from './isr.ts'
import { LeaderState } from './leader-state.ts'
import type { BrokerRegister, LeaderAssignment } from './leader-state.ts'
import type { LocalReplica } from '../local-replica.ts'
import type { TopicPolicy } from '../policy.ts'
import { nearestReplica } from './read-replica.ts'
import type { ReplicationThrottle } from '../throttle.ts'

/** How long after its election a leader makes idempotent producers wait for a repair. Perhaps no live replica has the damaged range. */
const REPAIR_WAIT_MS_MAX = 10_000

export type Acks = -1 | 0 | 1

export type AppendOutcome =
  | {
      readonly ok: true
      readonly baseOffset: number
      readonly offsetEnd: number
      /** -1 for CreateTime. */
      readonly logAppendTimeMs: number
      /** True when nothing remains to be waited for. */
      readonly isAcked: boolean
    }
  | { readonly ok: false; readonly errorCode: number; readonly message: string }

/** What a leader needs of its node. */
export interface LeaderEnv {
  readonly nodeId: number
  readonly clock: Clock
  readonly brokers: BrokerRegister
  /** `replica.lag.time.max.ms` */
  lagMsMax(): number
  /** For what throttled partitions send to followers that are not in sync. */
  readonly throttle: ReplicationThrottle
  /** Asks the controller for a change of the in-sync set; {@link Leader.answered} hears of it. */
  propose(leader: Leader, proposal: IsrProposal): void
}

export class Leader {
  readonly replica: LocalReplica
  readonly state: LeaderState
  readonly #env: LeaderEnv
  readonly #repairDeadlineMs: number
  readonly #gaps = new DoubtedGaps()
  #policy: TopicPolicy
  #isLogAwaited = false
  #isOver = false
  #recovering: Promise<void> | null = null
  /** Bytes appended since the high watermark last moved. */
  #unseenBytes = 0

  constructor(
    replica: LocalReplica,
    assignment: LeaderAssignment,
    policy: TopicPolicy,
    env: LeaderEnv,
  ) {
    const { log } = replica
    this.replica = replica
    this.#env = env
    const startedMs = env.clock.monotonicMs()
    this.#repairDeadlineMs = startedMs + REPAIR_WAIT_MS_MAX
    this.#policy = policy
    log.assignEpoch(assignment.leaderEpoch)
    this.state = new LeaderState(
      env.nodeId,
      assignment,
      policy.minInsyncReplicas,
      log.logEnd,
      env.brokers,
      startedMs,
    )
    this.#advance()
    if (replica.highWatermark >= this.state.epochStart) return
    this.#recovering = new Promise((resolve) => {
      replica.committed.add(this.state.epochStart, () => {
        this.#recovering = null
        resolve()
      })
    })
  }

  get epoch(): number {
    return this.state.leaderEpoch
  }

  get policy(): TopicPolicy {
    return this.#policy
  }

  /**
   * Resolves when what was in the log at the beginning of the epoch is known to be committed, or cannot be any more; null: it is. Until then the high
   * watermark may be lower than what the last leader has acknowledged.
   */
  get recovering(): Promise<void> | null {
    return this.#recovering
  }

  /** Another configuration of the topic. */
  configure(policy: TopicPolicy): void {
    this.#policy = policy
    this.state.minInsyncReplicas = policy.minInsyncReplicas
    this.#advance()
  }

  /** Newer metadata of the same leader epoch. Nothing is committed by the new in-sync set under the old policy, or by the old one under the new policy. */
  reassign(assignment: LeaderAssignment, policy: TopicPolicy): void {
    this.state.take(assignment, this.#env.clock.monotonicMs())
    // Nobody waits for those who are no replicas any more.
    this.replica.starts.notify(0)
    this.configure(policy)
  }

  /**
   * The epoch is over, and nothing that is still under way counts. Whoever waits is told, unless this node leads the next epoch as well: what was appended stays, and
   * will be committed.
   */
  resign(isSucceeded: boolean): void {
    if (this.#isOver) return
    this.#isOver = true
    if (!isSucceeded) this.replica.failWaiters('leadershipLost')
  }

  /** Appends one checked batch. */
  append(batch: CheckedBatch, acks: Acks): AppendOutcome {
    const { replica, state } = this
    if (acks === -1 && state.isUnderMinIsr) {
      const message = `Cannot append to ${replica.name}: ${state.isr.committed.length} replicas are in sync, min.insync.replicas is ${state.minIsr}`
      return { ok: false, errorCode: errorCodes.NOT_ENOUGH_REPLICAS, message }
    }
    let result: AppendResult
    try {
      if (batch.header.producerId >= 0 && this.#isBeingRepaired()) {
        const message = `Cannot append to ${replica.name} yet: damage in its log is being repaired`
        return { ok: false, errorCode: errorCodes.NOT_ENOUGH_REPLICAS, message }
      }
      result = replica.log.append(batch, { leaderEpoch: state.leaderEpoch })
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      return { ok: false, errorCode: errorCodes.KAFKA_STORAGE_ERROR, message: error.message }
    }
    if (result.kind === 'refused') {
      if (result.reason === 'outOfOrderSequence' && !this.#isGapCertain(batch)) {
        const message = `Cannot append to ${replica.name}, unless this node leads it still: ${result.message}`
        return { ok: false, errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, message }
      }
      return { ok: false, errorCode: errorOfRefusal[result.reason], message: result.message }
    }
    this.#gaps.taken(batch.header.producerId)
    const offsetEnd = result.lastOffset + 1
    if (result.kind === 'appended') {
      this.#unseenBytes += batch.buffer.length
      replica.traffic.recordsIn += batch.header.recordCount
      replica.traffic.bytesIn += batch.buffer.length
    }
    // Also for a duplicate: the producer may be retrying because the first flush failed.
    this.#advance()
    if (result.kind === 'appended') replica.followers.notify(batch.buffer.length)
    const ackedEnd = acks === -1 ? replica.highWatermark : replica.log.ackEnd
    return {
      ok: true,
      baseOffset: result.baseOffset,
      offsetEnd,
      logAppendTimeMs: this.#logAppendTime(batch, result),
      isAcked: acks === 0 || ackedEnd >= offsetEnd,
    }
  }

  /**
   * A follower has everything up to where it fetches.
   *
   * @returns 0, or the error code for the follower
   */
  fetched(fetch: FollowerFetch): number {
    const { state, replica } = this
    const errorCode = state.fetched(fetch, replica.log.logEnd, this.#env.clock.monotonicMs())
    if (errorCode !== 0) return errorCode
    replica.starts.notify(0)
    const proposal = state.expansion(fetch.nodeId, replica.highWatermark)
    if (proposal !== null) this.#env.propose(this, proposal)
    this.#advance()
    return 0
  }

  /** No replica that is alive has records in front of it, as far as it is known here. Throws LogError. */
  get lowWatermark(): number {
    const { brokers } = this.#env
    const alive = this.state.followers.filter(({ nodeId }) => brokers.isActive(nodeId))
    return Math.min(this.replica.log.logStart, ...alive.map(({ logStart }) => logStart))
  }

  /** How far each replica in sync is, as far as it is known here; for metrics. No other may be elected, so what others have does not count. Throws LogError. */
  replicaEnds(): ReplicaEnds[] {
    const { log } = this.replica
    const { flushBeforeAck } = this.#policy.log
    const followers = this.state.followers
      .filter(({ nodeId }) => this.state.isr.committed.includes(nodeId))
      .map(({ nodeId, ackedEnd }) => ({
        nodeId,
        ackedEnd,
        durableEnd: flushBeforeAck ? ackedEnd : -1,
      }))
    const { ackEnd, durableEnd } = log
    return [{ nodeId: this.state.nodeId, ackedEnd: ackEnd, durableEnd }, ...followers]
  }

  /** The follower that a consumer in `rack` had better read from; null: here. */
  nearestFollower(
    rack: string,
    offset: number,
    rackOf: (nodeId: number) => string | null,
  ): number | null {
    const { isr, followers, nodeId } = this.state
    const views = followers
      .filter((follower) => isr.committed.includes(follower.nodeId))
      .map((follower) => ({
        nodeId: follower.nodeId,
        rack: rackOf(follower.nodeId),
        end: follower.ackedEnd,
        logStart: follower.logStart,
        lastCaughtUpMs: follower.lastCaughtUpMs,
      }))
    return nearestReplica(rack, offset, rackOf(nodeId), views)
  }

  /** True for a follower that must wait: the partition is throttled, the follower is not in sync, and enough was sent. */
  mustHoldBack(followerId: number): boolean {
    if (!this.#isThrottledFor(followerId)) return false
    return this.#env.throttle.isExceeded(this.#env.clock.monotonicMs())
  }

  /** Bytes go to a follower. */
  noteSent(followerId: number, bytes: number): void {
    if (bytes > 0 && this.#isThrottledFor(followerId)) {
      this.#env.throttle.record(bytes, this.#env.clock.monotonicMs())
    }
  }

  #isThrottledFor(followerId: number): boolean {
    return this.replica.throttled.asLeader && !this.state.isr.committed.includes(followerId)
  }

  /** To be called now and then: followers that have not caught up for too long leave the in-sync set. */
  checkIsr(): void {
    if (this.state.followers.length === 0) {
      // What was flushed in the background nobody has told.
      this.#advance()
      return
    }
    // Nor for those who are not alive.
    this.replica.starts.notify(0)
    const nowMs = this.#env.clock.monotonicMs()
    const { logEnd } = this.replica.log
    const proposal = this.state.contraction(logEnd, nowMs, this.#env.lagMsMax())
    if (proposal !== null) this.#env.propose(this, proposal)
    // Who was about to join, and has stopped, holds up the high watermark no longer.
    this.#advance()
  }

  /** What the controller says to a proposal. */
  answered(proposal: IsrProposal, answer: IsrAnswer): IsrVerdict {
    // Of a log dir that has failed nobody may say any more what is committed.
    if (this.#isOver || !this.replica.isUsable) return 'ignored'
    const verdict = this.state.answered(proposal, answer)
    // Whoever was about to join held up the high watermark, also if it does not join now.
    if (verdict === 'committed' || verdict === 'reverted') this.#advance()
    return verdict
  }

  /** A producer may resend a batch that damage hides. If we appended it now, the log would hold it twice after the repair. Throws LogError. */
  #isBeingRepaired(): boolean {
    return (
      this.state.followers.length > 0 &&
      this.replica.log.hasHiddenBatches &&
      this.#env.clock.monotonicMs() < this.#repairDeadlineMs
    )
  }

  #isGapCertain({ header }: CheckedBatch): boolean {
    const nowMs = this.#env.clock.monotonicMs()
    return this.#gaps.isCertain(header.producerId, nowMs, this.state.undisputedMs)
  }

  #logAppendTime(batch: CheckedBatch, result: AppendResult): number {
    if (this.#policy.produceRules.timestampType !== 'LogAppendTime') return -1
    return result.kind === 'duplicate' ? result.timestampMs : batch.header.maxTimestamp
  }

  /** One wait for the log serves all appends that came before it. */
  #awaitLog(): void {
    if (this.#isLogAwaited || this.#isOver) return
    this.#isLogAwaited = true
    this.replica.log
      .advanceAckEnd()
      .then(() => {
        this.#isLogAwaited = false
        if (!this.#isOver) this.#advance()
      })
      .catch((error: unknown) => {
        this.#isLogAwaited = false
        if (!this.#isOver) this.replica.failWaiters('storageFailed')
        if (!(error instanceof LogError)) throw error
      })
  }

  #advance(): void {
    const { replica, state } = this
    const { logEnd, ackEnd: ackedEnd } = replica.log
    if (ackedEnd < logEnd) this.#awaitLog()
    replica.durable.advance(ackedEnd)
    const before = replica.highWatermark
    if (ackedEnd <= before) return
    // Times matter only for followers that are out of sync.
    const isWhole = state.isWhole
    const nowMs = isWhole ? 0 : this.#env.clock.monotonicMs()
    const lagMsMax = isWhole ? 0 : this.#env.lagMsMax()
    const end = state.highWatermark({ logEnd, ackedEnd, highWatermark: before }, nowMs, lagMsMax)
    if (end === before) return
    const newBytes = Math.ceil((this.#unseenBytes * (end - before)) / (logEnd - before))
    this.#unseenBytes -= newBytes
    replica.raiseHighWatermark(end, newBytes)
  }
}

const errorOfRefusal = {
  outOfOrderSequence: errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER,
  invalidProducerEpoch: errorCodes.INVALID_PRODUCER_EPOCH,
  invalidTxnState: errorCodes.INVALID_TXN_STATE,
  transactionCoordinatorFenced: errorCodes.TRANSACTION_COORDINATOR_FENCED,
} as const
