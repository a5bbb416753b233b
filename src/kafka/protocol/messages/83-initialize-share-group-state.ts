/**
 * Request and response schemas of InitializeShareGroupState, which a group coordinator sends to
 * have the share coordinator create the state of share-partitions (KIP-932).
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

export const InitializeShareGroupStateRequest = message(
  { name: 'InitializeShareGroupStateRequest', key: 83, versions: [0, 0], flexibleSince: 0 },
  {
    groupId: string,
    topics: array({
      topicId: uuid,
      partitions: array({ partition: int32, stateEpoch: int32, startOffset: int64 }),
    }),
  },
)

export const InitializeShareGroupStateResponse = message(
  { name: 'InitializeShareGroupStateResponse', key: 83, versions: [0, 0], flexibleSince: 0 },
  {
    results: array({
      topicId: uuid,
      partitions: array({
        partition: int32,
        errorCode: int16,
        errorMessage: field(nullable(text), { default: null }),
      }),
    }),
  },
)

export const InitializeShareGroupStateApi = defineApi(
  InitializeShareGroupStateRequest,
  InitializeShareGroupStateResponse,
  {
    refuse: ({ topics }, errorCode, errorMessage) => ({
      results: mapPartitions(topics, ({ partition }) => ({ partition, errorCode, errorMessage })),
    }),
  },
)
