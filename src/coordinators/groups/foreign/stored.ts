/** Which records of foreign groups the log holds. A part of `StoredGroups`. */
import type { ForeignKey } from './records.ts'

/** A key whose newest record has a value. */
export interface ForeignRecord extends ForeignKey {
  /**
   * A classic group's record or tombstone follows it, so Apache Kafka's replay discards it. But
   * compaction will remove that tombstone, and the record would then count again.
   */
  isLeftOver: boolean
}

/** By group id, then by type and subject. Each group's records are in the order of the log. */
export type ForeignRecords = Map<string, Map<string, ForeignRecord>>

export function applyForeign(all: ForeignRecords, key: ForeignKey, isTombstone: boolean): void {
  const records = all.get(key.group) ?? new Map<string, ForeignRecord>()
  const name = `${key.type} ${key.subject}`
  records.delete(name)
  if (!isTombstone) records.set(name, { ...key, isLeftOver: false })
  if (records.size === 0) all.delete(key.group)
  else all.set(key.group, records)
}

/** Call this for each record and tombstone of a classic group. */
export function markLeftOver(all: ForeignRecords, groupId: string): void {
  for (const record of all.get(groupId)?.values() ?? []) record.isLeftOver = true
}
