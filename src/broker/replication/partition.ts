/**
 * A local replica and its current role: leader, follower or neither (Partition in Apache Kafka).
 * Request handlers append and fetch through this class.
 */
import { assert } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Clock } from '#foundation/io'
import { errorCodes, errorMessage } from '#kafka/protocol'
import type { CheckedBatch } from '#kafka/records'
import { LogError } from '#storage/log'
import type { AppendOptions, PartitionLog } from '#storage/log'
import { flushKindOf, Follower } from './follower/follower.ts'
import type { FollowerOptions } from './follower/follower.ts'
import { appendAsLeader } from './leader/append.ts'
import type { Acks, AppendOutcome } from './leader/append.ts'
import type { FollowerFetch } from './leader/follower-progress.ts'
import type { LeaderAssignment } from './leader/leader-state.ts'
import { Leader } from './leader/leader.ts'
import type { LeaderEnv } from './leader/leader.ts'
import { restoreAsLeader } from './leader/restore.ts'
import type { RestorePartitionData } from './leader/restore.ts'
import { shouldLeaderThrottle, readForFollower } from './leader/sending.ts'
import { LocalReplica } from './local-replica.ts'
import type { BrokerTopicMetrics } from './local-replica.ts'
import type { EffectiveTopicConfig, TopicValidationConfig } from './policy.ts'
import {
  findDivergingEpoch,
  emptyFetch,
  failedFetch,
  readReplica,
  storageErrorOutcome,
} from './requests/partition-read.ts'
import type { FetchOutcome, FetchSpec } from './requests/partition-read.ts'

/**
 * How long after an election requests may wait for the new leader's high watermark to reach the
 * start of its epoch. With live followers that takes milliseconds. With a dead follower, an
 * unbounded wait would delay the request's other partitions for seconds.
 */
const HIGH_WATERMARK_WAIT_MS = 500

const NOT_LEADER: AppendOutcome = {
  ok: false,
  errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER,
  message: errorMessage(errorCodes.NOT_LEADER_OR_FOLLOWER) ?? '',
}

export class Partition {
  readonly replica: LocalReplica
  /**
   * The log end offset when the partition was opened. A partition with a single replica is opened
   * lazily and cannot grow before that, so this was its log end from startup until the open. Null
   * once the partition has had other replicas, because it may then have grown on another broker.
   */
  logEndAtOpen: number | null
  /**
   * The last leader epoch in which this replica became leader with a log that may have lost
   * records.
   */
  leaderEpochWithPossibleLoss = -1
  /** The topic's effective configuration. */
  #topicConfig: EffectiveTopicConfig
  #leader: Leader | null = null
  #follower: Follower | null = null
  #leaderEpoch = -1
  /** When requests stop waiting in {@link awaitHighWatermarkCatchUp}, on the monotonic clock. */
  #highWatermarkDeadlineMs = 0
  #isClosed = false
  /** Starts the next role. Set while that role waits for a truncation to finish. */
  #startNextRole: (() => void) | null = null
  /** Resolves when the truncation has finished and the next role has started. */
  #truncation: Promise<void> | null = null
  /**
   * Set during log verification: this node was elected leader, but its log may have lost records, so
   * it compares that log with those of the other replicas before it leads.
   */
  #logVerification: PromiseWithResolvers<void> | null = null

