/**
 * Allocates schema ids. An id must never mean two schemas, because clients cache ids and records
 * carry them. Three things could cause an id to be reused. A Highwater-specific record in
 * `_schemas`, the mark, guards against the first two. Pure.
 *
 * - Compaction removes permanently deleted versions. The mark keeps the highest id.
 * - A restore loses the ids that were allocated after its restore point. The lineage in the mark
 *   then differs from the topic's lineage. The next id skips ahead by 100,000, plus one for each
 *   second since the mark was written, to get past the ids of the original topic and of earlier
 *   restores.
 * - Deleting the topic deletes the mark too. The cluster's metadata remains, and has the reserved
 *   ids: see `store/reserved-ids.ts`.
 */
import { INT32_MAX } from '#foundation/base'
import type { DraftRecord } from '#kafka/coordinator-records'
import { RegistryRefusal } from '../errors.ts'
import { markRecord } from '../store/records.ts'
import type { Basis } from '../store/store-driver.ts'

const LEAP_MIN = 100_000
const MS_PER_ID = 1_000
/** For a point from before the first mark. No cluster had this registry earlier. */
const FIRST_MARK_MS = Date.UTC(2026, 11, 1)

/** The highest id that may be in use anywhere. */
function highestUsed({ state, lineage, isRestored, earlierIdLast, nowMs }: Basis): number {
  const { mark } = state
  const highestId = Math.max(state.highestId, earlierIdLast)
  if (mark === null ? !isRestored : mark.lineage === lineage) return highestId
  const unknownMs = Math.max(0, nowMs - (mark?.atMs ?? FIRST_MARK_MS))
  return Math.min(INT32_MAX, highestId + LEAP_MIN + Math.floor(unknownMs / MS_PER_ID))
}

export function newId(basis: Basis): number {
  const highest = highestUsed(basis)
  if (highest < INT32_MAX) return highest + 1
  throw new RegistryRefusal(
    'notPermitted',
    `Cannot give out an id: the highest, ${INT32_MAX}, is in use`,
  )
}

/** Belongs into every batch that adds or removes a version. */
export function markOf(basis: Basis, id = 0): DraftRecord {
  const { lineage, nowMs } = basis
  return markRecord({ highestId: Math.max(id, highestUsed(basis)), lineage, atMs: nowMs })
}
