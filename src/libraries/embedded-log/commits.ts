/**
 * Group commit for the embedded log: collects `commit` calls in shared batches, and provides the
 * result of `append`.
 */
import { SharedBatchBuilder } from '#kafka/records'
import type { Codec, RecordDraft } from '#kafka/records'
import { LogError, retryWithoutDescriptors } from '#storage/log'
import type { DurabilityWaiter, LogErrorCode, LogState, PartitionLog } from '#storage/log'
import { buildOrThrow, encodeDrafts } from '#libraries/state-machine'
import type { Appended } from '#libraries/state-machine'
import type { Truncations } from './truncations.ts'

/**
 * The limit of a batch that commits share, before compression. One flipped bit makes a whole batch
 * unreadable, and reading one record decodes its whole batch.
 */
const SHARED_BATCH_BYTES_MAX = 16 * 1024
/**
 * Limit for one combined write. Combining copies the batches, which is worthwhile only for small
 * ones.
 */
const COMBINED_WRITE_BYTES_MAX = 256 * 1024
const RETRIABLE_CODES: ReadonlySet<LogErrorCode> = new Set(['NO_SPACE', 'TOO_MANY_FILES'])

/** The operations of the embedded log that a commit needs. */
interface LogCallbacks {
  /** Writes as many batches as fit into one write (at least one), and returns their count. */
  append(batches: readonly Buffer[], beginsFlush: boolean): number
  /** Fails the log permanently, and returns the error for its callers. */
  failLog(cause: LogError): LogError
}

/** One call of `commit`. It is answered from inside the log, so it must neither throw nor call it. */
export interface PendingCommit {
  /** The index of the commit's first record in its batch. The batch sets it. */
  index: number
  /** Called when all of the commit's records survive a power cut. `offset` is that of the first. */
  resolve(offset: number): void
  reject(error: unknown): void
}

/**
 * The commits of one batch. Once it is written, they wait for the fsync as one entry of the log
 * dir's commit queue.
 */
class BatchCommits implements DurabilityWaiter {
  /** The offset after the last record; -1 until the batch is written. */
  offsetEnd = -1
  readonly #log: LogState
  readonly #callbacks: LogCallbacks
  readonly #commits: PendingCommit[] = []
  #recordCount = 0
  #baseOffset = -1

  constructor(log: LogState, callbacks: LogCallbacks) {
    this.#log = log
    this.#callbacks = callbacks
  }

  add(recordCount: number, commit: PendingCommit): void {
    commit.index = this.#recordCount
    this.#recordCount += recordCount
    this.#commits.push(commit)
  }

  onWritten(baseOffset: number): void {
    this.#baseOffset = baseOffset
    this.offsetEnd = baseOffset + this.#recordCount
    this.#log.env.commitQueue.add(this.#log, this)
  }

