/** The public API of the embedded log (`highwater/log`). */
import type { CutTail, LogError } from '#storage/log'
import type { RecordInput } from './encoding.ts'
import type { StateAt } from './options.ts'
import type { DamagedRange, LogRecord } from './records.ts'

/**
 * An append-only sequence of records with offsets 0, 1, 2 ... Made by `openLog`.
 *
 * An append goes to the page cache. It survives a crash of the process (`kill -9` too) once the
 * call returns, and a power cut once its `durable` has resolved. After a failed write or flush the
 * log is failed permanently (FAILED): close it, and open it again to see what is left.
 *
 * Every error is a LogError with a stable `code`. BUSY means that {@link Log.truncateFrom} is
 * running, or that {@link Log.saveSnapshot} is removing all records to install a snapshot beyond
 * the end of the log.
 */
export interface Log extends AsyncDisposable {
  /** As given to `openLog`. */
  readonly path: string
  readonly recovery: Recovery
  /** The log start offset: that of the first record that was not removed. */
  readonly start: number
  /** The offset that the next record gets. */
  readonly end: number
  /** All records below this offset are flushed, so they survive a power cut. */
  readonly durableEnd: number
  /**
   * The first failure of a write or flush, after which nothing can be written; null while the log
   * is healthy.
   */
  readonly failure: LogError | null
  /**
   * Appends one record. Throws LogError INVALID, TOO_LARGE, NO_SPACE (nothing was appended; it may
   * be tried again), BUSY, FAILED, CLOSED.
   */
  append(record: RecordInput): Appended
  /**
   * Appends records atomically: after a crash all of them are there or none. Needs at least one
   * record. Throws as {@link append}.
   */
  appendAll(records: readonly RecordInput[]): Appended
  /**
   * Appends one record and resolves with its offset once it survives a power cut. Nothing is
   * guaranteed before that. Many concurrent commits are faster and smaller than {@link append},
   * because those of one flush share batches of up to 16 KiB. Any other use of the log, even of
   * {@link end}, closes the current batch.
   *
   * The record is copied synchronously. Offsets follow the order of the calls, including calls of
   * {@link append}, and commits resolve in offset order. Rejects with the errors of {@link append},
   * and TRUNCATED. Only after FAILED or CLOSED may the record be in the log nevertheless.
   */
  commit(record: RecordInput): Promise<number>
  /**
   * Like {@link commit}, for several records that are appended atomically. Resolves with the offset
   * of the first; the others follow without gaps.
   */
  commitAll(records: readonly RecordInput[]): Promise<number>
  /**
   * Makes all that was appended before the call survive a power cut. Rejects with LogError FAILED,
   * TRUNCATED, CLOSED.
   */
  flush(): Promise<void>
  /**
   * Reads about `maxBytes` of records from `offset` on; an empty array at the end of the log.
   * Rejects with LogError OUT_OF_RANGE (truncated away, or beyond the end), CORRUPT, FAILED,
   * CLOSED.
   */
  read(offset: number, options?: ReadOptions): Promise<LogRecord[]>
  /**
   * The records from `offset` (default: the start) to the end as it is now. Reads on demand. Throws
   * like {@link read}, and like {@link tail} after a truncation.
   */
  iterate(offset?: number, options?: IterateOptions): AsyncGenerator<LogRecord, void, undefined>
  /**
   * Yields the records from `offset` (default: the end), then each new one, until the signal fires
   * or the log closes. Throws like {@link read}. Throws OUT_OF_RANGE if a truncation of either end
   * passed the reader's position, even if the log has grown again. If the end was truncated above
   * that position, the reader gets the new records.
   */
  tail(offset?: number, options?: TailOptions): AsyncGenerator<LogRecord, void, undefined>
  /**
   * Removes the records below `offset`: no later read finds them, and the segment files that hold
   * only such records are deleted. A running iterator still returns records that it has buffered.
   * Resolves, with the new start, when that survives a power cut. Rejects with LogError
   * OUT_OF_RANGE (beyond the end: see {@link saveSnapshot}), BUSY, FAILED, CLOSED, or INVALID if
   * `openLog` has opened the log of a state machine that needs those records.
   */
  truncateBefore(offset: number): Promise<number>
  /**
   * Removes the records from `offset` on; later appends reuse their offsets. Resolves when that
   * survives a power cut. Until then, appends, snapshots and other truncations are refused.
   *
   * First waits for a snapshot in progress, and rejects with LogError OUT_OF_RANGE if that moves
   * the start past `offset`. Rejects with INSIDE_BATCH if `offset` would split records that were
   * appended together. Other errors: BUSY, FAILED, CLOSED, NO_SPACE, SNAPSHOT_FAILED. After these
   * errors, the snapshots beyond `offset` may have been deleted although the records remain.
   *
   * Between two commits that share a batch, it copies their segment up to `offset`. That needs up to
   * `segmentBytes` of free space, and reads wait for it.
   */
  truncateFrom(offset: number): Promise<void>
  /**
   * Begins a new segment file, so that what was appended so far can be removed or archived as whole
   * files. Throws LogError BUSY, FAILED, CLOSED.
   */
  roll(): void
  /**
   * Runs retention now: deletes the old segments that exceed `retentionMs` or `retentionBytes`, and
   * returns their number. Retention also runs automatically every `retentionCheckMs`.
   */
  retain(): Promise<number>
  /**
   * Removes from the directory what the log has deleted: truncated records, and snapshots below its
   * start. An open log does that by itself once a day. It copies at most one segment, and commits go
   * on. Rejects with LogError BUSY, NO_SPACE, CORRUPT, FAILED, CLOSED. See docs/operations/erase.md.
   */
  erase(): Promise<void>
  /**
   * Stores a snapshot (`StateAt`: the program's serialized state as of an offset), so that the next
   * start replays only later records. First flushes the log up to the snapshot's offset, so that a
   * snapshot is never ahead of its log. The data is copied synchronously. The log keeps the two
   * snapshots with the highest offsets, and the oldest one that covers its removed records.
   *
   * The offset is the one after the last record that the state includes. That is not {@link end}
   * while commits are in flight. `openStateMachine` keeps track of it for you.
   *
   * With `truncate: true`, the offset may lie beyond the end, up to 2^52. The log is then fully
   * truncated: all records are removed, and the next one gets that offset. A crash leaves the old
   * log, or the new one with this snapshot. Earlier commits resolve first. Appends, snapshots and
   * truncations are refused until it is done, and readers of the old log get OUT_OF_RANGE.
   *
   * Rejects with LogError INVALID, TOO_LARGE (2 GiB), OUT_OF_RANGE, BUSY (also if such a full
   * truncation began while this waited for another snapshot), SNAPSHOT_FAILED (the log is as
   * before), NO_SPACE, FAILED, CLOSED.
   */
  saveSnapshot(state: StateAt, options?: SaveSnapshotOptions): Promise<void>
  /**
   * The newest uncorrupted snapshot whose offset lies between the start and the end of the log.
   * Null if there is none: replay the whole log. Throws LogError CORRUPT if records were truncated
   * and no such snapshot covers them.
   */
  loadSnapshot(): StateAt | null
  /** Statistics for monitoring. Throws LogError CLOSED. */
  stats(): LogStats
  /**
   * Flushes everything and writes the clean-shutdown marker, so that the next start has nothing to
   * recover. Ends all `tail` iterators. Idempotent. Rejects with LogError FAILED or NO_SPACE when
   * the flush was not possible; the log is closed nevertheless.
   */
  close(): Promise<void>
  /** `await using log = await openLog(...)` closes it. */
  [Symbol.asyncDispose](): Promise<void>
}

