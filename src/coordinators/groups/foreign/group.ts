/**
 * What happens to a foreign group. It stays as Apache Kafka left it, until it is deleted, expires,
 * or a classic group takes its id. Then all its records get tombstones, because an id has one kind
 * of group at a time.
 *
 * Its members cannot reach this coordinator, so it counts as empty whatever its records say.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`replay`, `classicGroupJoin`).
 */
import type { DraftRecord } from '../../runtime/index.ts'
import type { GroupStep } from '../state.ts'
import type { StoredView } from '../stored.ts'
import { tombstonesOf } from './records.ts'
import type { Protocol } from './records.ts'
import type { ForeignRecord } from './stored.ts'

export function foreignRecords(stored: StoredView, groupId: string): ForeignRecord[] {
  return [...(stored.foreign.get(groupId)?.values() ?? [])]
}

/** The protocol of the foreign group with this id; null if there is none, or only leftovers. */
export function foreignProtocol(stored: StoredView, groupId: string): Protocol | null {
  if (!stored.foreign.has(groupId)) return null
  const newest = foreignRecords(stored, groupId).at(-1)
  if (newest === undefined || newest.isLeftOver) return null
  // A share group has no offsets, so whoever committed these has taken its id.
  return newest.protocol === 'share' && stored.offsets.has(groupId) ? null : newest.protocol
}

/**
 * True if neither the group nor its offsets may expire. As in Apache Kafka, share groups never do.
 * A group with members may be in use again as soon as an Apache Kafka broker coordinates it.
 */
export function isKeptForApache(stored: StoredView, groupId: string): boolean {
  const protocol = foreignProtocol(stored, groupId)
  if (protocol === null) return false
  const isMember = ({ scope, isLeftOver }: ForeignRecord): boolean =>
    scope === 'member' && !isLeftOver
  return protocol === 'share' || foreignRecords(stored, groupId).some(isMember)
}

/**
 * True if the id belongs to a share group, which classic members and offsets must not replace: it
 * would lose its position, while other groups keep theirs as offsets. Logs the way out, because
 * the responses have no room for it.
 */
export function refusesAsShareGroup(step: GroupStep, groupId: string): boolean {
  if (foreignProtocol(step.stored, groupId) !== 'share') return false
  const message = `Cannot use '${groupId}' as a consumer group: it is a share group of Apache Kafka. Use another group id, or delete the group`
  step.note('warn', 'group.share.refused', message, { group: groupId })
  return true
}

/**
 * Appends a classic group's record or tombstone. If the id belongs to a foreign group, deletes that
 * first. Every classic record must be appended here.
 */
export function appendClassic(step: GroupStep, groupId: string, record: DraftRecord): void {
  const protocol = foreignProtocol(step.stored, groupId)
  if (protocol !== null) {
    appendForeignTombstones(step, groupId)
    const outcome = record.value === null ? 'is deleted' : 'goes on as a classic group'
    const message = `The ${protocol} group '${groupId}' of Apache Kafka ${outcome}`
    step.note('info', 'group.foreign.deleted', message, { group: groupId, protocol })
  }
  step.append(record)
}

/**
 * Deletes all foreign records of the id. The newest protocol goes first: Apache Kafka fails on a
 * tombstone while the id has a group of another kind, and ignores it once the id has none.
 */
export function appendForeignTombstones(step: GroupStep, groupId: string): void {
  const records = foreignRecords(step.stored, groupId)
  for (const protocol of new Set(records.map((record) => record.protocol).toReversed())) {
    const keys = records.filter((record) => record.protocol === protocol)
    for (const tombstone of tombstonesOf(groupId, protocol, keys)) step.append(tombstone)
  }
  // The tombstones of thousands of members exceed a batch. Apache Kafka can load every prefix.
  step.isDivisible = true
}
