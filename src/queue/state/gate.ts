/**
 * Decides whether a worker may start a job, or must drop it (cancelled, or a duplicate) or requeue
 * it (the queue is paused). The check is a commit to the queue's shared state. A job without a
 * deduplication claim skips it, unless the queue was ever paused or a job cancelled.
 *
 * The first `pause` or `cancel` sets `asksForAll`, and waits until each member of the share group
 * has enrolled: it has recorded that it checks every job from now on. A member that joins later
 * reads the state before its first job. One without a recent heartbeat may have been removed from
 * the group, so it reads the state before each job.
 */
import { partitionName } from '../../base/index.ts'
import type { AssignedPartition, Membership } from '../../client/consumer/index.ts'
import { isRetriable } from '../../client/index.ts'
import { pause, Wakeup } from '../../io/index.ts'
import { QueueError } from '../errors.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { RetryTracker } from '../worker/retries.ts'
import type { WorkerContext } from '../worker/retries.ts'
import { Batcher } from './batcher.ts'
import { finishedRefOf, isFinished, refOf, WINNERS_MAX } from './machine.ts'
import type { JobRef, TakenEnds, Verdict } from './machine.ts'
import type { SharedState } from './shared-state.ts'

/** How often a worker checks whether the queue's shared state has been created. */
const REFRESH_INTERVAL_MS = 5_000
/** The interval if ACLs deny that check, because a broker logs each denial. */
const DENIED_INTERVAL_MS = 300_000
/** The interval while the queue is paused: nothing else shows that it was deleted and recreated. */
const PAUSED_INTERVAL_MS = 1_000
/** A worker that has not refreshed the state for this long may have been dropped from its group meanwhile. */
const STALE_MS = 20_000
/**
 * For this long after a heartbeat a member is certainly in its group. Highwater can remove it after
 * 2 s without its knowledge, as when the group's coordinator has changed.
 */
const MEMBERSHIP_MS = 1_800

interface DeliveryPosition {
  readonly partition: AssignedPartition
  readonly record: { readonly offset: number }
}

export class AdmissionGate {
  readonly #context: WorkerContext
  readonly #shared: SharedState
  readonly #onPausedOrResumed: () => void
  readonly #retries: RetryTracker
  readonly #wakeup: Wakeup
  readonly #requests: Batcher<JobRef, Verdict[] | null>
  /** By topic: the worker's current members. */
  readonly #members = new Map<string, Membership>()
  /** By partition of the queue's own topic: the offset after the last job that this worker took. */
  readonly #taken = new Map<
    number,
    { readonly topicId: AssignedPartition['topicId']; end: number }
  >()
  /** When the last successful refresh began. */
  #refreshedMs = -Infinity
  /**
   * The same for a refresh that asked all brokers. Null if none has since the state was unloaded.
   */
  #refreshedFromAllMs: number | null = null
  #refreshing: Promise<void> | null = null
  #isDenied = false
  #isPaused = false
  #overflowCount: number | null = null

