/**
 * The state of an open log, the interfaces of the services that it gets from its log dir, and
 * helpers that check whether the log is usable and look up its segments.
 */
import { countWhile, present } from '#foundation/base'
import type { AsyncDisk, Clock, Entropy, Telemetry } from '#foundation/io'
import type { LogConfig } from './config.ts'
import type { Checkpoints } from './dirs/checkpoints.ts'
import type { DirHealth } from './dirs/dir-health.ts'
import type { DurableEndFile } from './dirs/durable-end-file.ts'
import type { Trash } from './dirs/trash.ts'
import type { DirWriter } from './disk/dir-writer.ts'
import type { DiskReserve } from './disk/reserve.ts'
import type { EpochFile } from './epochs/epoch-file.ts'
import type { LeaderEpochCache } from './epochs/leader-epochs.ts'
import { LogError } from './errors.ts'
import type { FlushState } from './flush/backlog.ts'
import type { DirectorySync } from './flush/directory-sync.ts'
import type { LogOffsets, PageCacheEnd } from './log-offsets.ts'
import type { KnownAborts } from './producers/known-aborts.ts'
import type { OffsetRange, ProducerStateManager } from './producers/producers.ts'
import type { ProducerSnapshots } from './producers/snapshots.ts'
import type { ProducerExpiryContext } from './producers/stale-producers.ts'
import type { ReadHints } from './read/read-hints.ts'
import type { RecentlyWrittenRange } from './read/recently-written-range.ts'
import type { Segment } from './segments/segment.ts'
import type { LogLock } from './write/log-lock.ts'

/**
 * The mutable state of one open log, shared by the functions that append, read, flush and truncate.
 *
 * Like some of the `offsets`, `compaction.firstDirtyOffset` may be checkpointed at any time. So
 * set it only to a value that is safe to persist immediately.
 */
export interface LogState {
  /** The log dir that holds this log. */
  readonly env: LogDirContext
  /** The partition's directory. */
  readonly path: string
  /** `topic-partition` */
  readonly name: string
  /**
   * False for the KRaft metadata log, which has no checkpoint entries, no retention, and does not
   * use the commit journal (see {@link LogDirContext.journal}).
   */
  readonly isDataLog: boolean
  config: LogConfig
  /** A `closing` log accepts no new operations from callers, but still flushes. */
  phase: 'recovering' | 'open' | 'closing' | 'closed'
  /**
   * Ascending by base offset, never empty; appends go to the last one. The first segments may lie
   * entirely below the log start offset until their deletion is durable. A log may have thousands,
   * so a request must not iterate over them: see sealed-segments.ts.
   */
  segments: readonly Segment[]
  /** The log start and end offsets, the high watermark and the recovery point. */
  readonly offsets: LogOffsets
  /**
   * Called when the log start offset changes. The change is still in progress, so the callback must
   * not use the log.
   */
  onLogStartChange: (() => void) | null
  /** The log start offset that retention last set; 0 if it has set none since the log opened. */
  logStartAfterRetention: number
  /**
   * The offset range that the latest consecutive DeleteRecords requests have deleted. Any other
   * kind of deletion ends such a series.
   */
  deleteRecordsRange: { readonly offset: number; readonly offsetEnd: number } | null

  /** The offset up to which appends have left the write queue and reached the page cache. */
  readonly pageCacheEnd: PageCacheEnd
  readonly producers: ProducerStateManager
  readonly snapshots: ProducerSnapshots
  readonly epochs: LeaderEpochCache
  readonly epochFile: EpochFile
  readonly directorySync: DirectorySync
  /** What the next flush still has to do for this log. */
  readonly flushState: FlushState
  readonly lock: LogLock
  /**
   * The newest offsets, which are assumed to be still in the page cache. Null until the first
   * append, and after a truncation.
   */
  recentlyWrittenRange: RecentlyWrittenRange | null
  /**
   * The file positions at which recent reads ended, which save sequential readers an index lookup.
   * Null until the first read, and after a truncation.
   */
  readHints: ReadHints | null
  /**
   * The read cache for tailing readers. It receives each append while readers wait at the log end.
   */
  cacheForAppends: TailCache | null
  /** Null until a transactional batch is appended or read. Get it with `KnownAborts.of`. */
  knownAborts: KnownAborts | null
  readonly compaction: CompactionState
}

/** What an append needs from the `ReadCache`. */
interface TailCache {
  /** Called with the batches that were just appended, which begin at `offset`. */
  onAppend(log: LogState, batches: Buffer, offset: number): void
}

