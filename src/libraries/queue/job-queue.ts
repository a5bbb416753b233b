/** Implements the public `Queue` interface. `api.ts` documents its members. */
import { present, randomUuid, Semaphore, topicsOfQueue } from '#foundation/base'
import { sleep, unlessAborted, within } from '#foundation/io'
import { CONNECT_MS } from '#client'
import type { ClusterClient } from '#client'
import { RetentionWatch } from '#client/admin'
import { eraseQueue } from './admin/erase.ts'
import { isIdle } from './admin/idle.ts'
import { QueueAdmin } from './admin/queue-admin.ts'
import { removeUnderLock } from './admin/remove-dead-letters.ts'
import type {
  AddOptions,
  CloseOptions,
  Codec,
  DeadLetter,
  EraseOptions,
  Handler,
  HistoryEntry,
  IdleOptions,
  JobCounts,
  JobStatus,
  ListedJob,
  Queue,
  QueueOptions,
  ResultOptions,
  Schedule,
  Timing,
  WorkOptions,
} from './api.ts'
import {
  ADD_OPTIONS,
  checkArgument,
  checkOptions,
  closeOptionsOf,
  ERASE_OPTIONS,
  IDLE_OPTIONS,
  invalidArgumentError,
  JOB_ID,
  JOB_STATE,
  refuseSurplusOptions,
  RESULT_OPTIONS,
  SCHEDULE_NAME,
  WORK_OPTIONS,
} from './arguments.ts'
import { plainJson } from './codecs.ts'
import { QueueError } from './errors.ts'
import { observeAdd } from './instruments.ts'
import type { ObservedAdd } from './instruments.ts'
import { RepeatedErrors } from './repeated-errors.ts'
import { JobResults } from './results/job-results.ts'
import { SharedState } from './state/shared-state.ts'
import { SourceLog } from './state/source-log.ts'
import { readDeadLetters } from './storage/dead-letters.ts'
import { JobHistory } from './storage/history.ts'
import { newIdClaim, newJob, withHeaders } from './storage/job-record.ts'
import type { JobRecord } from './storage/job-record.ts'
import { JobStore } from './storage/job-store.ts'
import { layoutOf, topicsOf } from './storage/layout.ts'
import { setUpQueue } from './storage/setup.ts'
import type { SetupOptions } from './storage/setup.ts'
import { describeFailure } from './worker/failure.ts'
import { Worker } from './worker/worker.ts'
import { asQueueError } from './wrap-error.ts'

export interface JobQueueOptions<T>
  extends SetupOptions, Pick<QueueOptions<T>, 'codec' | 'now' | 'keepHistoryMs'> {
  /** Receives the errors for the application's `onError`. Must not throw. */
  readonly report: (error: QueueError) => void
}

/** How long a close waits for the cluster, after the handlers have ended. */
const CLOSE_TIMEOUT_MS = 30_000
/** How long a close waits for the running jobs to be requeued, after its timeout. */
const REQUEUE_TIMEOUT_MS = 5_000
/** Further calls of `add` with an id wait, because each takes kilobytes while it is under way. */
const ID_ADDS_AT_ONCE = 5_000
/** No id is forgotten early, so this bounds the memory of the workers. */
const IDS_MAX = 5_000_000
const IDLE_POLL_MS = 50
const ADD_ADVICE = 'The call is add(value, options), without the name that a job has in BullMQ.'

export class JobQueue<T> implements Queue<T> {
  readonly name: string
  readonly #store: JobStore
  /**
   * The replicated state machine with the queue's pause flag, schedules, cancellations and
   * deduplication keys.
   */
  readonly #sharedState: SharedState
  readonly #admin: QueueAdmin
  readonly #history: JobHistory | null
  readonly #options: JobQueueOptions<T>
  readonly #errors: RepeatedErrors
  readonly #retentionWatch: RetentionWatch
  readonly #codec: Codec<T>
  readonly #workers: Array<Worker<T>> = []
  readonly #closed = Promise.withResolvers<void>()
  /** Resolves when a `close` with `timeoutMs` gives up waiting. */
  readonly #closeTimedOut = Promise.withResolvers<void>()
  /** Job ids are this prefix and a counter, which is cheaper than a random id for each job. */
  readonly #idPrefix: string
  readonly #idAdds = new Semaphore(ID_ADDS_AT_ONCE)
  #results: JobResults | null = null
  #addedCount = 0
  /**
   * In-flight operations that need more than one round trip to a broker. A close waits for them.
   */
  readonly #callsInFlight = new Set<Promise<unknown>>()
  /** Resolves when the retries and deletions of dead letters so far have ended. */
  #lastDeadLetterRemoval: Promise<unknown> = Promise.resolve()
  #isClosing = false
  /** Stays true during a close until the last handler has ended, because handlers may add jobs. */
  #acceptsCalls = true

