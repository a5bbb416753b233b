/**
 * Decides what happens to each delivered job: run, retry, requeue or dead letter.
 *
 * One rule prevents job loss: **a record is acknowledged with ACCEPT only when its job is done, or
 * when a new copy of it is stored** in one of the queue's topics. Otherwise the broker redelivers
 * it.
 *
 * A broker drops a record at its delivery limit. So a job runs only at the first delivery of its
 * record. A redelivery means that the job was interrupted, as by a crash ("stalled" in BullMQ). The
 * worker then writes a new copy, and increments the job's stored count of `interruptions`.
 */
import { setMaxListeners } from 'node:events'
import { assert, crc32c, partitionName, retryDelayMs } from '#foundation/base'
import type { Timer } from '#foundation/io'
import type { AssignedPartition } from '#client/consumer'
import type { Codec, Handler, RateLimit } from '../api.ts'
import { QueueError } from '../errors.ts'
import { observeAttempt } from '../instruments.ts'
import { countMarkedAfter, isEmptied, mustDrop, wasRunning } from '../state/emptying.ts'
import { nextCopyOf } from '../state/erasure.ts'
import { AdmissionGate } from '../state/gate.ts'
import { LostJobs, originalOf } from '../state/lost-jobs.ts'
import type { JobEvent } from '../state/row-machine.ts'
import { Scheduler } from '../state/scheduler.ts'
import type { SharedState } from '../state/shared-state.ts'
import type { SourceLog } from '../state/source-log.ts'
import { checkRows, clearMarked, keepUp } from '../state/upkeep.ts'
import type { JobHistory, NewEntry } from '../storage/history.ts'
import { decodeJob, withoutPlaces, withPlace } from '../storage/job-record.ts'
import type { JobFailure, JobRecord } from '../storage/job-record.ts'
import type { JobStore } from '../storage/job-store.ts'
import { checkMayWork } from '../storage/setup.ts'
import type { SetupOptions } from '../storage/setup.ts'
import { asQueueError } from '../wrap-error.ts'
import { Attempt } from './attempt.ts'
import type { AttemptOptions } from './attempt.ts'
import type { CopiedRanges } from './copied-ranges.ts'
import { moveDelayedJobs } from './delay-mover.ts'
import { findDeletedRecords, reportUnlessCancelled } from './deleted-records.ts'
import { requestedRetryDelayMs, describeFailure, isFinalError } from './failure.ts'
import { FinishedJobs } from './finished-jobs.ts'
import type { DeliveredJob } from './finished-jobs.ts'
import { Handover } from './handover.ts'
import { reportHeadOfLineBlocking } from './head-of-line-blocking.ts'
import type { Delivery } from './leader-session.ts'
import { reportDeadLetter, RetryTracker, runWithRestarts } from './loop-backoff.ts'
import type { WorkerContext } from './loop-backoff.ts'
import { ConcurrencySlots } from './slots.ts'
import { Subscription } from './subscription.ts'
import { WritabilityMonitor } from './write-check.ts'

export interface WorkerOptions<T> {
  readonly handler: Handler<T>
  readonly codec: Codec<T>
  /**
   * The options that the queue was opened with. `now` is the user's custom clock: if it is set,
   * delays are measured by the client's clock instead of the brokers'.
   */
  readonly queue: SetupOptions & { readonly now?: unknown }
  readonly concurrency: number
  /** The maximum number of attempts for a job. */
  readonly attempts: number
  /** The initial retry backoff, before a job's first retry. It grows with each further failure. */
  readonly pauseMs: number
  readonly timeoutMs: number
  readonly rateLimit: RateLimit | undefined
  readonly history: JobHistory | null
  /** For an erasure: the worker runs no job, and copies these forward. */
  readonly copies?: CopiedRanges
}

const RETRY_BACKOFF_MS_MAX = 3_600_000
/** A backoff is longer by up to this part, so that jobs which fail together do not return together. */
const JITTER = 0.25
/** While the shared state is unavailable, the rows of further due jobs stay `delayed` until they start. */
const UNRECORDED_MOVES_MAX = 100_000
/**
 * A job with this many interruptions may be a poison job that crashes the process, so it runs
 * alone.
 */