  resolve(): void {
    for (const commit of this.#commits) commit.resolve(this.#baseOffset + commit.index)
  }

  reject(cause: unknown): void {
    // ENOSPC and EMFILE tell the caller to retry. If the records are already in the log, a retry
    // would duplicate them, so fail the log instead.
    const error = this.offsetEnd >= 0 && isRetriable(cause) ? this.#callbacks.failLog(cause) : cause
    for (const commit of this.#commits) commit.reject(error)
  }

  rejectFrom(offset: number, error: LogError): void {
    if (offset <= this.#baseOffset || offset >= this.offsetEnd) return
    const keptCount = this.#commits.findLastIndex(({ index }) => this.#baseOffset + index <= offset)
    for (const commit of this.#commits.splice(keptCount)) commit.reject(error)
    this.offsetEnd = offset
  }
}

/** A complete batch that is not written yet. */
interface PendingBatch {
  readonly bytes: Buffer
  readonly commits: BatchCommits
}

/**
 * Buffers commits until just before the log's next flush, so that they share a batch and a write as
 * well as the fsync. The delay is safe because a commit guarantees nothing until it resolves.
 */
export class BufferedCommits {
  readonly #partition: PartitionLog
  readonly #codec: Codec
  readonly #callbacks: LogCallbacks
  readonly #builder: SharedBatchBuilder
  /** The commits in the builder. They follow those of `#batches`. */
  #commits: BatchCommits | null = null
  #batches: PendingBatch[] = []
  #isScheduled = false

  constructor(partition: PartitionLog, codec: Codec, callbacks: LogCallbacks) {
    this.#partition = partition
    this.#codec = codec
    this.#callbacks = callbacks
    const { maxMessageBytes, segmentMs } = partition.config
    const bytesMax = Math.min(SHARED_BATCH_BYTES_MAX, maxMessageBytes)
    this.#builder = new SharedBatchBuilder(bytesMax, segmentMs)
  }

  /** Copies the records. Throws LogError, or answers `commit` later. */
  add(records: readonly RecordDraft[], nowMs: number, commit: PendingCommit): void {
    if (!this.#isScheduled) {
      this.#isScheduled = true
      const log = this.#partition.state
      log.env.commitQueue.beforeNextFlush(log, this.#beforeFlush)
    }
    const commits = this.#builder.tryAppend(records, nowMs)
      ? (this.#commits ??= this.#newCommits())
      : this.#startBatch(records, nowMs)
    commits.add(records.length, commit)
  }

  /** Writes the commits in order. Call it before any other operation on the log. */
  readonly write = (): void => this.#write(false)

  readonly #beforeFlush = (): void => {
    this.#isScheduled = false
    this.#write(true)
  }

  #write(isFlushNext: boolean): void {
    this.#finishBatch()
    const batches = this.#batches
    const log = this.#partition.state
    if (batches.length === 0 || log.flushState.journaledAppendError !== null) return
    this.#batches = []
    let nextIndex = 0
    try {
      while (nextIndex < batches.length) {
        let offset = log.offsets.logEnd
        const taken = takeBatchesForOneWrite(batches, nextIndex)
        const beginsFlush = isFlushNext && taken.length === batches.length
        const end = nextIndex + this.#callbacks.append(taken, beginsFlush)
        while (nextIndex < end) {
          const { bytes, commits } = batches[nextIndex++] as PendingBatch
          log.env.writer.buffers.release(bytes)
          commits.onWritten(offset)
          offset = commits.offsetEnd
        }
      }
    } catch (error) {
      this.#batches = [...batches.slice(nextIndex), ...this.#batches]
      void this.#rejectUnwritten(error)
    }
  }

  /**
   * A rejected commit must leave no record. So if the journal already has the failed append, that
   * entry is invalidated first.
   */
  async #rejectUnwritten(error: unknown): Promise<void> {
    const log = this.#partition.state
    const { env, flushState } = log
    if (flushState.journaledAppendError !== null) {
      try {
        await log.lock.run('exclusive', async () => {
          env.health.throwIfFailed()
          await retryWithoutDescriptors(env, async () => env.journal?.detachLog(log))
        })
      } catch (cause) {
        error = this.#callbacks.failLog(env.health.handleBackgroundError(cause))
      }
      flushState.journaledAppendError = null
    }
    // Reject all later commits too, or they would overtake the one that has failed.
    this.#finishBatch()
    for (const { commits } of this.#batches.splice(0)) commits.reject(error)
  }

  /**
   * Puts the records into a new batch, which is theirs alone if they are too large to share one.
   */
  #startBatch(records: readonly RecordDraft[], nowMs: number): BatchCommits {
    // Full batches do not wait for a flush in flight, so that a slow disk cannot fill the memory.
    if (this.#batches.length === 0) this.#partition.state.env.clock.soon(this.write)
    if (this.#commits !== null) {
      this.#finishBatch()
      if (this.#builder.tryAppend(records, nowMs)) return (this.#commits = this.#newCommits())
    }
    const bytesMax = this.#partition.config.maxMessageBytes
    const bytes = encodeDrafts(records, { nowMs, codec: this.#codec, bytesMax })
    const commits = this.#newCommits()
    this.#batches.push({ bytes, commits })
    return commits
  }

  #newCommits(): BatchCommits {
    return new BatchCommits(this.#partition.state, this.#callbacks)
  }

  #finishBatch(): void {
    const commits = this.#commits
    if (commits === null) return
    this.#commits = null
    const { buffers } = this.#partition.state.env.writer
    try {
      const bytes = buildOrThrow(() => this.#builder.build(this.#codec, buffers))
      this.#batches.push({ bytes, commits })
    } catch (error) {
      commits.reject(error)
    }
  }
}

function isRetriable(error: unknown): error is LogError {
  return error instanceof LogError && RETRIABLE_CODES.has(error.code)
}

/**
 * The batches from index `first` on, up to {@link COMBINED_WRITE_BYTES_MAX} in
 * total, but at least one batch.
 */
function takeBatchesForOneWrite(pending: readonly PendingBatch[], first: number): Buffer[] {
  const batches: Buffer[] = []
  for (let index = first, sizeBytes = 0; index < pending.length; index++) {
    const { bytes } = pending[index] as PendingBatch
    sizeBytes += bytes.length
    if (sizeBytes > COMBINED_WRITE_BYTES_MAX && index > first) break
    batches.push(bytes)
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
