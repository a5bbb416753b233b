/**
 * Request and response schemas of ElectLeaders, which makes the preferred replica a partition's
 * leader, or any replica if no in-sync replica is left.
 *
 * - Version 1 adds unclean elections and a top-level error code (KIP-460).
 * - Version 2 switches to the flexible encoding.
 */
import { array, field, int16, int32, int8, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'
import { errorMessage } from '../error-codes.ts'

export const ElectLeadersRequest = message(
  { name: 'ElectLeadersRequest', key: 43, versions: [0, 2], flexibleSince: 2 },
  {
    /** 0: preferred, 1: unclean. */
    electionType: field(int8, { since: 1 }),
    /** Null: all partitions. */
    topicPartitions: nullable(array({ topic: string, partitions: array(int32) })),
    timeoutMs: field(int32, { default: 60000 }),
  },
)

export const ElectLeadersResponse = message(
  { name: 'ElectLeadersResponse', key: 43, versions: [0, 2], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    errorCode: field(int16, { since: 1 }),
    replicaElectionResults: array({
      topic: string,
      partitionResult: array({
        partitionId: int32,
        errorCode: int16,
        errorMessage: nullable(text),
      }),
    }),
  },
)

export const ElectLeadersApi = defineApi(ElectLeadersRequest, ElectLeadersResponse, {
  listeners: ['broker', 'controller'],
  // Version 0 has no top-level error code, so each partition gets the code too.
  refuse: ({ topicPartitions }, errorCode) => ({
    errorCode,
    replicaElectionResults: (topicPartitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((partitionId) => ({
        partitionId,
        errorCode,
        errorMessage: errorMessage(errorCode),
      })),
    })),
  }),
})
