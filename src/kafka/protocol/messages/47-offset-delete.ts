/**
 * Request and response schemas of OffsetDelete, which deletes a group's committed offsets for
 * topics to which it is not subscribed (KIP-496). No version is flexible.
 */
import { array, field, int16, int32, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const OffsetDeleteRequest = message(
  { name: 'OffsetDeleteRequest', key: 47, versions: [0, 0] },
  {
    groupId: string,
    topics: array({ name: string, partitions: array({ partitionIndex: int32 }) }),
  },
)

export const OffsetDeleteResponse = message(
  { name: 'OffsetDeleteResponse', key: 47, versions: [0, 0] },
  {
    errorCode: int16,
    throttleTimeMs: field(int32),
    topics: array({
      name: string,
      partitions: array({ partitionIndex: int32, errorCode: int16 }),
    }),
  },
)

export const OffsetDeleteApi = defineApi(OffsetDeleteRequest, OffsetDeleteResponse, {
  refuse: (_request, errorCode) => ({ errorCode, topics: [] }),
})