const POISON_SUSPECT_INTERRUPTIONS = 2
/** A duplicate returns after this long, if it is unknown whether its original is stored. */
const DUPLICATE_RECHECK_MS = 2_000
/** With this many interruptions a job becomes a dead letter. */
const INTERRUPTIONS_MAX = 5

export class Worker<T> {
  /** Resolves after {@link stop}, when the worker has left its groups. */
  readonly #loopsStopped: Promise<unknown>
  readonly #stop = new AbortController()
  readonly #context: WorkerContext
  readonly #options: WorkerOptions<T> & AttemptOptions<T>
  /** The worker's concurrency: one slot for each job that may be acquired. */
  readonly #slots: ConcurrencySlots
  /** Retries the worker's writes, and stops the fetching while the topics are not writable. */
  readonly #writeCheck: WritabilityMonitor
  readonly #finished: FinishedJobs
  /** Decides whether a job may start, given cancellations, duplicates and a paused queue. */
  readonly #gate: AdmissionGate
  readonly #handover: Handover
  readonly #shared: SharedState
  readonly #lostJobs: LostJobs
  readonly #duplicateRetries: RetryTracker
  /** Those that have started, are not accepted yet, and have a claim. */
  readonly #claimedTasks = new Set<DeliveredJob>()
  /**
   * Tasks that were delivered but have not started, fewest interruptions first. While there are
   * any, nothing is fetched.
   */
  readonly #waiting: DeliveredJob[] = []
  readonly #attempts = new Set<Attempt<T>>()
  /** Each returns one permit of the rate limit when it fires. */
  readonly #rateLimitTimers = new Set<Timer>()
  /** The deliveries whose handler has started, and so has used a rate-limit permit. */
  readonly #startedDeliveries = new WeakSet<Delivery>()
  /** The long jobs that were already reported for head-of-line blocking (error code HELD_UP). */
  readonly #reportedAsBlocking = new WeakSet<Delivery>()
  /** Resolves when all calls of `#publishCompletion`, `#onDue` and `onRecordsDeleted` so far have finished. */
  #completionsPublished: Promise<void> = Promise.resolve()
  #unrecordedMoveCount = 0
  /** Tasks that wait for {@link AdmissionGate.admit}. */
  #admittingCount = 0
  /** Tasks that have started, and whose ACCEPT the leader has not confirmed yet. */
  #activeCount = 0
  /** The active tasks that must run alone. */
  #exclusiveCount = 0

