/**
 * Finds where a log ends, and rebuilds its indexes, leader epochs and producer state.
 *
 * {@link recoverLog} takes a log that has its segments, its epoch file and a producer snapshot loaded,
 * and the {@link RecoveryInput} from the checkpoints. {@link RecoveryResult} says what the caller
 * must still do. Recovery fsyncs nothing. Its generators yield file reads (disk/read-steps.ts).
 *
 * Batches at or above the recovery point may be unflushed. Recovery verifies and reindexes each,
 * and truncates the log at the first bad one, as org.apache.kafka.storage.internals.log.LogLoader
 * does. It differs from Kafka in two ways:
 *
 * - It trusts the batches below the recovery point, and reads only the necessary headers. It never
 *   truncates at "damage" (corrupt bytes below the recovery point): the log continues after the
 *   damage, and reading it returns `corrupt`. (Kafka deletes everything after it.)
 * - Its cost depends on the unflushed bytes, not on the log's size. Reading begins at the last
 *   index entry below the recovery point, or at the last producer snapshot if that is earlier.
 *   (Kafka reads the whole segment.)
 *
 * Corrupt files are expected input. So the assertions here check only recovery's own invariants,
 * never the contents of a file.
 */
import { assert } from '#foundation/base'
import { offsetEndOf } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { addEndGap, findLostEnd, listsEndGap } from '../damage/end-gaps.ts'
import { RewritingWindow } from '../disk/file-window.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import type { EpochEntry } from '../epochs/leader-epochs.ts'
import { segmentAfter, mayHaveGapsIn } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import {
  loadSnapshot,
  positionOfOffset,
  createProducerReplayer,
} from '../producers/producer-replay.ts'
import type { ReplayBatch } from '../producers/producer-replay.ts'
import type { CorruptRange } from '../results.ts'
import type { CutTail, RecoveryOutcome } from '../results.ts'
import { findNextBatch, scanBatches, VERIFY_CHUNK_BYTES } from '../segments/scan.ts'
import type { ScanResult } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'
import { deleteSegments } from '../write/roll.ts'
import { canContinueIndexes } from './check-indexes.ts'
import type { QuarantineDir } from './quarantine-dir.ts'
import { scanFlushedBatches } from './read-flushed.ts'
import type { FlushedRange } from './read-flushed.ts'

/** The value for `inPageCache` arguments: recovery always reads off the event loop. */
const OFF_EVENT_LOOP = false

/**
 * Recovery accepts a gap of at least this many offsets between two segments of a compacted log. An
 * append leaves such a gap when its offsets would overflow the segment's 32-bit relative offsets. A
 * tail that was lost in a crash is never this long.
 */
const OFFSET_OVERFLOW_GAP = 2 ** 30

export interface RecoveryInput {
  /** The file size of each segment, before recovery changes it. */
  readonly fileSizes: ReadonlyMap<Segment, number>
  /**
   * All records below this offset were flushed. Infinity if the log dir was stopped cleanly and the
   * checkpoint has no entry for this log.
   */
  readonly recoveryPoint: number
  /** The log dir has a recovery point checkpoint. Without one, `recoveryPoint` is a guess. */
  readonly hasRecoveryPointCheckpoint: boolean
  /**
   * True if each unflushed segment is known to have begun where the previous segment ended, even in
   * a compacted log, apart from the gaps that the log lists.
   */
  readonly isContiguous: boolean
  /**
   * If set, the segments that recovery removes are not deleted, but moved to this directory, where
   * an operator can inspect them. Its name ends in `-stray`, so it is never loaded as a log.
   */
  readonly quarantineDir: QuarantineDir | null
  /** Called before any record is removed from the end. It may throw to prevent the truncation. */
  readonly beforeTruncate: (offset: number, reason: string) => void
  /** The writer never uses a higher leader epoch, so a batch with one has a flipped bit. */
  readonly leaderEpochMax: number
  /** The checkpointed high watermark. */
  readonly highWatermark: number
  /** The loaded producer state already includes the batches below this offset. */
  readonly producerSnapshotOffset: number
  /**
   * An fsync may have failed in the previous process. The kernel then marks unwritten pages as
   * clean, and no later fsync writes them ("fsyncgate"). So recovery must rewrite the batches that
   * it keeps.
   */
  readonly mustRewriteBatches: boolean
  /** The leader epoch checkpoint exists. It lists the epochs of all flushed records. */
  readonly hasEpochCheckpoint: boolean
  /** Recovery must read the headers from this offset on, for producers and leader epochs. */
  readonly replayFromOffset: number
}

