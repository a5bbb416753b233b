/**
 * Opens a log: reads a partition's directory, runs recovery, and builds the {@link LogState}, like
 * Kafka's LogLoader. "Damage" means flushed bytes that fail validation. It is never truncated, but
 * repaired later from another replica.
 */
import { assert } from '#foundation/base'
import { offsetEndOf } from '#kafka/records'
import type { LogConfig } from '../config.ts'
import { checkAndReindex } from '../damage/check-segment.ts'
import { findEndGaps, hasUnsavedEndGaps, readEndGaps } from '../damage/end-gaps.ts'
import { hasContiguousMarker } from '../dirs/markers.ts'
import { runReadsAsync, runReadsThrottled } from '../disk/read-steps.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { EpochFile } from '../epochs/epoch-file.ts'
import { LeaderEpochCache } from '../epochs/leader-epochs.ts'
import { LogError } from '../errors.ts'
import { FlushState } from '../flush/backlog.ts'
import { DirectorySync } from '../flush/directory-sync.ts'
import {
  lowerCleanerCheckpoint,
  removeOldSnapshots,
  scheduleFullFlush,
} from '../flush/log-flush.ts'
import { LogOffsets, PageCacheEnd } from '../log-offsets.ts'
import {
  activeSegment,
  CompactionState,
  mayHaveGapsIn,
  segmentAt,
  unsyncedBytesOf,
} from '../log-state.ts'
import type { LogDirContext, LogState } from '../log-state.ts'
import type { LogManagerOptions } from '../manager-options.ts'
import { CLEAN_SHUTDOWN_FILE, INDEX_SUFFIX, offsetFileName } from '../names.ts'
import { loadSnapshot, reloadProducers } from '../producers/producer-replay.ts'
import { ProducerStateManager } from '../producers/producers.ts'
import { ProducerSnapshots } from '../producers/snapshots.ts'
import type { RecoveryOutcome } from '../results.ts'
import { invalidateSealedSegmentCache } from '../sealed-segments.ts'
import { HEADERS_ONLY_ASYNC, scanBatches } from '../segments/scan.ts'
import { Segment } from '../segments/segment.ts'
import { LogLock } from '../write/log-lock.ts'
import { deleteSegments, newSegment, rollTo, segmentsBelow } from '../write/roll.ts'
import { syncLogEnd } from '../write/truncate.ts'
import { readPartitionDir } from './partition-dir.ts'
import type { PartitionFiles } from './partition-dir.ts'
import { QuarantineDir } from './quarantine-dir.ts'
import { recoverLog } from './recovery.ts'
import type { RecoveryInput, RecoveryResult } from './recovery.ts'

/**
 * An index file below this size is never taken for one that Apache Kafka has preallocated. If
 * `segment.index.bytes` is that small, an index of the maximum size is more likely just full.
 */
const PREALLOCATED_BYTES_MIN = 4096

const NOTHING_RECOVERED: Omit<RecoveryResult, 'logEnd'> = {
  // `cut` describes recovery's truncation of the log, and is null if there was none.
  outcome: { verifiedBytes: 0, cut: null, warnings: [] },
  damagedSegments: new Set(),
  tornSegment: null,
  endsInDamage: false,
}

/** `isDataLog` is false only for the KRaft metadata log. */
export interface LoadRequest extends Pick<LogState, 'path' | 'name' | 'isDataLog'> {
  /** The log dir that holds the partition: its path, disk, write queue and checkpoint files. */
  readonly env: LogDirContext
  readonly config: LogConfig
  readonly leaderEpochMax?: number | undefined
  /**
   * True if the directory is new, or its log dir was shut down cleanly. Even then the log may have
   * unflushed records from an earlier crash: if the directory was a stray (not assigned to this
   * node) at that time, it was never recovered. Recovery still verifies those records, because a
   * clean shutdown checkpoints the recovery point 0 for a stray that has none.
   */
  readonly isClean: boolean
  /**
   * The directory's entry in the log dir may not be durable yet, so the first flush must fsync the
   * log dir.
   */
  readonly isNewDirectory: boolean
  /**
   * Called before recovery truncates the log. If it returns true, the load fails with UNREADABLE,
   * and the records stay.
   */
  readonly mustNotTruncate?: () => boolean
  /**
   * For an embedded log: returns the offset of the application's state snapshot in the given offset
   * range, or null if there is none.
   */
  readonly findSnapshotOffsetInRange?: LogManagerOptions['findSnapshotOffsetInRange']
  /**
   * Called with the recovered log end while the checkpoints still say how far the log once reached,
   * so that the caller can keep the evidence of a loss.
   */
  readonly beforeCheckpoints?: (logEnd: number) => Promise<void>
}