  constructor(
    store: JobStore,
    shared: SharedState,
    report: WorkerContext['report'],
    options: WorkerOptions<T>,
  ) {
    const { client, layout } = store
    checkMayWork(layout, store.limits)
    const context = { store, report, stopping: this.#stop.signal }
    // Every background loop, and every job that waits for the cluster, listens to this signal.
    setMaxListeners(0, context.stopping)
    this.#context = context
    this.#options = { ...options, clock: client.io.clock }
    this.#slots = new ConcurrencySlots(options.concurrency, options.rateLimit?.jobs)
    this.#finished = new FinishedJobs(client.io.clock)
    this.#writeCheck = new WritabilityMonitor(context, options.queue, () => this.#dispatch())
    this.#gate = new AdmissionGate(context, shared, () => this.#dispatch())
    this.#handover = new Handover({
      ...this.#options,
      slots: this.#slots,
      gate: this.#gate,
      shared,
    })
    this.#shared = shared
    this.#lostJobs = new LostJobs(store, shared)
    this.#duplicateRetries = new RetryTracker(
      context,
      `check a duplicate in queue '${layout.name}'`,
    )
    const callbacks = {
      slots: this.#slots,
      receive: this.#receive,
      onBlockedByLongJob: this.#onBlockedByLongJob,
      countCancelledAfter: (delivery: Delivery) =>
        shared.current?.positions.marks.length
          ? countMarkedAfter(shared.current, this.#jobOf(delivery))
          : 0,
      onRecordsDeleted: (partition: AssignedPartition, details: string) => {
        const reported = reportUnlessCancelled(context, shared, partition, details)
        this.#completionsPublished = this.#completionsPublished.then(() => reported)
      },
      onFailure: this.#writeCheck.recheck,
      onMemberCreated: this.#gate.addMember,
      copies: options.copies,
    }
    const { topic: externalTopic, now } = options.queue
    const hasCustomClock = now !== undefined
    const topics =
      externalTopic === undefined || options.copies ? [layout.name] : [layout.name, externalTopic]
    this.#loopsStopped = Promise.all([
      ...topics.map((topic) =>
        runWithRestarts(context, `fetch jobs from topic '${topic}'`, async () => {
          // A failure must not hold up the jobs. The subscription reports it if it lasts.
          if (topic === externalTopic) await findDeletedRecords(context, topic).catch(() => {})
          if (!context.stopping.aborted) await new Subscription(context, topic, callbacks).run()
        }),
      ),
      runWithRestarts(context, `move the delayed jobs of queue '${layout.name}'`, () =>
        moveDelayedJobs({ ...context, shared, onDue: this.#onDue }, hasCustomClock),
      ),
      options.copies ??
        runWithRestarts(context, `add the scheduled jobs of queue '${layout.name}'`, () =>
          new Scheduler(context, shared, hasCustomClock).run(),
        ),
      this.#gate.run(),
      runWithRestarts(context, `update the shared state of queue '${layout.name}'`, () =>
        keepUp(context, shared),
      ),
      runWithRestarts(context, `check the ids of queue '${layout.name}'`, () =>
        checkRows(context, shared, this.#lostJobs),
      ),
      runWithRestarts(context, `delete the cancelled jobs of queue '${layout.name}'`, () =>
        clearMarked(context, shared),
      ),
    ])
  }

  /**
   * Resolves when the worker no longer needs the cluster. Read it after {@link stop} has resolved.
   */
  get stopped(): Promise<unknown> {
    return this.#loopsStopped.then(() => this.#completionsPublished)
  }

  /** Starts no more handlers. Resolves when the running ones have ended, or have timed out. */
  async stop(): Promise<void> {
    this.#stop.abort()
    this.#dispatch()
    for (const timer of this.#rateLimitTimers) timer.cancel()
    await Promise.all(Array.from(this.#attempts, ({ outcome }) => outcome))
  }

  /** After {@link stop}: aborts the running jobs and requeues them unchanged. */
  requeueRunningJobs(): void {
    for (const attempt of this.#attempts) attempt.abortForShutdown()
  }

  readonly #receive = (deliveries: readonly Delivery[]): void => {
    const { source } = this.#context.store
    // Each subscription has one topic.
    if (source === null || deliveries[0]?.partition.topic !== source.topic) this.#take(deliveries)
    else void this.#takeFromLog(source, deliveries)
  }

  /** Accepts the records that are no jobs. That comes first, because a copy has another offset. */
  async #takeFromLog(source: SourceLog, deliveries: readonly Delivery[]): Promise<void> {
    const jobs = new Set<Delivery>()
    const classify = async (delivery: Delivery): Promise<void> => {
      const { partition, decodeError } = delivery
      // Another tool may have added partitions, whose offsets are not the log's.
      const isOfLog = partition.partition === 0
      if (!isOfLog || decodeError !== null || (await source.isJob(delivery, partition.topicId)))
        jobs.add(delivery)
    }
    await Promise.all(deliveries.map((it) => this.#writeCheck.write(it, () => classify(it))))
    for (const delivery of deliveries.filter((it) => !jobs.has(it))) {
      this.#startTask({ delivery, job: this.#jobOf(delivery) }, false, () => Promise.resolve())
    }
    this.#take(deliveries.filter((it) => jobs.has(it)))
  }

  #take(deliveries: readonly Delivery[]): void {
    const tasks: DeliveredJob[] = []
    for (const delivery of deliveries) {
      const task = { delivery, job: this.#jobOf(delivery) }
      if (this.#finished.isRedeliveryOfFinished(task))
        this.#startTask(task, false, async () => {
          if (task.job.claim === null || !this.#finished.hasSucceeded(task)) return
          // The result may still be on its way, and must be there when the row ends.
          if (this.#options.history !== null) await this.#options.history.settled()
          await this.#record(task, 'done')
        })
      else if (delivery.isSurplus && delivery.deliveryCount <= 1)
        this.#startTask(task, false, () => this.#dropOrPassOn(task))
      else tasks.push(task)
    }
    const interrupted = tasks.filter(({ delivery }) => delivery.deliveryCount > 1)
    for (const [index, task] of interrupted.sort(byInterruptions).entries()) {
      // Suspected poison jobs run one at a time in this order, so only the first can have started.
      // The others are not charged with an interruption.
      const countsAsInterruption = index === 0 || !isPoisonSuspect(task)
      // Start no handler meanwhile (exclusive). If one crashed the process before this ACCEPT, the
      // record would move one delivery closer to its limit.
      this.#startTask(task, true, () => this.#handleRedelivery(task, countsAsInterruption))
    }
    this.#waiting.push(...tasks.filter(({ delivery }) => delivery.deliveryCount <= 1))
    this.#waiting.sort(byInterruptions)
    this.#dispatch()
  }

  /** Moving does not wait for the shared state. If this fails, a job's start corrects its row. */
  readonly #onDue = (jobs: readonly JobRecord[]): void => {
    if (this.#unrecordedMoveCount > UNRECORDED_MOVES_MAX) return
    const { length } = jobs
    this.#unrecordedMoveCount += length
    const recorded = Promise.allSettled(
      jobs.map((job) => this.#gate.record({ ...job, value: null }, 'moved')),
    )
    this.#completionsPublished = Promise.all([this.#completionsPublished, recorded]).then(() => {
      this.#unrecordedMoveCount -= length
    })
  }

  readonly #onBlockedByLongJob = (delivery: Delivery): void => {
    if (this.#reportedAsBlocking.has(delivery)) return
    reportHeadOfLineBlocking(this.#context, { delivery, job: this.#jobOf(delivery) }).then(
      (isReported) => isReported && this.#reportedAsBlocking.add(delivery),
      () => {}, // The share session retries at its next lock renewal.
    )
  }

  #jobOf({ record, partition: { topic, topicId, partition } }: Delivery): JobRecord {
    // A default job id contains the topic id, not the name, because a recreated topic reuses
    // offsets.
    const name = partitionName(topicId, partition)
    const job = decodeJob(record, name)
    if (topic === this.#context.store.layout.name)
      return withPlace(job, {
        partition: name,
        leaderEpoch: record.leaderEpoch,
        offset: record.offset,
      })
    // A record of an external topic is a new job, whatever its headers say: it has no earlier
    // attempts, no delay and no deduplication key (`claim`).
    return { ...withoutPlaces(job), attempts: 0, interruptions: 0, dueMs: 0, claim: null }
  }

  #dispatch(): void {
    const { stopping } = this.#context
    for (let task = this.#waiting[0]; task !== undefined; task = this.#waiting[0]) {
      if (!stopping.aborted && !this.#mayRun(task)) break
      const next = task
      this.#waiting.shift()
      // When stopping, requeue a copy: after a RELEASE the next worker would count an interruption.
      if (stopping.aborted) this.#startTask(next, false, () => this.#requeue(next, next.job))
      else this.#startTask(next, isPoisonSuspect(next), () => this.#runJob(next))
    }
    const mustPauseFetching =
      this.#waiting.length > 0 ||
      this.#exclusiveCount > 0 ||
      (this.#gate.isPaused && !this.#options.copies)
    this.#slots.setFetchingEnabled(
      !stopping.aborted && !mustPauseFetching && this.#writeCheck.isWritable,
    )
  }

  #mayRun(task: DeliveredJob): boolean {
    if (isPoisonSuspect(task)) return this.#activeCount === 0
    const runningCount = this.#attempts.size + this.#admittingCount
    return this.#exclusiveCount === 0 && runningCount < this.#options.concurrency
  }

  /**
   * Runs `work`, and then acknowledges the delivery. `work` must resolve when the job is done, a
   * new copy is stored, or the lock is lost. It must never reject.
   */
  #startTask(task: DeliveredJob, isExclusive: boolean, work: () => Promise<unknown>): void {
    const { delivery } = task
    this.#activeCount += 1
    if (isExclusive) this.#exclusiveCount += 1
    if (task.job.claim !== null) this.#claimedTasks.add(task)
    void work().then(async () => {
      if (task.job.claim !== null) this.#claimedTasks.delete(task)
      const accepted = delivery.accept()
      // Free the slot now, so that the next fetch can carry the ACCEPT.
      const unusedPermitCount = this.#startedDeliveries.has(delivery) ? 0 : 1
      if (!this.#handover.hasReleasedSlot(delivery)) this.#slots.release(1, unusedPermitCount)
      if (await accepted) this.#finished.confirm(task)
      else if (isPoisonSuspect(task) && this.#finished.isDone(task)) this.#publishCompletion(task)
      this.#activeCount -= 1
      if (isExclusive) this.#exclusiveCount -= 1
      this.#dispatch()
    })
  }

  /**
   * Tells the other workers that a job is done although its lock had expired. Otherwise a handler
   * that blocks for longer than the lock would run on one worker after another, and end as a dead
   * letter.
   */
  #publishCompletion({ job }: DeliveredJob): void {
    this.#completionsPublished = this.#completionsPublished.then(() =>
      this.#gate.publishCompletion(job),
    )
  }

  async #runJob(task: DeliveredJob): Promise<void> {
    const { job, delivery } = task
    if (this.#options.copies) return this.#copyForward(task, this.#options.copies)
    let verdict = this.#handover.admit(task)
    if (typeof verdict !== 'string') {
      this.#admittingCount += 1
      verdict = await verdict
      this.#admittingCount -= 1
    }
    if (delivery.isLockLost) return
    if (verdict === 'drop') return this.#drop(task)
    if (verdict === 'requeue' || this.#context.stopping.aborted) {
      await this.#requeue(task, this.#unstartedCopyOf(job))
      return
    }
    assert(delivery.deliveryCount <= 1, 'A job runs only at the first delivery of its record')
    const { history, clock } = this.#options
    const startedMs = history && clock.monotonicMs()
    const observed = observeAttempt(this.#context.store, task)
    const start = () => new Attempt(job, delivery, this.#options)
    const attempt = observed === null ? start() : observed.run(start)
    this.#attempts.add(attempt)
    this.#useRateLimitPermit(delivery)
    const outcome = await attempt.outcome
    this.#attempts.delete(attempt)
    observed?.end(
      outcome,
      outcome.kind === 'failed' && this.#afterFailure(job, outcome.cause) !== 'retry',
    )
    if (outcome.kind === 'done') {
      this.#finished.add(task, true)
      if (history !== null) {
        const { result } = outcome
        await this.#addToHistory(job, {
          outcome: 'done',
          attempt: job.attempts + 1,
          startedMs,
          result,
        })
      }
      if (job.claim !== null) await this.#handover.end(task, () => this.#record(task, 'done'))
    }
    if (outcome.kind === 'shutdownTimeout') await this.#requeue(task, withoutPlaces(job))
    // After a lost lock the job is redelivered anyway, and the abort may have caused the failure.
    if (outcome.kind !== 'failed' || delivery.isLockLost) return
    if (await this.#retry(task, outcome.cause, startedMs)) this.#finished.add(task, false)
  }

  /** A duplicate may be all that is left of its job (state/lost-jobs.ts). */
  async #drop(task: DeliveredJob): Promise<void> {
    const { job } = task
    if (isEmptied(this.#shared.current, job)) return
    try {
      const original = job.claim && originalOf(this.#shared.loaded, job)
      if (original === null || job.value === null) return
      for (const it of this.#claimedTasks) {
        const isOriginal = it.job.id === job.id && it.job.claim?.token === original.claim.token
        if (isOriginal && !it.delivery.isLockLost) return
      }
      if (await this.#lostJobs.replaceIfLost(original.claim, job)) return
    } catch (error) {
      this.#duplicateRetries.onFailure(error)
    }
    await this.#requeue(task, {
      ...job,
      dueMs: this.#options.clock.wallMs() + DUPLICATE_RECHECK_MS,
    })
  }

  /** No slot was free for this job. It is not cancelled if another worker has dropped the ones before it. */
  async #dropOrPassOn(task: DeliveredJob): Promise<unknown> {
    const { job, delivery } = task
    if (mustDrop(this.#shared.current, job))
      return this.#writeCheck.write(delivery, () => this.#gate.settle(job))
    await this.#writeCheck.write(delivery, () => this.#gate.recordAcquired(delivery))
    return this.#requeue(task, wasRunning(this.#shared.current, job) ? withoutPlaces(job) : job)
  }

  async #copyForward(task: DeliveredJob, copies: CopiedRanges): Promise<void> {
    const { job, delivery } = task
    copies.reach(delivery.partition.partition, delivery.record.offset + 1)
    await this.#writeCheck.write(delivery, () => this.#gate.recordAcquired(delivery))
    const copy = this.#unstartedCopyOf(job)
    if (!isEmptied(this.#shared.current, copy)) await this.#requeue(task, copy)
    else await this.#writeCheck.write(delivery, () => this.#gate.settle(job))
  }

  /** If its row says that it runs, a `cancelAll` may have passed it over. */
  #unstartedCopyOf(job: JobRecord): JobRecord {
    return job.claim !== null && wasRunning(this.#shared.current, job) ? withoutPlaces(job) : job
  }

  #useRateLimitPermit(delivery: Delivery): void {
    const { rateLimit, clock } = this.#options
    if (rateLimit === undefined) return
    this.#startedDeliveries.add(delivery)
    const timer = clock.after(rateLimit.perMs, () => {
      this.#rateLimitTimers.delete(timer)
      // Release only the rate-limit permit. `#startTask` releases the concurrency slot.
      this.#slots.release(0, 1)
    })
    this.#rateLimitTimers.add(timer)
  }

  /**
   * Requeues a failed job with a backoff, or makes it a dead letter. Like the methods below, it
   * resolves with false if the lock was lost before the new copy was stored.
   */
  async #retry(task: DeliveredJob, cause: unknown, startedMs: number | null): Promise<boolean> {
    const { store, report } = this.#context
    const { attempts: attemptsMax, clock } = this.#options
    const job = { ...withoutPlaces(task.job), attempts: task.job.attempts + 1 }
    const failure = describeFailure(cause)
    const next = this.#afterFailure(task.job, cause)
    if (next === 'dead') {
      return this.#moveToDeadLetters({ ...task, job }, failure, cause, startedMs)
    }
    if (next === 'tooLarge') {
      const error = `${failure.error}. The job is too large for topic '${store.layout.name}', so it cannot be tried again. ${store.sizeAdvice}`
      return this.#moveToDeadLetters({ ...task, job }, { ...failure, error }, cause, startedMs)
    }
    const backoffMs = requestedRetryDelayMs(cause) ?? this.#backoffMs(job)
    await this.#addToHistory(job, {
      outcome: 'failed',
      attempt: job.attempts,
      startedMs,
      error: failure.error,
    })
    const delayed = () => ({ ...job, dueMs: backoffMs > 0 ? clock.wallMs() + backoffMs : 0 })
    const isStored = await this.#writeCopy({ ...task, job }, async () => {
      if (job.claim !== null) await this.#gate.record(delayed(), 'released', task.delivery)
      if (task.delivery.isLockLost) throw new QueueError('LOCK_LOST', 'The job has lost its lock')
      return store.requeue(delayed())
    })
    const message = `Job ${job.id} of queue '${store.layout.name}' has failed in attempt ${job.attempts} of ${attemptsMax}, and runs again in ${backoffMs} ms: ${failure.error}`
    report(new QueueError('JOB_FAILED', message, { cause, jobId: job.id }))
    return isStored
  }

  #afterFailure(job: JobRecord, cause: unknown): 'retry' | 'dead' | 'tooLarge' {
    const attempts = job.attempts + 1
    if (isFinalError(cause) || attempts >= this.#options.attempts) return 'dead'
    return this.#context.store.isSmallEnoughToRetry({ ...job, attempts }) ? 'retry' : 'tooLarge'
  }

  #backoffMs({ id, attempts }: JobRecord): number {
    const { pauseMs, queue } = this.#options
    const backoffMs = retryDelayMs(attempts - 1, Math.max(RETRY_BACKOFF_MS_MAX, pauseMs), pauseMs)
    // A test with a clock of its own skips exactly the backoff.
    if (queue.now !== undefined) return backoffMs
    const fraction = (crc32c(Buffer.from(`${attempts} ${id}`)) >>> 0) / 2 ** 32
    return Math.floor(backoffMs * (1 + JITTER * fraction))
  }

  async #handleRedelivery(task: DeliveredJob, countsAsInterruption: boolean): Promise<boolean> {
    if (isPoisonSuspect(task) && (await this.#gate.isCompletionPublished(task.job)))
      return this.#record(task, 'done')
    const job = {
      ...((await this.#gate.wasRunning(task.job, task.delivery))
        ? withoutPlaces(task.job)
        : task.job),
      interruptions: task.job.interruptions + (countsAsInterruption ? 1 : 0),
    }
    if (job.interruptions < INTERRUPTIONS_MAX) return this.#requeue(task, job)
    const error = `The job was interrupted ${job.interruptions} times, the last time with no other job running in its worker. It may crash or block its process`
    return this.#moveToDeadLetters({ ...task, job }, { error, stack: null })
  }

  async #moveToDeadLetters(
    { job, delivery }: DeliveredJob,
    failure: JobFailure,
    cause?: unknown,
    startedMs: number | null = null,
  ): Promise<boolean> {
    const { store } = this.#context
    const write = () => store.writeDeadLetter(job, failure)
    if (!(await this.#writeCheck.write(delivery, write))) return false
    return this.#onDeadLetter({ job, delivery }, failure, cause, startedMs)
  }

  async #onDeadLetter(
    { job, delivery }: DeliveredJob,
    failure: JobFailure,
    cause?: unknown,
    startedMs: number | null = null,
  ): Promise<boolean> {
    const attempt = startedMs === null ? null : job.attempts
    await this.#addToHistory(job, { outcome: 'dead', attempt, startedMs, error: failure.error })
    const isRecorded = await this.#record({ job, delivery }, 'dead')
    reportDeadLetter(this.#context, job, failure, cause)
    return isRecorded
  }

  /** Updates the job's row. Resolves with false if that has failed until the lock was lost. */
  async #record({ job, delivery }: DeliveredJob, event: JobEvent['event']): Promise<boolean> {
    if (job.claim === null) return true
    const record = () => this.#gate.record(job, event, delivery)
    if (!delivery.isLockLost || event === 'released')
      return this.#writeCheck.write(delivery, record)
    // The job has ended all the same, and its row keeps the next worker from repeating it.
    return record().then(
      () => true,
      () => false,
    )
  }

  /** A failure is only reported, because the job must not run again for it. */
  async #addToHistory(job: JobRecord, entry: NewEntry): Promise<void> {
    const { id } = job
    const {
      store: { layout },
      report,
    } = this.#context
    await this.#options.history?.write(id, entry, job).catch((error: unknown) => {
      report(asQueueError(error, `add job ${id} to the history of queue '${layout.name}'`, layout))
    })
  }

  /** The row changes first, because another worker may start the copy at once. */
  async #requeue({ delivery }: DeliveredJob, job: JobRecord): Promise<boolean> {
    await this.#record({ job, delivery }, 'released')
    job = nextCopyOf(this.#shared.current, job)
    return this.#writeCopy({ job, delivery }, () => this.#context.store.requeue(job))
  }

  /** Retries a call of {@link JobStore.requeue}, which may write a dead letter instead. */
  async #writeCopy(
    task: DeliveredJob,
    requeue: () => Promise<JobFailure | null>,
  ): Promise<boolean> {
    let failure = null as JobFailure | null
    const isStored = await this.#writeCheck.write(task.delivery, async () => {
      failure = await requeue()
    })
    return failure === null ? isStored : this.#onDeadLetter(task, failure)
  }
}

function isPoisonSuspect({ job }: DeliveredJob): boolean {
  return job.interruptions >= POISON_SUSPECT_INTERRUPTIONS
}

function byInterruptions(one: DeliveredJob, other: DeliveredJob): number {
  return one.job.interruptions - other.job.interruptions
}
