/** The public types of `highwater/queue`. docs/guides/job-queue.md is the manual. */
import type { ConnectionOptions } from '../client/options/index.ts'
import type { QueueError } from './errors.ts'

export type { SaslOptions, TlsOptions } from '../client/options/index.ts'

export interface QueueOptions<T = unknown> extends ConnectionOptions {
  /** An existing topic whose records are jobs too. The queue only reads it. */
  readonly topic?: string | undefined
  /** Accepts that retention or compaction of `topic` may delete records before they have run. */
  readonly allowRetention?: boolean | undefined
  /** How many partitions a new queue gets. Default: 1. */
  readonly partitions?: number | undefined
  /** Default: JSON. */
  readonly codec?: Codec<T> | undefined
  /**
   * Is told of failed jobs, and of trouble that the queue goes on retrying. Default: a warning of
   * the process, at most one a minute for each code.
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
  /** Runs jobs until {@link close}. To return means done, and to throw means again later. */
  work(handler: Handler<T>, options?: WorkOptions): void
  /** The jobs that have failed for good, oldest first. Taking out some moves older ones to the end. */
  deadLetters(): AsyncIterable<DeadLetter<T>>
  /** Runs the dead letters with these ids again, or all. Resolves with their number. */
  retryDeadLetters(ids?: readonly string[]): Promise<number>
  /** Deletes the dead letters with these ids, or all. Resolves with their number. */
  deleteDeadLetters(ids?: readonly string[]): Promise<number>
  /** Starts no more jobs, lets the running ones finish, and disconnects. No handler may await it. */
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
  /** The job starts no earlier than this. */
  readonly delayMs?: number | undefined
  /** Makes `add` reject with the signal's reason. A job that was sent already may still run. */
  readonly signal?: AbortSignal | undefined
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
  readonly bytes: Buffer | null
  /** Why the job was given up. */
  readonly error: string
  readonly stack: string | null
  /** How often its handler has failed. */
  readonly attempts: number
  /** When it was given up, in milliseconds since 1970. */
  readonly timestampMs: number
}