export interface LoadedLog {
  readonly log: LogState
  readonly outcome: RecoveryOutcome
}

/**
 * Reads and recovers a partition's directory off the event loop. Rejects with DiskError or
 * LogError.
 */
export async function loadLog(request: LoadRequest): Promise<LoadedLog> {
  const { env, path } = request
  const files = await readPartitionDir(env, path)
  const log = initialState(request, files)
  try {
    const { compaction } = log
    if (files.hasEndGapsFile)
      compaction.endGaps = compaction.savedEndGaps = readEndGaps(env.disk, path)
    const { outcome, damagedSegments, endsInDamage } = await recoverRecords(log, request)
    compaction.endGaps ??= await runReadsAsync(findEndGaps(log))
    invalidateSealedSegmentCache(log)
    await reconcileDerivedState(log, request, outcome)
    assertRecovered(log)
    log.phase = 'open'
    // A repair may change a segment's size, so no append may follow the damage in the same file.
    if (endsInDamage && activeSegment(log).baseOffset < log.offsets.logEnd)
      rollTo(log, log.offsets.logEnd)
    // Scan the damaged segments before the first append, because a producer may retry a batch that
    // lies in a damaged range.
    for (const segment of damagedSegments)
      if (!segment.isRemoved) await runReadsAsync(checkAndReindex(log, segment))
    reportRecovery(log, outcome)
    await request.beforeCheckpoints?.(log.offsets.logEnd)
    await registerWithLogDir(log)
    return { log, outcome }
  } catch (error) {
    for (const segment of log.segments) segment.close()
    // Wait for the queued file changes, so that the next attempt to open the log sees them.
    await env.writer.whenQueueDrained()
    throw error
  }
}

function initialState(request: LoadRequest, files: PartitionFiles): LogState {
  const { env, path, name, config, isDataLog } = request
  const checkpointedLogStart = env.checkpoints.offsetOf(name, 'logStart')
  const logStart = Math.max(checkpointedLogStart ?? 0, files.baseOffsets[0] ?? 0)
  const recoveryPoint = env.checkpoints.offsetOf(name, 'recoveryPoint') ?? 0
  const epochs = new LeaderEpochCache()
  return {
    env,
    path,
    name,
    isDataLog,
    config,
    phase: 'recovering',
    segments: files.baseOffsets.map((baseOffset) => existingSegment(request, baseOffset)),
    offsets: new LogOffsets(name, env.health, {
      logStart,
      // Use `logStart`, which may be higher than the checkpointed value: on a full disk, segments
      // are deleted before the checkpoint is written.
      checkpointLogStart: checkpointedLogStart === null ? null : logStart,
    }),
    onLogStartChange: null,
    logStartAfterRetention: 0,
    deleteRecordsRange: null,
    pageCacheEnd: new PageCacheEnd(env.writer.queue),
    producers: new ProducerStateManager(),
    snapshots: new ProducerSnapshots(env.writer, path, files.snapshots, recoveryPoint),
    epochs,
    epochFile: new EpochFile(env.disk, path, epochs),
    directorySync: new DirectorySync(env, path, request.isNewDirectory),
    flushState: new FlushState(),
    lock: new LogLock(),
    recentlyWrittenRange: null,
    readHints: null,
    cacheForAppends: null,
    knownAborts: null,
    compaction: new CompactionState(
      env.checkpoints.offsetOf(name, 'firstDirtyOffset'),
      env.clock.wallMs() + config.deleteRetentionMs,
    ),
  }
}

function existingSegment({ env, path }: LoadRequest, baseOffset: number): Segment {
  const segment = new Segment(env.writer, path, baseOffset)
  segment.onDisk = true
  segment.sizeBytes = segment.log.size() ?? 0
  return segment
}

