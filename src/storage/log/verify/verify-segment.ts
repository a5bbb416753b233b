/** Verifies one segment and its three indexes without changing them. */
import type { Disk, DiskFile } from '#foundation/io'
import { offsetEndOf } from '#kafka/records'
import { scanForDamage } from '../damage/damage-scan.ts'
import { IndexVerifier } from '../damage/index-check.ts'
import type { TxnIndexCheck } from '../damage/txn-check.ts'
import { runReadsAsync } from '../disk/read-steps.ts'
import type { LeaderEpochCache } from '../epochs/leader-epochs.ts'
import {
  INDEX_SUFFIX,
  LOG_SUFFIX,
  offsetFileName,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../names.ts'
import { decodeOffsetEntries } from '../segments/offset-index.ts'
import { decodeTimeEntries } from '../segments/time-index.ts'
import { decodeAbortedTxns } from '../segments/txn-index.ts'

/** One problem or remark that the verification of a log dir reports. */
export interface VerifyFinding {
  /**
   * - `damage`: records or an essential file are corrupt.
   * - `derived`: a file that is derived from the records (an index, snapshot or checkpoint) is
   *   wrong. The node rebuilds it or does without it; no record is lost.
   * - `note`: informational. Nothing is wrong, or only data that may never have been flushed.
   */
  readonly severity: 'damage' | 'derived' | 'note'
  /** Path of the file or directory. */
  readonly file: string
  readonly message: string
  /** The position of the corrupt records in the file. */
  readonly position?: number
  readonly positionEnd?: number
  /** The offsets of the corrupt records (`offsetEnd` is exclusive). */
  readonly offset?: number
  readonly offsetEnd?: number
}

/** How much the verification has read. */
export interface VerifyTotals {
  partitions: number
  segments: number
  batches: number
  bytes: number
}

export interface SegmentToVerify {
  readonly disk: Disk
  readonly dir: string
  readonly baseOffset: number
  /** Base offset of the next segment; null for the last one. */
  readonly nextBaseOffset: number | null
  /** The log end that a clean shutdown has recorded; null if unknown. */
  readonly logEnd: number | null
  /** All records below this offset are known to be flushed. */
  readonly recoveryPoint: number
  readonly epochs: LeaderEpochCache
  /** Gets the segment's batches, and then judges its transaction index. */
  readonly txnCheck: TxnIndexCheck
}

export interface VerifiedSegment {
  readonly findings: VerifyFinding[]
  /** The offset after the last valid batch. */
  readonly offsetEnd: number
}

export async function verifySegment(
  segment: SegmentToVerify,
  totals: VerifyTotals,
): Promise<VerifiedSegment> {
  const { disk, dir, baseOffset, nextBaseOffset, epochs, txnCheck } = segment
  const path = (suffix: string): string => `${dir}/${offsetFileName(baseOffset, suffix)}`
  // Read the indexes first, so that they cannot be ahead of the log while a node appends.
  const readIfExists = (suffix: string): Buffer | null =>
    disk.exists(path(suffix)) ? disk.readFile(path(suffix)) : null
  const [offsetIndexBytes, timeIndexBytes, txnIndexBytes] = [
    readIfExists(INDEX_SUFFIX),
    readIfExists(TIME_INDEX_SUFFIX),
    readIfExists(TXN_INDEX_SUFFIX),
  ]
  const indexCheck = new IndexVerifier(
    decodeOffsetEntries(offsetIndexBytes ?? NO_BYTES, baseOffset),
    decodeTimeEntries(timeIndexBytes ?? NO_BYTES, baseOffset),
  )
  const file = disk.open(path(LOG_SUFFIX), 'read')
  let offsetEnd = baseOffset
  let positionEnd = 0
  try {
    const sizeBytes = file.size()
    const range = {
      file,
      end: sizeBytes,
      baseOffset,
      offsetEnd: nextBaseOffset ?? segment.logEnd ?? Infinity,
      // Accept gaps, because the directory does not say whether the topic is compacted.
      mayHaveGaps: true,
      epochs,
    }
    const corruptRanges = await runReadsAsync(
      scanForDamage(range, (header, position, buffer) => {
        indexCheck.addBatch(header, position)
        txnCheck.addBatch(header, buffer)
        offsetEnd = offsetEndOf(header)
        positionEnd = position + header.sizeBytes
        totals.batches += 1
      }),
    )
    totals.segments += 1
    totals.bytes += sizeBytes
    const findings: VerifyFinding[] = []
    for (const corruptRange of corruptRanges) {
      const isTail = nextBaseOffset === null && corruptRange.positionEnd === sizeBytes
      const severity =
        isTail && corruptRange.offset >= segment.recoveryPoint
          ? ('note' as const)
          : ('damage' as const)
      if (isTail && isAllZeros(file, corruptRange.position, sizeBytes)) continue
      const message =
        severity === 'note'
          ? `a tail that may never have been flushed: ${corruptRange.problem}`
          : `records are corrupt: ${corruptRange.problem}`
      findings.push({ severity, file: file.path, ...corruptRange, message })
    }
    // Indexes can be compared only if all corrupt ranges lie after the last valid batch.
    const isValidBeforeTail = corruptRanges.every(({ position }) => position === positionEnd)
    if (!isValidBeforeTail || offsetEnd === baseOffset) return { findings, offsetEnd }
    const reportIndexProblem = (suffix: string, message: string): void =>
      void findings.push({ severity: 'derived', file: path(suffix), message })
    // A node keeps the newest index entries of the last segment in memory, and creates the files at
    // their first write. So these may lag or be missing; recovery rebuilds them.
    const problems = indexCheck.problems(nextBaseOffset !== null)
    for (const [suffix, bytes, problem] of [
      [INDEX_SUFFIX, offsetIndexBytes, problems.offsetIndex],
      [TIME_INDEX_SUFFIX, timeIndexBytes, problems.timeIndex],
    ] as const) {
      if (bytes === null && nextBaseOffset !== null) reportIndexProblem(suffix, 'it is missing')
      else if (problem !== null) reportIndexProblem(suffix, problem)
    }
    const txnMismatch = txnCheck.findMismatch(
      decodeAbortedTxns(txnIndexBytes ?? NO_BYTES),
      nextBaseOffset === null ? segment.recoveryPoint : Infinity,
    )
    if (txnMismatch !== null) reportIndexProblem(TXN_INDEX_SUFFIX, txnMismatch)
    return { findings, offsetEnd }
  } finally {
    file.close()
  }
}

const NO_BYTES = Buffer.alloc(0)

/** True if the range holds only zeros, as the unused part of a preallocated file does. */
function isAllZeros(file: DiskFile, from: number, end: number): boolean {
  const bytes = Buffer.alloc(end - from)
  file.read(bytes, from)
  return bytes.every((byte) => byte === 0)
}