export interface RecoveryResult {
  readonly outcome: RecoveryOutcome
  /**
   * The offset after the last valid batch. The offset is below the log start offset if the segment
   * files do not match the checkpoint.
   */
  readonly logEnd: number
  /** Segments with damage in flushed records, which the caller must scan and reindex. */
  readonly damagedSegments: ReadonlySet<Segment>
  /** The segment whose file continues after its last valid batch. The caller truncates it. */
  readonly tornSegment: Segment | null
  /** The last segment has lost flushed records at its end. The caller rolls the log. */
  readonly endsInDamage: boolean
}

/** Makes the segments, indexes, epochs and producers of `log` match the valid batches on disk. */
export function* recoverLog(log: LogState, input: RecoveryInput): ReadSteps<RecoveryResult> {
  const recovery = new Recovery(log, input)
  const outcome = yield* recovery.run()
  const { logEnd, damagedSegments, tornSegment, endsInDamage } = recovery
  return { outcome, logEnd, damagedSegments, tornSegment, endsInDamage }
}

class Recovery {
  logEnd = 0
  readonly damagedSegments = new Set<Segment>()
  tornSegment: Segment | null = null
  endsInDamage = false
  readonly #log: LogState
  readonly #input: RecoveryInput
  readonly #replay: ReplayBatch
  /** Messages for the operator about rebuilt indexes, trimmed bytes and damage. */
  readonly #warnings: string[] = []
  #verifiedBytes = 0
  /** The invalid tail that is truncated from the log (`cut` in the outcome); null if none is. */
  #truncation: CutTail | null = null
  /** The lowest leader epoch that the next unflushed batch may have. */
  #epochMin = -1
  /**
   * True once the scan has accepted an offset gap. It accepts one in any log if the batch after the
   * gap ends where the next batch begins. From then on the log is treated as compacted, whatever
   * its current `cleanup.policy` is.
   */
  #hasGaps = false
  /**
   * A new leader epoch seen in the last flushed batch. It is held here until the next batch shows
   * that it is not a bit flip: see `#trackLeaderEpoch`.
   */
  #unconfirmedEpoch: EpochEntry | null = null

  constructor(log: LogState, input: RecoveryInput) {
    this.#log = log
    this.#input = input
    this.#replay = createProducerReplayer(log, input.highWatermark)
  }

