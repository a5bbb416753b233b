/**
 * Request and response schemas of DescribeProducers, which lists the producers that a partition
 * knows, with their open transactions (KIP-664).
 */
import { array, field, int16, int32, int64, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DescribeProducersRequest = message(
  { name: 'DescribeProducersRequest', key: 61, versions: [0, 0], flexibleSince: 0 },
  {
    topics: array({ name: string, partitionIndexes: array(int32) }),
  },
)

export const DescribeProducersResponse = message(
  { name: 'DescribeProducersResponse', key: 61, versions: [0, 0], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        errorMessage: field(nullable(text), { default: null }),
        activeProducers: array({
          producerId: int64,
          producerEpoch: int32,
          lastSequence: field(int32, { default: -1 }),
          lastTimestamp: field(int64, { default: -1 }),
          coordinatorEpoch: int32,
          currentTxnStartOffset: field(int64, { default: -1 }),
        }),
      }),
    }),
  },
)

export const DescribeProducersApi = defineApi(DescribeProducersRequest, DescribeProducersResponse, {
  refuse: ({ topics }, errorCode, errorMessage) => ({
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        errorCode,
        errorMessage,
        activeProducers: [],
      })),
    })),
  }),
})