/** A log dir's path and shared services, as its logs use them. */
export interface LogDirContext {
  readonly path: string
  /** Queues the file changes that the log does not await. */
  readonly writer: DirWriter
  /** For listing and reading files, and for changes that the log awaits. */
  readonly disk: AsyncDisk
  readonly clock: Clock
  readonly entropy: Entropy
  readonly telemetry: Telemetry
  readonly health: DirHealth
  readonly checkpoints: Checkpoints
  /** Unlinks deleted files after `file.delete.delay.ms`. */
  readonly trash: Trash
  /** Group commit: batches the fsyncs that callers wait for. */
  readonly commitQueue: GroupCommit
  /**
   * The commit journal: a write-ahead file in which one fsync covers small appends to many
   * partitions. Null when it is disabled.
   */
  readonly journal: CommitJournal | null
  /** Only an embedded log has one. */
  readonly durableEndFile: DurableEndFile | null
  /**
   * Disk space set aside so that data can still be deleted on a full disk. Null if there is none.
   */
  readonly reserve: Pick<DiskReserve, 'isDiskNearlyFull'> | null
  /** `producer.id.expiration.ms` */
  producerExpirationMs(): number
  /**
   * How many stale producers (whose last batch timestamp is older than the expiration time) a log
   * may keep in memory. This is the log's share of a node-wide limit.
   */
  staleProducersMax(): number
  /**
   * Asks the background flusher for a full flush: an fsync of the log's records, indexes, leader
   * epochs and producer snapshots, which advances the recovery point. Set `flushState.dirtySinceMs`
   * first.
   */
  enqueueFullFlush(log: LogState): void
  /**
   * Records a successful flush that began at `startedMs` (monotonic). Returns the wall-clock time.
   */
  recordFlush(startedMs: number): number
  /** Reports newly found damage (flushed bytes that fail validation) in the log with this name. */
  notifyDamage(name: string): void
  /**
   * Fsyncs the log dir itself, so that created and renamed partition directories are durable.
   * Rejects with DiskError.
   */
  syncLogDirEntries(): Promise<void>
  /** Records a directory that is not a replica of this node, and logs `message` once. */
  addStray(name: string, message?: string): void
}

/**
 * A caller that waits until the records below `offsetEnd` are durable. Exactly one method is
 * called.
 */
export interface DurabilityWaiter {
  readonly offsetEnd: number
  resolve(): void
  reject(error: LogError): void
  /**
   * For a waiter that stands for several callers. If `offset` lies among their records, it rejects
   * those from there on, and lowers `offsetEnd`.
   */
  rejectFrom?(offset: number, error: LogError): void
}

/** What a log needs from the commit queue of its log dir: see flush/commit-queue.ts. */
export interface GroupCommit {
  /** Flushes the log if necessary, and then resolves or rejects the waiter. */
  add(log: LogState, waiter: DurabilityWaiter): void
  /**
   * Calls `append` just before the next group commit: at the end of this event loop iteration, or
   * after the log's flush in flight.
   */
  beforeNextFlush(log: LogState, append: () => void): void
  /**
   * Begins to write a journal frame with bytes that the caller appends to the log next, before it
   * yields. Returns null, and does nothing, if the journal cannot take them now.
   */
  beginFrame(log: LogState, bytes: Buffer): { onAppended(log: LogState): void } | null
  /** Rejects the log's waiters that need a record at or above `offset`. */
  rejectFrom(log: LogState, offset: number, error: LogError): void
}

/** What a log needs from the commit journal of its log dir. Promises reject with LogError. */
export interface CommitJournal {
  /** True while the journal accepts commits. */
  readonly isReady: boolean
  /** True if the journal would take a commit of the log now, provided that it has free space. */
  wouldAcceptCommit(log: LogState): boolean
  /**
   * Detaches the log from its existing journal entries, so that replaying the journal after a crash
   * cannot undo a truncation.
   */
  detachLog(log: LogState): Promise<void>
  /**
   * Call it when the log is deleted or is no longer a replica. The journal may then overwrite the
   * log's entries.
   */
  forget(log: LogState): void
}

/** Throws LogError FAILED or CLOSED when the log's files must not be touched any more. */
export function checkUsable(log: LogState): void {
  log.env.health.throwIfFailed()
  if (log.phase === 'closed') throw closedError(log.name)
}

/**
 * An optimistic check for work that awaits the disk or a peer without holding the log's lock. Call
 * this before the work, and the returned function after each await. That function returns false
 * once the log was truncated or closed, or one of the given segments was removed. Appends do not
 * count as changes.
 */
export function captureLogVersion(log: LogState): IsUnchanged {
  const { truncationCount } = log.offsets
  return (segments = []) =>
    log.phase === 'open' &&
    log.offsets.truncationCount === truncationCount &&
    !segments.some((segment) => segment.isRemoved)
}

