/**
 * Request and response schemas of ShareFetch, which acquires records for a member of a share group,
 * and acknowledges earlier ones (KIP-932).
 *
 * - Version 0 was a preview.
 * - Version 2 adds a strict `maxRecords` mode (KIP-1206) and the renewal of acquisition locks
 *   (KIP-1222).
 */
import { INT32_MAX } from '#foundation/base'
import {
  array,
  bool,
  field,
  int16,
  int32,
  int64,
  int8,
  message,
  nullable,
  requiredRecords,
  string,
  struct,
  text,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const ShareFetchRequest = message(
  { name: 'ShareFetchRequest', key: 78, versions: [1, 2], flexibleSince: 0 },
  {
    groupId: field(nullable(string), { default: null }),
    memberId: nullable(string),
    shareSessionEpoch: int32,
    maxWaitMs: int32,
    minBytes: int32,
    maxBytes: field(int32, { default: INT32_MAX }),
    maxRecords: int32,
    batchSize: int32,
    shareAcquireMode: field(int8, { since: 2 }),
    isRenewAck: field(bool, { since: 2 }),
    topics: array({
      topicId: uuid,
      partitions: array({
        partitionIndex: int32,
        acknowledgementBatches: array({
          firstOffset: int64,
          lastOffset: int64,
          acknowledgeTypes: array(int8),
        }),
      }),
    }),
    forgottenTopicsData: array({ topicId: uuid, partitions: array(int32) }),
  },
)

export const ShareFetchResponse = message(
  { name: 'ShareFetchResponse', key: 78, versions: [1, 2], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    errorMessage: field(nullable(text), { default: null }),
    acquisitionLockTimeoutMs: int32,
    responses: array({
      topicId: uuid,
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        errorMessage: field(nullable(text), { default: null }),
        acknowledgeErrorCode: int16,
        acknowledgeErrorMessage: field(nullable(text), { default: null }),
        currentLeader: struct({ leaderId: int32, leaderEpoch: int32 }),
        records: requiredRecords,
        acquiredRecords: array({ firstOffset: int64, lastOffset: int64, deliveryCount: int16 }),
      }),
    }),
    nodeEndpoints: array({
      nodeId: int32,
      host: string,
      port: int32,
      rack: field(nullable(string), { default: null }),
    }),
  },
)

export const ShareFetchApi = defineApi(ShareFetchRequest, ShareFetchResponse, {
  refuse: (_request, errorCode, errorMessage) => ({
    errorCode,
    errorMessage,
    acquisitionLockTimeoutMs: 0,
    responses: [],
    nodeEndpoints: [],
  }),
})
