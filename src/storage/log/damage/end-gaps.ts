/**
 * Distinguishes a segment that has lost whole batches at its end from a segment whose last batches
 * were removed by compaction. Both leave an "end gap": offsets between its last batch and the next
 * segment.
 *
 * Highwater begins each segment where the previous one ends, and its cleaner retains a segment's
 * last batch. So an end gap is damage, unless the log lists it. Listed are the gaps that Apache
 * Kafka or an earlier release has left, and those that are too large for a segment's 32-bit relative
 * offsets. The list is stored in {@link END_GAPS_FILE}, one `offset offsetEnd` in a line, and is
 * mostly empty. A log without that file lists the gaps that it has when it opens.
 */
import { NO_ITEMS } from '#foundation/base'
import { DiskError, replaceAtomically } from '#foundation/io'
import type { Disk } from '#foundation/io'
import type { ReadSteps } from '../disk/read-steps.ts'
import { LogError } from '../errors.ts'
import { mayHaveGapsIn, segmentAfter } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { END_GAPS_FILE } from '../names.ts'
import type { OffsetRange } from '../producers/producers.ts'
import type { CorruptRange } from '../results.ts'
import { HEADERS_ONLY_ASYNC, scanBatches } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'

export const RECORDS_MISSING_AT_END = 'records are missing at the end'

/**
 * Returns the records that the segment has lost at its end, or null. Always null for a log without
 * offset gaps, where the scans themselves report them.
 *
 * @param scanned the file position and the offset after the last valid batch that a scan has found
 */
export function findLostEnd(
  log: LogState,
  segment: Segment,
  scanned: { readonly position: number; readonly offsetEnd: number },
): CorruptRange | null {
  const { endGaps } = log.compaction
  const { position, offsetEnd: offset } = scanned
  if (endGaps === null || !mayHaveGapsIn(log) || position !== segment.sizeBytes) return null
  const offsetEnd = segmentAfter(log, segment)?.baseOffset ?? offset
  if (offsetEnd <= Math.max(offset, log.offsets.logStart)) return null
  if (listsEndGap(endGaps, { offset, offsetEnd })) return null
  return { position, positionEnd: position, offset, offsetEnd, problem: RECORDS_MISSING_AT_END }
}

/** Adjacent gaps count as one, because the cleaner may merge their segments. */
export function listsEndGap(endGaps: readonly OffsetRange[], gap: OffsetRange): boolean {
  let { offset } = gap
  for (const listed of endGaps) {
    if (listed.offset <= offset) offset = Math.max(offset, listed.offsetEnd)
  }
  return offset >= gap.offsetEnd
}

/** Call {@link saveEndGaps} before the gap lies below the recovery point. */
export function addEndGap({ compaction }: LogState, gap: OffsetRange): void {
  if (compaction.endGaps === null || gap.offset >= gap.offsetEnd) return
  compaction.endGaps = [...compaction.endGaps, gap].sort((a, b) => a.offset - b.offset)
}

/** Drops the gaps whose offsets may get records again. */
export function dropEndGaps({ compaction }: LogState, isGone: (gap: OffsetRange) => boolean): void {
  if (compaction.endGaps?.some(isGone) === true)
    compaction.endGaps = compaction.endGaps.filter((gap) => !isGone(gap))
}

/** The end gaps of a recovered log that has no list. */
export function* findEndGaps(log: LogState): ReadSteps<readonly OffsetRange[]> {
  if (!mayHaveGapsIn(log)) return NO_ITEMS
  const gaps: OffsetRange[] = []
  for (const segment of log.segments) {
    const offsetEnd = segmentAfter(log, segment)?.baseOffset
    if (offsetEnd === undefined) break
    const offset = (yield* readOffsetEnd(segment)) ?? offsetEnd
    if (offset < offsetEnd) gaps.push({ offset, offsetEnd })
  }
  return gaps.length === 0 ? NO_ITEMS : gaps
}

/** The offset after the segment's last batch; null if the segment is damaged. */
function* readOffsetEnd(segment: Segment): ReadSteps<number | null> {
  const { log: file, baseOffset, sizeBytes: end, indexes } = segment
  try {
    const indexed = (yield* indexes.offsets.floor(Infinity, false))?.position ?? 0
    // The index is only a hint.
    for (const from of indexed > 0 && indexed < end ? [indexed, 0] : [0]) {
      const range = { file, from, end, baseOffset }
      const scan = yield* scanBatches(range, HEADERS_ONLY_ASYNC, () => true)
      if (scan.problem === null) return scan.offsetEnd
    }
    return null
  } catch (error) {
    // An old segment that the device cannot read must not keep the log closed. It may end anywhere.
    if (error instanceof LogError && error.code === 'UNREADABLE') return baseOffset
    throw error
  }
}

/** Returns null if the partition's directory has no valid list. Throws DiskError. */
export function readEndGaps(
  disk: Pick<Disk, 'exists' | 'readFile'>,
  dir: string,
): readonly OffsetRange[] | null {
  const path = `${dir}/${END_GAPS_FILE}`
  if (!disk.exists(path)) return null
  const lines = disk.readFile(path).toString('latin1').split('\n')
  if (lines.pop() !== '' || !lines.every((line) => /^\d+ \d+$/.test(line))) return null
  return lines.map((line) => {
    const [offset = 0, offsetEnd = 0] = line.split(' ').map(Number)
    return { offset, offsetEnd }
  })
}

/** A log gets the file once it may have offset gaps and has a sealed segment. */
export function hasUnsavedEndGaps(log: LogState): boolean {
  const { endGaps, savedEndGaps } = log.compaction
  if (savedEndGaps !== null) return endGaps !== savedEndGaps
  return mayHaveGapsIn(log) && log.segments.length > 1
}

/**
 * Writes the list, which the next fsync of the directory makes durable. The caller holds the log's
 * lock in the mode `fullFlush` or `exclusive`. Rejects with DiskError.
 */
export async function saveEndGaps(log: LogState): Promise<void> {
  const { compaction, env, directorySync } = log
  const { endGaps } = compaction
  const path = `${log.path}/${END_GAPS_FILE}`
  const lines = (endGaps ?? []).map(({ offset, offsetEnd }) => `${offset} ${offsetEnd}\n`)
  try {
    await replaceAtomically(env.disk, path, Buffer.from(lines.join('')))
    compaction.savedEndGaps = endGaps
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'NO_SPACE') throw error
    // A full disk must not stop flushes. With an outdated list, a new gap would count as damage.
    await env.disk.removeAsync(path)
    await env.disk.removeAsync(`${path}.tmp`)
    compaction.savedEndGaps = null
  }
  directorySync.markDirty()
}
