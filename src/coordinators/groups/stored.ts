/**
 * The state stored in one `__consumer_offsets` partition. Only {@link StoredGroups.apply} and
 * {@link StoredGroups.applyMarker} change it, from the bytes of the log, both during replay and
 * while serving.
 *
 * Rules: org.apache.kafka.coordinator.group.OffsetMetadataManager, GroupMetadataManager (`replay`).
 */
import type { LoggedRecord, TransactionMarker } from '../runtime/index.ts'
import { applyForeign, markLeftOver } from './foreign/stored.ts'
import type { ForeignRecord, ForeignRecords } from './foreign/stored.ts'
import { readKey, readOffsetCommit } from './records.ts'
import type { CommittedOffset } from './records.ts'

/** A committed offset and where in the log it was committed. */
export interface StoredOffset extends CommittedOffset {
  readonly recordOffset: number
}

/** group → topic → partition */
type OffsetMap = Map<string, Map<string, Map<number, StoredOffset>>>
export type TopicOffsets = ReadonlyMap<string, ReadonlyMap<number, StoredOffset>>

/** A read-only view of {@link StoredGroups}. */
export interface StoredView {
  /** Value of the newest GroupMetadata record of each group, undecoded. */
  readonly metadata: ReadonlyMap<string, Buffer>
  readonly offsets: ReadonlyMap<string, TopicOffsets>
  /** Offsets of transactions that have not ended, by producer id. */
  readonly pending: ReadonlyMap<number, ReadonlyMap<string, TopicOffsets>>
  /** The records of Apache Kafka's other kinds of group, by group id. */
  readonly foreign: ReadonlyMap<string, ReadonlyMap<string, ForeignRecord>>
}

export class StoredGroups implements StoredView {
  readonly metadata = new Map<string, Buffer>()
  readonly offsets: OffsetMap = new Map()
  readonly pending = new Map<number, OffsetMap>()
  readonly foreign: ForeignRecords = new Map()

  /**
   * Keys of unknown types are skipped, as in Apache Kafka.
   *
   * @returns the id of the group that the record deletes, or null
   */
  apply({ key, value, offset, transactionalProducerId }: LoggedRecord): string | null {
    const parsed = readKey(key)
    if (parsed === null) return null
    if (parsed.kind === 'foreign') {
      applyForeign(this.foreign, parsed, value === null)
      return null
    }
    if (parsed.kind === 'group') {
      markLeftOver(this.foreign, parsed.group)
      if (value === null) {
        this.metadata.delete(parsed.group)
        return parsed.group
      }
      // Copied: the buffer is a view on a whole batch.
      this.metadata.set(parsed.group, Buffer.from(value))
      return null
    }
    const { group, topic, partition } = parsed
    if (value === null) {
      remove(this.offsets, group, topic, partition)
      for (const offsets of this.pending.values()) remove(offsets, group, topic, partition)
      return null
    }
    const stored = { ...readOffsetCommit(value), recordOffset: offset }
    put(this.#target(transactionalProducerId), group, topic, partition, stored)
    return null
  }

  #target(producerId: number): OffsetMap {
    if (producerId === -1) return this.offsets
    let offsets = this.pending.get(producerId)
    if (offsets === undefined) this.pending.set(producerId, (offsets = new Map()))
    return offsets
  }

  /**
   * Ends a transaction. An abort drops its offsets. A commit stores them, except where a later
   * record has already set the offset.
   */
  applyMarker({ producerId, isCommit }: TransactionMarker): void {
    const ended = this.pending.get(producerId)
    if (ended === undefined) return
    this.pending.delete(producerId)
    if (!isCommit) return
    for (const [group, topics] of ended) {
      for (const [topic, partitions] of topics) {
        for (const [partition, stored] of partitions) {
          const known = this.offsets.get(group)?.get(topic)?.get(partition)
          if (known !== undefined && known.recordOffset > stored.recordOffset) continue
          put(this.offsets, group, topic, partition, stored)
        }
      }
    }
  }
}

function put(
  offsets: OffsetMap,
  group: string,
  topic: string,
  partition: number,
  stored: StoredOffset,
): void {
  let topics = offsets.get(group)
  if (topics === undefined) offsets.set(group, (topics = new Map()))
  let partitions = topics.get(topic)
  if (partitions === undefined) topics.set(topic, (partitions = new Map()))
  partitions.set(partition, stored)
}

function remove(offsets: OffsetMap, group: string, topic: string, partition: number): void {
  const topics = offsets.get(group)
  const partitions = topics?.get(topic)
  if (topics === undefined || partitions === undefined) return
  partitions.delete(partition)
  if (partitions.size === 0) topics.delete(topic)
  if (topics.size === 0) offsets.delete(group)
}

/** True while a transaction that has not ended holds an offset for the partition. */
export function isPending(
  stored: StoredView,
  group: string,
  topic: string,
  partition: number,
): boolean {
  for (const offsets of stored.pending.values()) {
    if (offsets.get(group)?.get(topic)?.has(partition) === true) return true
  }
  return false
}

/** True while a transaction that has not ended holds any offset for the group. */
export function hasOpenTransaction(stored: StoredView, group: string): boolean {
  for (const offsets of stored.pending.values()) if (offsets.has(group)) return true
  return false
}
