/**
 * The schemas of the records that store a consumer group in `__consumer_offsets`, byte for byte as
 * Apache Kafka 4.4 writes them (the schemas in kafka-group-coordinator).
 */
import {
  array,
  bytes,
  field,
  int32,
  int64,
  int8,
  message,
  nullable,
  string,
  struct,
  uuid,
} from '#kafka/codec'
import { hash64, TargetEpochValue, TargetValue } from '../index.ts'
import type { RecordLayout } from '../index.ts'

export const recordTypes = {
  groupEpoch: 3,
  /** Written until Kafka 4.0. Only its tombstone is left. */
  topics: 4,
  profile: 5,
  targetEpoch: 6,
  target: 7,
  current: 8,
  regex: 16,
} as const

const flexible = { versions: [0, 0], flexibleSince: 0 } as const

export const GroupEpochValue = message(
  { name: 'ConsumerGroupMetadataValue', ...flexible },
  { epoch: int32, hash: field(hash64, { tag: 0 }) },
)

export const ProfileValue = message(
  { name: 'ConsumerGroupMemberMetadataValue', ...flexible },
  {
    instanceId: nullable(string),
    rackId: nullable(string),
    clientId: string,
    clientHost: string,
    topicNames: array(string),
    regex: nullable(string),
    rebalanceTimeoutMs: int32,
    assignor: nullable(string),
    classic: field(
      nullable(
        struct({ sessionTimeoutMs: int32, protocols: array({ name: string, metadata: bytes }) }),
      ),
      // Apache Kafka writes a null out. Without the tag it takes the member for a classic one.
      { tag: 0, default: { sessionTimeoutMs: 0, protocols: [] } },
    ),
  },
)

const heldTopic = {
  topicId: uuid,
  partitions: array(int32),
  epochs: field(nullable(array(int32)), { tag: 0, default: [] }),
}

export const CurrentAssignmentValue = message(
  { name: 'ConsumerGroupCurrentMemberAssignmentValue', ...flexible },
  {
    epoch: int32,
    previousEpoch: int32,
    state: int8,
    assigned: array(heldTopic),
    revoking: array(heldTopic),
  },
)

export const RegexValue = message(
  { name: 'ConsumerGroupRegularExpressionValue', ...flexible },
  { topics: array(string), metadataOffset: int64, timestampMs: int64 },
)

export const layouts = new Map<number, RecordLayout>([
  [recordTypes.groupEpoch, ['consumerGroupEpoch', GroupEpochValue]],
  [recordTypes.profile, ['consumerMember', ProfileValue, 'member']],
  [recordTypes.targetEpoch, ['consumerTargetEpoch', TargetEpochValue]],
  [recordTypes.target, ['consumerTarget', TargetValue, 'member']],
  [recordTypes.current, ['consumerAssignment', CurrentAssignmentValue, 'member']],
  [recordTypes.regex, ['consumerRegex', RegexValue, 'regex']],
])
