/**
 * Request and response schemas of DeleteShareGroupState, which a group coordinator sends to have
 * the share coordinator delete the state of share-partitions (KIP-932).
 */
import { array, field, int16, int32, message, nullable, string, text, uuid } from '#kafka/codec'
import { defineApi, mapPartitions } from '../api.ts'

export const DeleteShareGroupStateRequest = message(
  { name: 'DeleteShareGroupStateRequest', key: 86, versions: [0, 0], flexibleSince: 0 },
  {
    groupId: string,
    topics: array({ topicId: uuid, partitions: array({ partition: int32 }) }),
  },
)

export const DeleteShareGroupStateResponse = message(
  { name: 'DeleteShareGroupStateResponse', key: 86, versions: [0, 0], flexibleSince: 0 },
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

export const DeleteShareGroupStateApi = defineApi(
  DeleteShareGroupStateRequest,
  DeleteShareGroupStateResponse,
  {
    refuse: ({ topics }, errorCode, errorMessage) => ({
      results: mapPartitions(topics, ({ partition }) => ({ partition, errorCode, errorMessage })),
    }),
  },
)
