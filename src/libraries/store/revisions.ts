/**
 * Optimistic concurrency control for a store's log: decides which records take effect ("count"),
 * and which have lost a race with another writer's record.
 *
 * A record names the revision on which it was decided: the offset of the last record that had counted.
 * Only the first record that names a revision counts, and its offset is the next revision. Records of
 * version 1 name none. They were appended only at the end that their writer had seen, so all count.
 *
 * A reader that begins in the middle of the log has missed the records that may have come first. But
 * a writer names only a record that has counted. So the first of this reader's records that a later
 * one names is the first that counts, and the rest follows from there.
 */
import { versionOf } from '#libraries/state-machine'
import type { LogRecord } from '#libraries/state-machine'
import { isVisible, parseRecord, positionOf, STORE_VERSIONS } from './format.ts'
import type { Effects, ParsedTransaction, StoreRecord } from './format.ts'

/** A record that changes the state if it counts. */
export interface Decision extends StoreRecord<ParsedTransaction> {
  readonly offset: number
  readonly after: string
}

/** Where a store stands after a record that has counted. */
export interface Head {
  readonly revision: number
  readonly position: string
}

/** True if another record has come first. One of version 1 never loses. */
export function hasLost({ revision, after }: StoreRecord<unknown>, head: Head): boolean {
  // The position differs alone only for a writer that remembers records which the cluster has lost.
  return revision !== undefined && (revision !== head.revision || after !== head.position)
}

export function isStoreRecord(record: LogRecord): boolean {
  const version = versionOf(record)
  return version === STORE_VERSIONS.first || version === STORE_VERSIONS.second
}

/** Null for an upgrade, and for a hint such as a lease. */
export function decisionOf(record: LogRecord): Decision | null {
  if (!isStoreRecord(record)) return null
  const parsed = parseRecord(record.value)
  const { after } = parsed
  return after === undefined ? null : { ...parsed, after, offset: record.offset }
}

/**
 * The offset of the first of these that counts. Null if none names another, so that at most one of
 * them counts: the one that is the store's revision at their end.
 *
 * @param decisions all from some offset on. It takes no more than it needs
 */
export async function firstProven(decisions: AsyncIterable<Decision>): Promise<number | null> {
  const positionsByOffset = new Map<number, string>()
  for await (const decision of decisions) {
    const { offset, revision, after } = decision
    if (revision === undefined) return offset
    if (positionsByOffset.get(revision) === after) return revision
    positionsByOffset.set(offset, positionAfter(decision, offset))
  }
  return null
}

/**
 * Returns a function that is called with each decision in turn, and says whether it counts.
 *
 * @param first the offset of the first of them that counts. If it is not among them, none does
 */
export function countingFrom(first: number): (decision: Decision) => boolean {
  let head: Head | null = null
  return (decision) => {
    const { offset } = decision
    if (head === null ? offset !== first : hasLost(decision, head)) return false
    head = { revision: offset, position: positionAfter(decision, offset) }
    return true
  }
}

/** The store's position after a record with `after` that counts at this offset. */
export function positionAfter(
  { writer, after = '', storeId, transactions = [] }: StoreRecord<Effects | ParsedTransaction>,
  offset: number,
): string {
  const last = transactions.findLastIndex(isVisible)
  return last < 0 && storeId === undefined ? after : positionOf(offset, Math.max(last, 0), writer)
}
