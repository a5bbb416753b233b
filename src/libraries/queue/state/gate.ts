/**
 * Decides whether a worker may start a job (`run`), must drop it because it is cancelled or a
 * duplicate (`drop`), or must requeue it because the queue is paused (`requeue`).
 *
 * To check a job, the worker commits a command to the queue's shared state, a replicated state
 * machine on a topic (machine.ts). The check is always needed for a job with a deduplication key
 * (`job.claim`). Other jobs skip it, unless the queue was ever paused or a job cancelled.
 *
 * The first call of `pause` or `cancel` sets the flag `checksAllJobs`. The call then waits until
 * each member of the share group has registered in the state, which acknowledges the flag. A member
 * that joins later reads the state before its first job. A member without a recent heartbeat may
 * have been removed from the group, and the call would not wait for it. So such a member reads the
 * state before each job.
 */
import { crc32c, partitionName } from '#foundation/base'
import { sleepUnlessAborted, Wakeup } from '#foundation/io'
import { isRetriable } from '#client'
import type { AssignedPartition, Membership } from '#client/consumer'
import { settle } from '../admin/clear-marked.ts'
import { QueueError } from '../errors.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { RetryTracker } from '../worker/loop-backoff.ts'
import type { WorkerContext } from '../worker/loop-backoff.ts'
import { Batcher } from './batcher.ts'
import { mustDrop, wasRunning } from './emptying.ts'
import { toFinishedJobRef, isFinished, toJobRef } from './machine.ts'
import type { Verdict } from './machine.ts'
import { REFRESH_INTERVAL_MS } from './members.ts'
import type { JobEvent, StartingJob } from './row-machine.ts'
import { isDiscarded, isOpen, rowOfJob } from './rows.ts'
import type { SharedState } from './shared-state.ts'
import { positionOf } from './stored.ts'
import type { Position } from './stored.ts'

/**
 * The refresh interval if ACLs deny access to the state. It is long because a broker logs each
 * denial.
 */
const DENIED_INTERVAL_MS = 300_000
/**
 * The refresh interval while the queue is paused. It is short because a paused worker has no other
 * way to notice that the queue was deleted and recreated.
 */
const PAUSED_INTERVAL_MS = 1_000
/**
 * The state is stale if it was not refreshed for this long, because the worker may have been
 * dropped from its group meanwhile.
 */
const STALE_MS = 20_000
/**
 * For this long after a heartbeat a member is certainly in its group. A Highwater broker can remove
 * a member after 2 s without notifying it, for example when the group's coordinator has changed.
 */
const MEMBERSHIP_LEASE_MS = 1_800

interface DeliveryPosition {
  readonly partition: AssignedPartition
  readonly record: { readonly offset: number; readonly leaderEpoch: number }
}

export class AdmissionGate {
  readonly #context: WorkerContext
  readonly #sharedState: SharedState
  readonly #onPausedOrResumed: () => void
  readonly #retries: RetryTracker
  readonly #wakeup: Wakeup
  readonly #admissionBatcher: Batcher<StartingJob, Verdict[] | null>
  readonly #acquisitionBatcher: Batcher<null, unknown>
  readonly #settlementBatcher: Batcher<JobRecord, void>
  /** The worker's current share group member for each topic. */
  readonly #members = new Map<string, Membership>()
  /**
   * By partition of the queue's own topic: the offset after the last job that this worker received,
   * and the same in the latest leader epoch.
   */
  readonly #deliveredEndOffsets = new Map<
    number,
    { readonly topicId: AssignedPartition['topicId']; end: number; epoch: number; epochEnd: number }
  >()
  /** When the last successful refresh began. */
  #refreshedAtMs = -Infinity
  /**
   * When the last successful refresh that queried all brokers was requested. (A periodic refresh
   * may query only one.) Null if there has been none since the state was last unloaded.
   */
  #refreshedFromAllBrokersAtMs: number | null = null
  #refreshing: Promise<void> | null = null
  #isAccessDenied = false
  #isPaused = false