  private constructor(
    store: JobStore,
    history: JobHistory | null,
    options: JobQueueOptions<T>,
    errors: RepeatedErrors,
  ) {
    this.#history = history
    this.#errors = errors
    this.name = store.layout.name
    this.#store = store
    this.#options = options
    this.#sharedState = new SharedState(store.client, store.layout, {
      report: options.report,
      warn,
      allowUnflushed: options.allowUnflushed ?? false,
    })
    this.#admin = new QueueAdmin(
      store.client.patient,
      store.layout,
      this.#sharedState,
      false,
      options.now !== undefined,
    )
    this.#retentionWatch = new RetentionWatch(store.client, {
      topics: topicsOfQueue(this.name),
      inherits: store.limits.inheritsRetention === true,
      report: (message) => options.report(new QueueError('UNSUITABLE', message)),
    })
    this.#codec = options.codec ?? (plainJson as Codec<T>)
    this.#idPrefix = randomUuid((size) => store.client.io.entropy.randomBytes(size))
  }

  /** Takes ownership of the client, and closes it after a failure. Throws QueueError. */
  static async open<T>(
    client: ClusterClient,
    name: string,
    options: JobQueueOptions<T>,
  ): Promise<JobQueue<T>> {
    const errors = new RepeatedErrors(client.io.clock, options.report)
    options = { ...options, report: errors.report }
    client.onWarning = (message) =>
      options.report(new QueueError('UNAVAILABLE', `Queue '${name}': ${message}`))
    try {
      const layout = layoutOf(name)
      if (options.topic !== undefined && topicsOf(layout).includes(options.topic)) {
        throw invalidArgumentError(
          `Cannot use the topic '${options.topic}' for queue '${name}': the queue needs that name for an internal topic. Give the queue another name`,
        )
      }
      const limits = await setUpQueue(client, layout, options, CONNECT_MS, warn)
      const { topic, report, keepHistoryMs } = options
      const history =
        keepHistoryMs === undefined ? null : new JobHistory(client, layout, keepHistoryMs)
      await history?.setUp().catch((error: unknown) => {
        throw asQueueError(error, `keep the history of queue '${name}'`, layout)
      })
      const source =
        topic === undefined ? null : await SourceLog.open(client, layout, topic, report, warn)
      return new JobQueue(new JobStore(client, layout, limits, source), history, options, errors)
    } catch (error) {
      await client.end()
      throw error
    }
  }

  /** Resolves when {@link close} has finished. */
  get closed(): Promise<void> {
    return this.#closed.promise
  }

  add(value: T, options?: AddOptions, ...surplus: unknown[]): Promise<string> {
    return this.#add(value, options, surplus[0])
  }

  async addIfAbsent(
    value: T,
    options: AddOptions & { readonly id: string },
    ...surplus: unknown[]
  ): Promise<boolean> {
    checkArgument(`add a job to queue '${this.name}'`, 'id', options?.id, JOB_ID)
    let isDuplicate = false
    await this.#add(value, options, surplus[0], async (job) => {
      isDuplicate = await this.#admin.isDuplicate(job)
    })
    return !isDuplicate
  }

  get(id: string, ...surplus: unknown[]): Promise<JobStatus | null> {
    return this.#call('get a job of', async (action) => {
      refuseSurplusOptions(action, 'get(id)', surplus[0])
      checkArgument(action, 'id', id, JOB_ID)
      return this.#admin.get(id)
    })
  }

  history(id: string, ...surplus: unknown[]): Promise<HistoryEntry[]> {
    return this.#call('read the history of', async (action) => {
      refuseSurplusOptions(action, 'history(id)', surplus[0])
      checkArgument(action, 'id', id, JOB_ID)
      const entries = await this.#admin.history(id)
      if (entries !== null || this.#history !== null) return entries ?? []
      throw new QueueError(
        'UNSUITABLE',
        `Cannot ${action}: no program has opened it with the option keepHistoryMs`,
      )
    })
  }

  async result(id: string, options: ResultOptions = {}): Promise<unknown> {
    checkOptions(`get a result of queue '${this.name}'`, options, RESULT_OPTIONS)
    const wait = (action: string): Promise<unknown> => {
      checkArgument(action, 'id', id, JOB_ID)
      const readState = () => this.#admin.readSharedState()
      this.#results ??= new JobResults(this.#sharedState, readState, this.#history !== null)
      return this.#results.of(id, options.signal)
    }
    return unlessAborted(options.signal, () => this.#call('get a result of', wait))
  }

  async #add(
    value: T,
    options?: AddOptions,
    surplus?: unknown,
    onClaimed?: (job: JobRecord) => Promise<void>,
  ): Promise<string> {
    const action = `add a job to queue '${this.name}'`
    if (!this.#acceptsCalls) throw closedError(action)
    refuseSurplusOptions(action, 'add(value, options)', surplus)
    if (options !== undefined)
      checkOptions(action, options, ADD_OPTIONS, typeof value === 'string' ? ADD_ADVICE : undefined)
    // Workers go on, because a job that has run is safe from retention.
    const { problem } = this.#retentionWatch
    if (problem !== null) throw new QueueError('UNAVAILABLE', `Cannot ${action}: ${problem}`)
    const delayMs = Math.ceil(options?.delayMs ?? 0)
    const dueMs = delayMs > 0 ? this.#store.client.io.clock.wallMs() + delayMs : 0
    if (options?.id === undefined && options?.uniqueForMs !== undefined) {
      throw invalidArgumentError(`Cannot ${action} with uniqueForMs: that needs the option id`)
    }
    const id = options?.id ?? `${this.#idPrefix}.${++this.#addedCount}`
    let observed: ObservedAdd | null = null
    try {
      const given = withHeaders(newJob(id, this.#encode(value, action), dueMs), options?.headers)
      observed = observeAdd(this.#store, given)
      const job = observed?.job ?? given
      if (options?.id === undefined) await this.#store.add(job, options?.signal)
      else
        await unlessAborted(options.signal, () =>
          this.#track(this.#idAdds.run(() => this.#addDeduplicated(job, options)).then(onClaimed)),
        )
    } catch (error) {
      const isAborted = options?.signal?.aborted && error === options.signal.reason
      const cause = isAborted ? error : asQueueError(error, action, this.#store.layout)
      observed?.end({ cause })
      throw cause
    }
    observed?.end()
    return id
  }

  work(handler: Handler<T>, options: WorkOptions = {}): void {
    const action = `work on queue '${this.name}'`
    if (this.#isClosing) throw closedError(action)
    if (typeof handler !== 'function')
      throw invalidArgumentError(`Cannot ${action}: the handler must be a function`)
    checkOptions(action, options, WORK_OPTIONS)
    // `pauseMs` is the initial retry backoff of a failed job. It is unrelated to `pause()`.
    const { concurrency = 1, attempts = 10, pauseMs = 1_000, timeoutMs = 300_000 } = options
    const queueOptions = this.#options
    const rateLimit = options.rateLimit && { ...options.rateLimit }
    const limits = { concurrency, attempts, pauseMs, timeoutMs, rateLimit }
    this.#workers.push(
      new Worker(this.#store, this.#sharedState, queueOptions.report, {
        handler: (...given) => {
          this.#errors.noteJob()
          return handler(...given)
        },
        codec: this.#codec,
        queue: queueOptions,
        history: this.#history,
        ...limits,
      }),
    )
  }

  schedule(name: string, timing: Timing, value: T, ...surplus: unknown[]): Promise<void> {
    return this.#call('schedule jobs in', (action) => {
      refuseSurplusOptions(action, 'schedule(name, timing, value)', surplus[0])
      return this.#admin.schedule(name, timing, this.#encode(value, action))
    })
  }

  removeSchedule(name: string, ...surplus: unknown[]): Promise<boolean> {
    return this.#call('remove a schedule of', (action) => {
      refuseSurplusOptions(action, 'removeSchedule(name)', surplus[0])
      checkArgument(action, 'name', name, SCHEDULE_NAME)
      return this.#admin.removeSchedule(name)
    })
  }

  runSchedule(name: string, ...surplus: unknown[]): Promise<string | null> {
    return this.#call('run a schedule of', (action) => {
      refuseSurplusOptions(action, 'runSchedule(name)', surplus[0])
      checkArgument(action, 'name', name, SCHEDULE_NAME)
      return this.#admin.runSchedule(name)
    })
  }

  async schedules(...surplus: unknown[]): Promise<Array<Schedule<T>>> {
    const schedules = await this.#call('read the schedules of', (action) => {
      refuseSurplusOptions(action, 'schedules()', surplus[0])
      return this.#admin.schedules()
    })
    return schedules.map((it) => ({ ...it, value: this.#tryToDecode(it.value) }))
  }

  async counts(...surplus: unknown[]): Promise<JobCounts> {
    const status = await this.#call('count the jobs of', (action) => {
      refuseSurplusOptions(action, 'counts()', surplus[0])
      return this.#admin.status()
    })
    const count = (key: keyof JobCounts) =>
      present(status[key], 'status() throws if a count is unavailable')
    return { waiting: count('waiting'), delayed: count('delayed'), dead: count('dead') }
  }

  async idle(options: IdleOptions = {}): Promise<void> {
    checkOptions(`wait for queue '${this.name}'`, options, IDLE_OPTIONS)
    const { client } = this.#store
    const { topic } = this.#options
    // Fixed, because by a clock that is ahead of the brokers' a frequent schedule is always due.
    const scheduledMs = client.io.clock.wallMs()
    const check = (): Promise<boolean> => {
      const dueMs = options.delayed ? Infinity : client.io.clock.wallMs()
      const hasWorker = this.#workers.length > 0 && !this.#isClosing
      return isIdle(client.patient, this.#sharedState, this.#admin, {
        dueMs,
        scheduledMs,
        topic,
        hasWorker,
      })
    }
    while (!(await unlessAborted(options.signal, () => this.#call('wait for', check)))) {
      await this.#track(sleep(client.io.clock, IDLE_POLL_MS))
    }
  }

  erase(options: EraseOptions = {}): Promise<void> {
    return this.#call('erase', (action) => {
      checkOptions(action, options, ERASE_OPTIONS)
      const [store, shared, queue] = [this.#store, this.#sharedState, this.#options]
      const isClosing = (): boolean => this.#isClosing
      return eraseQueue({ store, shared, queue, report: queue.report, isClosing }, options)
    })
  }

  async *jobs(state: 'waiting' | 'delayed', ...surplus: unknown[]): AsyncGenerator<ListedJob<T>> {
    const action = `list the jobs of queue '${this.name}'`
    if (!this.#acceptsCalls) throw closedError(action)
    checkArgument(action, 'state', state, JOB_STATE)
    refuseSurplusOptions(action, 'jobs(state)', surplus[0])
    try {
      for await (const { job } of this.#admin.jobs(state)) {
        const { id, value: bytes, headers, attempts } = job
        const dueMs = state === 'delayed' ? job.dueMs : null
        yield { id, value: this.#tryToDecode(bytes), bytes, headers, attempts, dueMs }
      }
    } catch (error) {
      throw asQueueError(error, action, this.#store.layout)
    }
  }

  cancel(id: string, ...surplus: unknown[]): Promise<boolean> {
    return this.#call('cancel a job of', (action) => {
      refuseSurplusOptions(action, 'cancel(id)', surplus[0])
      checkArgument(action, 'id', id, JOB_ID)
      return this.#admin.cancel(id)
    })
  }

  runNow(id: string, ...surplus: unknown[]): Promise<boolean> {
    return this.#call('run a delayed job of', (action) => {
      refuseSurplusOptions(action, 'runNow(id)', surplus[0])
      checkArgument(action, 'id', id, JOB_ID)
      return this.#admin.runNow(id)
    })
  }

  cancelAll(...surplus: unknown[]): Promise<number> {
    return this.#call('cancel all jobs of', (action) => {
      // A caller who passes a state or a filter expects the other jobs to stay.
      if (surplus[0] === undefined) return this.#admin.cancelAll()
      throw invalidArgumentError(`Cannot ${action} with an argument: cancelAll() takes none`)
    })
  }

  pause(...surplus: unknown[]): Promise<void> {
    return this.#call('pause', (action) => {
      refuseSurplusOptions(action, 'pause()', surplus[0])
      return this.#admin.pause()
    })
  }

  resume(...surplus: unknown[]): Promise<void> {
    return this.#call('resume', (action) => {
      refuseSurplusOptions(action, 'resume()', surplus[0])
      return this.#admin.resume()
    })
  }

  isPaused(...surplus: unknown[]): Promise<boolean> {
    return this.#call('read the state of', (action) => {
      refuseSurplusOptions(action, 'isPaused()', surplus[0])
      return this.#admin.isPaused()
    })
  }

  async *deadLetters(...surplus: unknown[]): AsyncGenerator<DeadLetter<T>> {
    const action = `read the dead letters of queue '${this.name}'`
    if (!this.#acceptsCalls) throw closedError(action)
    refuseSurplusOptions(action, 'deadLetters()', surplus[0])
    try {
      const { client, layout } = this.#store
      for await (const letter of readDeadLetters(client.patient, layout)) {
        const { job, error, stack, timestampMs } = letter
        const { id, value: bytes, attempts } = job
        yield { id, value: this.#tryToDecode(bytes), bytes, error, stack, attempts, timestampMs }
      }
    } catch (error) {
      throw asQueueError(error, action, this.#store.layout)
    }
  }

  retryDeadLetters(ids?: readonly string[], ...surplus: unknown[]): Promise<number> {
    return this.#removeDeadLetters('retry', ids, surplus[0])
  }

  deleteDeadLetters(ids?: readonly string[], ...surplus: unknown[]): Promise<number> {
    return this.#removeDeadLetters('delete', ids, surplus[0])
  }

  async close(options?: CloseOptions): Promise<void> {
    const closeOptions = closeOptionsOf(`close queue '${this.name}'`, options)
    if (!this.#isClosing)
      this.#closed.resolve(Promise.race([this.#close(), this.#closeTimedOut.promise]))
    if (closeOptions.timeoutMs !== undefined) void this.#closeWithin(closeOptions.timeoutMs)
    return this.closed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #closeWithin(timeoutMs: number): Promise<void> {
    const { client } = this.#store
    const isClosed = this.closed.then(() => true)
    if (await within(client.io.clock, timeoutMs, isClosed)) return
    for (const worker of this.#workers) worker.requeueRunningJobs()
    if (await within(client.io.clock, REQUEUE_TIMEOUT_MS, isClosed)) return
    this.#store.source?.close()
    void this.#sharedState.close(0)
    void client.end()
    this.#closeTimedOut.resolve()
  }

  async #close(): Promise<void> {
    const { client } = this.#store
    this.#isClosing = true
    await Promise.all(this.#workers.map((worker) => worker.stop()))
    this.#acceptsCalls = false
    const stopped = this.#workers.map((worker) => worker.stopped)
    // Whoever waits for a job that has just ended still gets its result.
    void Promise.allSettled(stopped).then(() => this.#results?.close())
    const finished = Promise.all([...stopped, this.#store.settled(), ...this.#callsInFlight])
    // After this timeout, a job that is still unacknowledged is redelivered, and a pending `add` is
    // rejected.
    const isFinished = (await within(client.io.clock, CLOSE_TIMEOUT_MS, finished)) !== null
    this.#store.source?.close()
    await this.#sharedState.close(isFinished ? undefined : 0)
    await client.end()
    await finished
  }

  /**
   * Adds a job with a caller-chosen id, which is its deduplication key. The key and its time window
   * (the job's `claim`) are recorded in the shared state only after the job is stored. Otherwise,
   * if storing failed, the caller's retry would be dropped as a duplicate of a job that does not
   * exist.
   */
  async #addDeduplicated(job: JobRecord, { uniqueForMs, signal }: AddOptions): Promise<JobRecord> {
    const { entropy, clock } = this.#store.client.io
    const claim = newIdClaim(entropy, job.id, clock.wallMs(), uniqueForMs)
    this.#store.prepare(job)
    await this.#sharedState.prepareDeduplication()
    if (this.#sharedState.entryCount >= IDS_MAX) {
      const message = `Cannot add a job with an id to queue '${this.name}': it remembers ${IDS_MAX} ids already. Lower uniqueForMs, or use several queues`
      throw new QueueError('TOO_LARGE', message)
    }
    // The claim tells which topic has the job, and a short delay may have ended by now.
    const jobWithDedupKey = { ...job, claim, dueMs: job.dueMs > clock.wallMs() ? job.dueMs : 0 }
    await this.#store.add(jobWithDedupKey, signal)
    await this.#sharedState.recordDedupKey(jobWithDedupKey)
    return jobWithDedupKey
  }

  #removeDeadLetters(
    operation: 'retry' | 'delete',
    ids: readonly string[] | undefined,
    surplus: unknown,
  ): Promise<number> {
    return this.#call(`${operation} dead letters of`, async (action) => {
      refuseSurplusOptions(action, `${operation}DeadLetters(ids)`, surplus)
      if (ids !== undefined && !(Array.isArray(ids) && ids.every((id) => typeof id === 'string'))) {
        throw invalidArgumentError(
          `Cannot ${action}: ids must be an array of strings, or omitted for all`,
        )
      }
      const { client, layout, limits } = this.#store
      const store = new JobStore(client.patient, layout, limits)
      const selection = { ids: ids === undefined ? null : [...ids] }
      // Serialize the calls here too, because ACLs may deny access to the distributed lock in the
      // shared state.
      const removal = this.#lastDeadLetterRemoval.then(() =>
        removeUnderLock(store, this.#sharedState, operation, selection),
      )
      this.#lastDeadLetterRemoval = removal.catch(() => {})
      return (await removal).count
    })
  }

  /** @param verb for error messages: "Cannot <verb> queue 'NAME'" */
  async #call<R>(verb: string, work: (action: string) => Promise<R>): Promise<R> {
    const action = `${verb} queue '${this.name}'`
    if (!this.#acceptsCalls) throw closedError(action)
    try {
      return await this.#track(work(action))
    } catch (error) {
      throw asQueueError(error, action, this.#store.layout)
    }
  }

  #track<R>(call: Promise<R>): Promise<R> {
    const untrack = (): boolean => this.#callsInFlight.delete(settled)
    const settled = call.then(untrack, untrack)
    this.#callsInFlight.add(settled)
    return call
  }

  /** Encodes a job's value into a new Buffer, so that the caller may reuse its bytes. */
  #encode(value: T, action: string): Buffer {
    let encoded: unknown
    try {
      encoded = this.#codec.encode(value)
    } catch (error) {
      throw invalidArgumentError(`Cannot ${action}: ${describeFailure(error).error}`, error)
    }
    if (typeof encoded === 'string') return Buffer.from(encoded)
    if (ArrayBuffer.isView(encoded)) {
      return Buffer.from(new Uint8Array(encoded.buffer, encoded.byteOffset, encoded.byteLength))
    }
    throw invalidArgumentError(
      `Cannot ${action}: its value is encoded as ${typeof encoded}, not as text or bytes`,
    )
  }

  #tryToDecode(bytes: Buffer | null): T | undefined {
    try {
      return bytes === null ? undefined : this.#codec.decode(bytes)
    } catch {
      // The listed job still has its raw `bytes`.
      return undefined
    }
  }
}

function closedError(action: string): QueueError {
  return new QueueError('CLOSED', `Cannot ${action}: it is closed`)
}

/** Uses a process warning, because an application may treat a call of `onError` as a failure. */
function warn(code: string, message: string): void {
  process.emitWarning(message, { type: 'QueueWarning', code })
}