/** What opening the log found and did. */
export interface Recovery {
  /** The log was closed cleanly or is new, so there was nothing to recover. */
  readonly clean: boolean
  /** Bytes whose checksums were verified: those after the last flush that was recorded on disk. */
  readonly verifiedBytes: number
  /**
   * The invalid tail that recovery truncated ("cut") from the log, with the reason; null if there
   * was none. The tail lay above the checkpointed recovery point. It includes records that were
   * reported durable only if their bytes were corrupted afterwards.
   */
  readonly cut: CutTail | null
  /** Messages about rebuilt indexes, corruption, and work that a crash had interrupted. */
  readonly notes: readonly string[]
}

/**
 * Records that were appended together. They are recovered together as well: all of them or none.
 */
export interface Appended {
  /** The offset of the first record. The others follow without gaps. */
  readonly offset: number
  /** The offset after the last record. */
  readonly offsetEnd: number
  /**
   * Resolves when the records survive a power cut. Reading this property requests the flush, so it
   * costs nothing if unused. Requests during a flush share the next one. Rejects with LogError
   * FAILED, TRUNCATED, CLOSED.
   */
  readonly durable: Promise<void>
}

export interface SaveSnapshotOptions {
  /**
   * Which records to remove once the snapshot is durable. Default: none.
   *
   * - `'toPrevious'`: those that the previous uncorrupted snapshot covers. If the new one is ever
   *   corrupted, the previous snapshot and the remaining records give the same state.
   * - `true`: all that the new one covers. It is then the only copy of the state.
   */
  readonly truncate?: boolean | 'toPrevious'
}

export interface ReadOptions {
  /** Read about this many bytes at a time, but at least one batch. Default 1 MiB. */
  readonly maxBytes?: number
}

export interface IterateOptions extends ReadOptions {
  /** Stop before this offset. Default: the end of the log at the time of the call. */
  readonly offsetEnd?: number
  /**
   * Called for each range of corrupt ("damaged") records, which is then skipped. Without it the
   * iteration throws LogError CORRUPT.
   */
  readonly onDamage?: (range: DamagedRange) => void
}

export interface TailOptions extends ReadOptions {
  /**
   * With false, it also yields records that a power cut can still take back. By default it flushes
   * them first.
   */
  readonly durable?: boolean
  /** Ends the tail. */
  readonly signal?: AbortSignal
  /** See {@link IterateOptions.onDamage}. */
  readonly onDamage?: (range: DamagedRange) => void
}

/** Statistics of a log. After a failure, its offsets and sizes are unknown and reported as -1. */
export interface LogStats {
  readonly start: number
  readonly end: number
  /** All records below this offset are flushed. */
  readonly durableEnd: number
  readonly sizeBytes: number
  /** Appended, and covered by no flush yet: a power cut now could lose these bytes. */
  readonly dirtyBytes: number
  readonly segments: number
  /** Since the log was opened. */
  readonly appendedRecords: number
  readonly appendedBytes: number
  /** Offset of the newest snapshot; null when there is none. */
  readonly snapshotOffset: number | null
  /** The failure that has made the log unwritable; null while it is healthy. */
  readonly failure: LogError | null
}
