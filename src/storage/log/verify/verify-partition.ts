/**
 * Verifies one partition's directory without changing it. A finding's severity is `damage` (corrupt
 * or missing records), `derived` (an error in derived data, such as an index, snapshot or
 * checkpoint, which loses no record) or `note` (informational).
 */
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { listsEndGap, readEndGaps, RECORDS_MISSING_AT_END } from '../damage/end-gaps.ts'
import { TxnIndexCheck } from '../damage/txn-check.ts'
import { decodeEpochCheckpoint, isEmptyCheckpoint } from '../dirs/checkpoint-text.ts'
import { readPartitionMetadata } from '../dirs/partition-metadata.ts'
import { LeaderEpochCache } from '../epochs/leader-epochs.ts'
import {
  CLEANED_SUFFIX,
  LEADER_EPOCH_CHECKPOINT_FILE,
  LOG_SUFFIX,
  offsetFileName,
  offsetsOfFileNames,
  PARTITION_METADATA,
  SNAPSHOT_SUFFIX,
  SWAP_SUFFIX,
} from '../names.ts'
import type { ProducerEntry } from '../producers/producer-entry.ts'
import { decodeSnapshot } from '../producers/producer-snapshot.ts'
import { affectsTransactions } from '../producers/producers.ts'
import type { OffsetRange } from '../producers/producers.ts'
import type { VerifyFinding, VerifyTotals } from './verify-segment.ts'
import { verifySegment } from './verify-segment.ts'

/**
 * The partition's offsets in the checkpoint files of the log dir; null if a file has no entry for
 * it.
 */
export interface PartitionOffsets {
  readonly recoveryPoint: number | null
  readonly logStart: number | null
  readonly highWatermark: number | null
  /** The entry in `cleaner-offset-checkpoint`: the log is compacted below this offset. */
  readonly firstDirtyOffset: number | null
  /**
   * True if the log dir was shut down cleanly, so that all its replicas were flushed. A stray
   * directory (not a replica of this node) that was never recovered may have an unflushed tail, but
   * is verified as if it were flushed.
   */
  readonly isCleanShutdown: boolean
}

export async function* verifyPartition(
  disk: Disk,
  dir: string,
  offsets: PartitionOffsets,
  totals: VerifyTotals,
): AsyncGenerator<VerifyFinding> {
  const names = disk.list(dir).map(({ name }) => name)
  totals.partitions += 1
  if (readPartitionMetadata(disk, dir) === null) {
    const file = `${dir}/${PARTITION_METADATA}`
    yield { severity: 'derived', file, message: 'it is missing, or has no topic id' }
  }
  const epochs = readEpochs(disk, dir)
  if (epochs === null) {
    const file = `${dir}/${LEADER_EPOCH_CHECKPOINT_FILE}`
    yield { severity: 'derived', file, message: 'it is not a valid leader epoch checkpoint' }
  }
  const snapshots = new Map<number, readonly ProducerEntry[]>()
  for (const offset of offsetsOfFileNames(names, SNAPSHOT_SUFFIX)) {
    const file = `${dir}/${offsetFileName(offset, SNAPSHOT_SUFFIX)}`
    const bytes = await nullIfRemoved(() => disk.readFile(file))
    if (bytes === null) continue
    const entries = decodeSnapshot(bytes, 0, affectsTransactions)
    if (entries === null) yield { severity: 'derived', file, message: 'its CRC or size is wrong' }
    else snapshots.set(offset, entries)
  }
  yield* reportCompactionLeftovers(dir, names)
  const baseOffsets = offsetsOfFileNames(names, LOG_SUFFIX)
  const segmentExists = (offset: number): boolean =>
    disk.exists(`${dir}/${offsetFileName(offset, LOG_SUFFIX)}`)
  let logEnd = baseOffsets[0] ?? 0
  let previous: TxnIndexCheck | null = null
  for (const [index, baseOffset] of baseOffsets.entries()) {
    const isCompacted = baseOffset < (offsets.firstDirtyOffset ?? 0)
    const snapshot = snapshots.get(baseOffset) ?? (baseOffset === 0 ? [] : null)
    const txnCheck: TxnIndexCheck = new TxnIndexCheck(isCompacted ? null : snapshot, previous)
    const segment = {
      disk,
      dir,
      baseOffset,
      nextBaseOffset: baseOffsets.slice(index + 1).find(segmentExists) ?? null,
      logEnd: offsets.isCleanShutdown ? offsets.recoveryPoint : null,
      recoveryPoint: offsets.isCleanShutdown ? Infinity : (offsets.recoveryPoint ?? 0),
      epochs: epochs ?? new LeaderEpochCache(),
      txnCheck,
    }
    const verified = await nullIfRemoved(() => verifySegment(segment, totals))
    const isWhole = verified?.findings.every(({ position }) => position === undefined) === true
    previous = isWhole ? txnCheck : null
    if (verified === null) continue
    yield* verified.findings
    logEnd = Math.max(verified.offsetEnd, baseOffset)
    const gap = { offset: logEnd, offsetEnd: segment.nextBaseOffset ?? logEnd }
    const wasFlushed = gap.offset < segment.recoveryPoint && gap.offsetEnd > (offsets.logStart ?? 0)
    if (isWhole && wasFlushed && isLostEnd(disk, dir, baseOffset, gap)) {
      const file = `${dir}/${offsetFileName(baseOffset, LOG_SUFFIX)}`
      yield { severity: 'damage', file, message: RECORDS_MISSING_AT_END, ...gap }
    }
  }
  yield* verifyCheckpointedOffsets(dir, offsets, baseOffsets[0] ?? 0, logEnd)
}