/** Recovers the log's segments, offsets, leader epochs and producer state. */
async function recoverRecords(log: LogState, request: LoadRequest): Promise<RecoveryResult> {
  const { env, isDataLog, name, isClean } = request
  const fileSizes = new Map(log.segments.map((segment) => [segment, segment.sizeBytes]))
  const isEmpty = fileSizes.size === 0
  if (isEmpty) initEmptySegment(log)
  const hasEpochCheckpoint = await runReadsAsync(loadEpochs(log, isClean))
  if (!hasEpochCheckpoint && !isEmpty) log.epochFile.markStale()

  const checkpointedRecoveryPoint = isDataLog ? env.checkpoints.offsetOf(name, 'recoveryPoint') : 0
  const recoveryPoint = checkpointedRecoveryPoint ?? (isClean ? Infinity : 0)
  // Load only a flushed snapshot, with one exception: the snapshot at the start of the first
  // segment, which is the only record of the producers in the deleted segments.
  const snapshotOffsetMax = Math.max(recoveryPoint, log.segments[0]?.baseOffset ?? 0)
  const producerSnapshotOffset = await runReadsAsync(loadSnapshot(log, snapshotOffsetMax))
  // An operator may have copied the log into the log dir: it has no recovery point after a crash,
  // or the recovery point 0 after a clean shutdown. In that case, preserve whatever recovery
  // truncates in a `…-stray` directory.
  const mayBeCopiedByOperator = isDataLog && checkpointedRecoveryPoint === (isClean ? 0 : null)
  const quarantineDir = mayBeCopiedByOperator ? new QuarantineDir(log) : null
  const highWatermark = env.checkpoints.offsetOf(name, 'highWatermark') ?? 0
  const input: RecoveryInput = {
    fileSizes,
    recoveryPoint,
    // The metadata log needs no checkpoint: its recovery point is always 0, which is exact.
    hasRecoveryPointCheckpoint: !isDataLog || env.checkpoints.hasRecoveryPointCheckpoint,
    isContiguous: log.compaction.endGaps !== null || (!isClean && hasValidContiguousMarker(log)),
    quarantineDir,
    beforeTruncate: (offset, reason) => checkMayTruncate(request, offset, reason),
    leaderEpochMax: request.leaderEpochMax ?? Infinity,
    mustRewriteBatches: !isClean,
    highWatermark,
    producerSnapshotOffset,
    hasEpochCheckpoint,
    replayFromOffset: hasEpochCheckpoint ? producerSnapshotOffset : 0,
  }
  // After a crash, recovery rewrites each batch that it verifies, because a failed fsync may have
  // left the batch only in the page cache. Wait for those writes before each read, so that the
  // write queue stays short.
  const recovered = isEmpty
    ? { ...NOTHING_RECOVERED, logEnd: log.offsets.logStart }
    : await runReadsThrottled(recoverLog(log, input), () => env.writer.whenQueueDrained())
  const { tornSegment } = recovered
  if (tornSegment !== null) {
    await quarantineDir?.copyTail(tornSegment, fileSizes.get(tornSegment) ?? 0)
    tornSegment.truncateLogFile()
  }
  const recoveredEnd = deleteSegmentsBelowLogStart(log, recovered.logEnd)
  const hasLostFlushedRecords =
    checkpointedRecoveryPoint !== null && recoveredEnd < checkpointedRecoveryPoint
  const logEnd =
    (hasLostFlushedRecords
      ? await request.findSnapshotOffsetInRange?.(recoveredEnd, checkpointedRecoveryPoint)
      : null) ?? recoveredEnd
  log.offsets.initFromRecovery({ logEnd, recoveryPoint, highWatermark })
  // The loaded snapshot may include batches that the log no longer has.
  if (producerSnapshotOffset > logEnd) await runReadsAsync(reloadProducers(log, logEnd))
  // Fsync the truncation. Otherwise a power loss could bring the removed records back, after new
  // records or in their place.
  if (recovered.outcome.cut !== null) await syncLogEnd(log)
  if (logEnd === recoveredEnd) return recovered
  // The log has lost flushed records, and the application has a snapshot of its state that covers
  // their offsets (`findSnapshotOffsetInRange`). If new records reused those offsets, an
  // application that starts from the snapshot would never read them. So skip those offsets, and
  // treat them as damage.
  const damagedSegments = new Set([...recovered.damagedSegments, activeSegment(log)])
  return { ...recovered, damagedSegments, endsInDamage: true }
}

function checkMayTruncate(request: LoadRequest, offset: number, reason: string): void {
  if (request.mustNotTruncate?.() !== true) return
  const message = `Cannot open ${request.path}: it was closed cleanly, but is corrupt at offset ${offset} (${reason}), and no other node has a copy. Restore it from a backup. To truncate the log at that offset and lose the later records, remove ${request.env.path}/${CLEAN_SHUTDOWN_FILE}`
  throw new LogError('UNREADABLE', message)
}

