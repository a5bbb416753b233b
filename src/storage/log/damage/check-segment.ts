/**
 * Scans a whole segment for damage (flushed bytes that fail validation) and checks its indexes.
 * This runs after a read has found a problem in the segment, and as part of the scrub, the periodic
 * background check of all logs. The generators yield their file reads (`ReadSteps`), for the caller
 * to perform.
 */
import { offsetEndOf } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { restartOnTruncation, runReadsThrottled } from '../disk/read-steps.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { scheduleFullFlush } from '../flush/log-flush.ts'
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
import { IndexBuilder } from '../segments/index-builder.ts'
import { HEADERS_ONLY_ASYNC, scanBatches } from '../segments/scan.ts'
import type { BatchCallback } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'
import { scanForDamage } from './damage-scan.ts'
import { replaceDamage } from './damage.ts'
import { findLostEnd } from './end-gaps.ts'
import { IndexVerifier } from './index-check.ts'
import { TxnIndexCheck } from './txn-check.ts'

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
  const isUnchanged = captureLogVersion(log)
  let txnCheck: TxnIndexCheck | null = null
  for (const segment of log.segments) {
    const previous = txnCheck
    txnCheck = null
    const isEmptyActiveSegment = segment.sizeBytes === 0 && segment === activeSegment(log)
    if (segment.isRemoved || isEmptyActiveSegment) continue
    try {
      const reads: ReadSteps<ScrubbedSegment> = restartOnTruncation(log, () =>
        scrubSegment(log, segment, isUnchanged() ? previous : null),
      )
      const scrubbed = await runReadsThrottled(reads, throttle)
      const { indexProblems } = scrubbed
      txnCheck = scrubbed.txnCheck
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

interface ScrubbedSegment {
  /** What was wrong with the indexes. */
  readonly indexProblems: readonly string[]
  /** Knows the transactions that are open at the segment's end; null unless it has seen all batches. */
  readonly txnCheck: TxnIndexCheck | null
}

const INCOMPLETE_SCRUB: ScrubbedSegment = { indexProblems: [], txnCheck: null }

/**
 * Like {@link checkAndReindex}, but also compares the indexes with the batches, and rebuilds the
 * wrong ones. Of the active segment it compares only the transaction index: recovery has checked
 * the other two.
 */
function* scrubSegment(
  log: LogState,
  segment: Segment,
  previous: TxnIndexCheck | null,
): ReadSteps<ScrubbedSegment> {
  const { indexes, baseOffset } = segment
  const inPageCache = false
  const isSealed = segment !== activeSegment(log)
  const indexCheck = isSealed
    ? new IndexVerifier(
        yield* indexes.offsets.entries(inPageCache),
        yield* indexes.times.entries(inPageCache),
      )
    : null
  const end = segment.sizeBytes
  const offsetEnd = offsetEndOfSegment(log, segment)
  const builder = new IndexBuilder(baseOffset, log.config.indexIntervalBytes)
  const txnCheck = new TxnIndexCheck(producersWithOpenTxnsAt(log, baseOffset), previous)
  const isScanValid = yield* scanAndRecordDamage(log, segment, (header, position, buffer) => {
    txnCheck.addBatch(header, buffer)
    if (indexCheck === null) return
    builder.addBatch(header, position)
    indexCheck.addBatch(header, position)
  })
  if (!isScanValid) return INCOMPLETE_SCRUB
  if (segment.damage.length > 0) {
    if (isSealed) yield* reindex(log, segment, builder, end)
    return INCOMPLETE_SCRUB
  }
  const indexProblems: string[] = []
  if (indexCheck !== null) {
    const { offsetIndex, timeIndex } = indexCheck.problems(isSealed)
    if (offsetIndex !== null) indexProblems.push(`offset index: ${offsetIndex}`)
    if (timeIndex !== null) indexProblems.push(`time index: ${timeIndex}`)
    // An index that may have a bit flip, but is not provably wrong, is rebuilt without a report.
    if (indexProblems.length > 0 || indexCheck.mayHaveBitFlip)
      yield* reindex(log, segment, builder, end)
  }
  const txnProblem = yield* correctTxnIndex(log, segment, txnCheck, offsetEnd)
  if (txnProblem !== null) indexProblems.push(`transaction index: ${txnProblem}`)
  return { indexProblems, txnCheck }
}

/**
 * Rewrites the transaction index if it is wrong, and returns why.
 *
 * @param offsetEnd where the scan of `txnCheck` has ended. The entries of later appends stay.
 */
function* correctTxnIndex(
  log: LogState,
  segment: Segment,
  txnCheck: TxnIndexCheck,
  offsetEnd: number,
): ReadSteps<string | null> {
  const isUnchanged = captureLogVersion(log)
  const stored = yield* segment.indexes.txns.entries(false)
  // Leave the index alone if the log was closed or the segment removed during the read.
  if (!isUnchanged([segment])) return null
  const segmentEnd = offsetEndOfSegment(log, segment)
  const isLater = ({ lastOffset }: AbortedTxn): boolean =>
    offsetEnd <= lastOffset && lastOffset < segmentEnd
  const scanned = stored.filter((txn) => !isLater(txn))
  const problem = txnCheck.findMismatch(scanned)
  if (problem === null) {
    segment.indexes.releaseAbsentTxnIndex()
    return null
  }
  invalidateSealedSegmentCache(log)
  const expected = [...txnCheck.expectedEntries(scanned), ...stored.filter(isLater)]
  segment.indexes.txns.replace(stored, expected)
  return problem
}

/**
 * The producers with open transactions at the segment's base offset; null if there is no producer
 * snapshot at that offset, or if compaction has outdated it.
 */
function producersWithOpenTxnsAt(
  log: LogState,
  baseOffset: number,
): readonly ProducerEntry[] | null {
  if (baseOffset < (log.compaction.firstDirtyOffset ?? 0)) return null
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
  const scanned = { position: 0, offsetEnd: segment.baseOffset }
  const damage = yield* scanForDamage(range, (header, position, buffer) => {
    scanned.position = position + header.sizeBytes
    scanned.offsetEnd = offsetEndOf(header)
    visit(header, position, buffer)
  })
  if (!isUnchanged([segment]) || segment.repairWriteCount !== repairWriteCount) return false
  const lostEnd = range.mayHaveGaps ? findLostEnd(log, segment, scanned) : null
  if (lostEnd !== null) damage.push(lostEnd)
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
