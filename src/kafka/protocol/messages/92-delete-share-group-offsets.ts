/**
 * Request and response schemas of DeleteShareGroupOffsets, which deletes the offsets of the given
 * topics from a share group that has no members (KIP-932).
 */
import { array, field, int16, int32, message, nullable, string, text, uuid } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DeleteShareGroupOffsetsRequest = message(
  { name: 'DeleteShareGroupOffsetsRequest', key: 92, versions: [0, 0], flexibleSince: 0 },
  {
    groupId: string,
    topics: array({ topicName: string }),
  },
)

export const DeleteShareGroupOffsetsResponse = message(
  { name: 'DeleteShareGroupOffsetsResponse', key: 92, versions: [0, 0], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    errorMessage: field(nullable(text), { default: null }),
    responses: array({
      topicName: string,
      topicId: uuid,
      errorCode: int16,
      errorMessage: field(nullable(text), { default: null }),
    }),
  },
)

export const DeleteShareGroupOffsetsApi = defineApi(
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
  {
    refuse: (_request, errorCode, errorMessage) => ({ errorCode, errorMessage, responses: [] }),
  },
)
