/**
 * The permissions that each API needs, written down independently of src/broker/server/handlers.
 * `npm test` holds Highwater to this table, and `npm run test:apache` holds Apache Kafka to it.
 */
import { ZERO_UUID } from '#foundation/base'
import { buildBatch } from '#kafka/records'
import type { Operation, ResourceType } from '#kafka/security/acls'
import { countingTopology } from '../streams.ts'
import type { Fields } from './requests.ts'

export type Need = `${Operation} ${ResourceType}`

export interface Case {
  readonly api: string
  /** Together these permissions allow the request. Without any one of them it is refused. */
  readonly needs: readonly Need[]
  readonly fields?: Fields
  readonly since?: number
  readonly until?: number
  /** Default: only at a broker. */
  readonly at?: 'controller' | 'both'
  /** The error code of a refusal, if it does not follow from the type of the missing permission. */
  readonly code?: number
  /** Without a permission, the response leaves this name out. It need not have an error. */
  readonly hides?: string
}

const BY_NAME = { topicId: ZERO_UUID }
const TRANSACTIONAL = {
  records: buildBatch([{ key: null, value: Buffer.from('v') }], {
    transactional: true,
    producerId: 999_999,
    producerEpoch: 0,
    baseSequence: 0,
  }),
}
const OF_BROKERS = { resourceType: 4, resourceName: '' }
const OF_GROUP = { resourceType: 32, resourceName: 'group' }

/** @param apis names, separated by spaces */
function each(apis: string, needs: readonly Need[], rest: Partial<Case> = {}): Case[] {
  return apis.split(' ').map((api) => ({ api, needs, ...rest }))
}

