/**
 * Tracks which records of consumer, share and streams groups ("foreign" groups) the log holds, and
 * writes the tombstones that delete those records.
 */
import { readKey } from '#kafka/coordinator-records'
import type { LoggedRecord } from '../../runtime/index.ts'
import type { GroupsState, GroupStep } from '../kind.ts'
import { readForeignKey, tombstonesOf } from './records.ts'
import type { ForeignKey, Protocol } from './records.ts'

/** A key whose newest record has a value. */
export interface ForeignRecord extends ForeignKey {
  /**
   * A classic group's record or tombstone follows it, so Apache Kafka's replay discards it. But
   * compaction will remove that tombstone, and the record would then count again.
   */
  isLeftOver: boolean
}

export class ForeignGroups {
  /** By group id, then by type and subject. Each group's records are in the order of the log. */
  readonly records = new Map<string, Map<string, ForeignRecord>>()

  apply(record: LoggedRecord): void {
    const key = readForeignKey(record.key)
    if (key === null) return this.#markLeftOver(record.key)
    const records = this.records.get(key.group) ?? new Map<string, ForeignRecord>()
    const name = `${key.type} ${key.subject}`
    records.delete(name)
    if (record.value !== null) records.set(name, { ...key, isLeftOver: false })
    if (records.size === 0) this.records.delete(key.group)
    else this.records.set(key.group, records)
  }

  #markLeftOver(otherKey: Buffer): void {
    const key = this.records.size === 0 ? null : readKey(otherKey)
    if (key?.kind !== 'group') return
    for (const record of this.records.get(key.group)?.values() ?? []) record.isLeftOver = true
  }
}

export function foreignRecords(state: GroupsState, groupId: string): ForeignRecord[] {
  return [...(state.of(ForeignGroups).records.get(groupId)?.values() ?? [])]
}

/** The protocol of the foreign group with this id; null if there is none, or only leftovers. */
export function foreignProtocol(state: GroupsState, groupId: string): Protocol | null {
  if (!state.of(ForeignGroups).records.has(groupId)) return null
  const newest = foreignRecords(state, groupId).at(-1)
  if (newest === undefined || newest.isLeftOver) return null
  // A share group has no offsets, so whoever committed these has taken its id.
  return newest.protocol === 'share' && state.offsets.committed.has(groupId)
    ? null
    : newest.protocol
}

/**
 * Deletes all foreign records of the id. The newest protocol goes first: Apache Kafka fails on a
 * tombstone while the id has a group of another kind, and ignores it once the id has none.
 */
export function appendForeignTombstones(step: GroupStep, groupId: string): void {
  const records = foreignRecords(step.state, groupId)
  for (const protocol of new Set(records.map((record) => record.protocol).toReversed())) {
    const keys = records.filter((record) => record.protocol === protocol)
    for (const tombstone of tombstonesOf(groupId, protocol, keys)) step.append(tombstone)
  }
  // The tombstones of thousands of members exceed a batch. Apache Kafka can load every prefix.
  step.isDivisible = true
}