  constructor(context: WorkerContext, sharedState: SharedState, onPausedOrResumed: () => void) {
    const { client, layout } = sharedState
    this.#context = context
    this.#sharedState = sharedState
    this.#onPausedOrResumed = onPausedOrResumed
    this.#retries = new RetryTracker(context, `read the shared state of queue '${layout.name}'`)
    this.#wakeup = new Wakeup(client.io.clock)
    this.#acquisitionBatcher = new Batcher(client.io.clock, () => this.#register([]))
    this.#settlementBatcher = new Batcher(client.io.clock, (jobs) => settle(sharedState, jobs))
    this.#admissionBatcher = new Batcher(client.io.clock, (jobs) => {
      const nowMs = client.io.clock.wallMs()
      return sharedState.commitIfMachineOpen('start', {
        jobs,
        positions: this.#listAcquired(),
        nowMs,
      })
    })
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** Call it for each share group member that the worker creates. */
  readonly addMember = (topic: string, member: Membership): void => {
    this.#members.set(topic, member)
    if (this.#unregisteredMemberIds().length > 0) this.#wakeup.wake()
  }

  /**
   * Refreshes the state periodically and registers the members in it, until the queue closes. Never
   * rejects.
   */
  async run(): Promise<void> {
    const { stopping } = this.#context
    const { client, listeners } = this.#sharedState
    listeners.add(this.#onChange)
    // Another worker of this program may have opened the state already.
    this.#isPaused = this.#sharedState.current?.isPaused ?? false
    stopping.addEventListener('abort', this.#wakeup.wake)
    for (let refreshedRound = -1; !stopping.aborted;) {
      // Align the refreshes to multiples of the interval, so that all queues of a process refresh
      // at the same moment and share one request.
      const intervalMs = this.#refreshIntervalMs()
      const round = Math.floor(client.nowMs() / intervalMs)
      try {
        if (round !== refreshedRound) await this.#refresh(round)
        await this.#registerMembers()
      } catch (error) {
        // Only report the error: the next refresh is the retry. The worker's other loops report
        // outages.
        if (!stopping.aborted && !isRetriable(error)) this.#retries.onFailure(error)
      }
      refreshedRound = round
      await this.#wakeup.sleep(Math.max(1, (round + 1) * intervalMs - client.nowMs()))
    }
    listeners.delete(this.#onChange)
  }

  /**
   * Decides what to do with a delivered job. Retries during outages, and never rejects. Returns
   * synchronously if the job needs no check.
   */
  admit(job: JobRecord, position: DeliveryPosition): Verdict | Promise<Verdict> {
    // Acquired records may be running, and so cannot be deleted.
    if (!mustDrop(this.#sharedState.current, job)) this.#recordDelivery(position)
    this.#renewMembership(position)
    const needsCheck =
      job.claim !== null || this.#sharedState.current?.checksAllJobs || this.#mustRefresh(position)
    return needsCheck ? this.#checkWithRetries(job, position) : 'run'
  }

  /**
   * For a job that is copied without a verdict. Another worker may start the copy at once, so `cancel`
   * must no longer take this record for waiting. Throws QueueError and the client's errors.
   */
  async recordAcquired(position: DeliveryPosition): Promise<void> {
    this.#recordDelivery(position)
    if (this.#mustRefresh(position)) await this.#refreshFromAllBrokers()
    if (this.#sharedState.current?.checksAllJobs) await this.#acquisitionBatcher.add(null).outcome
  }

  /** For a job that `cancelAll` has marked, before it is dropped. Throws QueueError. */
  settle(job: JobRecord): Promise<void> {
    return this.#settlementBatcher.add(job).outcome
  }

  /** For a job that is redelivered: true if no `cancelAll` so far applies to it. Never rejects. */
  async wasRunning(job: JobRecord, position: DeliveryPosition): Promise<boolean> {
    if (!this.#isFresh()) await this.#refreshFromAllBrokers().catch(() => {})
    return wasRunning(this.#sharedState.current, job) || this.#hasStarted(job, position)
  }

  /** Updates the job's row, if it has one. Throws QueueError and the client's errors. */
  async record(
    job: JobRecord,
    event: JobEvent['event'],
    position?: DeliveryPosition,
  ): Promise<void> {
    if (this.#isAccessDenied) return
    if (this.#sharedState.current === null && (job.claim !== null || !this.#isFresh()))
      await this.#refreshFromAllBrokers()
    await this.#sharedState.record(job, event, position && checksumOf(position))
  }

  /**
   * Tells the other workers that a job is done. Never rejects: if the report is lost, at worst
   * another worker runs the job again.
   */
  async publishCompletion(job: JobRecord): Promise<void> {
    const nowMs = this.#sharedState.client.io.clock.wallMs()
    await this.#sharedState.commit('finish', { job: toFinishedJobRef(job), nowMs }).catch(() => {})
  }

  /** True if a worker has called {@link publishCompletion} for the job. Never rejects. */
  async isCompletionPublished(job: JobRecord): Promise<boolean> {
    if (!this.#isAccessDenied) await this.#refreshFromAllBrokers().catch(() => {})
    const state = this.#sharedState.current
    return state !== null && isFinished(state, job)
  }

  async #checkWithRetries(job: JobRecord, position: DeliveryPosition): Promise<Verdict> {
    const { stopping } = this.#context
    while (!stopping.aborted) {
      try {
        const verdict = await this.#check(job, position)
        if (verdict !== null) return verdict
      } catch (error) {
        if (stopping.aborted) break
        await sleepUnlessAborted(
          this.#sharedState.client.io.clock,
          this.#retries.onFailure(error),
          stopping,
        )
      }
    }
    return 'requeue'
  }

  /**
   * Checks the job against the shared state. Returns null if the state was unloaded or the job was
   * cancelled meanwhile; the caller must then retry.
   */
  async #check(job: JobRecord, position: DeliveryPosition): Promise<Verdict | null> {
    const mustLoadState = job.claim !== null && this.#sharedState.current === null
    if (this.#mustRefresh(position) || (mustLoadState && !this.#isAccessDenied))
      await this.#refreshFromAllBrokers()
    const state = this.#sharedState.current
    if (state === null && this.#isAccessDenied && job.claim?.key === job.id)
      this.#reportSkippedDeduplication(job)
    if (state === null) return this.#isFresh() ? 'run' : null
    if (job.claim === null && !state.checksAllJobs) return 'run'
    if (mustDrop(state, job)) return this.settle(job).then(() => 'drop')
    const { index, outcome } = this.#admissionBatcher.add({
      ...toJobRef(job),
      attempts: job.attempts,
      delivery: job.claim === null ? 0 : checksumOf(position),
    })
    const verdict = (await outcome)?.[index] ?? null
    // After a crash a job may have two copies. While this answer was on its way, `cancel` may have
    // found the other one waiting.
    const { current } = this.#sharedState
    const isCancelled =
      current !== null &&
      ((job.claim === null && isDiscarded(current, job)) ||
        (mustDrop(current, job) && rowOfJob(current, job) === null))
    return verdict === 'run' && isCancelled ? null : verdict
  }

  /** True if this record has started its job, which may be waiting for a retry by now. */
  #hasStarted(job: JobRecord, position: DeliveryPosition): boolean {
    const state = this.#sharedState.current
    const row = state && rowOfJob(state, job)?.row
    return !!row && isOpen(row) && row.delivery === checksumOf(position)
  }

  #refreshIntervalMs(): number {
    if (this.#isAccessDenied) return DENIED_INTERVAL_MS
    return this.#isPaused ? PAUSED_INTERVAL_MS : REFRESH_INTERVAL_MS
  }

  /**
   * True if this worker may have missed a `pause` or `cancel`. Those calls wait only for the
   * workers that are in the group at that time.
   */
  #mustRefresh({ partition: { topic } }: DeliveryPosition): boolean {
    if (!this.#isFresh()) return true
    if (this.#isAccessDenied || this.#sharedState.current?.checksAllJobs) return false
    const member = this.#members.get(topic)
    if (member === undefined || this.#heartbeatAgeMs(member) > MEMBERSHIP_LEASE_MS) return true
    // Refresh once after the member has joined, or has reconnected to its coordinator.
    return (member.connectedMs ?? Infinity) > (this.#refreshedFromAllBrokersAtMs ?? -Infinity)
  }

  /**
   * Sends a heartbeat early, so that the membership lease does not expire while jobs arrive.
   * Otherwise each job would have to wait for a refresh.
   */
  #renewMembership({ partition: { topic } }: DeliveryPosition): void {
    if (this.#isAccessDenied || this.#sharedState.current?.checksAllJobs) return
    const member = this.#members.get(topic)
    if (member !== undefined && this.#heartbeatAgeMs(member) > MEMBERSHIP_LEASE_MS / 2) {
      member.heartbeatNow()
    }
  }

  #heartbeatAgeMs({ heartbeatMs }: Membership): number {
    return this.#sharedState.client.nowMs() - heartbeatMs
  }

  #isFresh(): boolean {
    if (this.#refreshedFromAllBrokersAtMs === null) return false
    return this.#isAccessDenied || this.#sharedState.client.nowMs() - this.#refreshedAtMs < STALE_MS
  }

  /** Concurrent callers share one refresh, but never one that began before their call. */
  async #refreshFromAllBrokers(): Promise<void> {
    const calledMs = this.#sharedState.client.nowMs()
    // Ignore a failure of the earlier refresh: its own callers handle it.
    await this.#refreshing?.catch(() => {})
    this.#refreshing ??= this.#refresh().finally(() => (this.#refreshing = null))
    await this.#refreshing
    this.#refreshedFromAllBrokersAtMs = Math.max(
      this.#refreshedFromAllBrokersAtMs ?? calledMs,
      calledMs,
    )
  }

  async #refresh(round?: number): Promise<void> {
    const beganMs = this.#sharedState.client.nowMs()
    try {
      this.#isAccessDenied = !(await this.#sharedState.refresh(round))
    } catch (error) {
      // A worker whose ACLs cover only the queue's three main topics runs without the shared state.
      if (!(error instanceof QueueError) || error.code !== 'NOT_ALLOWED') throw error
      this.#isAccessDenied = true
    }
    this.#refreshedAtMs = Math.max(this.#refreshedAtMs, beganMs)
  }

  readonly #onChange = (): void => {
    const state = this.#sharedState.current
    // The state machine was unloaded, because it failed or its topic was deleted. Force a refresh
    // to find out the cause.
    if (state === null) this.#refreshedFromAllBrokersAtMs = null
    if (this.#unregisteredMemberIds().length > 0) this.#wakeup.wake()
    if (this.#isPaused === (state?.isPaused ?? false)) return
    this.#isPaused = !this.#isPaused
    this.#wakeup.wake()
    this.#onPausedOrResumed()
  }

  #unregisteredMemberIds(): string[] {
    const state = this.#sharedState.current
    if (state === null) return []
    const ids = Array.from(this.#members.values(), ({ memberId }) => memberId)
    return ids.filter((id) => !state.members.has(id))
  }

  /** Commits the `register` command, which records that these members follow the state. */
  async #registerMembers(): Promise<void> {
    const members = this.#unregisteredMemberIds()
    if (members.length > 0) await this.#register(members)
  }

  async #register(members: readonly string[]): Promise<void> {
    await this.#sharedState.commitIfMachineOpen('register', {
      members,
      checksAllJobs: this.#sharedState.current?.checksAllJobs ?? false,
      positions: this.#listAcquired(),
    })
  }

  #recordDelivery({
    partition: { topic, topicId, partition },
    record: { offset, leaderEpoch: epoch },
  }: DeliveryPosition): void {
    if (topic !== this.#sharedState.layout.name) return
    const delivered = this.#deliveredEndOffsets.get(partition)
    const end = offset + 1
    if (delivered?.topicId !== topicId) {
      this.#deliveredEndOffsets.set(partition, { topicId, end, epoch, epochEnd: end })
      return
    }
    delivered.end = Math.max(delivered.end, end)
    if ((epoch - delivered.epoch || end - delivered.epochEnd) <= 0) return
    delivered.epoch = epoch
    delivered.epochEnd = end
  }

  #listAcquired(): Position[] {
    const state = this.#sharedState.current
    const positions: Position[] = []
    for (const [index, { topicId, end, epoch, epochEnd }] of this.#deliveredEndOffsets) {
      const partition = partitionName(topicId, index)
      positions.push(positionOf.acquired(partition, end))
      // Only `cancelAll` reads this position, and it first makes the workers check all jobs.
      if (!state?.checksAllJobs) continue
      const inEpoch = positionOf.acquiredInEpoch(partition, { leaderEpoch: epoch, end: epochEnd })
      if (!state.positions.hasReached(inEpoch)) positions.push(inEpoch)
    }
    return positions
  }

  #reportSkippedDeduplication({ id: jobId }: JobRecord): void {
    const { name, state } = this.#sharedState.layout
    const message = `Job ${jobId} of queue '${name}' runs although it may be a duplicate: this worker needs READ, WRITE, DELETE and DESCRIBE_CONFIGS on the topics '${state}' and '${state}.meta'`
    this.#context.report(new QueueError('NOT_ALLOWED', message, { jobId }))
  }
}

/** The same for each delivery of one record. */
function checksumOf({ partition: { partition }, record }: DeliveryPosition): number {
  return crc32c(Buffer.from(`${partition}@${record.offset}`)) | 0
}
