/**
 * Checks the offset and time indexes of a segment that recovery is about to continue. Its cost does
 * not grow with the segment's batches. The generators yield file reads (disk/read-steps.ts).
 */
import { baseOffsetAt, BATCH_HEADER_SIZE, BatchWalker } from '#kafka/records'
import type { ReadSteps } from '../disk/read-steps.ts'
import { HEADERS_ONLY_ASYNC, scanBatches } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'

/** The value for `inPageCache` arguments: recovery always reads off the event loop. */
const OFF_EVENT_LOOP = false
/** How far recovery reads after the last entry of the time index. */
const TIME_CHECK_BYTES_MAX = 1024 * 1024

interface TruncatedIndexes {
  /** The indexes have no entry from this offset on. */
  readonly offset: number
  /** The position in the last entry of the offset index; 0 if there is none. */
  readonly position: number
  /** The size of the `.log` file. */
  readonly end: number
}

/** False if the indexes must be rebuilt. */
export function* canContinueIndexes(
  segment: Segment,
  { offset, position, end }: TruncatedIndexes,
): ReadSteps<boolean> {
  if (!(yield* areIndexesAscending(segment))) return false
  if (position === 0) return true
  if (position < 0 || position + BATCH_HEADER_SIZE > end) return false
  const bytes = yield {
    file: segment.log,
    position,
    sizeBytes: BATCH_HEADER_SIZE,
    inPageCache: OFF_EVENT_LOOP,
  }
  const walker = new BatchWalker({ offsetMin: segment.baseOffset })
  if (walker.peek(bytes, 0, end - position) !== null || baseOffsetAt(bytes, 0) > offset)
    return false
  return !(yield* isTimeIndexShort(segment, position))
}

/**
 * True if the entries of the offset and time indexes strictly ascend. A power loss may leave zeros
 * or garbage in the unflushed part of an index.
 */
function* areIndexesAscending({ indexes }: Segment): ReadSteps<boolean> {
  const { offsets: offsetIndex, times: timeIndex } = indexes
  const offsets = yield* offsetIndex.entries(OFF_EVENT_LOOP)
  const times = yield* timeIndex.entries(OFF_EVENT_LOOP)
  return (
    offsets.length === offsetIndex.file.count &&
    times.length === timeIndex.file.count &&
    isStrictlyAscending(offsets, ({ offset }) => offset) &&
    isStrictlyAscending(offsets, ({ position }) => position) &&
    isStrictlyAscending(times, ({ timestampMs }) => timestampMs) &&
    isStrictlyAscending(times, ({ offset }) => offset)
  )
}

/**
 * True if a batch before the position `end` has a later time than the last entry of the time index,
 * as after that file was removed or replaced by an older copy. While timestamps rise, that entry is
 * near `end`. Where they have not risen for long, the check is left to the first lookup by time.
 */
function* isTimeIndexShort(segment: Segment, end: number): ReadSteps<boolean> {
  const { log: file, baseOffset, indexes } = segment
  const last = yield* indexes.times.last(OFF_EVENT_LOOP)
  // An entry for the timestamp 0 may be all zeros, and then counts as none.
  const indexedMs = last?.timestampMs ?? 0
  const start = last === null ? null : yield* indexes.offsets.floor(last.offset, OFF_EVENT_LOOP)
  const from = start?.position ?? 0
  if (from < 0) return true
  let isShort = false
  const range = { file, from, end, baseOffset }
  const scan = yield* scanBatches(range, HEADERS_ONLY_ASYNC, ({ maxTimestamp }, position) => {
    isShort = maxTimestamp > indexedMs
    return !isShort && position - from < TIME_CHECK_BYTES_MAX
  })
  indexes.mayLackTimeEntries = !isShort && scan.position < end
  return isShort
}

function isStrictlyAscending<T>(entries: readonly T[], keyOf: (entry: T) => number): boolean {
  return entries.every((entry, index) => {
    const previous = entries[index - 1]
    return previous === undefined || keyOf(previous) < keyOf(entry)
  })
}