  *run(): ReadSteps<RecoveryOutcome> {
    const log = this.#log
    let first = this.#firstSegmentToVerify()
    yield* this.#replayOlderSegments(first)
    let offsetEnd = log.segments[first]?.baseOffset ?? log.offsets.logStart
    for (let index = first; index < log.segments.length; index++) {
      const segment = log.segments[index] as Segment
      if (
        index > first &&
        (this.#truncation !== null || !this.#continuesPrevious(segment, offsetEnd))
      ) {
        if (segment.baseOffset > log.offsets.logStart) {
          const problem = `the segment does not begin at ${offsetEnd}, where the previous one ends`
          this.#removeSegmentsFrom(
            index,
            offsetEnd,
            this.#truncation === null ? problem : 'the previous segment was truncated',
          )
          break
        }
        yield* this.#removeSegmentsBefore(index)
        index = 0
        first = 0
        offsetEnd = segment.baseOffset
      }
      if (index > first) this.#judgeEndGap(log.segments[index - 1] as Segment, offsetEnd)
      this.endsInDamage = false
      offsetEnd = yield* this.#recoverSegment(segment)
    }
    const { hasEpochCheckpoint } = this.#input
    if (this.#unconfirmedEpoch !== null && !hasEpochCheckpoint)
      this.#assignEpoch(this.#unconfirmedEpoch)
    this.logEnd = Math.max(offsetEnd, log.segments.at(-1)?.baseOffset ?? 0)
    for (const segment of log.segments.slice(first, -1)) segment.indexes.addTimeEntry()
    this.#assertResult()
    return {
      verifiedBytes: this.#verifiedBytes,
      cut: this.#truncation,
      warnings: this.#warnings,
    }
  }

  #assertResult(): void {
    const { segments, offsets } = this.#log
    const first = segments[0]?.baseOffset ?? Infinity
    assert(first <= offsets.logStart, 'recovery keeps the segment that holds the log start')
    if (this.tornSegment === null) return
    assert(
      this.tornSegment === segments.at(-1),
      'recovery truncates only the last segment, and leaves no hole',
    )
    assert(this.#truncation !== null, 'recovery reports a truncation, so that it is fsynced')
  }

  /**
   * The index of the segment that holds the last flushed record. Recovery starts there even if that
   * segment has no unflushed records, because the roll may have changed its indexes after the
   * flush.
   */
  #firstSegmentToVerify(): number {
    const { recoveryPoint } = this.#input
    const firstUnflushed = this.#log.segments.findIndex(
      ({ baseOffset }) => baseOffset >= recoveryPoint,
    )
    if (firstUnflushed === -1) return this.#log.segments.length - 1
    return Math.max(0, firstUnflushed - 1)
  }

  /**
   * True if the segment continues the previous one, which ends at `offsetEnd`. An offset gap that
   * compaction cannot explain means that the previous segment lost its tail in a crash, and
   * recovery then drops the later segments to avoid a hole. Without a checkpoint a gap is accepted:
   * the topic may have been compacted in the past.
   */
  #continuesPrevious(segment: Segment, offsetEnd: number): boolean {
    const { hasRecoveryPointCheckpoint, isContiguous } = this.#input
    const gap = segment.baseOffset - offsetEnd
    if (gap <= 0 || !hasRecoveryPointCheckpoint) return gap >= 0
    if (!mayHaveGapsIn(this.#log)) return false
    const endGaps = this.#log.compaction.endGaps ?? []
    if (listsEndGap(endGaps, { offset: offsetEnd, offsetEnd: segment.baseOffset })) return true
    return !isContiguous || segment.baseOffset <= this.#flushedEnd || gap >= OFFSET_OVERFLOW_GAP
  }

  get #flushedEnd(): number {
    return Math.max(this.#input.recoveryPoint, this.#log.compaction.firstDirtyOffset ?? 0)
  }

  /** Reports a sealed segment that stays although it has lost its batches from `offsetEnd` on. */
  #judgeEndGap(segment: Segment, offsetEnd: number): void {
    const lost = findLostEnd(this.#log, segment, { position: segment.sizeBytes, offsetEnd })
    if (lost === null) return
    // Only the full flush after an overflow lists its gap.
    const isOverflow =
      lost.offsetEnd > this.#flushedEnd && lost.offsetEnd - lost.offset >= OFFSET_OVERFLOW_GAP
    if (isOverflow) addEndGap(this.#log, lost)
    else this.#reportDamage(segment, [lost])
  }

  #removeSegmentsFrom(index: number, offsetEnd: number, reason: string): void {
    const log = this.#log
    const dropped = log.segments.slice(index)
    const first = dropped[0]
    if (first === undefined) return
    const isUnflushed = first.baseOffset >= this.#input.recoveryPoint
    assert(isUnflushed, 'recovery drops no segment that begins below the recovery point')
    this.#input.beforeTruncate(offsetEnd, reason)
    log.segments = log.segments.slice(0, index)
    const { quarantineDir, fileSizes } = this.#input
    const sizeBytes = dropped.reduce((sum, segment) => sum + (fileSizes.get(segment) ?? 0), 0)
    // Remove the newest segment first, so that a crash in between leaves no gap.
    if (quarantineDir === null) deleteSegments(log, dropped.toReversed())
    else for (const segment of dropped.toReversed()) quarantineDir.moveSegmentIn(segment)
    this.#truncation ??= {
      offset: offsetEnd,
      segmentBaseOffset: first.baseOffset,
      position: 0,
      sizeBytes: 0,
      reason,
    }
    this.#truncation = { ...this.#truncation, sizeBytes: this.#truncation.sizeBytes + sizeBytes }
  }

  /** Deletes segments that retention had removed and a power loss brought back. */
  *#removeSegmentsBefore(index: number): ReadSteps<void> {
    const log = this.#log
    this.#truncation = null
    this.tornSegment = null
    deleteSegments(log, log.segments.slice(0, index))
    // Reload the producer state, to drop what the batches of the deleted segments have added.
    // `producerSnapshotOffset` lies in those segments or at their end, so all remaining batches are
    // applied.
    yield* loadSnapshot(log, log.segments[0]?.baseOffset ?? 0)
  }

  /**
   * Rebuilds the producer state and leader epochs from the flushed segments before index `first`.
   * Skips the batches below `replayFromOffset`, which the snapshot and the epoch checkpoint cover.
   */
  *#replayOlderSegments(first: number): ReadSteps<void> {
    const { fileSizes, replayFromOffset } = this.#input
    const log = this.#log
    for (let index = 0; index < first; index++) {
      const segment = log.segments[index] as Segment
      const end = fileSizes.get(segment) ?? 0
      segment.sizeBytes = end
      segment.durability.assumeSynced()
      const next = log.segments[index + 1]
      if (next === undefined || next.baseOffset <= replayFromOffset) continue
      const from = yield* positionOfOffset(log, segment, replayFromOffset)
      const range = this.#flushedRange(segment, from, end, next.baseOffset)
      const scan = yield* scanFlushedBatches(range, (header, _, buffer) => {
        this.#applyBatch(header, buffer)
      })
      this.#reportDamage(segment, scan.damage)
      if (scan.position === end)
        this.#judgeEndGap(segment, Math.max(scan.offsetEnd, replayFromOffset))
    }
  }

  /**
   * Returns the offset after the last batch of the segment.
   *
   * `segment.sizeBytes` begins as the file's size. Truncating the indexes lowers it to the last
   * index entry that stays, and each indexed batch raises it. If it ends below the file's size, the
   * rest must be truncated.
   */
  *#recoverSegment(segment: Segment): ReadSteps<number> {
    const { fileSizes, recoveryPoint, replayFromOffset } = this.#input
    const end = fileSizes.get(segment) ?? 0
    segment.sizeBytes = end
    let from = 0
    if (recoveryPoint > segment.baseOffset) {
      const replayPosition = yield* positionOfOffset(this.#log, segment, replayFromOffset)
      const reindexPosition = yield* this.#truncateIndexesToRecoveryPoint(segment, end)
      from = Math.min(replayPosition, reindexPosition)
    } else {
      segment.indexes.reset()
      yield* segment.truncateIndexesTo(segment.baseOffset, OFF_EVENT_LOOP)
    }
    yield* segment.loadAppendState(OFF_EVENT_LOOP)

    let scan = yield* this.#replayFlushedBatches(segment, from, end)
    segment.durability.syncedBytes = scan.position
    if (scan.position < end && scan.problem === null) {
      scan = yield* this.#verifyUnflushedBatches(segment, scan.position, end, scan.offsetEnd)
    }
    assert(segment.sizeBytes <= end, 'a recovered segment claims only bytes that its file has')
    if (segment.sizeBytes === end) return scan.offsetEnd
    const isComplete = segmentAfter(this.#log, segment)?.baseOffset === scan.offsetEnd
    // If the next segment begins where the valid batches end, no record is missing.
    if (isComplete) this.#trimTrailingBytes(segment, end)
    else this.#recordTornTail(segment, end, scan)
    return scan.offsetEnd
  }

  /**
   * Truncates the indexes to the recovery point. If they do not match the log, empties them for a
   * rebuild. Returns the position from which the batches must be indexed again.
   */
  *#truncateIndexesToRecoveryPoint(segment: Segment, end: number): ReadSteps<number> {
    const offset = Math.min(this.#input.recoveryPoint, Number.MAX_SAFE_INTEGER)
    const position = yield* segment.truncateIndexesTo(offset, OFF_EVENT_LOOP)
    if (yield* canContinueIndexes(segment, { offset, position, end })) return position
    this.#warnings.push(`the index of segment ${segment.baseOffset} did not match its log file`)
    segment.indexes.offsets.file.reset()
    segment.indexes.times.reset()
    return yield* segment.truncateIndexesTo(offset, OFF_EVENT_LOOP)
  }

  /**
   * Adds the replayed aborts that the segment's transaction index lacks at its end, as in a copy of
   * a running partition's folder. The scrub finds any earlier ones.
   */
  *#completeTxnIndex(segment: Segment, replayed: readonly AbortedTxn[]): ReadSteps<void> {
    if (replayed.length === 0) return
    const { txns } = segment.indexes
    const indexedLast = (yield* txns.entries(OFF_EVENT_LOOP)).at(-1)?.lastOffset ?? -1
    const missing = replayed.filter(({ lastOffset }) => lastOffset > indexedLast)
    if (missing.length === 0) return
    for (const txn of missing) txns.add(txn)
    this.#warnings.push(
      `the transaction index of segment ${segment.baseOffset} lacked ${missing.length} aborted transaction(s)`,
    )
  }

  /** Replays the batch headers up to the recovery point, and skips damaged ranges. */
  *#replayFlushedBatches(segment: Segment, from: number, end: number): ReadSteps<ScanResult> {
    const { recoveryPoint } = this.#input
    const reindexPosition = segment.sizeBytes
    const range = this.#flushedRange(segment, from, end, recoveryPoint)
    const aborts: AbortedTxn[] = []
    const flushed = yield* scanFlushedBatches(range, (header, position, buffer) => {
      const aborted = this.#applyBatch(header, buffer)
      if (aborted !== null) aborts.push(aborted)
      if (position >= reindexPosition) segment.indexBatch(header, position, this.#log.config)
    })
    yield* this.#completeTxnIndex(segment, aborts)
    this.#reportDamage(segment, flushed.damage)
    const { position, offsetEnd } = flushed
    // If the last segment ends below the recovery point at a batch boundary, an older copy of the
    // log was restored, which is not damage. If an inactive segment ends that early, it has lost
    // records, unless retention has removed them. In a compacted log, `#judgeEndGap` decides.
    const isInactive = segmentAfter(this.#log, segment) !== null
    const endsBelowRecoveryPoint =
      offsetEnd < recoveryPoint && this.#log.offsets.logStart < recoveryPoint
    const hasLostRecords =
      flushed.isEndMissing || (isInactive && endsBelowRecoveryPoint && !range.mayHaveGaps)
    // Without a checkpoint there is no evidence that records are missing.
    if (!hasLostRecords || recoveryPoint === Infinity) return { position, offsetEnd, problem: null }
    // Flushed records are missing at the end. Report them as damage, and continue the log after
    // them, so that no new record gets their offsets. If the damage extends beyond the recovery
    // point, the valid batches after it are truncated like any other incomplete tail.
    const tailPosition = yield* findNextBatch({
      ...range,
      from: position + 1,
      offsetMin: recoveryPoint,
    })
    segment.sizeBytes = tailPosition ?? end
    this.damagedSegments.add(segment)
    this.#log.producers.markMissing({ offset: offsetEnd, offsetEnd: recoveryPoint })
    this.endsInDamage = true
    const problem = tailPosition === null ? null : 'the preceding batches are damaged'
    return { position: segment.sizeBytes, offsetEnd: recoveryPoint, problem }
  }

  #flushedRange(segment: Segment, from: number, end: number, offsetEnd: number): FlushedRange {
    const { hasRecoveryPointCheckpoint } = this.#input
    return {
      file: segment.log,
      from,
      end,
      baseOffset: segment.baseOffset,
      offsetEnd,
      mayHaveGaps: mayHaveGapsIn(this.#log) || !hasRecoveryPointCheckpoint,
    }
  }

  *#verifyUnflushedBatches(
    segment: Segment,
    from: number,
    end: number,
    offsetMin: number,
  ): ReadSteps<ScanResult> {
    const { log: file, baseOffset } = segment
    const nextOffset = segmentAfter(this.#log, segment)?.baseOffset ?? -1
    const mayHaveGaps = mayHaveGapsIn(this.#log) || this.#hasGaps
    const range = { file, from, end, baseOffset, offsetMin, nextOffset, mayHaveGaps }
    let previousEnd = offsetMin
    let staleReason: string | null = null
    const chunkBytes = Math.min(VERIFY_CHUNK_BYTES, end - from)
    const rewritingWindow = this.#input.mustRewriteBatches
      ? new RewritingWindow(file, end, chunkBytes)
      : undefined
    const scan = yield* scanBatches(
      range,
      { verify: true, inPageCache: OFF_EVENT_LOOP },
      (header, position, buffer) => {
        staleReason = this.#staleEpochReason(header)
        if (staleReason !== null) return false
        if (header.baseOffset > previousEnd) this.#hasGaps = true
        previousEnd = offsetEndOf(header)
        segment.indexBatch(header, position, this.#log.config)
        const aborted = this.#applyBatch(header, buffer)
        if (aborted !== null) segment.indexes.txns.add(aborted)
        return true
      },
      rewritingWindow,
    )
    rewritingWindow?.rewriteUpTo(scan.position)
    const isRewritten =
      rewritingWindow === undefined || rewritingWindow.rewrittenBytes === scan.position - from
    assert(isRewritten, 'recovery rewrites all batches that a failed fsync may have lost')
    const isIndexed = scan.position === from || segment.sizeBytes === scan.position
    assert(isIndexed, 'a recovered segment ends with its last verified batch')
    this.#verifiedBytes += scan.position - from
    if (scan.problem !== null && this.#hasGaps && !mayHaveGaps) {
      // The scan has found an offset gap, so the log is compacted. Verify the rejected batch again,
      // this time with gaps allowed.
      return yield* this.#verifyUnflushedBatches(segment, scan.position, end, scan.offsetEnd)
    }
    return { ...scan, problem: staleReason ?? scan.problem }
  }

  /**
   * Detects a truncated batch that a power loss brought back. Returns the reason, or null. Leader
   * epochs never decrease, so a batch is stale if its epoch is below that of the previous batch, or
   * below an epoch whose start offset in the epoch checkpoint is exactly the recovery point.
   */
  #staleEpochReason({ leaderEpoch, baseOffset }: BatchHeader): string | null {
    const { leaderEpochMax } = this.#input
    if (leaderEpoch > leaderEpochMax)
      return `leader epoch ${leaderEpoch} at offset ${baseOffset}, where only ${leaderEpochMax} is possible`
    const { recoveryPoint } = this.#input
    const { epochs } = this.#log
    const epochStartsAtRecoveryPoint = epochs.epochEndOffsetAt(recoveryPoint - 1) === recoveryPoint
    const epochMin = Math.max(
      this.#epochMin,
      epochStartsAtRecoveryPoint ? epochs.epochAt(recoveryPoint) : -1,
    )
    if (leaderEpoch >= 0 && leaderEpoch < epochMin) {
      return `leader epoch ${leaderEpoch} at offset ${baseOffset}, lower than the earlier epoch ${epochMin}`
    }
    this.#epochMin = leaderEpoch
    return null
  }

  /**
   * Trims the bytes after the last batch of a segment that has all its records. Such bytes are not
   * a reason to truncate the rest of the log.
   */
  #trimTrailingBytes(segment: Segment, end: number): void {
    const { baseOffset, sizeBytes } = segment
    this.#warnings.push(
      `removed ${end - sizeBytes} bytes after the last batch of segment ${baseOffset}`,
    )
    segment.truncateLogFile()
  }

  /** Records that the segment ends in an incomplete write, which the caller must truncate. */
  #recordTornTail(segment: Segment, end: number, scan: ScanResult): void {
    const reason = scan.problem ?? 'trailing bytes follow the last batch'
    this.#input.beforeTruncate(scan.offsetEnd, reason)
    this.#truncation = {
      offset: scan.offsetEnd,
      segmentBaseOffset: segment.baseOffset,
      position: segment.sizeBytes,
      sizeBytes: end - segment.sizeBytes,
      reason,
    }
    this.tornSegment = segment
  }

  /**
   * Applies a batch to the leader epochs and the producer state. Returns the transaction it
   * aborted.
   */
  #applyBatch(header: BatchHeader, buffer: Buffer): AbortedTxn | null {
    const { baseOffset, leaderEpoch } = header
    this.#trackLeaderEpoch(leaderEpoch, baseOffset)
    if (header.producerId < 0 || baseOffset < this.#input.producerSnapshotOffset) return null
    return this.#replay(header, buffer)
  }

  /**
   * Adds a batch's leader epoch to the epoch cache. The CRC does not cover that field, so a bit
   * flip in a flushed header can produce a bogus epoch, which would make later batches look stale.
   * So a flushed batch's epoch that the checkpoint lacks is accepted only if the next batch has the
   * same epoch. Without a checkpoint it is also accepted if the next batch has a higher epoch, or
   * if no batch follows.
   */
  #trackLeaderEpoch(epoch: number, startOffset: number): void {
    const { epochs } = this.#log
    const { recoveryPoint, hasEpochCheckpoint } = this.#input
    // The header or the checkpoint may have a flipped bit, so take the lower epoch.
    if (startOffset < recoveryPoint && hasEpochCheckpoint) {
      this.#epochMin = Math.min(epoch, epochs.epochAt(startOffset))
    }
    const unconfirmed = this.#unconfirmedEpoch
    this.#unconfirmedEpoch = null
    const isConfirmed = unconfirmed !== null && epoch >= unconfirmed.epoch
    if (isConfirmed && (!hasEpochCheckpoint || epoch === unconfirmed.epoch))
      this.#assignEpoch(unconfirmed)
    if (epoch <= epochs.latest) return
    if (startOffset >= recoveryPoint) this.#assignEpoch({ epoch, startOffset })
    else this.#unconfirmedEpoch = { epoch, startOffset }
  }

  #assignEpoch({ epoch, startOffset }: EpochEntry): void {
    this.#log.epochs.assign(epoch, startOffset)
  }

  #reportDamage(segment: Segment, damage: readonly CorruptRange[]): void {
    const { name, producers } = this.#log
    const { producerSnapshotOffset } = this.#input
    for (const { position, offset, offsetEnd, problem } of damage) {
      const affectsProducerState = offsetEnd > producerSnapshotOffset
      if (affectsProducerState)
        producers.markMissing({ offset: Math.max(offset, producerSnapshotOffset), offsetEnd })
      const message = `${name}: flushed records are damaged in segment ${segment.baseOffset} at byte ${position}, from offset ${offset} on: ${problem}`
      this.#warnings.push(message)
      this.damagedSegments.add(segment)
    }
  }
}
