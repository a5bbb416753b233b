/**
 * The schemas of the records that store a streams group in `__consumer_offsets`, byte for byte as
 * Apache Kafka 4.4 writes them (the schemas in kafka-group-coordinator).
 */
import {
  array,
  field,
  int16,
  int32,
  int8,
  message,
  nullable,
  string,
  struct,
  uint16,
} from '#kafka/codec'
import { hash64, TargetEpochValue } from '../index.ts'
import type { RecordLayout } from '../index.ts'

export const recordTypes = {
  groupEpoch: 17,
  profile: 19,
  targetEpoch: 20,
  target: 21,
  current: 22,
  topology: 23,
} as const

const flexible = { versions: [0, 0], flexibleSince: 0 } as const
const keyValue = { key: string, value: string }
const taskIds = { subtopologyId: string, partitions: array(int32) }

/** The topology is not ready. */
export const NOT_VALIDATED = -1

export const GroupEpochValue = message(
  { name: 'StreamsGroupMetadataValue', ...flexible },
  {
    epoch: int32,
    hash: hash64,
    validatedTopologyEpoch: field(int32, { tag: 0, default: NOT_VALIDATED }),
    assignorSettings: field(nullable(array(keyValue)), { tag: 1 }),
    // These two belong to a plug-in of Apache Kafka (KIP-1331). They are only carried along.
    storedDescriptionEpoch: field(int32, { tag: 2, default: -1 }),
    failedDescriptionEpoch: field(int32, { tag: 3, default: -1 }),
  },
)

export const ProfileValue = message(
  { name: 'StreamsGroupMemberMetadataValue', ...flexible },
  {
    instanceId: nullable(string),
    rackId: nullable(string),
    clientId: string,
    clientHost: string,
    rebalanceTimeoutMs: int32,
    topologyEpoch: int32,
    processId: string,
    userEndpoint: nullable(struct({ host: string, port: uint16 })),
    /** Sorted by key. */
    clientTags: array(keyValue),
  },
)

export const TargetValue = message(
  { name: 'StreamsGroupTargetAssignmentMemberValue', ...flexible },
  { activeTasks: array(taskIds), standbyTasks: array(taskIds), warmupTasks: array(taskIds) },
)

const heldTasks = array({
  ...taskIds,
  epochs: field(nullable(array(int32)), { tag: 0 }),
})

export const CurrentTasksValue = message(
  { name: 'StreamsGroupCurrentMemberAssignmentValue', ...flexible },
  {
    epoch: int32,
    previousEpoch: int32,
    state: int8,
    activeTasks: heldTasks,
    standbyTasks: heldTasks,
    warmupTasks: heldTasks,
    revokingActive: heldTasks,
    revokingStandby: heldTasks,
    revokingWarmup: heldTasks,
  },
)

const topicInfo = {
  name: string,
  partitions: int32,
  replicationFactor: int16,
  topicConfigs: array(keyValue),
}

export const TopologyValue = message(
  { name: 'StreamsGroupTopologyValue', ...flexible },
  {
    epoch: int32,
    subtopologies: array({
      subtopologyId: string,
      sourceTopics: array(string),
      sourceTopicRegex: array(string),
      stateChangelogTopics: array(topicInfo),
      repartitionSinkTopics: array(string),
      repartitionSourceTopics: array(topicInfo),
      copartitionGroups: array({
        sourceTopics: array(int16),
        sourceTopicRegex: array(int16),
        repartitionSourceTopics: array(int16),
      }),
    }),
  },
)

export const layouts = new Map<number, RecordLayout>([
  [recordTypes.groupEpoch, ['streamsGroupEpoch', GroupEpochValue]],
  [recordTypes.profile, ['streamsMember', ProfileValue, 'member']],
  [recordTypes.targetEpoch, ['streamsTargetEpoch', TargetEpochValue]],
  [recordTypes.target, ['streamsTarget', TargetValue, 'member']],
  [recordTypes.current, ['streamsAssignment', CurrentTasksValue, 'member']],
  [recordTypes.topology, ['streamsTopology', TopologyValue]],
])
