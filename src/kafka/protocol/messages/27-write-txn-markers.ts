/**
 * Request and response schemas of WriteTxnMarkers, which a transaction coordinator sends to have
 * commit and abort markers written to the partitions of transactions.
 *
 * - Version 1 is the oldest served, and is flexible.
 * - Version 2 adds the version of the transaction protocol (KIP-1228).
 */
import { array, bool, field, int16, int32, int64, int8, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const WriteTxnMarkersRequest = message(
  { name: 'WriteTxnMarkersRequest', key: 27, versions: [1, 2], flexibleSince: 1 },
  {
    markers: array({
      producerId: int64,
      producerEpoch: int16,
      transactionResult: bool,
      topics: array({ name: string, partitionIndexes: array(int32) }),
      coordinatorEpoch: int32,
      transactionVersion: field(int8, { since: 2 }),
    }),
  },
)

export const WriteTxnMarkersResponse = message(
  { name: 'WriteTxnMarkersResponse', key: 27, versions: [1, 2], flexibleSince: 1 },
  {
    markers: array({
      producerId: int64,
      topics: array({
        name: string,
        partitions: array({ partitionIndex: int32, errorCode: int16 }),
      }),
    }),
  },
)

export const WriteTxnMarkersApi = defineApi(WriteTxnMarkersRequest, WriteTxnMarkersResponse, {
  refuse: ({ markers }, errorCode) => ({
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode })),
      })),
    })),
  }),
})
