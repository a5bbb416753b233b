/**
 * Request and response schemas of CreatePartitions, which adds partitions to topics.
 *
 * - Version 2 switches to the flexible encoding.
 * - Version 3 may return THROTTLING_QUOTA_EXCEEDED (KIP-599).
 */
import { array, bool, field, int16, int32, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const CreatePartitionsRequest = message(
  { name: 'CreatePartitionsRequest', key: 37, versions: [0, 3], flexibleSince: 2 },
  {
    topics: array({
      name: string,
      /** The new total. */
      count: int32,
      /** Null: the controller chooses. */
      assignments: nullable(array({ brokerIds: array(int32) })),
    }),
    timeoutMs: int32,
    validateOnly: bool,
  },
)

export const CreatePartitionsResponse = message(
  { name: 'CreatePartitionsResponse', key: 37, versions: [0, 3], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    results: array({
      name: string,
      errorCode: int16,
      errorMessage: field(nullable(text), { default: null }),
    }),
  },
)

export const CreatePartitionsApi = defineApi(CreatePartitionsRequest, CreatePartitionsResponse, {
  listeners: ['broker', 'controller'],
  refuse: ({ topics }, errorCode, errorMessage) => ({
    results: topics.map(({ name }) => ({ name, errorCode, errorMessage })),
  }),
})
