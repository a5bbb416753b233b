/**
 * Searches a log for the last batches of producers that it may have forgotten (evicted-producers.ts).
 *
 * No request waits for that. The log refuses the producer's batches meanwhile, and the producer
 * sends them again. So a search that a truncation, a compaction or a move disturbs simply ends: the
 * next refusal starts another. A log runs one search at a time, which reads off the event loop, and
 * serves all the producers that wait for the same range.
 */
import { isControl } from '../../records/index.ts'
import { checkAndReindex } from '../damage/check-segment.ts'
import { restartOnTruncation, runReadsAsync } from '../disk/steps.ts'
import type { ReadSteps } from '../disk/steps.ts'
import { segmentAfter, segmentAt, watchChanges } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { BatchCallback } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import type { EvictedProducers, EvictedRange } from './evicted-producers.ts'
import { visitBatchesInRange, loadEarlierBatches } from './producer-replay.ts'
import { Producers } from './producers.ts'

/** At most this many producers wait for a search. A further one is queued at a later retry. */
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
  const isUnchanged = watchChanges(log)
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
      const found = await runReadsAsync(
        restartOnTruncation(log, () => searchRange(log, range, ids)),
      )
      if (found === null || !isUnchanged()) return
      for (const id of ids) {
        log.producers.restoreEvicted(id, range, found.find(id))
        pendingIds.delete(id)
      }
    }
  } catch (error) {
    // A failed log dir logs its own error.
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
): ReadSteps<Producers | null> {
  const found = new Producers()
  const apply: BatchCallback = (header, _position, buffer) => {
    if (!ids.has(header.producerId)) return
    found.apply(header, header.baseOffset, buffer, range.lastSeenMs)
    // Forget ended transactions at once, so that memory does not grow with the range.
    if (isControl(header)) found.onHighWatermark(Infinity)
  }
  let segment = segmentAt(log, range.offset) ?? log.segments[0] ?? null
  while (segment !== null && segment.baseOffset < range.offsetEnd) {
    if (!(yield* searchSegment(log, segment, range, apply))) return null
    segment = segmentAfter(log, segment)
  }
  // Of a producer that came from a snapshot, the range may hold only the last batch.
  if (!found.isEmpty) yield* loadEarlierBatches(log, found, range.offset)
  return found
}

/** False if the log has changed meanwhile. */
function* searchSegment(
  log: LogState,
  segment: Segment,
  range: EvictedRange,
  visit: BatchCallback,
): ReadSteps<boolean> {
  const { producers } = log
  const { repairWriteCount } = segment
  const isUnchanged = watchChanges(log)
  const damage = yield* visitBatchesInRange(log, segment, range, visit)
  if (!isUnchanged([segment]) || segment.repairWriteCount !== repairWriteCount) return false
  // Damage may hide a batch that was forgotten. The state then lacks it, as after a recovery.
  const newDamage = damage.filter(
    ({ offset, offsetEnd }) =>
      !producers.missingRanges.some(
        (known) => known.offset <= offset && offsetEnd <= known.offsetEnd,
      ),
  )
  if (newDamage.length === 0) return true
  for (const lost of newDamage) producers.markMissing(lost)
  yield* checkAndReindex(log, segment)
  return isUnchanged([segment])
}
