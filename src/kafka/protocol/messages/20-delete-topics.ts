/**
 * Request and response schemas of DeleteTopics, which deletes topics.
 *
 * - Version 1 is the oldest served.
 * - Version 3 may return TOPIC_DELETION_DISABLED.
 * - Version 4 switches to the flexible encoding.
 * - Version 5 adds error messages, and may return THROTTLING_QUOTA_EXCEEDED (KIP-599).
 * - Version 6 identifies each topic by name or by id.
 */
import { ZERO_UUID } from '#foundation/base'
import { array, field, int16, int32, message, nullable, string, text, uuid } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DeleteTopicsRequest = message(
  { name: 'DeleteTopicsRequest', key: 20, versions: [1, 6], flexibleSince: 4 },
  {
    topics: field(
      array({
        name: field(nullable(string), { default: null }),
        topicId: uuid,
      }),
      { since: 6 },
    ),
    topicNames: field(array(string), { until: 5 }),
    timeoutMs: int32,
  },
)

export const DeleteTopicsResponse = message(
  { name: 'DeleteTopicsResponse', key: 20, versions: [1, 6], flexibleSince: 4 },
  {
    throttleTimeMs: field(int32),
    responses: array({
      name: nullable(string, 6),
      topicId: field(uuid, { since: 6 }),
      errorCode: int16,
      errorMessage: field(nullable(text), { since: 5, default: null }),
    }),
  },
)

export const DeleteTopicsApi = defineApi(DeleteTopicsRequest, DeleteTopicsResponse, {
  listeners: ['broker', 'controller'],
  refuse: ({ topics, topicNames }, errorCode, errorMessage) => ({
    responses: [...topicNames.map((name) => ({ name, topicId: ZERO_UUID })), ...topics].map(
      (topic) => ({
        ...topic,
        errorCode,
        errorMessage,
      }),
    ),
  }),
})