export const cases: readonly Case[] = [
  // Lists come first, while the group and the transaction are as they were prepared.
  each('Metadata', ['DESCRIBE TOPIC'], { fields: { topics: null }, since: 1, hides: 'topic' }),
  each('DescribeTopicPartitions', ['DESCRIBE TOPIC'], { fields: { topics: [] }, hides: 'topic' }),
  each('ListGroups', ['DESCRIBE GROUP'], { hides: 'group' }),
  each('ListGroups', ['DESCRIBE CLUSTER'], { hides: 'group' }),
  each('ListTransactions', ['DESCRIBE TRANSACTIONAL_ID'], { hides: 'txn' }),
  each('DescribeTransactions', ['DESCRIBE TRANSACTIONAL_ID', 'DESCRIBE TOPIC'], { hides: 'topic' }),
  each('OffsetFetch', ['DESCRIBE GROUP', 'DESCRIBE TOPIC'], {
    fields: { topics: null },
    since: 2,
    hides: 'topic',
  }),

  each('Produce', ['WRITE TOPIC'], { fields: { transactionalId: null } }),
  each('Produce', ['WRITE TRANSACTIONAL_ID', 'WRITE TOPIC'], { fields: TRANSACTIONAL }),
  each('Fetch DescribeProducers', ['READ TOPIC']),
  each('ShareFetch', ['READ GROUP', 'READ TOPIC'], {
    fields: { memberId: 'm', acknowledgementBatches: [], forgottenTopicsData: [], maxRecords: 1 },
  }),
  each('ShareAcknowledge', ['READ GROUP'], { fields: { memberId: 'm' } }),
  each('Fetch', ['CLUSTER_ACTION CLUSTER'], { fields: { replicaId: 99 }, code: 29 }),
  each('ListOffsets OffsetForLeaderEpoch DescribeTopicPartitions', ['DESCRIBE TOPIC']),
  each('OffsetForLeaderEpoch', ['CLUSTER_ACTION CLUSTER'], { code: 29 }),
  each('DeleteRecords', ['DELETE TOPIC']),
  each('Metadata', ['DESCRIBE TOPIC'], { fields: BY_NAME }),
  each('Metadata', ['DESCRIBE TOPIC'], { fields: { name: null }, since: 12 }),
  each('Metadata', ['DESCRIBE TOPIC', 'CREATE TOPIC'], { fields: { ...BY_NAME, name: 'topic-a' } }),
  each('Metadata', ['DESCRIBE TOPIC', 'CREATE CLUSTER'], {
    fields: { ...BY_NAME, name: 'topic-b' },
    code: 29,
  }),

  each('FindCoordinator DescribeGroups', ['DESCRIBE GROUP']),
  each('OffsetFetch', ['DESCRIBE GROUP', 'DESCRIBE TOPIC']),
  each('OffsetCommit', ['READ GROUP', 'READ TOPIC']),
  each('JoinGroup SyncGroup Heartbeat LeaveGroup', ['READ GROUP'], { fields: { memberId: 'm' } }),
  each('ConsumerGroupHeartbeat', ['READ GROUP', 'DESCRIBE TOPIC'], {
    fields: { subscribedTopicNames: ['topic'] },
  }),
  each('ConsumerGroupDescribe', ['DESCRIBE GROUP']),
  each('StreamsGroupHeartbeat', ['READ GROUP', 'DESCRIBE TOPIC'], {
    fields: { topology: countingTopology('topic', ['topic']) },
  }),
  each('StreamsGroupDescribe', ['DESCRIBE GROUP']),
  each('StreamsGroupTopologyDescriptionUpdate', ['READ GROUP']),
  each('OffsetDelete', ['DELETE GROUP', 'READ TOPIC']),
  each('DeleteGroups', ['DELETE GROUP']),

  each('FindCoordinator', ['DESCRIBE TRANSACTIONAL_ID'], {
    fields: { keyType: 1, key: 'txn', coordinatorKeys: ['txn'] },
    since: 1,
  }),
  each('DescribeTransactions', ['DESCRIBE TRANSACTIONAL_ID']),
  each('InitProducerId', ['IDEMPOTENT_WRITE CLUSTER'], { fields: { transactionalId: null } }),
  each('InitProducerId', ['WRITE TOPIC'], { fields: { transactionalId: null }, code: 31 }),
  each('InitProducerId EndTxn', ['WRITE TRANSACTIONAL_ID']),
  each('AddPartitionsToTxn', ['WRITE TRANSACTIONAL_ID', 'WRITE TOPIC'], { until: 3 }),
  each('AddPartitionsToTxn', ['CLUSTER_ACTION CLUSTER'], { since: 4 }),
  each('AddOffsetsToTxn', ['WRITE TRANSACTIONAL_ID', 'READ GROUP']),
  each('TxnOffsetCommit', ['WRITE TRANSACTIONAL_ID', 'READ GROUP', 'READ TOPIC']),
  each('WriteTxnMarkers', ['CLUSTER_ACTION CLUSTER'], { fields: { name: 'absent' } }),
  each('WriteTxnMarkers', ['ALTER CLUSTER'], { fields: { name: 'absent' } }),

  // Before a member joins: Apache Kafka would then answer only that the group is not empty.
  each('AlterShareGroupOffsets', ['READ GROUP', 'READ TOPIC']),
  each('DeleteShareGroupOffsets', ['DELETE GROUP', 'READ TOPIC']),
  each('ShareGroupHeartbeat', ['READ GROUP', 'DESCRIBE TOPIC'], {
    fields: { memberId: 'm', subscribedTopicNames: ['topic'] },
  }),
  each('ShareGroupDescribe', ['DESCRIBE GROUP'], { fields: { groupIds: ['group'] } }),
  each('DescribeShareGroupOffsets', ['DESCRIBE GROUP', 'DESCRIBE TOPIC']),
  each(
    'InitializeShareGroupState ReadShareGroupState WriteShareGroupState DeleteShareGroupState ReadShareGroupStateSummary',
    ['CLUSTER_ACTION CLUSTER'],
  ),

  each('DescribeConfigs', ['DESCRIBE_CONFIGS TOPIC'], { at: 'both' }),
  each('DescribeConfigs', ['DESCRIBE_CONFIGS GROUP'], { fields: OF_GROUP }),
  each('DescribeConfigs', ['DESCRIBE_CONFIGS CLUSTER'], { fields: OF_BROKERS }),
  each('AlterConfigs IncrementalAlterConfigs', ['ALTER_CONFIGS TOPIC'], { at: 'both' }),
  each('IncrementalAlterConfigs', ['ALTER_CONFIGS GROUP'], { fields: OF_GROUP }),
  each('AlterConfigs IncrementalAlterConfigs', ['ALTER_CONFIGS CLUSTER'], { fields: OF_BROKERS }),
  each('ListConfigResources DescribeClientQuotas', ['DESCRIBE_CONFIGS CLUSTER']),
  each('AlterClientQuotas', ['ALTER_CONFIGS CLUSTER'], { at: 'both' }),

  each('ApiVersions SaslHandshake SaslAuthenticate', [], { at: 'both', since: 1 }),
  each('DescribeCluster', []),
  each('DescribeCluster', ['ALTER CLUSTER'], { at: 'controller', fields: { endpointType: 2 } }),
  each('DescribeLogDirs', ['DESCRIBE CLUSTER'], { since: 3 }),
  each('AlterReplicaLogDirs', ['ALTER CLUSTER']),
  each('DescribeUserScramCredentials', ['DESCRIBE CLUSTER']),
  each('DescribeAcls DescribeQuorum ListPartitionReassignments', ['DESCRIBE CLUSTER'], {
    at: 'both',
  }),
  each(
    'CreateAcls DeleteAcls AlterUserScramCredentials ElectLeaders AlterPartitionReassignments UpdateFeatures UnregisterBroker UnregisterController AddRaftVoter RemoveRaftVoter',
    ['ALTER CLUSTER'],
    { at: 'both' },
  ),

  each('CreateTopics', ['CREATE TOPIC', 'DESCRIBE_CONFIGS TOPIC'], {
    at: 'both',
    fields: { name: 'topic-c' },
    since: 5,
  }),
  each('CreateTopics', ['CREATE CLUSTER'], { fields: { name: 'topic-c' }, code: 29, until: 4 }),
  each('CreatePartitions', ['ALTER TOPIC'], { at: 'both' }),
  each('DeleteTopics', ['DELETE TOPIC'], {
    at: 'both',
    fields: { ...BY_NAME, name: 'topic-a', topicNames: ['topic-a'] },
  }),
  each('DeleteTopics', ['DELETE CLUSTER'], {
    fields: { ...BY_NAME, name: 'topic-b', topicNames: ['topic-b'] },
    code: 29,
  }),
  each('DeleteTopics', ['DELETE TOPIC'], { fields: { name: null }, since: 6 }),

  each(
    'Envelope Fetch FetchSnapshot Vote BeginQuorumEpoch EndQuorumEpoch UpdateRaftVoter BrokerRegistration BrokerHeartbeat AlterPartition AllocateProducerIds AssignReplicasToDirs ControllerRegistration',
    ['CLUSTER_ACTION CLUSTER'],
    { at: 'controller', fields: { clusterId: 'another' } },
  ),
].flat()