/**
 * True if the log may have offset gaps and the log dir has a valid `highwater.contiguous` marker
 * file, which says that each unflushed segment began where the previous segment ended. The marker
 * is stale if Apache Kafka has since used the log dir and crashed. That case is detectable: unlike
 * Highwater, Kafka leaves the active segment's index preallocated to `segment.index.bytes`.
 */
function hasValidContiguousMarker(log: LogState): boolean {
  const { env, path, config } = log
  if (!mayHaveGapsIn(log) || !hasContiguousMarker(env.disk, env.path)) return false
  const index = env.disk.stat(
    `${path}/${offsetFileName(activeSegment(log).baseOffset, INDEX_SUFFIX)}`,
  )
  // Kafka rounds that size down to whole entries of 8 bytes.
  return (index?.sizeBytes ?? 0) < Math.max(config.indexSizeMaxBytes - 8, PREALLOCATED_BYTES_MIN)
}

function initEmptySegment(log: LogState): void {
  log.segments = [newSegment(log, log.offsets.logStart)]
}

/**
 * Deletes the segments below the log start offset, which remain if a crash interrupted their
 * deletion or a power loss undid it. Returns the log end offset afterwards.
 */
function deleteSegmentsBelowLogStart(log: LogState, logEnd: number): number {
  const { logStart } = log.offsets
  if (logEnd >= logStart) {
    deleteSegments(log, segmentsBelow(log, logStart))
    return logEnd
  }
  // The log end offset is below the log start offset: somebody removed files or restored an older
  // copy. Preserve the data in a `…-stray` directory.
  const quarantineDir = new QuarantineDir(log)
  for (const segment of log.segments.toReversed()) {
    if (segment.onDisk && segment.sizeBytes > 0) quarantineDir.moveSegmentIn(segment)
    else segment.deleteFiles()
  }
  log.snapshots.remove(() => true)
  log.producers.clear()
  initEmptySegment(log)
  return logStart
}

/**
 * Brings the leader epochs, producer snapshots, transactions and flush state in line with the
 * recovered offsets.
 */
async function reconcileDerivedState(
  log: LogState,
  request: LoadRequest,
  outcome: RecoveryOutcome,
): Promise<void> {
  const { flushState } = log
  const { logStart, highWatermark, logEnd } = log.offsets
  const active = activeSegment(log)
  if (active.onDisk) await runReadsAsync(active.loadAppendState(false))
  log.epochs.truncateFromEnd(logEnd)
  log.epochs.truncateFromStart(logStart)
  if (!request.isClean) {
    flushState.followsCrash = true
    // The previous process may have created or removed files without fsyncing the directory.
    log.directorySync.markDirty()
    // Write the epoch file again. If the previous process failed to fsync it, another fsync of the
    // same file could succeed without writing anything.
    if (log.epochs.latest >= 0) log.epochFile.markStale()
  }
  log.snapshots.remove((offset) => offset > logEnd)
  removeOldSnapshots(log)

  log.producers.onHighWatermark(highWatermark)

  flushState.bytesSinceFullFlush = unsyncedBytesOf(log)
  flushState.bytesSinceSnapshot =
    log.snapshots.latestOffset >= active.baseOffset
      ? flushState.bytesSinceFullFlush
      : active.sizeBytes
  const wasChangedByRecovery = outcome.cut !== null || outcome.warnings.length > 0
  // Every startup rebuilds the metadata log's indexes, so every close must write them again.
  flushState.needsFlushOnClose = wasChangedByRecovery || !request.isClean || !log.isDataLog
}

/**
 * Asserts the invariants that the first append and flush rely on. They must hold even if the files
 * were corrupt.
 */
function assertRecovered(log: LogState): void {
  const { segments, epochs, snapshots, offsets } = log
  const { logStart, logEnd } = offsets
  assert(!segments.some(({ isRemoved }) => isRemoved), 'a recovered log lists no removed segment')
  assert(segmentAt(log, logStart) === segments[0], 'the first segment holds the log start')
  assert(activeSegment(log).baseOffset <= logEnd, 'no recovered segment is beyond the log end')
  // Such a snapshot or epoch would be mistaken for the state of the records that get these offsets
  // next.
  assert(snapshots.latestOffset <= logEnd, 'no producer snapshot is beyond the recovered log end')
  const lastEpochStart = epochs.entries.at(-1)?.startOffset ?? 0
  assert(lastEpochStart <= logEnd, 'no leader epoch begins beyond the recovered log end')
}

