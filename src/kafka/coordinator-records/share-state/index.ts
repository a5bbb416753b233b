/**
 * The records of `__share_group_state`, byte for byte as Apache Kafka 4.3 writes them (the schemas
 * in kafka-share-coordinator). A snapshot holds the whole state of a share-partition, an update
 * what one write has changed. The tombstone of the snapshot's key deletes the state.
 *
 * A snapshot may also have a tagged field of our own, its history epoch.
 */
import type { Uuid } from '#foundation/base'
import {
  array,
  field,
  int16,
  int32,
  int64,
  int8,
  message,
  Reader,
  string,
  uuid,
  WireError,
} from '#kafka/codec'
import type { Message } from '#kafka/codec'
import { encodePrefixed, historyEpochField } from '../index.ts'
import type { DraftRecord } from '../index.ts'

export interface StateBatch {
  readonly firstOffset: number
  /** Inclusive. */
  readonly lastOffset: number
  /** Available (0), acknowledged (2), archiving (3) or archived (4). */
  readonly deliveryState: number
  readonly deliveryCount: number
}

/** A share-partition: one partition of a topic, as one share group consumes it. */
export interface SharePartitionKey {
  readonly groupId: string
  readonly topicId: Uuid
  readonly partition: number
}

export interface Update {
  /** Counts the snapshots. An update has that of the snapshot before it. */
  readonly snapshotEpoch: number
  /** Of the newest leader of the partition that has read or written the state. */
  readonly leaderEpoch: number
  /** All records below it are done. -1: not fixed yet, or in an update: unchanged. */
  readonly startOffset: number
  /** How many records at or above the start offset are done; -1 if unknown. */
  readonly deliveryCompleteCount: number
  readonly stateBatches: readonly StateBatch[]
}

export interface Snapshot extends Update {
  /** Rises when the group coordinator initializes the state anew. */
  readonly stateEpoch: number
  readonly createTimestamp: number
  /** Later than `createTimestamp` if the snapshot was only written to free the log. */
  readonly writeTimestamp: number
  /** See `broker/coordinators/runtime/histories.ts`. It covers the start offset and the batches. */
  readonly historyEpoch: number
}

export type StateRecord = { readonly key: SharePartitionKey } & (
  | { readonly snapshot: Snapshot | null }
  | { readonly update: Update }
)

const SNAPSHOT = 0
const UPDATE = 1

const Key = message(
  { name: 'ShareStateKey', key: -1, versions: [0, 0] },
  { groupId: string, topicId: uuid, partition: int32 },
)

const deliveryCompleteCount = field(int32, { tag: 0, default: -1 })
const stateBatches = array({
  firstOffset: int64,
  lastOffset: int64,
  deliveryState: int8,
  deliveryCount: int16,
})

export const SnapshotValue = message(
  { name: 'ShareSnapshotValue', key: SNAPSHOT, versions: [0, 0], flexibleSince: 0 },
  {
    snapshotEpoch: int32,
    stateEpoch: int32,
    leaderEpoch: int32,
    startOffset: int64,
    deliveryCompleteCount,
    createTimestamp: int64,
    writeTimestamp: int64,
    stateBatches,
    historyEpoch: historyEpochField(0),
  },
)

export const UpdateValue = message(
  { name: 'ShareUpdateValue', key: UPDATE, versions: [0, 0], flexibleSince: 0 },
  {
    snapshotEpoch: int32,
    leaderEpoch: int32,
    startOffset: int64,
    deliveryCompleteCount,
    stateBatches,
  },
)

/** The key by which FindCoordinator and `partitionFor` know a share-partition. */
export function shareKeyOf({ groupId, topicId, partition }: SharePartitionKey): string {
  return `${groupId}:${topicId}:${partition}`
}

/** @param snapshot null deletes the state */
export function snapshotRecord(key: SharePartitionKey, snapshot: Snapshot | null): DraftRecord {
  const value = snapshot && encodePrefixed(0, SnapshotValue, 0, snapshot)
  return { key: encodePrefixed(SNAPSHOT, Key, 0, key), value }
}

export function updateRecord(key: SharePartitionKey, update: Update): DraftRecord {
  const value = encodePrefixed(0, UpdateValue, 0, update)
  return { key: encodePrefixed(UPDATE, Key, 0, key), value }
}

/** Returns null for a record that means nothing to this version. Throws WireError. */
export function readStateRecord({ key, value }: DraftRecord): StateRecord | null {
  const reader = new Reader(key)
  const type = reader.int16()
  if (type === SNAPSHOT) {
    return { key: Key.decode(reader, 0), snapshot: value && readValue(SnapshotValue, value) }
  }
  if (type !== UPDATE || value === null) return null
  return { key: Key.decode(reader, 0), update: readValue(UpdateValue, value) }
}

/** Skipping a newer version would deliver accepted records again, so it stops the replay. */
function readValue<T>(schema: Message<T, unknown>, value: Buffer): T {
  const reader = new Reader(value)
  const version = reader.int16()
  if (version === 0) return schema.decode(reader, 0)
  throw new WireError(`Cannot read a ${schema.name}: found version ${version}, wanted 0`)
}
