/** A local replica and its current role: leader, follower or neither. Handlers use this class. */
import { assert } from '../base/index.ts'
import type { Uuid } from '../base/index.ts'
import type { Clock } from '../io/index.ts'
import { LogError } from '../log/index.ts'
import type { AppendOptions, PartitionLog } from '../log/index.ts'
import { errorCodes, errorMessage } from '../protocol/index.ts'
import type { CheckedBatch } from '../records/index.ts'
import { Follower } from './follower/follower.ts'
import type { FollowerOptions } from './follower/follower.ts'
import type { FollowerFetch } from './leader/follower-progress.ts'
import { appendAsLeader } from './leader/append.ts'
import type { Acks, AppendOutcome } from './leader/append.ts'
import { Leader } from './leader/leader.ts'
import type { LeaderEnv } from './leader/leader.ts'
import type { LeaderAssignment } from './leader/leader-state.ts'
import { restoreAsLeader } from './leader/restore.ts'
import type { RestoreStep } from './leader/restore.ts'
import { exceedsThrottle, readForFollower } from './leader/sending.ts'
import { LocalReplica } from './local-replica.ts'
import type { TopicTraffic } from './local-replica.ts'
import {
  findDivergingEpoch,
  emptyFetch,
  failedFetch,
  readReplica,
  storageError,
} from './requests/partition-read.ts'
import type { FetchOutcome, FetchSpec } from './requests/partition-read.ts'
import type { TopicPolicy, TopicProduceRules } from './policy.ts'

/**
 * For this long after an election, requests wait for the followers to confirm the leader's log.
 * Live followers need milliseconds. A dead one would delay the request's other partitions for
 * seconds.
 */
const RECOVERY_WAIT_MS = 500

const NOT_LEADER: AppendOutcome = {
  ok: false,
  errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER,
  message: errorMessage(errorCodes.NOT_LEADER_OR_FOLLOWER) ?? '',
}

export class Partition {
  readonly replica: LocalReplica
  /**
   * Where the log ended from the node's start until its first use. Null once the partition has had
   * other replicas, because then it may have grown elsewhere.
   */
  logEndAtOpen: number | null
  /** The leader epoch in which this replica last began to lead with a log that may have lost records. */
  possibleLossEpoch = -1
  #policy: TopicPolicy
  #leader: Leader | null = null
  #follower: Follower | null = null
  #leaderEpoch = -1
  /** Monotonic; see {@link awaitRecovery}. */
  #recoveryDeadlineMs = 0
  #isClosed = false
  /** Starts the next role. Set while that role waits for a truncation to finish. */
  #startNextRole: (() => void) | null = null
  /** Resolves when the truncation has finished and the next role has started. */
  #truncation: Promise<void> | null = null
  #vetting: PromiseWithResolvers<void> | null = null

  constructor(log: PartitionLog, topicId: Uuid, policy: TopicPolicy, traffic?: TopicTraffic) {
    this.replica = new LocalReplica(log, topicId, traffic)
    this.logEndAtOpen = log.logEnd
    this.#policy = policy
    // A bound function needs half the memory of an arrow function, which also retains its scope.
    log.onLogStartChange = this.#onLogStartChanged.bind(this)
  }

