/**
 * Request and response schemas of ConsumerGroupHeartbeat, which a member sends to join, stay in or
 * leave a group of the consumer protocol. The responses carry its assignment (KIP-848).
 *
 * Version 1 adds subscriptions by regular expression, and members generate their own member ids
 * (KIP-1082).
 */
import {
  array,
  field,
  int16,
  int32,
  message,
  nullable,
  string,
  struct,
  text,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

const topicPartitions = { topicId: uuid, partitions: array(int32) }

export const ConsumerGroupHeartbeatRequest = message(
  { name: 'ConsumerGroupHeartbeatRequest', key: 68, versions: [0, 1], flexibleSince: 0 },
  {
    groupId: string,
    memberId: string,
    /** 0: joins; -1: leaves; -2: leaves as a static member for a while. */
    memberEpoch: int32,
    instanceId: field(nullable(string), { default: null }),
    rackId: field(nullable(string), { default: null }),
    rebalanceTimeoutMs: field(int32, { default: -1 }),
    subscribedTopicNames: field(nullable(array(string)), { default: null }),
    subscribedTopicRegex: field(nullable(string), { since: 1, default: null }),
    serverAssignor: field(nullable(string), { default: null }),
    topicPartitions: field(nullable(array({ topicId: uuid, partitions: array(int32) })), {
      default: null,
    }),
  },
)

export const ConsumerGroupHeartbeatResponse = message(
  { name: 'ConsumerGroupHeartbeatResponse', key: 68, versions: [0, 1], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    errorMessage: field(nullable(text), { default: null }),
    memberId: field(nullable(string), { default: null }),
    memberEpoch: int32,
    heartbeatIntervalMs: int32,
    assignment: field(nullable(struct({ topicPartitions: array(topicPartitions) })), {
      default: null,
    }),
  },
)

export const ConsumerGroupHeartbeatApi = defineApi(
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
  {
    refuse: (_request, errorCode, errorMessage) => ({
      errorCode,
      errorMessage,
      memberEpoch: 0,
      heartbeatIntervalMs: 0,
    }),
  },
)
