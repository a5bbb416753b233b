/**
 * The schemas of the records that store a share group in `__consumer_offsets`, byte for byte as
 * Apache Kafka 4.3 writes them. The state partition metadata also has a tagged field of our own,
 * which says where each partition starts while the partition waits for its state.
 */
import { array, field, int32, int64, int8, message, nullable, string, uuid } from '#kafka/codec'
import { hash64, OWN_TAG, TargetEpochValue, TargetValue } from '../index.ts'
import type { RecordLayout } from '../index.ts'

export const TYPES = {
  subscription: 10,
  groupEpoch: 11,
  targetEpoch: 12,
  target: 13,
  current: 14,
  statePartitions: 15,
} as const

const versions = { versions: [0, 0], flexibleSince: 0 } as const

export const SubscriptionValue = message(
  { name: 'ShareGroupMemberMetadataValue', ...versions },
  { rackId: nullable(string), clientId: string, clientHost: string, topics: array(string) },
)

export const GroupEpochValue = message(
  { name: 'ShareGroupMetadataValue', ...versions },
  { groupEpoch: int32, hash: hash64 },
)

export const CurrentValue = message(
  { name: 'ShareGroupCurrentMemberAssignmentValue', ...versions },
  {
    memberEpoch: int32,
    previousEpoch: int32,
    state: int8,
    assigned: array({ topicId: uuid, partitions: array(int32) }),
  },
)

const topicPartitions = { topicId: uuid, name: string, partitions: array(int32) }
const firstStarts = array({ partition: int32, offset: int64, leaderEpoch: int32 })

export const StatePartitionsValue = message(
  { name: 'ShareGroupStatePartitionMetadataValue', ...versions },
  {
    initializing: array({ ...topicPartitions, starts: field(firstStarts, { tag: OWN_TAG }) }),
    initialized: array(topicPartitions),
    deleting: array({ topicId: uuid, name: string }),
  },
)

export const layouts = new Map<number, RecordLayout>([
  [TYPES.groupEpoch, ['shareGroupEpoch', GroupEpochValue]],
  [TYPES.subscription, ['shareMember', SubscriptionValue, 'member']],
  [TYPES.targetEpoch, ['shareTargetEpoch', TargetEpochValue]],
  [TYPES.target, ['shareTarget', TargetValue, 'member']],
  [TYPES.current, ['shareAssignment', CurrentValue, 'member']],
  [TYPES.statePartitions, ['sharePartitions', StatePartitionsValue]],
])