export type IsUnchanged = (segments?: readonly Segment[]) => boolean

export function closedError(name: string): LogError {
  return new LogError('CLOSED', `Log ${name} is closed`)
}

/** The error for a log that is closed, or whose log dir has failed. */
export function unusableError(log: LogState): LogError {
  return log.env.health.failure ?? closedError(log.name)
}

/**
 * True if offsets may be missing because of compaction. Gaps stay when `cleanup.policy` changes.
 */
export function mayHaveGapsIn(log: LogState): boolean {
  return log.config.cleanupCompact || log.compaction.firstDirtyOffset !== null
}

export function producerExpiryContextOf({ env }: LogState): ProducerExpiryContext {
  const { clock } = env
  return {
    monotonicMs: clock.monotonicMs(),
    wallMs: clock.wallMs(),
    expirationMs: env.producerExpirationMs(),
    staleProducersMax: env.staleProducersMax(),
  }
}

export function activeSegment(log: LogState): Segment {
  return present(log.segments.at(-1), 'a log has at least one segment')
}

/** The last segment that begins at or before `offset`; null when all begin later. */
export function segmentAt(log: LogState, offset: number): Segment | null {
  return log.segments[countSegmentsUpTo(log, offset) - 1] ?? null
}

/** How many segments begin at or before `offset`. */
export function countSegmentsUpTo({ segments }: LogState, offset: number): number {
  return countWhile(segments, ({ baseOffset }) => baseOffset <= offset)
}

export function segmentAfter(log: LogState, segment: Segment): Segment | null {
  return log.segments[countSegmentsUpTo(log, segment.baseOffset)] ?? null
}

/** The offset where a segment's records end (exclusive). */
export function offsetEndOfSegment(log: LogState, segment: Segment): number {
  return segmentAfter(log, segment)?.baseOffset ?? log.offsets.logEnd
}

export function sizeOfSegments({ segments }: Pick<LogState, 'segments'>): number {
  return segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}

/** Bytes that no fsync of their segment covers. The commit journal may still hold them. */
export function unsyncedBytesOf(log: LogState): number {
  return log.segments.reduce(
    (sum, segment) => sum + segment.sizeBytes - segment.durability.syncedBytes,
    0,
  )
}

/** The log cleaner's state for one open log. A round is one compaction of the log. */
export class CompactionState {
  /**
   * The log is compacted below this offset: its entry in `cleaner-offset-checkpoint`. Any value but
   * null tells recovery and reads to accept offset gaps.
   *
   * - null: the log was never compacted and has never replicated an offset gap from its leader.
   * - 0: the log may have gaps, but no part of it is known to be compacted. This is the case until
   *   the first round ends, after replicating batches with gaps from another replica, and after an
   *   older copy of the log was restored.
   */
  firstDirtyOffset: number | null
  /**
   * The gaps between a segment's last batch and the next segment that are no damage, ascending
   * (damage/end-gaps.ts). Null only during the recovery of a log that has no such list.
   */
  endGaps: readonly OffsetRange[] | null = null
  /** The value of `endGaps` that its file has; null if there is no file. */
  savedEndGaps: readonly OffsetRange[] | null = null
  /** The wall-clock time when the last round ended; null if there was none since the log opened. */
  cleanedAtMs: number | null = null
  /**
   * The latest delete horizon of the log's tombstones and transaction markers. From this wall-clock
   * time on, a round would remove them all.
   */
  latestDeleteHorizonMs: number
  /** Why the last round failed, and when (monotonic); null if it did not. */
  failure: { readonly message: string; readonly atMs: number } | null = null
  /**
   * The cleaner or a repair of corrupt batches is writing new segments. They exclude each other.
   */
  isRewriting = false
  /** The log is being copied to another log dir, so the cleaner begins no round. */
  isSuspended = false
  /**
   * Counts the swaps (replacements of old segments by rewritten ones), so that a reader can tell
   * that one began while it waited.
   */
  swapCount = 0
  /** The running swap. Reads below its `offsetEnd` must wait until it is `done`. */
  runningSwap: { readonly offsetEnd: number; readonly done: Promise<void> } | null = null

  /** @param latestDeleteHorizonMs the latest delete horizon that an earlier process can have set */
  constructor(firstDirtyOffset: number | null, latestDeleteHorizonMs: number) {
    this.firstDirtyOffset = firstDirtyOffset
    this.latestDeleteHorizonMs = firstDirtyOffset === null ? Infinity : latestDeleteHorizonMs
  }
}