  constructor(context: WorkerContext, shared: SharedState, onPausedOrResumed: () => void) {
    const { client, layout } = shared
    this.#context = context
    this.#shared = shared
    this.#onPausedOrResumed = onPausedOrResumed
    this.#retries = new RetryTracker(context, `read the shared state of queue '${layout.name}'`)
    this.#wakeup = new Wakeup(client.io.clock)
    this.#requests = new Batcher(client.io.clock, (jobs) => {
      const nowMs = client.io.clock.wallMs()
      return shared.commitIfOpen('take', { jobs, ends: this.#takenEnds(), nowMs })
    })
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** Call it for each share group member that the worker creates. */
  readonly addMember = (topic: string, member: Membership): void => {
    this.#members.set(topic, member)
    if (this.#unenrolled().length > 0) this.#wakeup.wake()
  }

  /** Follows the state until the queue closes. Never rejects. */
  async run(): Promise<void> {
    const { stopping } = this.#context
    const { client, listeners } = this.#shared
    listeners.add(this.#onChange)
    // Another worker of this program may have opened the state already.
    this.#isPaused = this.#shared.current?.isPaused ?? false
    stopping.addEventListener('abort', this.#wakeup.wake)
    for (let refreshedRound = -1; !stopping.aborted;) {
      // All queues of a process refresh at the same moment, and so share a request.
      const intervalMs = this.#refreshIntervalMs()
      const round = Math.floor(client.nowMs() / intervalMs)
      try {
        if (round !== refreshedRound) await this.#refresh(round)
        await this.#enrol()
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
   * Retries through outages, and never rejects. Returns synchronously if the job needs no check.
   */
  admit(job: JobRecord, position: DeliveryPosition): Verdict | Promise<Verdict> {
    this.#noteTaken(position)
    this.#renewMembership(position)
    const mustAsk =
      job.claim !== null || this.#shared.current?.asksForAll || this.#mustRefresh(position)
    return mustAsk ? this.#askWithRetries(job, position) : 'run'
  }

  /** Tells the other workers that a job is done. Never rejects: at worst they run it again. */
  async reportDone(job: JobRecord): Promise<void> {
    const nowMs = this.#shared.client.io.clock.wallMs()
    await this.#shared.commit('finish', { job: finishedRefOf(job), nowMs }).catch(() => {})
  }

  /** True if a worker has called {@link reportDone} for the job. Never rejects. */
  async isReportedDone(job: JobRecord): Promise<boolean> {
    if (!this.#isDenied) await this.#refreshFromAll().catch(() => {})
    const state = this.#shared.current
    return state !== null && isFinished(state, job)
  }

  async #askWithRetries(job: JobRecord, position: DeliveryPosition): Promise<Verdict> {
    const { stopping } = this.#context
    while (!stopping.aborted) {
      try {
        const verdict = await this.#ask(job, position)
        if (verdict !== null) return verdict
      } catch (error) {
        if (stopping.aborted) break
        await pause(this.#shared.client.io.clock, this.#retries.onFailure(error), stopping)
      }
    }
    return 'return'
  }

  /** Null if the state was unloaded meanwhile, so that the caller must try again. */
  async #ask(job: JobRecord, position: DeliveryPosition): Promise<Verdict | null> {
    const missesState = job.claim !== null && this.#shared.current === null
    if (this.#mustRefresh(position) || (missesState && !this.#isDenied))
      await this.#refreshFromAll()
    const state = this.#shared.current
    if (state === null && this.#isDenied && job.claim?.key === job.id) this.#reportDenied(job)
    if (state === null) return this.#isFresh() ? 'run' : null
    if (job.claim === null && !state.asksForAll) return 'run'
    const { index, outcome } = this.#requests.add(refOf(job))
    return (await outcome)?.[index] ?? null
  }

  #refreshIntervalMs(): number {
    if (this.#isDenied) return DENIED_INTERVAL_MS
    return this.#isPaused ? PAUSED_INTERVAL_MS : REFRESH_INTERVAL_MS
  }

  /**
   * True if this worker may have missed a `pause` or `cancel`. Those wait only for the workers that
   * are in the group at that time.
   */
  #mustRefresh({ partition: { topic } }: DeliveryPosition): boolean {
    if (!this.#isFresh()) return true
    if (this.#isDenied || this.#shared.current?.asksForAll) return false
    const member = this.#members.get(topic)
    if (member === undefined || this.#heartbeatAgeMs(member) > MEMBERSHIP_MS) return true
    return (member.connectedMs ?? Infinity) > (this.#refreshedFromAllMs ?? -Infinity)
  }

  /** A busy worker sends its heartbeats early, so that its jobs need not wait for a refresh. */
  #renewMembership({ partition: { topic } }: DeliveryPosition): void {
    if (this.#isDenied || this.#shared.current?.asksForAll) return
    const member = this.#members.get(topic)
    if (member !== undefined && this.#heartbeatAgeMs(member) > MEMBERSHIP_MS / 2) {
      member.heartbeatNow()
    }
  }

  #heartbeatAgeMs({ heartbeatMs }: Membership): number {
    return this.#shared.client.nowMs() - heartbeatMs
  }

  #isFresh(): boolean {
    if (this.#refreshedFromAllMs === null) return false
    return this.#isDenied || this.#shared.client.nowMs() - this.#refreshedMs < STALE_MS
  }

  /** Concurrent callers share one refresh, but never one that began before their call. */
  async #refreshFromAll(): Promise<void> {
    const calledMs = this.#shared.client.nowMs()
    // Ignore a failure of the earlier refresh: its own callers handle it.
    await this.#refreshing?.catch(() => {})
    this.#refreshing ??= this.#refresh().finally(() => (this.#refreshing = null))
    await this.#refreshing
    this.#refreshedFromAllMs = Math.max(this.#refreshedFromAllMs ?? calledMs, calledMs)
  }

  async #refresh(round?: number): Promise<void> {
    const beganMs = this.#shared.client.nowMs()
    try {
      this.#isDenied = !(await this.#shared.refresh(round))
    } catch (error) {
      // A worker whose ACLs cover only the queue's three main topics runs without the shared state.
      if (!(error instanceof QueueError) || error.code !== 'NOT_ALLOWED') throw error
      this.#isDenied = true
    }
    this.#refreshedMs = Math.max(this.#refreshedMs, beganMs)
  }

  readonly #onChange = (): void => {
    const state = this.#shared.current
    // The state has failed or was deleted. Only a refresh tells which.
    if (state === null) this.#refreshedFromAllMs = null
    if (this.#unenrolled().length > 0) this.#wakeup.wake()
    this.#noteOverflow(state?.overflowCount ?? null)
    if (this.#isPaused === (state?.isPaused ?? false)) return
    this.#isPaused = !this.#isPaused
    this.#wakeup.wake()
    this.#onPausedOrResumed()
  }

  #unenrolled(): string[] {
    const state = this.#shared.current
    if (!state?.asksForAll) return []
    const ids = Array.from(this.#members.values(), ({ memberId }) => memberId)
    return ids.filter((id) => !state.members.has(id))
  }

  async #enrol(): Promise<void> {
    const members = this.#unenrolled()
    if (members.length === 0) return
    await this.#shared.commitIfOpen('enrol', { members, ends: this.#takenEnds() })
  }

  #noteTaken({
    partition: { topic, topicId, partition },
    record: { offset },
  }: DeliveryPosition): void {
    if (topic !== this.#shared.layout.name) return
    const taken = this.#taken.get(partition)
    if (taken?.topicId === topicId) taken.end = Math.max(taken.end, offset + 1)
    else this.#taken.set(partition, { topicId, end: offset + 1 })
  }

  #takenEnds(): TakenEnds {
    return Array.from(this.#taken, ([index, it]) => [partitionName(it.topicId, index), it.end])
  }

  #reportDenied({ id: jobId }: JobRecord): void {
    const { name, state } = this.#shared.layout
    const message = `Job ${jobId} of queue '${name}' runs although it may be a duplicate: this worker needs READ, WRITE, DELETE and DESCRIBE_CONFIGS on the topics '${state}' and '${state}.meta'`
    this.#context.report(new QueueError('NOT_ALLOWED', message, { jobId }))
  }

  #noteOverflow(count: number | null): void {
    const hasGrown = count !== null && count > (this.#overflowCount ?? count)
    this.#overflowCount = count
    if (!hasGrown) return
    const message = `Queue '${this.#shared.layout.name}' has over ${WINNERS_MAX} own ids, and forgets the oldest early. Lower uniqueForMs, or use several queues`
    this.#context.report(new QueueError('TOO_LARGE', message))
  }
}
