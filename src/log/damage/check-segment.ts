/**
 * Scans a whole segment for damage (flushed bytes that fail validation) and checks its indexes.
 * This runs after a read has found a problem in the segment, and as part of the scrub, the periodic
 * background check of all logs. The generators yield their file reads (`ReadSteps`), for the caller
 * to perform.
 */
import type { BatchHeader } from '../../records/index.ts'
import { replaceDamage } from './damage.ts'
import { IndexBuilder } from '../segments/index-builder.ts'
import { IndexVerifier } from './index-check.ts'
import {
  activeSegment,
  mayHaveGapsIn,
  offsetEndOfSegment,
  captureLogVersion,
} from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { ProducerEntry } from '../producers/producer-entry.ts'
import { affectsTransactions } from '../producers/producers.ts'
import { invalidateSealedSegmentCache } from '../sealed-segments.ts'
import { HEADERS_ONLY_ASYNC, scanBatches } from '../segments/scan.ts'
import type { BatchCallback } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import { restartOnTruncation, runReadsThrottled } from '../disk/read-steps.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { scanForDamage } from './damage-scan.ts'
import { TxnIndexCheck } from './txn-check.ts'
import { scheduleFullFlush } from '../flush/log-flush.ts'

/**
 * Scans the segment for damage, records it, and rebuilds its indexes so that reads find the batches
 * after it.
 *
 * @returns false if the scan's result was discarded, because the segment was truncated, repaired or
 *   removed in the meantime
 */
export function* checkAndReindex(log: LogState, segment: Segment): ReadSteps<boolean> {
  const end = segment.sizeBytes
  const builder = new IndexBuilder(segment.baseOffset, log.config.indexIntervalBytes)
  const isScanValid = yield* scanAndRecordDamage(log, segment, (header, position) => {
    builder.addBatch(header, position)
  })
  // Reindex even without damage: in that case a wrong index caused the problem.
  if (isScanValid) yield* reindex(log, segment, builder, end)
  return isScanValid
}

/**
 * Scrubs all segments, awaiting `throttle` before each read. Returns a message for each wrong index
 * that it rebuilt.
 */
export async function scrubLog(
  log: LogState,
  throttle: (sizeBytes: number) => Promise<void>,
): Promise<string[]> {
  const problems: string[] = []
  for (const segment of log.segments) {
    const isEmptyActiveSegment = segment.sizeBytes === 0 && segment === activeSegment(log)
    if (segment.isRemoved || isEmptyActiveSegment) continue
    try {
      const reads = restartOnTruncation(log, () => scrubSegment(log, segment))
      const indexProblems = await runReadsThrottled(reads, throttle)
      // A full flush also fsyncs the indexes, which makes the rebuilt ones durable.
      if (indexProblems.length > 0) scheduleFullFlush(log)
      for (const problem of indexProblems)
        problems.push(`segment ${segment.baseOffset}: ${problem}`)
    } catch (error) {
      if (!segment.isRemoved) throw log.env.health.handleError(error)
    }
  }
  return problems
}

/**
 * Like {@link checkAndReindex}, but also compares a non-active segment's indexes with its batches
 * and rebuilds the wrong ones.
 *
 * @returns what was wrong with the indexes
 */
function* scrubSegment(log: LogState, segment: Segment): ReadSteps<string[]> {
  if (segment === activeSegment(log)) {
    yield* scanAndRecordDamage(log, segment, () => {})
    return []
  }
  const end = segment.sizeBytes
  const builder = new IndexBuilder(segment.baseOffset, log.config.indexIntervalBytes)
  const inPageCache = false
  const offsets = yield* segment.indexes.offsets.entries(inPageCache)
  const indexCheck = new IndexVerifier(offsets, yield* segment.indexes.times.entries(inPageCache))
  const txnCheck = TxnIndexCheck.of(
    producersWithOpenTxnsAt(log, segment.baseOffset),
    segment.baseOffset < (log.compaction.firstDirtyOffset ?? 0),
  )
  const isScanValid = yield* scanAndRecordDamage(log, segment, (header, position, buffer) => {
    builder.addBatch(header, position)
    indexCheck.addBatch(header, position)
    txnCheck?.addBatch(header, buffer)
  })
  if (!isScanValid) return []
  const isUnchanged = captureLogVersion(log)
  if (segment.damage.length > 0) {
    yield* reindex(log, segment, builder, end)
    return []
  }
  const isSealed = true
  const { offsetIndex, timeIndex } = indexCheck.problems(isSealed)
  const problems: string[] = []
  if (offsetIndex !== null) problems.push(`offset index: ${offsetIndex}`)
  if (timeIndex !== null) problems.push(`time index: ${timeIndex}`)
  // An index that may have a bit flip, but is not provably wrong, is rebuilt without a report.
  if (problems.length > 0 || indexCheck.mayHaveBitFlip) yield* reindex(log, segment, builder, end)
  const entries = yield* segment.indexes.txns.entries(inPageCache)
  const txnIndexProblem = txnCheck?.findMismatch(entries) ?? null
  if (txnIndexProblem === null || txnCheck === null) return problems
  // Leave the index alone if the log was closed or the segment removed during the read.
  if (!isUnchanged([segment])) return problems
  invalidateSealedSegmentCache(log)
  segment.indexes.txns.replace(entries, txnCheck.expectedEntries(entries))
  return [...problems, `transaction index: ${txnIndexProblem}`]
}

/**
 * The producers with open transactions at the segment's base offset; null if there is no producer
 * snapshot at that offset.
 */
function producersWithOpenTxnsAt(
  log: LogState,
  baseOffset: number,
): readonly ProducerEntry[] | null {
  return baseOffset === 0 ? [] : log.snapshots.readAt(baseOffset, affectsTransactions)
}

/**
 * Scans the segment and records its damage. Returns false if the segment was truncated, repaired or
 * removed in the meantime.
 */
export function* scanAndRecordDamage(
  log: LogState,
  segment: Segment,
  visit: BatchCallback,
): ReadSteps<boolean> {
  const isUnchanged = captureLogVersion(log)
  const { repairWriteCount } = segment
  const range = {
    file: segment.log,
    end: segment.sizeBytes,
    baseOffset: segment.baseOffset,
    offsetEnd: offsetEndOfSegment(log, segment),
    mayHaveGaps: mayHaveGapsIn(log),
    epochs: log.epochs,
  }
  const damage = yield* scanForDamage(range, visit)
  if (!isUnchanged([segment]) || segment.repairWriteCount !== repairWriteCount) return false
  segment.wasScannedForDamage = true
  replaceDamage(log, segment, damage)
  return true
}

/**
 * Adds the batches that were appended since the scan, from position `from` on, and then replaces
 * the indexes in one synchronous step.
 */
function* reindex(
  log: LogState,
  segment: Segment,
  builder: IndexBuilder,
  from: number,
): ReadSteps<void> {
  const { baseOffset, log: file } = segment
  const isUnchanged = captureLogVersion(log)
  const addBatch = (header: BatchHeader, position: number): boolean => {
    builder.addBatch(header, position)
    return true
  }
  while (from < segment.sizeBytes) {
    const end = segment.sizeBytes
    const scan = yield* scanBatches({ file, from, end, baseOffset }, HEADERS_ONLY_ASYNC, addBatch)
    // Keep the old indexes after a concurrent truncation: the builder still has entries for the
    // removed batches.
    if (scan.problem !== null || !isUnchanged([segment])) return
    from = scan.position
  }
  invalidateSealedSegmentCache(log)
  segment.indexes.replace(builder.finish())
  segment.indexes.isOffsetIndexVerified = true
}
