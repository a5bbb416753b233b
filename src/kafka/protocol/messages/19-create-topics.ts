/**
 * Request and response schemas of CreateTopics, which creates topics, or only validates the
 * request.
 *
 * - Version 2 is the oldest served.
 * - Version 4 takes -1 for the broker's default partition count and replication factor (KIP-464).
 * - Version 5 switches to the flexible encoding, and returns the new topic's partition count,
 *   replication factor and configuration (KIP-525).
 * - Version 6 may return THROTTLING_QUOTA_EXCEEDED (KIP-599).
 * - Version 7 adds the topic id to the response.
 */
import {
  array,
  bool,
  field,
  int16,
  int32,
  int8,
  message,
  nullable,
  string,
  text,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const CreateTopicsRequest = message(
  { name: 'CreateTopicsRequest', key: 19, versions: [2, 7], flexibleSince: 5 },
  {
    topics: array({
      name: string,
      numPartitions: int32,
      replicationFactor: int16,
      /** Manual replica assignment. If set, partitions and replication factor must be -1. */
      assignments: array({ partitionIndex: int32, brokerIds: array(int32) }),
      configs: array({ name: string, value: nullable(string) }),
    }),
    timeoutMs: field(int32, { default: 60000 }),
    validateOnly: field(bool),
  },
)

export const CreateTopicsResponse = message(
  { name: 'CreateTopicsResponse', key: 19, versions: [2, 7], flexibleSince: 5 },
  {
    throttleTimeMs: field(int32),
    topics: array({
      name: string,
      topicId: field(uuid, { since: 7 }),
      errorCode: int16,
      errorMessage: nullable(text),
      /** Why the configs are not shown. */
      topicConfigErrorCode: field(int16, { since: 5, tag: 0 }),
      numPartitions: field(int32, { since: 5, default: -1 }),
      replicationFactor: field(int16, { since: 5, default: -1 }),
      /** Null when the caller may not see them. */
      configs: field(
        nullable(
          array({
            name: string,
            value: nullable(string),
            readOnly: bool,
            configSource: field(int8, { default: -1 }),
            isSensitive: bool,
          }),
        ),
        { since: 5 },
      ),
    }),
  },
)

export const CreateTopicsApi = defineApi(CreateTopicsRequest, CreateTopicsResponse, {
  listeners: ['broker', 'controller'],
  refuse: ({ topics }, errorCode, errorMessage) => ({
    topics: topics.map(({ name }) => ({ name, errorCode, errorMessage })),
  }),
})
