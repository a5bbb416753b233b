/**
 * The records of `__consumer_offsets` that all kinds of group share, byte for byte as Apache Kafka
 * 4.3 writes them (org.apache.kafka.coordinator.group.GroupCoordinatorRecordHelpers, and the
 * schemas in kafka-group-coordinator). An offset may also have a tagged field of our own, its
 * history epoch.
 *
 * The shared records are offsets and GroupMetadata. GroupMetadata holds a classic group, but its
 * tombstone also deletes a simple group, and the other kinds must know when a GroupMetadata record
 * replaces their records.
 *
 * Key: int16 type, then the key's fields. Value: int16 version, then the value's fields; a null
 * value deletes the key.
 */
import type { Uuid } from '#foundation/base'
import {
  array,
  bytes,
  field,
  int32,
  int64,
  message,
  nullable,
  Reader,
  string,
  uuid,
  WireError,
} from '#kafka/codec'
import type { Decoded, Draft, Message } from '#kafka/codec'
import { encodePrefixed, historyEpochField, NO_HISTORY } from './encoding.ts'
import type { DraftRecord } from './encoding.ts'

/**
 * Key types. 0 and 1 are the same; 0 was written before Kafka 0.9. From 3 on they belong to the
 * newer kinds of group.
 */
const LEGACY_OFFSET_COMMIT = 0
const OFFSET_COMMIT = 1
const GROUP_METADATA = 2

export const OffsetCommitKey = message(
  { name: 'OffsetCommitKey', key: OFFSET_COMMIT, versions: [0, 0] },
  { group: string, topic: string, partition: int32 },
)

export const OffsetCommitValue = message(
  { name: 'OffsetCommitValue', key: OFFSET_COMMIT, versions: [0, 4], flexibleSince: 4 },
  {
    offset: int64,
    leaderEpoch: field(int32, { since: 3, default: -1 }),
    metadata: string,
    commitTimestamp: int64,
    expireTimestamp: field(int64, { since: 1, until: 1, default: -1 }),
    topicId: field(uuid, { since: 4, tag: 0 }),
    historyEpoch: historyEpochField(4),
  },
)

export const GroupMetadataKey = message(
  { name: 'GroupMetadataKey', key: GROUP_METADATA, versions: [0, 0] },
  { group: string },
)

export const GroupMetadataValue = message(
  { name: 'GroupMetadataValue', key: GROUP_METADATA, versions: [0, 4], flexibleSince: 4 },
  {
    protocolType: string,
    generation: int32,
    protocol: nullable(string),
    leader: nullable(string),
    currentStateTimestamp: field(int64, { since: 2, default: -1 }),
    members: array({
      memberId: string,
      groupInstanceId: field(nullable(string), { since: 3, default: null }),
      clientId: string,
      clientHost: string,
      rebalanceTimeout: field(int32, { since: 1, default: -1 }),
      sessionTimeout: int32,
      subscription: bytes,
      assignment: bytes,
    }),
  },
)

const OFFSET_COMMIT_VERSION = 4
/** The only version with an expiry timestamp. It lacks both epochs and the topic id. */
const OFFSET_COMMIT_VERSION_WITH_EXPIRY = 1
const GROUP_METADATA_VERSION = 3

export type GroupMetadata = Decoded<typeof GroupMetadataValue>

export type GroupKey =
  | {
      readonly kind: 'offset'
      readonly group: string
      readonly topic: string
      readonly partition: number
    }
  | { readonly kind: 'group'; readonly group: string }

/** What a consumer has committed for one partition. */
export interface CommittedOffset {
  readonly offset: number
  /** -1: unknown. */
  readonly leaderEpoch: number
  readonly metadata: string
  /** Wall clock of the broker. */
  readonly commitTimestampMs: number
  /** The expiry time that an old client asked for, or -1 to use the broker's retention. */
  readonly expireTimestampMs: number
  /** All zero: unknown. */
  readonly topicId: Uuid
  /** See `broker/coordinators/runtime/histories.ts`. Absent if the offset is taken as it is. */
  readonly historyEpoch?: number
}

