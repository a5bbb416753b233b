/** The public types of `highwater/queue`. docs/guides/job-queue.md is the manual. */
import type { ConnectionOptions } from '../client/options/index.ts'
import type { QueueError } from './errors.ts'

export type { SaslOptions, TlsOptions } from '../client/options/index.ts'

export interface QueueOptions<T = unknown> extends ConnectionOptions {
  /**
   * An existing topic whose records are jobs too. The queue only reads it. A record that is too large
   * for the queue's own topics is a dead letter at its first failure or interruption.
   */
  readonly topic?: string | undefined
  /** Accepts that retention or compaction of `topic` may delete records before they have run. */
  readonly allowRetention?: boolean | undefined
  /** How many partitions a new queue gets. Default: 1. */
  readonly partitions?: number | undefined
  /** Default: JSON, which refuses what it would destroy, such as a Map. `richJson` keeps more. */
  readonly codec?: Codec<T> | undefined
  /**
   * Is told of failed jobs, and of trouble with the cluster that lasts over 5 s. Default: a warning
   * of the process, at most one a minute for each code.
   */
  readonly onError?: ((error: QueueError) => void) | undefined
  /** The clock by which delays and pauses end, for tests. Default: the brokers' clocks. */
  readonly now?: (() => number) | undefined
}

export interface Codec<T> {
  encode(value: T): string | Uint8Array
  /** If it throws, the job becomes a dead letter at once. */
  decode(bytes: Buffer): T
}

export interface Queue<T = unknown> {
  readonly name: string
  /**
   * Resolves with the job's id when the cluster has acknowledged it. It tries for at least two
   * minutes. After the errors `UNAVAILABLE` and `REFUSED` the job may run all the same.
   */
  add(value: T, options?: AddOptions): Promise<string>
  /**
   * Runs jobs until {@link close}. A job is done when the handler returns, and retried if it throws.
   * The worker takes no job while the queue's topics cannot be written, and creates them again if
   * the broker comes back empty.
   *
   * A handler that blocks the event loop for over 30 s loses its lock, so other workers may run the
   * job too. If it returns within a minute, the job is done and becomes no dead letter.
   */
  work(handler: Handler<T>, options?: WorkOptions): void
  /**
   * Adds a job with this value at each due time, while the queue has workers. Every copy of a program
   * may call it at its start; the last call for a name counts. Missed times make one job, for the
   * latest. A job's id is the name, '@' and its due time, as `toISOString` writes it.
   */
  schedule(name: string, timing: Timing, value: T): Promise<void>
  /** Resolves with false if there is no such schedule. The jobs that it has added stay. */
  removeSchedule(name: string): Promise<boolean>
  /** Sorted by name. */
  schedules(): Promise<Array<Schedule<T>>>
  counts(): Promise<JobCounts>
  /**
   * The jobs that wait for a worker, oldest first, or those that wait for their time. The first list
   * can include jobs that workers have just taken.
   */
  jobs(state: 'waiting' | 'delayed'): AsyncIterable<ListedJob<T>>
  /**
   * Resolves with true if the job was waiting or delayed: it will not start, and its own id is free
   * again, unless it has been a dead letter. Otherwise it runs, is done, dead or unknown, and nothing has changed.
   */
  cancel(id: string): Promise<boolean>
  /** Resolves when no worker, in any process, takes another job. Running jobs go on. */
  pause(): Promise<void>
  resume(): Promise<void>
  isPaused(): Promise<boolean>
  /** The jobs that have failed for good, oldest first. Taking out some moves older ones to the end. */
  deadLetters(): AsyncIterable<DeadLetter<T>>
  /**
   * Runs the dead letters with these ids again, or all. Resolves with their number. Calls from
   * several processes take turns, so each dead letter runs once. If a caller crashes, the next one
   * waits 15 s.
   */
  retryDeadLetters(ids?: readonly string[]): Promise<number>
  /** Deletes the dead letters with these ids, or all. Resolves with their number. */
  deleteDeadLetters(ids?: readonly string[]): Promise<number>
  /**
   * Starts no more jobs, lets the running ones finish, gives the cluster 30 s to answer open
   * requests, and disconnects. No handler may await it.
   */
  close(options?: CloseOptions): Promise<void>
}

export interface CloseOptions {
  /**
   * After this time the signals of the running jobs are aborted, and the jobs go back to the queue
   * without a failed attempt. The cluster then gets five more seconds.
   */
  readonly timeoutMs?: number | undefined
}

export interface AddOptions {
  /**
   * Up to 500 characters. Of the calls with one id within `uniqueForMs`, from any processes, only the
   * first makes a job. So a call that has failed is safe to repeat.
   */
  readonly id?: string | undefined
  /** Counts from the first call, whatever becomes of its job. Default: a day. */
  readonly uniqueForMs?: number | undefined
  /** The job starts no earlier than this. */
  readonly delayMs?: number | undefined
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
    }
  | {
      /** At least 1,000. The due times are its multiples since 1970. */
      readonly everyMs: number
      readonly cron?: undefined
      readonly timeZone?: undefined
    }

export interface Schedule<T = unknown> {
  readonly name: string
  readonly cron: string | null
  readonly timeZone: string | null
  readonly everyMs: number | null
  /** Undefined if it cannot be decoded. */
  readonly value: T | undefined
  /** In milliseconds since 1970; null if there is none. */
  readonly nextDueMs: number | null
  readonly lastDueMs: number | null
}

export interface JobCounts {
  /** Those that wait for a worker, or run. */
  readonly waiting: number
  /** Those that wait for their time, or for their next attempt. */
  readonly delayed: number
  readonly dead: number
}

export interface ListedJob<T = unknown> {
  readonly id: string
  /** Undefined if `bytes` cannot be decoded. */
  readonly value: T | undefined
  readonly bytes: Buffer | null
  /** How often its handler has failed. */
  readonly attempts: number
  /** When a delayed job is due, in milliseconds since 1970; null for one that waits for a worker. */
  readonly dueMs: number | null
}

export type Handler<T> = (job: Job<T>) => unknown

export interface WorkOptions {
  /** How many jobs run at once, up to 1,000. Default: 1. */
  readonly concurrency?: number | undefined
  /** How often a job may fail before it is a dead letter. Default: 10. */
  readonly attempts?: number | undefined
  /** The pause after the first failure. It doubles with each, up to an hour. Default: 1,000. */
  readonly pauseMs?: number | undefined
  /** An attempt that takes longer has failed. Default: five minutes. */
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
  /** 1, and one more after each failure. */
  readonly attempt: number
  /** Aborted at the time limit, at the deadline of `close`, and when the job's lock is lost. */
  readonly signal: AbortSignal
  /** The key and the headers of a record that another producer has written. */
  readonly key: Buffer | null
  readonly headers: ReadonlyArray<{ readonly key: string; readonly value: Buffer | null }>
}

export interface DeadLetter<T = unknown> {
  readonly id: string
  /** Undefined if `bytes` cannot be decoded. */
  readonly value: T | undefined
  /** A dead letter lacks a value above 8 MB, or one from a damaged batch. */
  readonly bytes: Buffer | null
  /**
   * Why the job was given up, with all causes. A thrown object appears as JSON, without the values
   * of keys such as `password`.
   */
  readonly error: string
  readonly stack: string | null
  /** How often its handler has failed. */
  readonly attempts: number
  /** When it was given up, in milliseconds since 1970. */
  readonly timestampMs: number
}
