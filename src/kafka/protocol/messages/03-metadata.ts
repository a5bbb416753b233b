/**
 * Request and response schemas of Metadata, which lists brokers, topics, partitions and their
 * leaders. It is the first thing that a client asks for.
 *
 * - Version 0 takes an empty list of topics as all topics. In later versions null means all, and an
 *   empty list none.
 * - Version 1 adds racks, the controller's id, and a flag for internal topics.
 * - Version 2 adds the cluster id.
 * - Version 4 lets the client say whether the request may create missing topics.
 * - Version 5 adds offline replicas.
 * - Version 7 adds leader epochs.
 * - Version 8 adds authorized operations. Those of the cluster move to DescribeCluster after
 *   version 10 (KIP-700).
 * - Version 9 switches to the flexible encoding.
 * - Version 10 adds topic ids. Those in the request count only from version 12 on.
 * - Version 12 can ask for topics by id.
 * - Version 13 adds a top-level error code.
 */
import { INT32_MIN } from '#foundation/base'
import { array, bool, field, int16, int32, message, nullable, string, uuid } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const MetadataRequest = message(
  { name: 'MetadataRequest', key: 3, versions: [0, 13], flexibleSince: 9 },
  {
    /** Null: all topics; in version 0 an empty list says so. */
    topics: nullable(
      array({
        topicId: field(uuid, { since: 10 }),
        name: nullable(string, 10),
      }),
      1,
    ),
    allowAutoTopicCreation: field(bool, { since: 4, default: true }),
    includeClusterAuthorizedOperations: field(bool, { since: 8, until: 10 }),
    includeTopicAuthorizedOperations: field(bool, { since: 8 }),
  },
)

export const MetadataResponse = message(
  { name: 'MetadataResponse', key: 3, versions: [0, 13], flexibleSince: 9 },
  {
    throttleTimeMs: field(int32, { since: 3 }),
    brokers: array({
      nodeId: int32,
      host: string,
      port: int32,
      rack: field(nullable(string), { since: 1, default: null }),
    }),
    clusterId: field(nullable(string), { since: 2, default: null }),
    controllerId: field(int32, { since: 1, default: -1 }),
    topics: array({
      errorCode: int16,
      /** Null for an unknown topic id. */
      name: nullable(string, 12),
      topicId: field(uuid, { since: 10 }),
      isInternal: field(bool, { since: 1 }),
      partitions: array({
        errorCode: int16,
        partitionIndex: int32,
        /** -1: no leader. */
        leaderId: int32,
        leaderEpoch: field(int32, { since: 7, default: -1 }),
        replicaNodes: array(int32),
        isrNodes: array(int32),
        offlineReplicas: field(array(int32), { since: 5 }),
      }),
      /** One bit per operation; the default means "not requested". */
      topicAuthorizedOperations: field(int32, { since: 8, default: INT32_MIN }),
    }),
    /** One bit per operation; the default means "not requested". */
    clusterAuthorizedOperations: field(int32, { since: 8, until: 10, default: INT32_MIN }),
    errorCode: field(int16, { since: 13 }),
  },
)

export const MetadataApi = defineApi(MetadataRequest, MetadataResponse, {
  refuse: ({ topics }, errorCode) => ({
    errorCode,
    brokers: [],
    topics: (topics ?? []).map(({ name, topicId }) => ({
      errorCode,
      name: name ?? '',
      topicId,
      partitions: [],
    })),
  }),
})