/**
 * Reads a key. Returns null for any other type.
 *
 * @throws WireError when the bytes are not what their type says
 */
export function readKey(key: Buffer): GroupKey | null {
  const reader = new Reader(key)
  const type = reader.int16()
  switch (type) {
    case LEGACY_OFFSET_COMMIT:
    case OFFSET_COMMIT:
      return { kind: 'offset', ...OffsetCommitKey.decode(reader, 0) }
    case GROUP_METADATA:
      return { kind: 'group', ...GroupMetadataKey.decode(reader, 0) }
    default:
      return null
  }
}

/** @throws WireError, also when the version is newer than ours */
export function readOffsetCommit(value: Buffer): CommittedOffset {
  const decoded = readValue(OffsetCommitValue, value)
  return {
    offset: decoded.offset,
    leaderEpoch: decoded.leaderEpoch,
    metadata: decoded.metadata,
    commitTimestampMs: decoded.commitTimestamp,
    expireTimestampMs: decoded.expireTimestamp,
    topicId: decoded.topicId,
    ...(decoded.historyEpoch === NO_HISTORY ? {} : { historyEpoch: decoded.historyEpoch }),
  }
}

/** @throws WireError, also when the version is newer than ours */
export function readGroupMetadata(value: Buffer): GroupMetadata {
  return readValue(GroupMetadataValue, value)
}

/** @throws WireError, also when the version is newer than ours */
export function readValue<T>(schema: Message<T, unknown>, value: Buffer): T {
  const reader = new Reader(value)
  // What the log has taken must be readable, or its partition would never load again.
  reader.elementCountMax = Infinity
  const version = reader.int16()
  const [first, last] = schema.versions
  if (version < first || version > last) {
    throw new WireError(
      `Cannot read a ${schema.name}: found version ${version}, wanted ${first} to ${last}`,
    )
  }
  return schema.decode(reader, version)
}

export function offsetCommitRecord(
  group: string,
  topic: string,
  partition: number,
  committed: CommittedOffset,
): DraftRecord {
  const hasExpiry = committed.expireTimestampMs !== -1
  const version = hasExpiry ? OFFSET_COMMIT_VERSION_WITH_EXPIRY : OFFSET_COMMIT_VERSION
  const value = encodePrefixed(version, OffsetCommitValue, version, {
    offset: committed.offset,
    leaderEpoch: committed.leaderEpoch,
    metadata: committed.metadata,
    commitTimestamp: committed.commitTimestampMs,
    expireTimestamp: committed.expireTimestampMs,
    topicId: committed.topicId,
    historyEpoch: committed.historyEpoch ?? NO_HISTORY,
  })
  return { key: offsetKey(group, topic, partition), value }
}

export function offsetTombstone(group: string, topic: string, partition: number): DraftRecord {
  return { key: offsetKey(group, topic, partition), value: null }
}

function offsetKey(group: string, topic: string, partition: number): Buffer {
  return encodePrefixed(OFFSET_COMMIT, OffsetCommitKey, 0, { group, topic, partition })
}

export function groupMetadataRecord(
  group: string,
  metadata: Draft<typeof GroupMetadataValue>,
): DraftRecord {
  const version = GROUP_METADATA_VERSION
  return {
    key: groupKey(group),
    value: encodePrefixed(version, GroupMetadataValue, version, metadata),
  }
}

/** The first record of a group, before any generation. */
export function emptyGroupRecord(group: string, sinceMs: number): DraftRecord {
  return groupMetadataRecord(group, {
    protocolType: '',
    generation: 0,
    protocol: null,
    leader: null,
    currentStateTimestamp: sinceMs,
    members: [],
  })
}

export function groupTombstone(group: string): DraftRecord {
  return { key: groupKey(group), value: null }
}

export function groupKey(group: string): Buffer {
  return encodePrefixed(GROUP_METADATA, GroupMetadataKey, 0, { group })
}
