/**
 * Request and response schemas of DeleteRecords, which advances the log start offset of partitions,
 * and so deletes the earlier records.
 *
 * Version 2 switches to the flexible encoding.
 */
import { array, field, int16, int32, int64, message, string } from '#kafka/codec'
import { defineApi, mapPartitions } from '../api.ts'

export const DeleteRecordsRequest = message(
  { name: 'DeleteRecordsRequest', key: 21, versions: [0, 2], flexibleSince: 2 },
  {
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        /** The new start; -1: the high watermark. */
        offset: int64,
      }),
    }),
    timeoutMs: int32,
  },
)

export const DeleteRecordsResponse = message(
  { name: 'DeleteRecordsResponse', key: 21, versions: [0, 2], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        /** The smallest log start among the live replicas. */
        lowWatermark: int64,
        errorCode: int16,
      }),
    }),
  },
)

export const DeleteRecordsApi = defineApi(DeleteRecordsRequest, DeleteRecordsResponse, {
  refuse: ({ topics }, errorCode) => ({
    topics: mapPartitions(topics, ({ partitionIndex }) => ({
      partitionIndex,
      lowWatermark: -1,
      errorCode,
    })),
  }),
})
