/**
 * Searches a log for the last batches of producers that it may have forgotten (forgotten.ts).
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
import type { VisitAll } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import type { ForgottenProducers, ForgottenRange } from './forgotten.ts'
import { readBetween, loadEarlierBatches } from './producer-replay.ts'
import { Producers } from './producers.ts'

/** At most this many producers wait for a search. A further one is queued at a later retry. */
const WANTED_MAX = 10_000

/** Starts a search of the log for the producer, or adds it to the running search. */
export function findForgotten(
  log: LogState,
  forgotten: ForgottenProducers,
  producerId: number,
): void {
  if (forgotten.wanted === null) void searchAll(log, forgotten, new Set([producerId]))
  else if (forgotten.wanted.size < WANTED_MAX) forgotten.wanted.add(producerId)
}

async function searchAll(
  log: LogState,
  forgotten: ForgottenProducers,
  wanted: Set<number>,
): Promise<void> {
  const isUnchanged = watchChanges(log)
  forgotten.wanted = wanted
  try {
    // The loop also visits the ids that are added while it waits.
    for (const producerId of wanted) {
      const range = forgotten.unsearchedRangeOf(producerId)
      if (range === null) {
        wanted.delete(producerId)
        continue
      }
      const ids = new Set([...wanted].filter((id) => forgotten.unsearchedRangeOf(id) === range))
      const found = await runReadsAsync(restartOnTruncation(log, () => search(log, range, ids)))
      if (found === null || !isUnchanged()) return
      for (const id of ids) {
        log.producers.restoreForgotten(id, range, found.find(id))
        wanted.delete(id)
      }
    }
  } catch (error) {
    // A failed log dir logs its own error.
    if (isUnchanged()) log.env.health.handleError(error)
  } finally {
    forgotten.wanted = null
  }
}

/**
 * Rebuilds the state of these producers from the range's batches. Null if the log has changed
 * meanwhile.
 */
function* search(
  log: LogState,
  range: ForgottenRange,
  ids: ReadonlySet<number>,
): ReadSteps<Producers | null> {
  const found = new Producers()
  const apply: VisitAll = (header, _position, buffer) => {
    if (!ids.has(header.producerId)) return
    found.apply(header, header.baseOffset, buffer, range.seenMs)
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
  range: ForgottenRange,
  visit: VisitAll,
): ReadSteps<boolean> {
  const { producers } = log
  const { repairWrites } = segment
  const isUnchanged = watchChanges(log)
  const damage = yield* readBetween(log, segment, range, visit)
  if (!isUnchanged([segment]) || segment.repairWrites !== repairWrites) return false
  // Damage may hide a batch that was forgotten. The state then lacks it, as after a recovery.
  const newDamage = damage.filter(
    ({ offset, offsetEnd }) =>
      !producers.missing.some((known) => known.offset <= offset && offsetEnd <= known.offsetEnd),
  )
  if (newDamage.length === 0) return true
  for (const lost of newDamage) producers.markMissing(lost)
  yield* checkAndReindex(log, segment)
  return isUnchanged([segment])
}
