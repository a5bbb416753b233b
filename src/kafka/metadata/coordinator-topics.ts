/**
 * The names and settings of the internal topics that hold the state of the coordinators and the
 * schema registry, and the hash that maps a key to a coordinator's partition. Controllers, brokers
 * and clients all need them; the state machines are in the module `coordinators`.
 */
import { INT32_MIN } from '#foundation/base'
import type { BrokerSettings } from './configs/broker-settings.ts'
import type { BrokerConfigName } from './configs/broker/broker-configs.ts'

/** A setting that gives new topics their number of replicas. */
export type ReplicationKey = Extract<BrokerConfigName, `${string}.replication.factor`>

/** A topic that the brokers create for themselves. */
export interface InternalTopic {
  readonly name: string
  /** What cannot work without it. */
  readonly feature: string
  /** The setting that gives its replication factor. */
  readonly replicationKey: ReplicationKey
}

export interface CoordinatorTopic extends InternalTopic {
  /** How FindCoordinator asks for this coordinator. */
  readonly keyType: number
  /** How the topic is created (AutoTopicCreationManager in Apache Kafka). */
  layout(settings: BrokerSettings): TopicLayout
}

export interface TopicLayout {
  readonly partitionCount: number
  readonly replicationFactor: number
  readonly configs: Readonly<Record<string, string>>
}

/** Where the group coordinator stores groups and their offsets. */
export const OFFSETS_TOPIC = '__consumer_offsets'
/** Where the transaction coordinator stores the state of each transactional id. */
export const TRANSACTIONS_TOPIC = '__transaction_state'
/** Where the share coordinator stores which records share groups have done (KIP-932). */
export const SHARE_STATE_TOPIC = '__share_group_state'

/** Where a schema registry stores the schemas that records name by id. To a broker it is a topic like any other. */
export const SCHEMAS_TOPIC = '_schemas'

/** By what a coordinator's keys name. */
export const coordinatorTopics = {
  group: {
    name: OFFSETS_TOPIC,
    feature: 'groups and their offsets',
    replicationKey: 'offsets.topic.replication.factor',
    keyType: 0,
    layout: (settings) => ({
      partitionCount: settings.get('offsets.topic.num.partitions'),
      replicationFactor: settings.get('offsets.topic.replication.factor'),
      configs: {
        'cleanup.policy': 'compact',
        'compression.type': 'producer',
        'segment.bytes': String(settings.get('offsets.topic.segment.bytes')),
      },
    }),
  },
  'transactional id': {
    name: TRANSACTIONS_TOPIC,
    feature: 'transactions',
    replicationKey: 'transaction.state.log.replication.factor',
    keyType: 1,
    layout: (settings) => ({
      partitionCount: settings.get('transaction.state.log.num.partitions'),
      replicationFactor: settings.get('transaction.state.log.replication.factor'),
      configs: {
        'cleanup.policy': 'compact',
        'compression.type': 'uncompressed',
        'min.insync.replicas': String(settings.get('transaction.state.log.min.isr')),
        'segment.bytes': String(settings.get('transaction.state.log.segment.bytes')),
        'unclean.leader.election.enable': 'false',
      },
    }),
  },
  'share partition': {
    name: SHARE_STATE_TOPIC,
    feature: 'share groups and job queues',
    replicationKey: 'share.coordinator.state.topic.replication.factor',
    keyType: 2,
    layout: (settings) => ({
      partitionCount: settings.get('share.coordinator.state.topic.num.partitions'),
      replicationFactor: settings.get('share.coordinator.state.topic.replication.factor'),
      configs: {
        'cleanup.policy': 'delete',
        'compression.type': 'producer',
        'min.insync.replicas': String(settings.get('share.coordinator.state.topic.min.isr')),
        // Only the coordinator knows which records are still needed, whatever the brokers' defaults.
        'retention.bytes': '-1',
        'retention.ms': '-1',
        'segment.bytes': String(settings.get('share.coordinator.state.topic.segment.bytes')),
      },
    }),
  },
} as const satisfies Record<string, CoordinatorTopic>

/** The names of all {@link coordinatorTopics}. */
export const COORDINATOR_TOPICS: readonly string[] = Object.values(coordinatorTopics).map(
  ({ name }) => name,
)

export const INTERNAL_TOPICS: readonly InternalTopic[] = [
  ...Object.values(coordinatorTopics),
  {
    name: SCHEMAS_TOPIC,
    feature: 'the schema registry',
    replicationKey: coordinatorTopics.group.replicationKey,
  },
]

/** The settings that can decide the topic's replication factor: see `withReplicaDefaults`. */
export function replicationKeysOf({ name, replicationKey }: InternalTopic): ReplicationKey[] {
  const ofOffsets = coordinatorTopics.group.replicationKey
  return name === SHARE_STATE_TOPIC ? [replicationKey, ofOffsets] : [replicationKey]
}

/** Java's `String.hashCode`, an int32, over UTF-16 code units. */
export function javaStringHash(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return hash
}

/**
 * The partition of an internal topic that holds the state of `key` (a group id or transactional
 * id). Every broker and client must agree on it, because the leader of that partition is the
 * coordinator (org.apache.kafka.common.utils.Utils.abs).
 */
export function coordinatorPartition(key: string, partitionCount: number): number {
  const hash = javaStringHash(key)
  return (hash === INT32_MIN ? 0 : Math.abs(hash)) % partitionCount
}
