/**
 * Holds the offsets of a log (start, end, high watermark, recovery point), and asserts their order
 * whenever one moves. Also tracks up to which offset queued appends have reached the page cache.
 */
import type { DirHealth } from './dirs/dir-health.ts'

/** The log end offset that a flush covers, captured when the flush begins. */
export interface FlushTarget {
  readonly logEnd: number
  readonly truncationCount: number
}

/**
 * The offsets that bound a log. Each method asserts, before it changes anything, that they keep
 * this order:
 *
 *     logStart ≤ highWatermark ≤ logEnd
 *     recoveryPoint ≤ durableEnd ≤ logEnd
 *
 * `durableEnd` is the offset below which records are fsynced. It may lie on either side of the log
 * start and of the high watermark. Offsets that come from files or from a leader are clamped
 * instead of asserted, because those may be wrong.
 *
 * Any log of the log dir may trigger a checkpoint write at any time, which records the current
 * `checkpointLogStart`, `recoveryPoint` and `highWatermark`. So set those only to values that are
 * safe to persist immediately.
 */
export class LogOffsets {
  readonly #name: string
  readonly #health: Pick<DirHealth, 'failAssertion'>
  #logStart: number
  #durableLogStart: number
  #checkpointLogStart: number | null
  #recoveryPoint = 0
  #durableEnd = 0
  #highWatermark: number
  #logEnd: number
  #truncationCount = 0

  /** The log counts as empty until {@link initFromRecovery}. */
  constructor(
    name: string,
    health: Pick<DirHealth, 'failAssertion'>,
    { logStart, checkpointLogStart }: Pick<LogOffsets, 'logStart' | 'checkpointLogStart'>,
  ) {
    this.#name = name
    this.#health = health
    this.#logStart = this.#durableLogStart = this.#highWatermark = this.#logEnd = logStart
    this.#checkpointLogStart = checkpointLogStart
  }

  get logStart(): number {
    return this.#logStart
  }

  /** No power loss brings back the records below this offset. It follows {@link logStart}. */
  get durableLogStart(): number {
    return this.#durableLogStart
  }

  /** The log start offset to write to the checkpoint; null (no entry) while that offset is 0. */
  get checkpointLogStart(): number | null {
    return this.#checkpointLogStart
  }

  /** The records below this offset are flushed and indexed, so recovery begins here. */
  get recoveryPoint(): number {
    return this.#recoveryPoint
  }

  /** The records below this offset are fsynced, and survive a power cut. */
  get durableEnd(): number {
    return this.#durableEnd
  }

  get highWatermark(): number {
    return this.#highWatermark
  }

  get logEnd(): number {
    return this.#logEnd
  }

  /** Counts truncations, so that a reader can tell that one happened while it waited. */
  get truncationCount(): number {
    return this.#truncationCount
  }