  constructor(
    log: PartitionLog,
    topicId: Uuid,
    topicConfig: EffectiveTopicConfig,
    traffic?: BrokerTopicMetrics,
  ) {
    this.replica = new LocalReplica(log, topicId, traffic)
    this.logEndAtOpen = log.logEnd
    this.#topicConfig = topicConfig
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

  get traffic(): BrokerTopicMetrics {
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

  /** The latest leader epoch that this node knows, whichever node is the leader. */
  get leaderEpoch(): number {
    return this.#leaderEpoch
  }

  /** The topic's effective configuration. */
  get policy(): EffectiveTopicConfig {
    return this.#topicConfig
  }

  /**
   * True while the topic is being restored from a backup. Only {@link appendFromBackup} may append
   * then, and `broker/partition-leader/lookup.ts` rejects client requests. It is set only when the topic
   * is created, so it never changes from false to true.
   */
  get isRestoring(): boolean {
    return this.#topicConfig.isRestoring === true
  }

  /** The topic settings against which produced batches are validated. */
  get validationConfig(): TopicValidationConfig {
    return this.#topicConfig.validationConfig
  }

  /** Exclusive end of the committed records, which consumers may read. */
  get highWatermark(): number {
    return this.replica.highWatermark
  }

  /**
   * The exclusive end of what read_committed consumers may read: the first offset of the oldest
   * open transaction, or the high watermark if that is lower.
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
  get isHighWatermarkCatchingUp(): boolean {
    return this.#leader !== null && this.highWatermark < this.#leader.state.epochStartOffset
  }

  /**
   * Lets a request wait for a new leader's high watermark to reach the start of its epoch. Returns
   * a promise that resolves then or at a timeout, or null if the request should not wait. The
   * leader of a single-replica partition only waits for its own flush, so that wait has no timeout.
   */
  awaitHighWatermarkCatchUp(clock: Clock): Promise<void> | null {
    const recovered = this.#leader?.highWatermarkCatchUp ?? null
    if (recovered === null || this.#leader?.state.followers.length === 0) return recovered
    const waitMs = this.#highWatermarkDeadlineMs - clock.monotonicMs()
    if (waitMs <= 0) return null
    return new Promise((resolve) => {
      const timer = clock.after(Math.ceil(waitMs), resolve)
      void recovered.then(() => timer.cancel()).then(resolve)
    })
  }

  /**
   * True if the partition's committed end may be above this leader's high watermark: an earlier or
   * a later leader may have committed more, or a restore from a backup is still appending.
   */
  get isHighWatermarkUnconfirmed(): boolean {
    return this.isHighWatermarkCatchingUp || this.isLeaseExpired || this.isRestoring
  }

  /**
   * True if this node acts as leader but may have been replaced: neither its in-sync followers nor
   * the controller have confirmed it recently. See `LeaderLease`.
   */
  get isLeaseExpired(): boolean {
    return this.#leader?.lease.isExpired ?? false
  }

  /**
   * Becomes leader once any running truncation has finished. If this node already leads that epoch,
   * only applies the newer metadata. Throws LogError.
   */
  makeLeader(
    assignment: LeaderAssignment,
    topicConfig: EffectiveTopicConfig,
    env: LeaderEnv,
  ): void {
    this.#updateTopicConfig(topicConfig)
    if (assignment.leaderEpoch < this.#leaderEpoch) return
    if (assignment.leaderEpoch === this.#leaderEpoch && this.#leader !== null) {
      this.#assignEpoch(assignment.leaderEpoch)
      this.#leader.updateAssignment(assignment, topicConfig)
      return
    }
    const startRole = (): void => {
      const { name, log } = this.replica
      // After an unfinished truncation, the high watermark and the producer state may refer to
      // removed records.
      if (log.isTruncationIncomplete)
        throw new LogError(
          'NO_SPACE',
          `Cannot lead ${name}: the truncation of its log is incomplete`,
        )
      this.replica.resetHighWatermark()
      this.replica.initialSyncLeaderId = null
      this.#highWatermarkDeadlineMs = env.clock.monotonicMs() + HIGH_WATERMARK_WAIT_MS
      this.#assignEpoch(assignment.leaderEpoch)
      this.#leader = new Leader(this.replica, assignment, this.#topicConfig, env)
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
    topicConfig: EffectiveTopicConfig,
    onFollower: (follower: Follower) => void,
  ): void {
    this.#updateTopicConfig(topicConfig)
    const { leaderEpoch } = options
    if (leaderEpoch < this.#leaderEpoch) return
    const follower = leaderEpoch === this.#leaderEpoch ? this.#follower : null
    if (follower?.isFailed === false && follower.flushKind === flushKindOf(this.replica)) return
    this.#changeRole(leaderEpoch, () => {
      this.#follower = new Follower(this.replica, options)
      onFollower(this.#follower)
    })
  }

  /**
   * Adds the epoch to the leader epoch cache, except during a restore: batches from a backup keep
   * their original, older epochs, so the current epoch may start only after them.
   */
  #assignEpoch(leaderEpoch: number): void {
    if (!this.isRestoring) this.log.assignEpoch(leaderEpoch)
  }

  #updateTopicConfig(topicConfig: EffectiveTopicConfig): void {
    // A producer that is still running has advanced its sequence since the backup, or has restarted
    // at sequence 0. So the end of a restore expires all producer state, and each producer may
    // start at any sequence number, as in a new topic.
    if (this.isRestoring && !topicConfig.isRestoring) this.log.expireProducers(Infinity)
    this.#topicConfig = topicConfig
    this.replica.invalidateFetchSessions()
  }

  /** Ends the current role without starting another, because the partition has no leader. */
  becomeLeaderless(leaderEpoch: number): void {
    this.replica.invalidateFetchSessions()
    if (leaderEpoch > this.#leaderEpoch) this.#changeRole(leaderEpoch, () => {})
  }

  /**
   * Call this when this node was elected but its log may have lost records. The partition stays
   * without a role during log verification, in which this log is compared with those of the other
   * replicas (see `log-verification/`).
   */
  beginLogVerification(leaderEpoch: number, topicConfig: EffectiveTopicConfig): void {
    this.#updateTopicConfig(topicConfig)
    this.becomeLeaderless(leaderEpoch)
    this.#logVerification ??= Promise.withResolvers()
  }

  /**
   * Resolves at the next role change, which ends the log verification. Null unless one is running.
   */
  get logVerification(): Promise<void> | null {
    return this.#logVerification?.promise ?? null
  }

  /**
   * Ends the role permanently and fails the waiting requests. Returns a promise that resolves when
   * a running truncation has finished, or null if none is running.
   */
  close(): Promise<void> | null {
    this.#isClosed = true
    const pendingLogOperation =
      this.#startNextRole === null ? this.#stopRole(false) : this.#truncation
    this.#startNextRole = null
    this.replica.failWaiters('leadershipLost')
    return pendingLogOperation
  }

  /**
   * Ends the current role, and starts the next one once any truncation has finished.
   * `leadsNextEpoch` is true if the next role is leader.
   */
  #changeRole(leaderEpoch: number, startRole: () => void, leadsNextEpoch = false): void {
    assert(leaderEpoch >= this.#leaderEpoch, 'Cannot go back to an older leader epoch')
    this.#leaderEpoch = leaderEpoch
    const pendingLogOperation = this.#stopRole(leadsNextEpoch)
    if (this.#startNextRole !== null) {
      this.#startNextRole = startRole
      return
    }
    const truncation =
      pendingLogOperation?.then(() => this.replica.retryIncompleteTruncation()) ??
      this.replica.retryIncompleteTruncation()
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
    // Clear the roles first: the callbacks of the requests that are completed below read them.
    this.#leader = null
    this.#follower = null
    this.#logVerification?.resolve()
    this.#logVerification = null
    leader?.resign(leadsNextEpoch)
    follower?.stop()
    return follower?.pendingLogOperation ?? null
  }

  /** Appends one validated batch as leader. */
  append(batch: CheckedBatch, acks: Acks, origin?: AppendOptions['origin']): AppendOutcome {
    if (this.#leader === null || this.isRestoring) return NOT_LEADER
    assert(this.#leader.epoch === this.#leaderEpoch, 'Cannot append in an older leader epoch')
    const outcome = appendAsLeader(this.#leader, batch, acks, origin)
    if (acks === -1 && outcome.ok && outcome.isAcked) this.assertCommitted(outcome.offsetEnd)
    return outcome
  }

  /** Appends batches of a backup as leader. */
  appendFromBackup(step: RestorePartitionData): AppendOutcome {
    if (this.#leader === null) return NOT_LEADER
    if (this.isRestoring) return restoreAsLeader(this.#leader, step)
    const message = `Cannot restore ${this.replica.name}: its topic is not being restored`
    return { ok: false, errorCode: errorCodes.POLICY_VIOLATION, message }
  }

  /** Asserts that this node's acks=all appends below `offsetEnd` may be acknowledged. */
  assertCommitted(offsetEnd: number): void {
    assert(offsetEnd <= this.highWatermark, 'Cannot complete acks=all above the high watermark')
    assert(
      this.#follower === null,
      'Cannot complete acks=all on a follower: the records may have been truncated',
    )
  }

  /**
   * Reads for a consumer: up to the high watermark, or the last stable offset for read_committed.
   * Followers serve consumers too (KIP-392).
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
   * @param isReread true when a delayed fetch reads again; the follower's progress was already
   *   recorded by the first read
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
      if (isReread) leader.recordDelayedFetchRead(follower)
      const errorCode = isReread ? 0 : leader.onFollowerFetch(follower)
      if (errorCode !== 0) return failedFetch(errorCode)
      if (shouldLeaderThrottle(leader, follower.nodeId)) return emptyFetch(this.replica)
      // The appends of this event loop iteration are coalesced into one write. Wait until it has
      // reached the page cache, so that one response carries them all.
      const { coalescedWrite } = this.log
      if (coalescedWrite !== null)
        return coalescedWrite.then(() => this.fetchForFollower(spec, follower, true))
      return readForFollower(leader, follower.nodeId, spec)
    } catch (error) {
      return storageErrorOutcome(error)
    }
  }

  /**
   * Validates a request's leader epoch (KIP-320). Returns 0, FENCED_LEADER_EPOCH or
   * UNKNOWN_LEADER_EPOCH.
   */
  checkLeaderEpoch(currentLeaderEpoch: number): number {
    if (currentLeaderEpoch === -1 || currentLeaderEpoch === this.leaderEpoch) return 0
    return currentLeaderEpoch < this.leaderEpoch
      ? errorCodes.FENCED_LEADER_EPOCH
      : errorCodes.UNKNOWN_LEADER_EPOCH
  }

  /**
   * Returns the outcome of a fetch whose leader epoch is wrong or whose log diverges. Returns null
   * if the read may proceed.
   */
  #validateFetch(spec: FetchSpec): FetchOutcome | null {
    const errorCode = this.checkLeaderEpoch(spec.currentLeaderEpoch)
    if (errorCode !== 0) return failedFetch(errorCode)
    try {
      const diverging = findDivergingEpoch(this.log, spec)
      if (diverging === 'unknown') return failedFetch(errorCodes.OFFSET_OUT_OF_RANGE)
      return diverging === null ? null : emptyFetch(this.replica, diverging)
    } catch (error) {
      return storageErrorOutcome(error)
    }
  }
}

/**
 * Starts a role. After a LogError, the periodic check of `Partitions` finds
 * {@link Partition.hasNoRole} and retries.
 */
function tryStartRole(startRole: (() => void) | null): void {
  try {
    startRole?.()
  } catch (error) {
    if (!(error instanceof LogError)) throw error
  }
}
