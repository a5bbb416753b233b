/**
 * Pure functions with which the archiver decides which extents to merge, which packs are mostly
 * unused, when to copy a compacted log again, and when the next round starts. Others compute a
 * log's new lists of extents and gaps.
 */
import { sizeOf } from '../point.ts'
import type { ArchivedLog, Block, Extent, Gap, Point } from '../point.ts'

/** An extent of this size is worth a request of its own, and is never merged. */
export const LARGE_EXTENT_BYTES = 1024 * 1024
const MERGE_COUNT_MIN = 16
/** A merge makes each extent at least this many times larger, so a byte is merged only a few times. */
const MERGE_GROWTH_MIN = 8
const MERGE_BYTES_ENOUGH = 8 * LARGE_EXTENT_BYTES
/** Below this size, what compaction has removed is not worth a new copy. */
const REFRESH_BYTES_MIN = 64 * 1024
const GAPS_MAX = 1000

/** Some neighbours in a log's list of extents, by their indexes. */
export interface Span {
  readonly index: number
  readonly indexEnd: number
}

export function emptyLog(start: number): ArchivedLog {
  return { start, end: start, extents: [], wholeCopyBytes: 0, currentAtMs: 0 }
}

/** Where copying goes on. It lies below the log's end if the last offsets have no batch. */
export function nextOffsetOf(log: ArchivedLog): number {
  return log.extents.at(-1)?.offsetEnd ?? log.start
}

/** Drops what lies below `start`. A start never goes back: a new leader's may merely lag. */
export function startingAt(log: ArchivedLog, start: number): ArchivedLog {
  if (start <= log.start) return log
  const extents = log.extents.filter((extent) => extent.offsetEnd > start)
  return { ...log, start, end: Math.max(log.end, start), extents }
}

/**
 * Whether compaction can have removed a tombstone or a marker that it saw only after `sinceMs`.
 * Half of the time is a margin: another machine's clock decides, and a cleaning takes a while.
 */
export function mayLackTombstone(
  sinceMs: number,
  nowMs: number,
  tombstoneMs: number | null,
): boolean {
  return tombstoneMs !== null && nowMs - sinceMs >= tombstoneMs / 2
}

/** Whether a compacted log's copy has grown so much that a new one may be far smaller. */
export function isRefreshDue(log: ArchivedLog): boolean {
  return sizeOf(log.extents) >= Math.max(2 * log.wholeCopyBytes, REFRESH_BYTES_MIN)
}

/** The newest small neighbours that are worth merging, or null. */
export function spanToMerge(extents: readonly Block[]): Span | null {
  let found: Span | null = null
  let [indexEnd, sumBytes, largestBytes] = [extents.length, 0, 0]
  for (let index = extents.length - 1; index >= 0; index--) {
    const sizeBytes = extents[index]?.sizeBytes ?? 0
    if (sizeBytes >= LARGE_EXTENT_BYTES) {
      if (found !== null) break
      ;[indexEnd, sumBytes, largestBytes] = [index, 0, 0]
      continue
    }
    sumBytes += sizeBytes
    largestBytes = Math.max(largestBytes, sizeBytes)
    if (indexEnd - index < MERGE_COUNT_MIN || sumBytes < MERGE_GROWTH_MIN * largestBytes) continue
    found = { index, indexEnd }
    if (sumBytes >= MERGE_BYTES_ENOUGH) break
  }
  return found
}

/** The first neighbours that lie in one of `packs`, or null. */
export function spanInPacks(extents: readonly Block[], packs: ReadonlySet<string>): Span | null {
  const index = packs.size === 0 ? -1 : extents.findIndex(({ pack }) => packs.has(pack))
  if (index < 0) return null
  let indexEnd = index + 1
  while (packs.has(extents[indexEnd]?.pack ?? '')) indexEnd++
  return { index, indexEnd }
}

/** The packs of which `point` uses less than a quarter. */
export function sparsePacksOf(point: Point): Set<string> {
  const usedBytes = new Map<string, number>()
  const count = (blocks: readonly Block[]): void => {
    for (const { pack, sizeBytes } of blocks) {
      usedBytes.set(pack, (usedBytes.get(pack) ?? 0) + sizeBytes)
    }
  }
  for (const log of point.logs.values()) count(log.extents)
  for (const blocks of point.files.values()) count(blocks)
  const sparse = new Set<string>()
  for (const [name, pack] of point.packs) {
    if (4 * (usedBytes.get(name) ?? 0) < pack.sizeBytes) sparse.add(name)
  }
  return sparse
}

/** Puts `fresh` in the place of the extents that end in (`from`, `until`]. */
export function replacing(
  extents: readonly Extent[],
  { from, until }: { from: number; until: number },
  fresh: readonly Extent[],
): Extent[] {
  const before = extents.filter(({ offsetEnd }) => offsetEnd <= from)
  return before.concat(
    fresh,
    extents.filter(({ offsetEnd }) => offsetEnd > until),
  )
}

/** The gaps that a point lists. One that continues an earlier gap of its log joins it. */
export function gapsAfter(
  old: readonly Gap[],
  found: readonly Gap[],
  keptSinceMs: number,
): readonly Gap[] {
  if (found.length === 0 && old.every((gap) => gap.noticedMs >= keptSinceMs)) return old
  const byEnd = new Map<string, Gap>()
  for (const gap of [...old.filter(({ noticedMs }) => noticedMs >= keptSinceMs), ...found]) {
    const earlierKey = `${gap.offset} ${gap.log}`
    const offset = byEnd.get(earlierKey)?.offset ?? gap.offset
    byEnd.delete(earlierKey)
    byEnd.set(`${gap.offsetEnd} ${gap.log}`, { ...gap, offset })
  }
  return [...byEnd.values()].slice(-GAPS_MAX)
}

/**
 * How long after the start of a round the next one starts: so early that it is likely to end one
 * interval after this one's reading, but not so early that a slow store doubles the requests.
 */
export function periodMs(intervalMs: number, roundMs: number): number {
  return Math.max(intervalMs - roundMs, intervalMs / 2)
}