/** Registers the log with the checkpoints and the background flusher of its log dir. */
async function registerWithLogDir(log: LogState): Promise<void> {
  const { env, flushState } = log
  // Read the checkpointed recovery point before `track`, which replaces it with the log's in-memory
  // value.
  const checkpointedRecoveryPoint = env.checkpoints.offsetOf(log.name, 'recoveryPoint') ?? 0
  const untrack = log.isDataLog ? env.checkpoints.track(log) : null
  try {
    // The log ends below its checkpointed recovery point, perhaps because an older copy was
    // restored. Lower the checkpoint now, or recovery would trust new, unflushed records there.
    if (checkpointedRecoveryPoint > log.offsets.recoveryPoint)
      await env.checkpoints.write('recoveryPoint')
    // Reset the cleaner's first dirty offset too, or the cleaner would treat those new records as
    // compacted. Reset it to 0, because it is unknown how far an older copy was compacted.
    if ((log.compaction.firstDirtyOffset ?? 0) > log.offsets.logEnd)
      await lowerCleanerCheckpoint(log, 0)
  } catch (error) {
    // Restore the checkpoint entries, so that the next attempt to open the log compares it with the
    // original values.
    untrack?.()
    throw error
  }
  if (
    log.offsets.recoveryPoint === log.offsets.logEnd &&
    flushState.bytesSinceFullFlush === 0 &&
    !log.epochFile.isStale &&
    !hasUnsavedEndGaps(log)
  )
    return
  // Schedule a flush that advances the recovery point. Otherwise a process that crashes again and
  // again would have more to verify at each startup.
  scheduleFullFlush(log)
}

/**
 * Reads `leader-epoch-checkpoint`. Returns false, and leaves the log without epochs, if the file
 * does not cover all flushed records. Apache Kafka may shorten the file before the deletion of old
 * segments is durable, so a crash can bring back records whose epochs the file no longer has.
 */
function* loadEpochs(log: LogState, isClean: boolean): ReadSteps<boolean> {
  if (!log.epochFile.load()) return false
  // The metadata log does not checkpoint its log start offset, so its deleted records reappear at
  // every startup. They need no epochs, because a snapshot covers them.
  if (isClean || !log.isDataLog) return true
  const firstEpochStart = log.epochs.entries[0]?.startOffset ?? 0
  // If the log begins with an offset gap, it is valid for the first epoch to begin above the log
  // start offset.
  if (
    firstEpochStart <= log.offsets.logStart ||
    !(yield* mayHaveRecordsBelow(log, firstEpochStart))
  )
    return true
  log.epochs.truncateFromEnd(0)
  return false
}

/**
 * True if the first batch that reaches the log start offset begins below `offset`, or cannot be
 * read.
 */
function* mayHaveRecordsBelow({ segments, offsets }: LogState, offset: number): ReadSteps<boolean> {
  for (const { log: file, baseOffset, sizeBytes: end } of segments) {
    let first: number | null = null
    const range = { file, from: 0, end, baseOffset }
    const { problem } = yield* scanBatches(range, HEADERS_ONLY_ASYNC, (header) => {
      if (offsetEndOf(header) > offsets.logStart) first = header.baseOffset
      return first === null
    })
    if (first !== null) return first < offset
    if (problem !== null) return true
  }
  return false
}

/**
 * Logs recovery's warnings about indexes and corrupt ranges (the event `log.rebuilt`), and its
 * truncation of the log (`log.cut`).
 */
function reportRecovery(log: LogState, outcome: RecoveryOutcome): void {
  const { cut: truncation, warnings, verifiedBytes } = outcome
  for (const warning of warnings)
    log.env.telemetry.log('warn', 'log.rebuilt', `${log.name}: ${warning}`)
  if (truncation === null) return
  log.env.telemetry.log(
    'warn',
    'log.cut',
    `${log.name}: truncated ${truncation.sizeBytes} bytes above the recovery point, at byte ${truncation.position} of segment ${truncation.segmentBaseOffset}: ${truncation.reason}. The log ends at ${truncation.offset}`,
    { verifiedBytes, logEnd: truncation.offset },
  )
}
