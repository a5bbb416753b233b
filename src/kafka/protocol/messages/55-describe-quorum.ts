/**
 * Request and response schemas of DescribeQuorum, which returns a KRaft quorum's leader, voters and
 * observers, and how far each has fetched.
 *
 * - Version 1 adds the times at which each replica last fetched and was last caught up (KIP-836).
 * - Version 2 adds error messages, directory ids and the nodes' endpoints (KIP-853).
 */
import {
  array,
  field,
  int16,
  int32,
  int64,
  message,
  nullable,
  string,
  text,
  uint16,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

const replicaState = {
  replicaId: int32,
  replicaDirectoryId: field(uuid, { since: 2 }),
  logEndOffset: int64,
  lastFetchTimestamp: field(int64, { since: 1, default: -1 }),
  lastCaughtUpTimestamp: field(int64, { since: 1, default: -1 }),
}

export const DescribeQuorumRequest = message(
  { name: 'DescribeQuorumRequest', key: 55, versions: [0, 2], flexibleSince: 0 },
  {
    topics: array({
      topicName: string,
      partitions: array({ partitionIndex: int32 }),
    }),
  },
)

export const DescribeQuorumResponse = message(
  { name: 'DescribeQuorumResponse', key: 55, versions: [0, 2], flexibleSince: 0 },
  {
    errorCode: int16,
    errorMessage: field(nullable(text), { since: 2 }),
    topics: array({
      topicName: string,
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        errorMessage: field(nullable(text), { since: 2 }),
        leaderId: int32,
        leaderEpoch: int32,
        highWatermark: int64,
        currentVoters: array(replicaState),
        observers: array(replicaState),
      }),
    }),
    nodes: field(
      array({
        nodeId: int32,
        listeners: array({ name: string, host: string, port: uint16 }),
      }),
      { since: 2 },
    ),
  },
)

export const DescribeQuorumApi = defineApi(DescribeQuorumRequest, DescribeQuorumResponse, {
  listeners: ['broker', 'controller'],
  refuse: (_request, errorCode, errorMessage) => ({ errorCode, errorMessage, topics: [] }),
})
