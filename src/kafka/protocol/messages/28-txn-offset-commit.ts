/**
 * Request and response schemas of TxnOffsetCommit, which commits a group's offsets as part of a
 * transaction.
 *
 * - Version 2 adds the leader epoch of the committed offset.
 * - Version 3 switches to the flexible encoding, and adds the group member and its generation
 *   (KIP-447).
 * - Version 4 may return TRANSACTION_ABORTABLE (KIP-890).
 * - Version 5 also adds the group to the transaction (KIP-890).
 * - Version 6 identifies topics by id instead of name, and supports groups of the consumer protocol
 *   (KIP-1319).
 */
import { array, field, int16, int32, int64, message, nullable, string, uuid } from '#kafka/codec'
import { defineApi, mapPartitions } from '../api.ts'

export const TxnOffsetCommitRequest = message(
  { name: 'TxnOffsetCommitRequest', key: 28, versions: [0, 6], flexibleSince: 3 },
  {
    transactionalId: string,
    groupId: string,
    producerId: int64,
    producerEpoch: int16,
    generationIdOrMemberEpoch: field(int32, { since: 3, default: -1 }),
    memberId: field(string, { since: 3 }),
    groupInstanceId: field(nullable(string), { since: 3, default: null }),
    topics: array({
      name: field(string, { until: 5 }),
      topicId: field(uuid, { since: 6 }),
      partitions: array({
        partitionIndex: int32,
        committedOffset: int64,
        committedLeaderEpoch: field(int32, { since: 2, default: -1 }),
        committedMetadata: nullable(string),
      }),
    }),
  },
)

export const TxnOffsetCommitResponse = message(
  { name: 'TxnOffsetCommitResponse', key: 28, versions: [0, 6], flexibleSince: 3 },
  {
    throttleTimeMs: field(int32),
    topics: array({
      name: field(string, { until: 5 }),
      topicId: field(uuid, { since: 6 }),
      partitions: array({ partitionIndex: int32, errorCode: int16 }),
    }),
  },
)

export const TxnOffsetCommitApi = defineApi(TxnOffsetCommitRequest, TxnOffsetCommitResponse, {
  refuse: ({ topics }, errorCode) => ({
    topics: mapPartitions(topics, ({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }),
})