/** True if the log's list shows that the gap after this segment is no work of a cleaner. */
function isLostEnd(disk: Disk, dir: string, baseOffset: number, gap: OffsetRange): boolean {
  if (gap.offset >= gap.offsetEnd) return false
  const endGaps = readEndGaps(disk, dir)
  if (endGaps === null || listsEndGap(endGaps, gap)) return false
  // A running node may have replaced segments since the listing, or may be doing so.
  const names = disk.list(dir).map(({ name }) => name)
  const next = offsetsOfFileNames(names, LOG_SUFFIX).find((offset) => offset > baseOffset)
  return next === gap.offsetEnd && !names.some((name) => name.endsWith(SWAP_SUFFIX))
}

/** Returns null if a running node has compacted or deleted the file since the listing. */
async function nullIfRemoved<T>(read: () => T | Promise<T>): Promise<T | null> {
  try {
    return await read()
  } catch (error) {
    if (error instanceof DiskError && error.code === 'NOT_FOUND') return null
    throw error
  }
}

function* reportCompactionLeftovers(
  dir: string,
  names: readonly string[],
): Generator<VerifyFinding> {
  for (const name of names) {
    if (![CLEANED_SUFFIX, SWAP_SUFFIX].some((suffix) => name.endsWith(LOG_SUFFIX + suffix)))
      continue
    const message =
      'it is not verified: a compaction is running, or was interrupted and is cleaned up at the next startup'
    yield { severity: 'note', file: `${dir}/${name}`, message }
  }
}

function* verifyCheckpointedOffsets(
  dir: string,
  { recoveryPoint, logStart, highWatermark, firstDirtyOffset }: PartitionOffsets,
  firstBaseOffset: number,
  logEnd: number,
): Generator<VerifyFinding> {
  if (recoveryPoint !== null && recoveryPoint > logEnd) {
    const message = `flushed records are missing at the end: the log ends at ${logEnd}, but was flushed to ${recoveryPoint}`
    yield { severity: 'damage', file: dir, message, offset: logEnd, offsetEnd: recoveryPoint }
  }
  if (firstDirtyOffset !== null && firstDirtyOffset > logEnd) {
    const message = `the log ends at ${logEnd}, but the cleaner's checkpoint is at ${firstDirtyOffset}`
    yield { severity: 'derived', file: dir, message }
  }
  if (highWatermark !== null && highWatermark > logEnd) {
    const message = `the log ends at ${logEnd}, below its high watermark ${highWatermark}`
    yield { severity: 'note', file: dir, message }
  }
  if (logStart !== null && (logStart > logEnd || logStart < firstBaseOffset)) {
    const message = `the log has the offsets ${firstBaseOffset} to ${logEnd} (exclusive), but its checkpointed log start offset is ${logStart}`
    yield { severity: 'note', file: dir, message }
  }
}

/** Returns null for a malformed file, and empty epochs for a missing or empty one. */
function readEpochs(disk: Disk, dir: string): LeaderEpochCache | null {
  const path = `${dir}/${LEADER_EPOCH_CHECKPOINT_FILE}`
  const text = disk.exists(path) ? disk.readFile(path).toString('utf8') : ''
  if (isEmptyCheckpoint(text)) return new LeaderEpochCache()
  const entries = decodeEpochCheckpoint(text)
  return entries === null ? null : new LeaderEpochCache(entries)
}
