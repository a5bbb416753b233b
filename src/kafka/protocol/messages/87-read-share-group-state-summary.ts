/**
 * Request and response schemas of ReadShareGroupStateSummary, which reads the start offsets and
 * epochs of share-partitions, without their state batches (KIP-932).
 *
 * Version 1 adds the number of records whose delivery is complete (KIP-1226).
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
  uuid,
} from '#kafka/codec'
import { defineApi, mapPartitions } from '../api.ts'

export const ReadShareGroupStateSummaryRequest = message(
  { name: 'ReadShareGroupStateSummaryRequest', key: 87, versions: [0, 1], flexibleSince: 0 },
  {
    groupId: string,
    topics: array({
      topicId: uuid,
      partitions: array({ partition: int32, leaderEpoch: int32 }),
    }),
  },
)

export const ReadShareGroupStateSummaryResponse = message(
  { name: 'ReadShareGroupStateSummaryResponse', key: 87, versions: [0, 1], flexibleSince: 0 },
  {
    results: array({
      topicId: uuid,
      partitions: array({
        partition: int32,
        errorCode: int16,
        errorMessage: field(nullable(text), { default: null }),
        stateEpoch: int32,
        leaderEpoch: int32,
        startOffset: int64,
        deliveryCompleteCount: field(int32, { since: 1, default: -1 }),
      }),
    }),
  },
)

export const ReadShareGroupStateSummaryApi = defineApi(
  ReadShareGroupStateSummaryRequest,
  ReadShareGroupStateSummaryResponse,
  {
    refuse: ({ topics }, errorCode, errorMessage) => ({
      results: mapPartitions(topics, ({ partition }) => ({
        partition,
        errorCode,
        errorMessage,
        stateEpoch: 0,
        leaderEpoch: 0,
        startOffset: 0,
      })),
    }),
  },
)
