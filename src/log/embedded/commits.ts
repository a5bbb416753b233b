/**
 * Group commit for the embedded log: batches the writes of `commit` calls, and provides the result
 * of `append`.
 */
import { LogError } from '../errors.ts'
import type { LogErrorCode } from '../errors.ts'
import type { DurabilityWaiter } from '../log-state.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { Appended } from './contracts.ts'
import type { Truncations } from './truncations.ts'

/**
 * Limit for one combined write. Combining copies the batches, which is worthwhile only for small
 * ones.
 */
const COMBINED_WRITE_BYTES_MAX = 256 * 1024
const RETRIABLE_CODES: ReadonlySet<LogErrorCode> = new Set(['NO_SPACE', 'TOO_MANY_FILES'])

/** The operations of the embedded log that a commit needs. */
interface LogCallbacks {
  /** Writes as many batches as fit into one write (at least one), and returns their count. */
  append(batches: readonly Buffer[]): number
  /** Fails the log permanently, and returns the error for its callers. */
  failLog(cause: LogError): LogError
}

/**
 * One call of `commit`. Once its batch is written, it waits for the fsync in the log dir's commit
 * queue.
 */
class PendingCommit implements DurabilityWaiter {
  readonly batch: Buffer
  readonly recordCount: number
  /** The offset after the last record; -1 until the batch is written. */
  offsetEnd = -1
  readonly #callbacks: LogCallbacks
  readonly #resolve: (offset: number) => void
  readonly #reject: (error: unknown) => void

  constructor(
    callbacks: LogCallbacks,
    batch: Buffer,
    recordCount: number,
    resolve: (offset: number) => void,
    reject: (error: unknown) => void,
  ) {
    this.batch = batch
    this.recordCount = recordCount
    this.#callbacks = callbacks
    this.#resolve = resolve
    this.#reject = reject
  }

  resolve(): void {
    this.#resolve(this.offsetEnd - this.recordCount)
  }

  reject(error: unknown): void {
    // ENOSPC and EMFILE tell the caller to retry. If the records are already in the log, a retry
    // would duplicate them, so fail the log instead.
    this.#reject(this.offsetEnd >= 0 && isRetriable(error) ? this.#callbacks.failLog(error) : error)
  }
}

/**
 * Buffers the batches of `commit` until just before the log dir's next flush, so that they share
 * one write as well as one fsync. The delay is safe because a commit guarantees nothing until it
 * resolves. For a small record, a separate write system call would cost more than the rest of the
 * commit.
 */
export class BufferedCommits {
  readonly #partition: PartitionLog
  readonly #callbacks: LogCallbacks
  #commits: PendingCommit[] = []

  constructor(partition: PartitionLog, callbacks: LogCallbacks) {
    this.#partition = partition
    this.#callbacks = callbacks
  }

  /**
   * Resolves with the offset of the first record, when all of them survive a power cut. Rejects
   * with LogError.
   */
  add(batch: Buffer, recordCount: number): Promise<number> {
    if (this.#commits.length === 0)
      this.#partition.state.env.commitQueue.beforeNextFlush(this.write)
    return new Promise((resolve, reject) => {
      this.#commits.push(new PendingCommit(this.#callbacks, batch, recordCount, resolve, reject))
    })
  }

  /** Writes the commits in order. Call it before any other operation on the log. */
  readonly write = (): void => {
    const commits = this.#commits
    if (commits.length === 0) return
    this.#commits = []
    const log = this.#partition.state
    let nextIndex = 0
    try {
      while (nextIndex < commits.length) {
        let offsetEnd = log.offsets.logEnd
        for (
          let count = this.#callbacks.append(takeBatchesForOneWrite(commits, nextIndex));
          count > 0;
          count--
        ) {
          const commit = commits[nextIndex++] as PendingCommit
          commit.offsetEnd = offsetEnd += commit.recordCount
          log.env.commitQueue.add(log, commit)
        }
      }
    } catch (error) {
      // Reject all later commits too, or they would overtake the one that has failed.
      for (const commit of commits.slice(nextIndex)) commit.reject(error)
    }
  }
}

function isRetriable(error: unknown): error is LogError {
  return error instanceof LogError && RETRIABLE_CODES.has(error.code)
}

/**
 * The batches of the commits from index `first` on, up to {@link COMBINED_WRITE_BYTES_MAX} in
 * total, but at least one batch.
 */
function takeBatchesForOneWrite(commits: readonly PendingCommit[], first: number): Buffer[] {
  const batches: Buffer[] = []
  for (let index = first, sizeBytes = 0; index < commits.length; index++) {
    const { batch } = commits[index] as PendingCommit
    sizeBytes += batch.length
    if (sizeBytes > COMBINED_WRITE_BYTES_MAX && index > first) break
    batches.push(batch)
  }
  return batches
}

/** The result of an append. The flush is lazy: only reading the `durable` property requests it. */
export class AppendedRecords implements Appended {
  readonly offset: number
  readonly offsetEnd: number
  readonly #partition: PartitionLog
  readonly #truncations: Truncations
  readonly #truncationCountAtAppend: number

  constructor(
    partition: PartitionLog,
    truncations: Truncations,
    offset: number,
    offsetEnd: number,
  ) {
    this.#partition = partition
    this.#truncations = truncations
    this.#truncationCountAtAppend = truncations.count
    this.offset = offset
    this.offsetEnd = offsetEnd
  }

  get durable(): Promise<void> {
    const wasTruncatedSinceAppend = this.#truncations.tookBelow(
      this.offsetEnd,
      this.#truncationCountAtAppend,
    )
    if (wasTruncatedSinceAppend) {
      const message = `Cannot wait for offset ${this.offset}: it was truncated`
      return Promise.reject(new LogError('TRUNCATED', message))
    }
    return this.#partition.whenDurable(this.offsetEnd)
  }
}
