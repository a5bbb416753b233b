/**
 * Request and response schemas of StreamsGroupTopologyDescriptionUpdate, which a member sends to
 * describe the topology of its streams group (KIP-1331).
 */
import { field, int16, int32, message, nullable, string, struct, text } from '#kafka/codec'
import { defineApi } from '../api.ts'
import { topologyDescription } from './streams-shapes.ts'

export const StreamsGroupTopologyDescriptionUpdateRequest = message(
  {
    name: 'StreamsGroupTopologyDescriptionUpdateRequest',
    key: 93,
    versions: [0, 0],
    flexibleSince: 0,
  },
  {
    groupId: string,
    memberId: string,
    topologyEpoch: int32,
    topologyDescription: struct(topologyDescription),
  },
)

export const StreamsGroupTopologyDescriptionUpdateResponse = message(
  {
    name: 'StreamsGroupTopologyDescriptionUpdateResponse',
    key: 93,
    versions: [0, 0],
    flexibleSince: 0,
  },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    errorMessage: field(nullable(text), { default: null }),
  },
)

export const StreamsGroupTopologyDescriptionUpdateApi = defineApi(
  StreamsGroupTopologyDescriptionUpdateRequest,
  StreamsGroupTopologyDescriptionUpdateResponse,
  {
    refuse: (_request, errorCode, errorMessage) => ({ errorCode, errorMessage }),
  },
)
