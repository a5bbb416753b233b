/** The public types of `highwater/queue`. docs/guides/job-queue.md is the manual. */
import type { ConnectionOptions } from '#client/options'
import type { QueueError } from './errors.ts'

export type { SaslOptions, TlsOptions } from '#client/options'

export interface QueueOptions<T = unknown> extends ConnectionOptions {
  /**
   * An existing topic whose records are jobs too. The queue only reads it. A record that is too
   * large for the queue's own topics, even with gzip, becomes a dead letter at its first failure, or
   * the first time that its worker stalls, crashes or has to give it back.
   */
  readonly topic?: string | undefined
  /**
   * Set to true to accept that retention or compaction of `topic` may delete records before they
   * have run. `onError` still gets `RECORDS_DELETED`, except for compaction.
   */
  readonly allowRetention?: boolean | undefined
  /**
   * Set to true to accept topics that acknowledge before they flush, so that a power cut of all brokers
   * can lose jobs. Only for Apache Kafka, if its policy refuses `flush.messages=1`.
   */
  readonly allowUnflushed?: boolean | undefined
  /**
   * Set to true to accept that the broker drops a job after ten unanswered deliveries, as when workers
   * keep crashing. Only for a cluster where nobody may raise `share.version` to 2, or give the queue's
   * group its dead-letter topic.
   */
  readonly allowDroppedJobs?: boolean | undefined
  /** How many partitions a new queue gets. Default: 1. */
  readonly partitions?: number | undefined
  /**
   * Default: JSON, which rejects a value that would not come back as it is, such as a Date or an
   * instance of a class. `richJson` keeps more types.
   */
  readonly codec?: Codec<T> | undefined
  /**
   * Called for each failure of a job, and for cluster errors that last over 5 s. While such an error
   * lasts, it is repeated once a minute. Default: `process.emitWarning`, at most once a minute for
   * each error code.
   */
  readonly onError?: ((error: QueueError) => void) | undefined
  /**
   * The clock that decides when delays and retry backoffs end, for tests. Default: the brokers'
   * clocks.
   */
  readonly now?: (() => number) | undefined
  /**
   * Turns on {@link Queue.history} and {@link Queue.result}, and keeps their entries for this long.
   * Pass the same value in every program that works on the queue.
   */
  readonly keepHistoryMs?: number | undefined
}

export interface Codec<T> {
  encode(value: T): string | Uint8Array
  /** If it throws, the job becomes a dead letter at once. */
  decode(bytes: Buffer): T
}

