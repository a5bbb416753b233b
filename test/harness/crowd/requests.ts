/**
 * For each API, the request with the largest answer that an ordinary client or tool gets. It is made
 * from the API's schema, so a new API has one without an entry here.
 */
import { ZERO_UUID } from '#foundation/base'
import type { Shape, Type } from '#kafka/codec'
import type { Api, ErrorName } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { Topic } from '../client.ts'
import { USUAL } from '../permissions/requests.ts'
import type { Fields } from '../permissions/requests.ts'
import { countingTopology, streamsJoin } from '../streams.ts'

/** What the node holds. */
export interface Population {
  readonly topics: readonly Topic[]
  readonly partitionsPerTopic: number
  /** The topics that one client writes to, or changes. */
  readonly ownTopics: readonly Topic[]
  /** The topics that one consumer reads. */
  readonly fetchedTopics: readonly Topic[]
  readonly groups: Readonly<Record<'classic' | 'consumer' | 'share' | 'streams', readonly string[]>>
  /** Of all kinds. */
  readonly groupIds: readonly string[]
  readonly transactionalIds: readonly string[]
  /** The producer of the first transactional id. */
  readonly producer: { readonly producerId: number; readonly producerEpoch: number }
  readonly logDir: string
}

/** It has an offset in every partition. */
export const WIDE_GROUP = 'wide'
/** It has a start offset in every partition of `ownTopics`. */
export const WIDE_SHARE_GROUP = 'wide-share'

export interface Question {
  /** Values by field name, at any depth. */
  readonly fields?: Fields
  /** The topics that the request names. Default: `ownTopics`. */
  readonly names?: 'topics' | 'fetchedTopics'
  /** The errors that a list in the answer may have. */
  readonly errors?: readonly ErrorName[]
}

/** How many groups one client deletes. */
const OWN_GROUPS = 300
const TOPIC_LISTS = /^(topics|topicData|topicPartitions|v3AndBelowTopics|resources)$/
const PARTITION_LISTS = /^(partitions|partitionIndexes|partitionData)$/
const RECORDS = buildBatch([{ key: null, value: Buffer.from('v') }])
const ANY_ACL = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 }
const NO_FILTER = { resourceNameFilter: null, principalFilter: null, hostFilter: null }

/** Without internal topics, so that the node holds no more than before. */
export function topologyOf({ ownTopics }: Pick<Population, 'ownTopics'>) {
  const { subtopologies } = countingTopology(
    'crowd',
    ownTopics.map(({ name }) => name),
  )
  return { epoch: 0, subtopologies: subtopologies.slice(0, 1) }
}