  #onLogStartChanged(): void {
    this.replica.invalidateFetchSessions()
    this.#follower?.markDirty()
  }

  get topic(): string {
    return this.replica.topic
  }

  get topicId(): Uuid {
    return this.replica.topicId
  }

  get index(): number {
    return this.replica.index
  }

  get log(): PartitionLog {
    return this.replica.log
  }

  get traffic(): TopicTraffic {
    return this.replica.traffic
  }

  /** Null unless this node leads the partition right now. */
  get leader(): Leader | null {
    return this.#leader
  }

  /** Null unless this node follows right now. */
  get follower(): Follower | null {
    return this.#follower
  }

  /** See {@link LocalReplica.isUsable}. */
  get isUsable(): boolean {
    return this.replica.isUsable
  }

  /** The newest leader epoch that this node knows, whichever node leads. */
  get leaderEpoch(): number {
    return this.#leaderEpoch
  }

  get policy(): TopicPolicy {
    return this.#policy
  }

  /**
   * True while the topic is being restored from a backup. Only {@link appendFromBackup} appends then, and
   * `leading/lookup.ts` keeps clients away. It never becomes true later in a topic's life.
   */
  get isRestoring(): boolean {
    return this.#policy.isRestoring === true
  }

  get produceRules(): TopicProduceRules {
    return this.#policy.produceRules
  }

  /** Exclusive end of the committed records, which consumers may read. */
  get highWatermark(): number {
    return this.replica.highWatermark
  }

  /**
   * Exclusive end of what read_committed consumers see: where the first open transaction begins, at
   * most the high watermark.
   */
  get lastStableOffset(): number {
    return this.replica.log.lastStableOffset
  }

  /**
   * True while a new leader's high watermark is below the start of its epoch. Records above it may
   * have been acknowledged before, so no client may be told that the partition ends there
   * (KIP-207). This is not the metadata's `leaderRecovering`, which follows an unclean election
   * (KIP-704).
   */
  get isRecovering(): boolean {
    return this.#leader !== null && this.highWatermark < this.#leader.state.epochStartOffset
  }

  /**
   * Resolves when a request should look at a recovering leader again; null if it should not wait.
   * A single replica needs only its own flush, so that wait has no limit.
   */
  awaitRecovery(clock: Clock): Promise<void> | null {
    const recovery = this.#leader?.recovery ?? null
    if (recovery === null || this.#leader?.state.followers.length === 0) return recovery
    const waitMs = this.#recoveryDeadlineMs - clock.monotonicMs()
    if (waitMs <= 0) return null
    return new Promise((resolve) => {
      const timer = clock.after(Math.ceil(waitMs), resolve)
      void recovery.then(() => timer.cancel()).then(resolve)
    })
  }

  /**
   * True if more may be committed than this leader knows of, by an earlier leader or a later one,
   * or if a restore is still bringing records back.
   */
  get isHighWatermarkUnconfirmed(): boolean {
    return this.isRecovering || this.isLeaseExpired || this.isRestoring
  }

  /** True if this node leads as far as it knows, but may have been replaced. See `LeaderLease`. */
  get isLeaseExpired(): boolean {
    return this.#leader?.lease.isExpired ?? false
  }

  /**
   * Becomes leader once any running truncation has finished. If this node already leads that epoch,
   * only applies the newer metadata. Throws LogError.
   */
  makeLeader(assignment: LeaderAssignment, policy: TopicPolicy, env: LeaderEnv): void {
    this.#applyPolicy(policy)
    if (assignment.leaderEpoch < this.#leaderEpoch) return
    if (assignment.leaderEpoch === this.#leaderEpoch && this.#leader !== null) {
      this.#assignEpoch(assignment.leaderEpoch)
      this.#leader.updateAssignment(assignment, policy)
      return
    }
    const startRole = (): void => {
      const { name, log } = this.replica
      // After an unfinished truncation, the high watermark and the producer state may refer to
      // removed records.
      if (log.isTruncationIncomplete)
        throw new LogError('NO_SPACE', `Cannot lead ${name}: its log is half cut`)
      this.replica.resetHighWatermark()
      this.replica.initialSyncLeaderId = null
      this.#recoveryDeadlineMs = env.clock.monotonicMs() + RECOVERY_WAIT_MS
      this.#assignEpoch(assignment.leaderEpoch)
      this.#leader = new Leader(this.replica, assignment, this.#policy, env)
    }
    this.#changeRole(assignment.leaderEpoch, startRole, true)
  }

  /**
   * Becomes follower once any running truncation has finished, and passes the new role to
   * `onFollower`. Keeps an existing follower of that epoch, unless it has failed or
   * `flush.before.ack` has changed.
   */
  makeFollower(
    options: FollowerOptions,
    policy: TopicPolicy,
    onFollower: (follower: Follower) => void,
  ): void {
    this.#applyPolicy(policy)
    const { leaderEpoch } = options
    if (leaderEpoch < this.#leaderEpoch) return
    const follower = leaderEpoch === this.#leaderEpoch ? this.#follower : null
    if (follower?.isFailed === false && follower.flushBeforeAck === this.log.config.flushBeforeAck)
      return
    this.#changeRole(leaderEpoch, () => {
      this.#follower = new Follower(this.replica, options)
      onFollower(this.#follower)
    })
  }

  /** Archived batches keep their older epochs, so a leader's own begins in the log only after them. */
  #assignEpoch(leaderEpoch: number): void {
    if (!this.isRestoring) this.log.assignEpoch(leaderEpoch)
  }

  #applyPolicy(policy: TopicPolicy): void {
    // A producer that still runs has advanced since the backup, or has restarted at sequence 0. So
    // after a restore it may begin at any sequence number, as in a new topic.
    if (this.isRestoring && !policy.isRestoring) this.log.expireProducers(Infinity)
    this.#policy = policy
    this.replica.invalidateFetchSessions()
  }

  /** Neither leads nor follows: the partition has no leader. */
  becomeLeaderless(leaderEpoch: number): void {
    this.replica.invalidateFetchSessions()
    if (leaderEpoch > this.#leaderEpoch) this.#changeRole(leaderEpoch, () => {})
  }

  /**
   * This node is elected, but its log may have lost records. It leads only after `vetting/` has
   * compared that log with the other replicas'.
   */
  awaitVetting(leaderEpoch: number, policy: TopicPolicy): void {
    this.#applyPolicy(policy)
    this.becomeLeaderless(leaderEpoch)
    this.#vetting ??= Promise.withResolvers()
  }

  /** Resolves when the vetting ends with any change of role. Null unless it is being vetted. */
  get vetting(): Promise<void> | null {
    return this.#vetting?.promise ?? null
  }

  /**
   * Ends the role for good and fails the waiting requests. Resolves when a running truncation has
   * finished; null if none is running.
   */
  close(): Promise<void> | null {
    this.#isClosed = true
    const pendingWork = this.#startNextRole === null ? this.#stopRole(false) : this.#truncation
    this.#startNextRole = null
    this.replica.failWaiters('leadershipLost')
    return pendingWork
  }

  /** Ends the current role, and starts the next one once any truncation has finished. */
  #changeRole(leaderEpoch: number, startRole: () => void, leadsNextEpoch = false): void {
    assert(leaderEpoch >= this.#leaderEpoch, 'Cannot go back to an older leader epoch')
    this.#leaderEpoch = leaderEpoch
    const pendingWork = this.#stopRole(leadsNextEpoch)
    if (this.#startNextRole !== null) {
      this.#startNextRole = startRole
      return
    }
    const truncation =
      pendingWork?.then(() => this.replica.finishTruncation()) ?? this.replica.finishTruncation()
    if (truncation === null) return startRole()
    this.#startNextRole = startRole
    this.#truncation = truncation.then(() => {
      const next = this.#startNextRole
      this.#startNextRole = null
      this.#truncation = null
      if (!this.#isClosed) tryStartRole(next)
    })
  }

  /** True if no role is active or pending, for example because a full disk prevented its start. */
  get hasNoRole(): boolean {
    return this.#leader === null && this.#follower === null && this.#startNextRole === null
  }

  #stopRole(leadsNextEpoch: boolean): Promise<void> | null {
    const [leader, follower] = [this.#leader, this.#follower]
    // Clear the roles first: the requests that are woken below read them.
    this.#leader = null
    this.#follower = null
    this.#vetting?.resolve()
    this.#vetting = null
    leader?.resign(leadsNextEpoch)
    follower?.stop()
    return follower?.pendingWork ?? null
  }

  /** Appends one checked batch as leader. */
  append(batch: CheckedBatch, acks: Acks, origin?: AppendOptions['origin']): AppendOutcome {
    if (this.#leader === null || this.isRestoring) return NOT_LEADER
    assert(this.#leader.epoch === this.#leaderEpoch, 'Cannot append in an older leader epoch')
    const outcome = appendAsLeader(this.#leader, batch, acks, origin)
    if (acks === -1 && outcome.ok && outcome.isAcked) this.assertCommitted(outcome.offsetEnd)
    return outcome
  }

  /** Appends batches of a backup as leader. */
  appendFromBackup(step: RestoreStep): AppendOutcome {
    if (this.#leader === null) return NOT_LEADER
    if (this.isRestoring) return restoreAsLeader(this.#leader, step)
    const message = `Cannot restore ${this.replica.name}: its topic is not being restored`
    return { ok: false, errorCode: errorCodes.POLICY_VIOLATION, message }
  }

  /** Asserts that acks=all may be answered for this node's appends below `offsetEnd`. */
  assertCommitted(offsetEnd: number): void {
    assert(offsetEnd <= this.highWatermark, 'Cannot answer acks=all above the high watermark')
    assert(
      this.#follower === null,
      'Cannot answer acks=all: the offsets may hold other records now',
    )
  }

  /**
   * Reads for a consumer: up to the high watermark, or the last stable offset. Followers serve, too
   * (KIP-392).
   */
  fetchForConsumer(spec: FetchSpec): FetchOutcome | Promise<FetchOutcome> {
    const earlyOutcome = this.#validateFetch(spec)
    if (earlyOutcome !== null) return earlyOutcome
    const end = spec.readCommitted ? this.lastStableOffset : this.highWatermark
    return readReplica(this.replica, spec, end, true)
  }

  /**
   * Reads up to the log end for a follower. The fetch acknowledges all records before its offset.
   *
   * @param isReread true when a request reads again after waiting; its progress is already recorded
   */
  fetchForFollower(
    spec: FetchSpec,
    follower: FollowerFetch,
    isReread: boolean,
  ): FetchOutcome | Promise<FetchOutcome> {
    const leader = this.#leader
    if (leader === null) return failedFetch(errorCodes.NOT_LEADER_OR_FOLLOWER)
    const earlyOutcome = this.#validateFetch(spec)
    if (earlyOutcome !== null) return earlyOutcome
    try {
      const { logStart, logEnd } = this.log
      if (spec.offset < logStart || spec.offset > logEnd) {
        return failedFetch(errorCodes.OFFSET_OUT_OF_RANGE)
      }
      if (isReread) leader.recordReread(follower)
      const errorCode = isReread ? 0 : leader.onFollowerFetch(follower)
      if (errorCode !== 0) return failedFetch(errorCode)
      if (exceedsThrottle(leader, follower.nodeId)) return emptyFetch(this.replica)
      // Wait until the buffered appends of this event loop turn are in the page cache, and send
      // them together.
      const { coalescedWrite } = this.log
      if (coalescedWrite !== null)
        return coalescedWrite.then(() => this.fetchForFollower(spec, follower, true))
      return readForFollower(leader, follower.nodeId, spec)
    } catch (error) {
      return storageError(error)
    }
  }

  /** FENCED_LEADER_EPOCH or UNKNOWN_LEADER_EPOCH (KIP-320), or 0. */
  checkLeaderEpoch(currentLeaderEpoch: number): number {
    if (currentLeaderEpoch === -1 || currentLeaderEpoch === this.leaderEpoch) return 0
    return currentLeaderEpoch < this.leaderEpoch
      ? errorCodes.FENCED_LEADER_EPOCH
      : errorCodes.UNKNOWN_LEADER_EPOCH
  }

  #validateFetch(spec: FetchSpec): FetchOutcome | null {
    const errorCode = this.checkLeaderEpoch(spec.currentLeaderEpoch)
    if (errorCode !== 0) return failedFetch(errorCode)
    try {
      const diverging = findDivergingEpoch(this.log, spec)
      if (diverging === 'unknown') return failedFetch(errorCodes.OFFSET_OUT_OF_RANGE)
      return diverging === null ? null : emptyFetch(this.replica, diverging)
    } catch (error) {
      return storageError(error)
    }
  }
}

/** Starts a role. After a LogError it is retried later: see {@link Partition.hasNoRole}. */
function tryStartRole(startRole: (() => void) | null): void {
  try {
    startRole?.()
  } catch (error) {
    if (!(error instanceof LogError)) throw error
  }
}
