/**
 * Searches a log for the last batches of producers whose state was evicted from memory before they
 * expired (evicted-producers.ts), so that their retries are still detected as duplicates.
 *
 * No request waits for a search. The log rejects the producer's batches with a retriable error
 * meanwhile. So a search simply aborts if a truncation, a compaction or a move between log dirs
 * interferes: the producer's next retry starts a new search. A log runs one search at a time, which
 * reads off the event loop and serves all pending producers of the same id range.
 */
import { isControl } from '#kafka/records'
import { checkAndReindex } from '../damage/check-segment.ts'
import { restartOnTruncation, runReadsAsync } from '../disk/read-steps.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { segmentAfter, segmentAt, captureLogVersion } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { BatchCallback } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import type { EvictedProducers, EvictedRange } from './evicted-producers.ts'
import { visitBatchesInRange, loadEarlierBatches } from './producer-replay.ts'
import { ProducerStateManager } from './producers.ts'

/**
 * At most this many producers wait for a search. Any further producer is queued when it retries
 * later.
 */
const PENDING_SEARCHES_MAX = 10_000

/** Starts a search of the log for the producer, or adds it to the running search. */
export function searchForEvictedProducer(
  log: LogState,
  evicted: EvictedProducers,
  producerId: number,
): void {
  if (evicted.pendingSearchIds === null)
    void runPendingSearches(log, evicted, new Set([producerId]))
  else if (evicted.pendingSearchIds.size < PENDING_SEARCHES_MAX)
    evicted.pendingSearchIds.add(producerId)
}

async function runPendingSearches(
  log: LogState,
  evicted: EvictedProducers,
  pendingIds: Set<number>,
): Promise<void> {
  const isUnchanged = captureLogVersion(log)
  evicted.pendingSearchIds = pendingIds
  try {
    // The loop also visits the ids that are added while it waits.
    for (const producerId of pendingIds) {
      const range = evicted.unsearchedRangeOf(producerId)
      if (range === null) {
        pendingIds.delete(producerId)
        continue
      }
      const ids = new Set([...pendingIds].filter((id) => evicted.unsearchedRangeOf(id) === range))
      const rebuiltState = await runReadsAsync(
        restartOnTruncation(log, () => searchRange(log, range, ids)),
      )
      if (rebuiltState === null || !isUnchanged()) return
      for (const id of ids) {
        log.producers.restoreEvicted(id, range, rebuiltState.find(id))
        pendingIds.delete(id)
      }
    }
  } catch (error) {
    // No caller waits for the search. If the error takes the log dir offline, `health` logs it.
    if (isUnchanged()) log.env.health.handleError(error)
  } finally {
    evicted.pendingSearchIds = null
  }
}

/**
 * Rebuilds the state of these producers from the range's batches. Null if the log has changed
 * meanwhile.
 */
function* searchRange(
  log: LogState,
  range: EvictedRange,
  ids: ReadonlySet<number>,
): ReadSteps<ProducerStateManager | null> {
  const rebuiltState = new ProducerStateManager()
  const apply: BatchCallback = (header, _position, buffer) => {
    if (!ids.has(header.producerId)) return
    rebuiltState.apply(header, header.baseOffset, buffer, range.lastSeenMs)
    // Drop completed transactions at once, so that memory does not grow with the range.
    if (isControl(header)) rebuiltState.onHighWatermark(Infinity)
  }
  let segment = segmentAt(log, range.offset) ?? log.segments[0] ?? null
  while (segment !== null && segment.baseOffset < range.offsetEnd) {
    if (!(yield* searchSegment(log, segment, range, apply))) return null
    segment = segmentAfter(log, segment)
  }
  // If a producer was loaded from a snapshot, the range may cover only its last batch. So also read
  // the batches just before the range.
  if (!rebuiltState.isEmpty) yield* loadEarlierBatches(log, rebuiltState, range.offset)
  return rebuiltState
}

/** Visits the segment's batches in the range. Returns false if the log has changed meanwhile. */
function* searchSegment(
  log: LogState,
  segment: Segment,
  range: EvictedRange,
  visit: BatchCallback,
): ReadSteps<boolean> {
  const { producers } = log
  const { repairWriteCount } = segment
  const isUnchanged = captureLogVersion(log)
  const corruptRanges = yield* visitBatchesInRange(log, segment, range, visit)
  if (!isUnchanged([segment]) || segment.repairWriteCount !== repairWriteCount) return false
  // A corrupt range may hide a batch of an evicted producer. Record that the producer state lacks
  // that range, as recovery does.
  const newCorruptRanges = corruptRanges.filter(
    ({ offset, offsetEnd }) =>
      !producers.missingRanges.some(
        (missing) => missing.offset <= offset && offsetEnd <= missing.offsetEnd,
      ),
  )
  if (newCorruptRanges.length === 0) return true
  for (const corruptRange of newCorruptRanges) producers.markMissing(corruptRange)
  yield* checkAndReindex(log, segment)
  return isUnchanged([segment])
}