/** By the name of the API. */
export function questionsOf(node: Population, client: number): Record<string, Question> {
  const { groups, transactionalIds, producer } = node
  const all = (fields: Fields = {}): Question => ({ names: 'topics', fields })
  const member = { memberId: `m${client}`, memberEpoch: 0, groupId: `crowd-${client}` }
  const subscribedTopicNames = node.ownTopics.map(({ name }) => name)
  const committer = { groupId: WIDE_GROUP, generationIdOrMemberEpoch: -1, committedOffset: 1 }
  const inTransaction = { ...producer, transactionalId: transactionalIds[0] }
  const shareState = { groupId: 'crowd-state', stateEpoch: 1 }
  return {
    Metadata: { fields: { topics: null } },
    DescribeTopicPartitions: { fields: { topics: [], cursor: null } },
    DescribeLogDirs: { fields: { topics: null } },
    DescribeConfigs: all({ configurationKeys: null, includeSynonyms: true }),
    DescribeProducers: all(),
    ListOffsets: all(),
    OffsetForLeaderEpoch: all(),
    Fetch: { names: 'fetchedTopics', fields: { maxWaitMs: 0, sessionEpoch: -1 } },
    Produce: { fields: { transactionalId: null, records: RECORDS } },
    ElectLeaders: { errors: ['ELECTION_NOT_NEEDED'] },
    ListPartitionReassignments: { fields: { topics: null } },
    AlterPartitionReassignments: { fields: { replicas: [1] } },
    AlterReplicaLogDirs: { fields: { path: node.logDir } },
    AlterConfigs: all(),
    IncrementalAlterConfigs: all(),
    CreateTopics: {
      fields: { topics: subscribedTopicNames.map((name) => newTopic(`new-${name}`)) },
    },
    CreatePartitions: all({ count: node.partitionsPerTopic + 1, assignments: null }),
    DeleteTopics: {
      fields: { name: 'absent', topicId: ZERO_UUID },
      errors: ['INVALID_REQUEST', 'UNKNOWN_TOPIC_OR_PARTITION'],
    },

    FindCoordinator: { fields: { coordinatorKeys: node.groupIds } },
    DescribeGroups: { fields: { groups: groups.classic } },
    ConsumerGroupDescribe: { fields: { groupIds: groups.consumer } },
    ShareGroupDescribe: { fields: { groupIds: groups.share } },
    DeleteGroups: {
      fields: { groupsNames: groups.consumer.slice(0, OWN_GROUPS) },
      errors: ['NON_EMPTY_GROUP'],
    },
    OffsetFetch: { fields: { groupId: WIDE_GROUP, topics: null } },
    OffsetCommit: { fields: committer },
    OffsetDelete: { fields: { groupId: groups.consumer[0] } },
    JoinGroup: { fields: { groupId: `classic-crowd-${client}`, groupInstanceId: 'static' } },
    LeaveGroup: { fields: { groupId: groups.classic[0] }, errors: ['UNKNOWN_MEMBER_ID'] },
    ConsumerGroupHeartbeat: {
      fields: { ...member, subscribedTopicNames, rebalanceTimeoutMs: 60_000, topicPartitions: [] },
    },
    StreamsGroupHeartbeat: {
      fields: streamsJoin(`crowd-streams-${client % 10}`, member.memberId, topologyOf(node)),
    },
    StreamsGroupDescribe: { fields: { groupIds: groups.streams } },
    StreamsGroupTopologyDescriptionUpdate: { errors: ['UNSUPPORTED_VERSION'] },

    DescribeTransactions: { fields: { transactionalIds } },
    InitProducerId: { fields: { transactionalId: null } },
    AddPartitionsToTxn: { fields: inTransaction },
    TxnOffsetCommit: { fields: { ...inTransaction, ...committer } },
    WriteTxnMarkers: { fields: { producerId: 1_000_000 } },

    ShareGroupHeartbeat: {
      fields: { ...member, groupId: `crowd-share-${client % 10}`, subscribedTopicNames },
    },
    ShareFetch: {
      fields: {
        ...member,
        groupId: WIDE_SHARE_GROUP,
        acknowledgementBatches: [],
        maxRecords: 500,
        batchSize: 500,
        maxBytes: 100_000,
      },
      errors: ['SHARE_SESSION_LIMIT_REACHED'],
    },
    ShareAcknowledge: {
      fields: {
        ...member,
        groupId: WIDE_SHARE_GROUP,
        shareSessionEpoch: -1,
        acknowledgementBatches: [],
      },
      errors: ['SHARE_SESSION_NOT_FOUND'],
    },
    DescribeShareGroupOffsets: { fields: { groupId: WIDE_SHARE_GROUP, topics: null } },
    AlterShareGroupOffsets: { fields: { groupId: groups.share[0] }, errors: ['NON_EMPTY_GROUP'] },
    DeleteShareGroupOffsets: { fields: { groupId: groups.share[0] }, errors: ['NON_EMPTY_GROUP'] },
    InitializeShareGroupState: { fields: shareState },
    ReadShareGroupState: { fields: shareState },
    WriteShareGroupState: { fields: { ...shareState, stateBatches: [] } },
    DeleteShareGroupState: { fields: { groupId: 'crowd-no-state' } },
    ReadShareGroupStateSummary: { fields: shareState },
    LoadSharePartitions: { fields: { groupId: WIDE_SHARE_GROUP } },

    DescribeAcls: { fields: { ...ANY_ACL, ...NO_FILTER } },
    CreateAcls: { fields: { resourcePatternType: 3, host: '*' } },
    DeleteAcls: { fields: { ...ANY_ACL, ...NO_FILTER, principalFilter: 'User:nobody' } },
    DescribeUserScramCredentials: { fields: { users: null } },
    AlterUserScramCredentials: { fields: { mechanism: 1 }, errors: ['RESOURCE_NOT_FOUND'] },
    DescribeClientQuotas: { fields: { components: [] } },
    AlterClientQuotas: {
      fields: { entityType: 'user', entityName: 'nobody', key: 'producer_byte_rate', value: 1e9 },
    },
    DescribeQuorum: {
      fields: {
        topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
      },
    },
    UpdateFeatures: { errors: ['INVALID_UPDATE_VERSION', 'INVALID_REQUEST'] },
    RestoreAppend: { errors: ['UNKNOWN_TOPIC_ID'] },
    HoldTransactions: { errors: ['UNKNOWN_TOPIC_OR_PARTITION'] },
    SaslHandshake: { errors: ['ILLEGAL_SASL_STATE'] },
  }
}

function newTopic(name: string): Fields {
  return { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
}

/** Lists of topics and partitions are filled from the node. Each other list gets one element. */
export function draftOf({ request }: Api, node: Population, question: Question): Fields {
  const topics = node[question.names ?? 'ownTopics']
  const indexes = Array.from({ length: node.partitionsPerTopic }, (_, index) => index)
  const given = question.fields ?? {}

  const valueOf = (name: string, { element, fields, initial }: Type, around: Fields): unknown => {
    if (element === undefined) return fields === undefined ? initial : fill(fields, around)
    const inner = element.fields
    if (PARTITION_LISTS.test(name)) {
      return indexes.map((index) =>
        inner ? fill(inner, { ...around, index, partition: index, partitionIndex: index }) : index,
      )
    }
    if (inner === undefined || !TOPIC_LISTS.test(name)) return [valueOf('', element, around)]
    return topics.map(({ name: topic, topicId }) =>
      fill(inner, { topicId, name: topic, topic, topicName: topic, resourceName: topic }),
    )
  }
  const fill = (shape: Shape, around: Fields): Fields => {
    const entries = Object.entries(shape).map(([name, field]) => {
      const source = [given, around, USUAL].find((values) => name in values)
      if (source !== undefined) return [name, source[name]]
      if (!('options' in field)) return [name, valueOf(name, field, around)]
      const isList = TOPIC_LISTS.test(name) || PARTITION_LISTS.test(name)
      if ('default' in field.options && !isList) return [name, field.options.default]
      return [name, valueOf(name, field.type, around)]
    })
    return Object.fromEntries(entries) as Fields
  }
  return fill(request.shape, {})
}