  /**
   * Sets the offsets after recovery: the log end that it found, and the recovery point and high
   * watermark from the checkpoints.
   */
  initFromRecovery(
    recovered: Pick<LogOffsets, 'logEnd' | 'recoveryPoint' | 'highWatermark'>,
  ): void {
    const { logEnd, recoveryPoint, highWatermark } = recovered
    if (logEnd < this.#logStart) throw this.failAssertion(`recover the log end ${logEnd}`)
    this.#logEnd = logEnd
    this.#recoveryPoint = this.#durableEnd = Math.min(recoveryPoint, logEnd)
    this.#highWatermark = Math.min(Math.max(highWatermark, this.#logStart), logEnd)
  }

  advanceLogEnd(logEnd: number): void {
    if (!(logEnd >= this.#logEnd)) throw this.failAssertion(`append up to ${logEnd}`)
    this.#logEnd = logEnd
  }

  /** Capture this before the fsync, which may not cover records that are appended while it runs. */
  flushTarget(): FlushTarget {
    return { logEnd: this.#logEnd, truncationCount: this.#truncationCount }
  }

  /**
   * Call it after the fsync. The log must not have been truncated since `flushTarget`, because the
   * target's offsets would then refer to other records.
   */
  advanceDurableEnd({ logEnd, truncationCount }: FlushTarget): void {
    if (truncationCount !== this.#truncationCount || logEnd > this.#logEnd) {
      throw this.failAssertion(
        `complete a flush up to offset ${logEnd} (started at truncation count ${truncationCount})`,
      )
    }
    this.#durableEnd = Math.max(this.#durableEnd, logEnd)
  }

  /**
   * Call it when the records below `offset` are durable, and so are their indexes, leader epochs
   * and producer snapshots.
   */
  advanceRecoveryPoint(offset: number): void {
    if (offset > this.#durableEnd) throw this.failAssertion(`move the recovery point to ${offset}`)
    this.#recoveryPoint = Math.max(this.#recoveryPoint, offset)
  }

  /** Lowers the recovery point, because the records from `offset` on are about to be truncated. */
  lowerRecoveryPoint(offset: number): void {
    this.#recoveryPoint = Math.min(this.#recoveryPoint, offset)
  }

  /**
   * Clamps the offset to the log start: the leader's high watermark may lie below this replica's
   * log start.
   */
  setHighWatermark(offset: number): void {
    if (!(offset <= this.#logEnd)) throw this.failAssertion(`move the high watermark to ${offset}`)
    this.#highWatermark = Math.max(offset, this.#logStart)
  }

  /** Raises the log start. Only committed records may be deleted. */
  advanceLogStart(offset: number): void {
    if (!(offset >= this.#logStart && offset <= this.#highWatermark)) {
      throw this.failAssertion(`move the log start to ${offset}`)
    }
    this.#logStart = offset
  }

  /** Returns false if that changes nothing. */
  advanceDurableLogStart(offset: number): boolean {
    const before = this.#durableLogStart
    this.#durableLogStart = Math.max(before, Math.min(offset, this.#logStart))
    return this.#durableLogStart > before
  }

  /**
   * Sets the log start offset that the next checkpoint write records. Call it only when the new
   * first segment is durable.
   */
  setCheckpointLogStart(offset: number): void {
    if (offset > this.#logStart) throw this.failAssertion(`checkpoint the log start ${offset}`)
    this.#checkpointLogStart = offset > 0 ? offset : null
  }

  /**
   * Call it after records were truncated from the end. It may lower the high watermark, because a
   * follower can lose committed records after an unclean leader election.
   */
  truncateTo(logEnd: number): void {
    if (!(logEnd >= this.#logStart)) throw this.failAssertion(`truncate to ${logEnd}`)
    this.#truncationCount += 1
    this.#logEnd = logEnd
    this.#durableEnd = Math.min(this.#durableEnd, logEnd)
    this.#recoveryPoint = Math.min(this.#recoveryPoint, logEnd)
    this.#highWatermark = Math.min(this.#highWatermark, logEnd)
  }

  /**
   * Call it after all records were removed. The empty log starts at `offset`, which may lie above
   * or below its old offset range.
   */
  truncateFullyAndStartAt(offset: number): void {
    this.#logStart = this.#durableLogStart = this.#highWatermark = offset
    this.truncateTo(offset)
  }

  /**
   * Reports a failed assertion about this log: takes its log dir offline, and returns the error to
   * throw.
   *
   * @param action the invalid operation; the message begins with "Cannot <action>"
   */
  failAssertion(action: string): Error {
    return this.#health.failAssertion(
      `Cannot ${action} in ${this.#name}: log start ${this.#logStart}, high watermark ${this.#highWatermark}, recovery point ${this.#recoveryPoint}, durable end ${this.#durableEnd}, log end ${this.#logEnd}, truncation count ${this.#truncationCount}`,
    )
  }
}

/** The progress of a log dir's write queue, counted in file operations. */
export interface QueueProgress {
  readonly addedCount: number
  readonly doneCount: number
}

interface QueuedAppend {
  /** The append is in the page cache once the queue's `doneCount` reaches this number. */
  readonly queueSequence: number
  readonly baseOffset: number
}

/**
 * Tracks the offset below which all records have left the write queue and reached the page cache.
 * Those records survive a crash of the process.
 */
export class PageCacheEnd {
  readonly #queue: QueueProgress
  /** Oldest first; null while there are none. */
  #queued: QueuedAppend[] | null = null

  constructor(queue: QueueProgress) {
    this.#queue = queue
  }

  /** Tracks an append whose first offset is `baseOffset`. Call it right after the write. */
  recordAppend(baseOffset: number): void {
    const { addedCount, doneCount } = this.#queue
    if (addedCount === doneCount || this.#queued?.at(-1)?.queueSequence === addedCount) return
    this.#queued = dropWritten(this.#queued, doneCount) ?? []
    this.#queued.push({ queueSequence: addedCount, baseOffset })
  }

  recordTruncation(logEnd: number): void {
    this.#queued = this.#queued?.filter(({ baseOffset }) => baseOffset < logEnd) ?? null
  }

  currentOffset(logEnd: number): number {
    this.#queued = dropWritten(this.#queued, this.#queue.doneCount)
    return this.#queued?.[0]?.baseOffset ?? logEnd
  }
}

/**
 * Drops the appends that the queue has written. It is a free function because a private method
 * would cost each instance 8 bytes.
 */
function dropWritten(queued: QueuedAppend[] | null, doneCount: number): QueuedAppend[] | null {
  if (queued === null) return null
  while ((queued[0]?.queueSequence ?? Infinity) <= doneCount) queued.shift()
  return queued.length === 0 ? null : queued
}
