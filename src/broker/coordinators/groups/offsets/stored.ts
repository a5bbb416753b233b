/**
 * The offsets stored in one `__consumer_offsets` partition. Only {@link StoredOffsets.apply} and
 * {@link StoredOffsets.applyMarker} change them, from the bytes of the log, both during replay and
 * while serving.
 *
 * Rules: org.apache.kafka.coordinator.group.OffsetMetadataManager (`replay`).
 */
import { ZERO_UUID } from '#foundation/base'
import { readKey, readOffsetCommit } from '#kafka/coordinator-records'
import type { CommittedOffset } from '#kafka/coordinator-records'
import type { KnownTopic, LoggedRecord, TransactionMarker } from '../../runtime/index.ts'

/** A committed offset and where in the log it was committed. */
export interface StoredOffset extends CommittedOffset {
  readonly recordOffset: number
}

/** False for an offset of an earlier topic of that name. Old offsets have the zero id, which matches any. */
export function isOffsetOf(topic: KnownTopic | undefined, { topicId }: StoredOffset): boolean {
  return topic !== undefined && (topicId === ZERO_UUID || topicId === topic.id)
}

/** group → topic → partition */
type OffsetMap = Map<string, Map<string, Map<number, StoredOffset>>>
type TopicOffsets = ReadonlyMap<string, ReadonlyMap<number, StoredOffset>>

export class StoredOffsets {
  readonly #committed: OffsetMap = new Map()
  readonly #pending = new Map<number, OffsetMap>()
  /** By group id. */
  readonly committed: ReadonlyMap<string, TopicOffsets> = this.#committed
  /** Offsets of transactions that have not ended, by producer id and group id. */
  readonly pending: ReadonlyMap<number, ReadonlyMap<string, TopicOffsets>> = this.#pending

  /** Returns false, and changes nothing, if the record is not about an offset. */
  apply({ key, value, offset, transactionalProducerId }: LoggedRecord): boolean {
    const parsed = readKey(key)
    if (parsed?.kind !== 'offset') return false
    const { group, topic, partition } = parsed
    if (value === null) {
      remove(this.#committed, group, topic, partition)
      for (const offsets of this.#pending.values()) remove(offsets, group, topic, partition)
      return true
    }
    const stored = { ...readOffsetCommit(value), recordOffset: offset }
    put(this.#target(transactionalProducerId), group, topic, partition, stored)
    return true
  }

  #target(producerId: number): OffsetMap {
    if (producerId === -1) return this.#committed
    let offsets = this.#pending.get(producerId)
    if (offsets === undefined) this.#pending.set(producerId, (offsets = new Map()))
    return offsets
  }

  /**
   * Ends a transaction. An abort drops its offsets. A commit stores them, except where a later
   * record has already set the offset.
   */
  applyMarker({ producerId, isCommit }: TransactionMarker): void {
    const ended = this.#pending.get(producerId)
    if (ended === undefined) return
    this.#pending.delete(producerId)
    if (!isCommit) return
    for (const [group, topics] of ended) {
      for (const [topic, partitions] of topics) {
        for (const [partition, stored] of partitions) {
          const known = this.#committed.get(group)?.get(topic)?.get(partition)
          if (known !== undefined && known.recordOffset > stored.recordOffset) continue
          put(this.#committed, group, topic, partition, stored)
        }
      }
    }
  }

  /** Yields the offsets of each group: first the committed ones, then those of each transaction. */
  *all(): Generator<readonly [groupId: string, offsets: TopicOffsets], void, undefined> {
    yield* this.committed
    for (const offsets of this.pending.values()) yield* offsets
  }

  /** The committed and pending offsets that one tombstone would delete. */
  allOf(group: string, topic: string, partition: number): StoredOffset[] {
    return [this.committed, ...this.pending.values()].flatMap(
      (offsets) => offsets.get(group)?.get(topic)?.get(partition) ?? [],
    )
  }

  /** True while a transaction that has not ended holds an offset for the partition. */
  isPending(group: string, topic: string, partition: number): boolean {
    for (const offsets of this.pending.values()) {
      if (offsets.get(group)?.get(topic)?.has(partition) === true) return true
    }
    return false
  }

  /** True while a transaction that has not ended holds any offset for the group. */
  hasOpenTransaction(group: string): boolean {
    for (const offsets of this.pending.values()) if (offsets.has(group)) return true
    return false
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
