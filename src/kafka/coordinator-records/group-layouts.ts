/**
 * The layouts that the records of consumer groups and share groups have in common (the schemas in
 * kafka-group-coordinator). A key is an int16 type, the group id, and for some types a subject: a
 * member id or a regular expression. All values have version 0.
 */
import { array, field, int32, int64, message, Reader, string, uuid } from '#kafka/codec'
import type { Message } from '#kafka/codec'
import { encodePrefixed } from './encoding.ts'

const TYPE_BYTES = 2

/** Version 0 is the layout of a key without a subject. */
const Key = message(
  { name: 'GroupRecordKey', versions: [0, 1] },
  { groupId: string, subject: field(string, { since: 1, default: '' }) },
)

export const TargetEpochValue = message(
  { name: 'TargetAssignmentMetadataValue', versions: [0, 0], flexibleSince: 0 },
  { assignmentEpoch: int32, assignmentTimestamp: field(int64, { tag: 0 }) },
)

export const TargetValue = message(
  { name: 'TargetAssignmentMemberValue', versions: [0, 0], flexibleSince: 0 },
  { topicPartitions: array({ topicId: uuid, partitions: array(int32) }) },
)

export function keyOf(type: number, groupId: string, subject?: string): Buffer {
  return encodePrefixed(type, Key, subject === undefined ? 0 : 1, {
    groupId,
    subject: subject ?? '',
  })
}

/** Returns the group id. Throws WireError. */
export function readGroupKey(key: Buffer): string {
  return Key.decode(new Reader(key, TYPE_BYTES), 0).groupId
}

/** Throws WireError. */
export function readSubjectKey(key: Buffer): {
  readonly groupId: string
  readonly subject: string
} {
  return Key.decode(new Reader(key, TYPE_BYTES), 1)
}

export function valueOf<Draft>(schema: Message<unknown, Draft>, draft: NoInfer<Draft>): Buffer {
  return encodePrefixed(0, schema, 0, draft)
}