export interface Queue<T = unknown> {
  readonly name: string
  /**
   * Resolves with the job's id when the cluster has acknowledged it. It retries for at least two
   * minutes. After the errors `UNAVAILABLE` and `REFUSED` the job may have been stored, and so may
   * still run.
   */
  add(value: T, options?: AddOptions): Promise<string>
  /** As {@link add}, but resolves with false if the id was taken. It loads the queue's shared state. */
  addIfAbsent(value: T, options: AddOptions & { readonly id: string }): Promise<boolean>
  /**
   * The newest job that has this id from `add`'s option or from a schedule. Null if there is none, or
   * if it was forgotten, which happens a day after the job and its `uniqueForMs` have ended. Rejects
   * with `UNSUITABLE` for a generated id, because the queue keeps no state for those.
   */
  get(id: string): Promise<JobStatus | null>
  /** What has become of the jobs with this id, oldest first. It needs the option `keepHistoryMs`. */
  history(id: string): Promise<HistoryEntry[]>
  /**
   * Waits for the newest job with this id, through all its retries, and resolves with what its handler
   * has returned, after a round trip through JSON. Await `add` first. It knows the same ids as
   * {@link get}, and all workers need the option `keepHistoryMs`. Rejects with `JOB_DEAD`,
   * `JOB_CANCELLED`, `JOB_UNKNOWN` or `RESULT_NOT_KEPT`, and with `CLOSED` if the queue closes first.
   */
  result(id: string, options?: ResultOptions): Promise<unknown>
  /**
   * Runs jobs until {@link close}. A job is done when the handler returns, and retried if it
   * throws. The worker takes no job while the queue's topics cannot be written, and recreates them
   * if the broker restarts without its data. Throws `NOT_ALLOWED` if the program could read jobs
   * but not write to all three topics when it opened the queue.
   *
   * A handler that blocks the event loop for over 30 s loses its lock, so other workers may run the
   * job too. If it returns within a minute, the job counts as done and does not become a dead
   * letter.
   */
  work(handler: Handler<T>, options?: WorkOptions): void
  /**
   * Adds a job with this value at each due time, while the queue has workers. Every instance of a
   * program may call it at startup; the last call for a name wins. If several due times were
   * missed, one job is added, for the latest. A job's id is the name, '@' and its due time, as
   * `toISOString` writes it.
   */
  schedule(name: string, timing: Timing, value: T): Promise<void>
  /** Resolves with false if there is no such schedule. The jobs that it has added stay. */
  removeSchedule(name: string): Promise<boolean>
  /**
   * Adds a job of the schedule now, and resolves with its id. Resolves with null if `overlap: false`
   * forbids that. The due times stay.
   */
  runSchedule(name: string): Promise<string | null>
  /** Sorted by name. */
  schedules(): Promise<Array<Schedule<T>>>
  counts(): Promise<JobCounts>
  /**
   * For tests: resolves when the workers of all programs have dealt with every job that is due. That
   * includes the schedules that are due at the call, if the queue has a worker and is not paused.
   */
  idle(options?: IdleOptions): Promise<void>
  /**
   * Removes finished and cancelled jobs, deleted dead letters and removed schedules from the disks of
   * all brokers. Waiting jobs are copied forward for that, while workers go on. It waits for the jobs
   * that run, so a handler of this queue must not await it. Rejects with `REFUSED` if the queue has
   * a history, and with `TOO_LARGE` while a job waits that is too large to be copied. After any
   * failure you can call it again. See docs/operations/erase.md.
   */
  erase(options?: EraseOptions): Promise<void>
  /**
   * Lists the jobs that wait for a worker (`waiting`), oldest first, or those that are not due yet
   * (`delayed`). The `waiting` list can include jobs that workers have just received.
   */
  jobs(state: 'waiting' | 'delayed'): AsyncIterable<ListedJob<T>>
  /**
   * Resolves with true if the job was waiting or delayed. It then will not start, and an `id` that
   * was passed to `add` can be used again, unless the job has been a dead letter. Resolves with
   * false, and changes nothing, if the job is running, done, a dead letter or unknown. Rejects with
   * `UNAVAILABLE` if it cannot tell.
   */
  cancel(id: string): Promise<boolean>
  /**
   * Ends a job's delay, or its wait for a retry. It keeps its id, headers and attempts. Resolves with
   * true when the job is due, and with false if it is not delayed. After `UNAVAILABLE` it may still
   * run early.
   */
  runNow(id: string): Promise<boolean>
  /**
   * Cancels all waiting and delayed jobs, also those that wait for a retry, and resolves with their
   * number. Running jobs, dead letters, schedules and the records of `topic` stay. Rejects with
   * `REFUSED` while another client takes jobs from the queue's share group.
   */
  cancelAll(): Promise<number>
  /**
   * Pauses the queue. Once it resolves, no worker in any process starts another job. Running jobs
   * continue.
   */
  pause(): Promise<void>
  resume(): Promise<void>
  isPaused(): Promise<boolean>
  /**
   * The jobs that have failed permanently, oldest first. Retrying or deleting some of them moves
   * the older ones that remain to the end of the list.
   */
  deadLetters(): AsyncIterable<DeadLetter<T>>
  /**
   * Runs the dead letters with these ids again, or all. Resolves with their number. Calls from
   * several processes are serialized by a lock, so each dead letter runs once. If a caller crashes,
   * the next one waits 15 s.
   */
  retryDeadLetters(ids?: readonly string[]): Promise<number>
  /** Deletes the dead letters with these ids, or all. Resolves with their number. */
  deleteDeadLetters(ids?: readonly string[]): Promise<number>
  /**
   * Starts no more jobs, lets the running ones finish, gives the cluster 30 s to answer the
   * requests in flight, and disconnects. No handler may await it.
   */
  close(): Promise<void>
  /** The same, with a deadline. As a listener, `close` ignores an argument such as an event. */
  close(options?: CloseOptions): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

export interface IdleOptions {
  /** Also waits for the jobs that are not due yet, such as retries. */
  readonly delayed?: boolean | undefined
  /** Makes `idle` reject with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

export interface ResultOptions {
  /** Makes `result` reject with the signal's reason. The job goes on. Default: no time limit. */
  readonly signal?: AbortSignal | undefined
}

export interface JobStatus {
  readonly id: string
  /** A job whose worker has died is `running` until another worker finds it. */
  readonly state: 'delayed' | 'waiting' | 'running' | 'done' | 'dead' | 'cancelled'
  /** How often its handler has failed. */
  readonly attempts: number
  /** When it got this state, in milliseconds since 1970. */
  readonly sinceMs: number
  /** Null unless it is delayed. */
  readonly dueMs: number | null
}

/** The end of an attempt, or a cancellation. */
export interface HistoryEntry {
  /** After `failed` the job is retried. */
  readonly outcome: 'done' | 'failed' | 'dead' | 'cancelled'
  /** Both are null for a cancellation, and for a job that was interrupted too often. */
  readonly attempt: number | null
  readonly startedMs: number | null
  readonly endedMs: number
  readonly error: string | null
  /** What the handler has returned, after a round trip through JSON; otherwise null. */
  readonly result: unknown
  /** The result had over 4,096 bytes, or JSON could not hold it. */
  readonly isResultOmitted: boolean
}

export interface CloseOptions {
  /**
   * After this time the signals of the running jobs are aborted, and the jobs go back to the queue
   * without counting as a failed attempt. `close` then waits up to five more seconds for the
   * cluster.
   */
  readonly timeoutMs?: number | undefined
}

export interface AddOptions {
  /**
   * The job's id, which also deduplicates; up to 500 characters. Of all calls with the same id
   * within `uniqueForMs`, from any process, only the first adds a job. So a failed call is safe to
   * retry. A queue that remembers five million ids refuses further ones with `TOO_LARGE`.
   */
  readonly id?: string | undefined
  /**
   * The deduplication window of `id`. It starts at the first call, whether that job later succeeds
   * or fails. Default: a day, and beyond that for as long as the job waits.
   */
  readonly uniqueForMs?: number | undefined
  /** The job starts no earlier than this many milliseconds from now. */
  readonly delayMs?: number | undefined
  /**
   * Stored with the job, and given to each attempt as {@link Job.headers}. They count towards its
   * size. One whose value is undefined is left out.
   */
  readonly headers?: Readonly<Record<string, string | Uint8Array | undefined>> | undefined
  /** Makes `add` reject with the signal's reason. A job that was sent already may still run. */
  readonly signal?: AbortSignal | undefined
}

export type Timing =
  | {
      /** Five fields, or six with the seconds first, such as '30 2 * * MON-FRI'. */
      readonly cron: string
      /** Such as 'Europe/Berlin'. Default: 'UTC'. */
      readonly timeZone?: string | undefined
      readonly everyMs?: undefined
      /** With false, a due time waits until the schedule's last job has ended. Default: true. */
      readonly overlap?: boolean | undefined
    }
  | {
      /** At least 1,000. The due times are its multiples since 1970. */
      readonly everyMs: number
      readonly cron?: undefined
      readonly timeZone?: undefined
      readonly overlap?: boolean | undefined
    }

export interface Schedule<T = unknown> {
  readonly name: string
  readonly cron: string | null
  readonly timeZone: string | null
  readonly everyMs: number | null
  readonly overlap: boolean
  /** Undefined if it cannot be decoded. */
  readonly value: T | undefined
  /** In milliseconds since 1970; null if there is none. */
  readonly nextDueMs: number | null
  readonly lastDueMs: number | null
}

export interface JobCounts {
  /** The number of jobs that are waiting for a worker or running. */
  readonly waiting: number
  /** The number of jobs that are not due yet, including those in backoff before a retry. */
  readonly delayed: number
  readonly dead: number
}

export interface ListedJob<T = unknown> {
  readonly id: string
  /** Undefined if `bytes` cannot be decoded. */
  readonly value: T | undefined
  readonly bytes: Buffer | null
  readonly headers: Job['headers']
  /** How often its handler has failed. */
  readonly attempts: number
  /** When a delayed job is due, in milliseconds since 1970; null for a waiting job. */
  readonly dueMs: number | null
}

export type Handler<T> = (job: Job<T>) => unknown

export interface WorkOptions {
  /** How many jobs run at once, up to 1,000. Default: 1. */
  readonly concurrency?: number | undefined
  /** How often a job may fail before it is a dead letter. Default: 10. */
  readonly attempts?: number | undefined
  /**
   * The initial retry backoff: how long a job waits after its first failure. It doubles with each
   * further failure, up to an hour. Jitter adds up to a quarter. Default: 1,000.
   */
  readonly pauseMs?: number | undefined
  /** An attempt that takes longer than this counts as failed. Default: five minutes. */
  readonly timeoutMs?: number | undefined
  /** Default: none. Other workers have their own limits. */
  readonly rateLimit?: RateLimit | undefined
}

/** The worker starts at most `jobs` attempts within any `perMs`. */
export interface RateLimit {
  readonly jobs: number
  readonly perMs: number
}

export interface Job<T = unknown> {
  /** The same in every attempt. */
  readonly id: string
  readonly value: T
  /** The attempt number: 1 at first, and one more after each failure. */
  readonly attempt: number
  /** Aborted at the time limit, at the deadline of `close`, and when the job's lock is lost. */
  readonly signal: AbortSignal
  /** The key of a record that another producer has written. */
  readonly key: Buffer | null
  /** Those from `add` or from another producer, and the trace context if there is one. */
  readonly headers: ReadonlyArray<{ readonly key: string; readonly value: Buffer | null }>
}

export interface DeadLetter<T = unknown> {
  readonly id: string
  /** Undefined if `bytes` cannot be decoded. */
  readonly value: T | undefined
  /** The encoded value. Null if it was larger than 8 MB, or was in a corrupt record batch. */
  readonly bytes: Buffer | null
  /**
   * The error that made the job a dead letter, with its chain of causes. A thrown object appears as
   * JSON, without the values of keys such as `password`.
   */
  readonly error: string
  readonly stack: string | null
  /** How often its handler has failed. */
  readonly attempts: number
  /** When the job became a dead letter, in milliseconds since 1970. */
  readonly timestampMs: number
}

export interface EraseOptions {
  /** Also deletes the whole history that `keepHistoryMs` has kept. */
  readonly force?: boolean | undefined
  /** How long to wait for a job that runs. Then it rejects with `UNAVAILABLE`. Default 30 s. */
  readonly waitMs?: number | undefined
}
