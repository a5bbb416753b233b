/**
 * Request and response schemas of EndQuorumEpoch, which a KRaft leader sends to resign and to name
 * its preferred successors (KIP-595).
 *
 * Version 1 switches to the flexible encoding, and adds the successors' directory ids and the
 * leader's endpoints (KIP-853).
 */
import { array, field, int16, int32, message, nullable, string, uint16, uuid } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const EndQuorumEpochRequest = message(
  { name: 'EndQuorumEpochRequest', key: 54, versions: [0, 1], flexibleSince: 1 },
  {
    clusterId: field(nullable(string), { default: null }),
    topics: array({
      topicName: string,
      partitions: array({
        partitionIndex: int32,
        leaderId: int32,
        leaderEpoch: int32,
        preferredSuccessors: field(array(int32), { until: 0 }),
        preferredCandidates: field(array({ candidateId: int32, candidateDirectoryId: uuid }), {
          since: 1,
        }),
      }),
    }),
    leaderEndpoints: field(array({ name: string, host: string, port: uint16 }), { since: 1 }),
  },
)

export const EndQuorumEpochResponse = message(
  { name: 'EndQuorumEpochResponse', key: 54, versions: [0, 1], flexibleSince: 1 },
  {
    errorCode: int16,
    topics: array({
      topicName: string,
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        leaderId: int32,
        leaderEpoch: int32,
      }),
    }),
    nodeEndpoints: field(array({ nodeId: int32, host: string, port: uint16 }), {
      since: 1,
      tag: 0,
    }),
  },
)

export const EndQuorumEpochApi = defineApi(EndQuorumEpochRequest, EndQuorumEpochResponse, {
  listeners: ['controller'],
  refuse: (_request, errorCode) => ({ errorCode, topics: [] }),
})
