/**
 * Request and response schemas of OffsetCommit, which stores a group's committed offsets.
 *
 * - Version 2 is the oldest served. It has the generation, the member id and a retention time.
 * - Version 5 drops the retention time, so only the broker's setting counts.
 * - Version 6 adds the leader epoch of the committed offset (KIP-320).
 * - Version 7 adds static members (KIP-345).
 * - Version 8 switches to the flexible encoding.
 * - Version 9 supports groups of the consumer protocol, whose member epoch replaces the generation.
 *   It may return STALE_MEMBER_EPOCH and GROUP_ID_NOT_FOUND (KIP-848).
 * - Version 10 identifies topics by id instead of name (KIP-848).
 */
import { array, field, int16, int32, int64, message, nullable, string, uuid } from '#kafka/codec'
import { defineApi, mapPartitions } from '../api.ts'

export const OffsetCommitRequest = message(
  { name: 'OffsetCommitRequest', key: 8, versions: [2, 10], flexibleSince: 8 },
  {
    groupId: string,
    generationIdOrMemberEpoch: field(int32, { default: -1 }),
    memberId: string,
    groupInstanceId: field(nullable(string), { since: 7, default: null }),
    retentionTimeMs: field(int64, { until: 4, default: -1 }),
    topics: array({
      name: field(string, { until: 9 }),
      topicId: field(uuid, { since: 10 }),
      partitions: array({
        partitionIndex: int32,
        committedOffset: int64,
        committedLeaderEpoch: field(int32, { since: 6, default: -1 }),
        committedMetadata: nullable(string),
      }),
    }),
  },
)

export const OffsetCommitResponse = message(
  { name: 'OffsetCommitResponse', key: 8, versions: [2, 10], flexibleSince: 8 },
  {
    throttleTimeMs: field(int32, { since: 3 }),
    topics: array({
      name: field(string, { until: 9 }),
      topicId: field(uuid, { since: 10 }),
      partitions: array({ partitionIndex: int32, errorCode: int16 }),
    }),
  },
)

export const OffsetCommitApi = defineApi(OffsetCommitRequest, OffsetCommitResponse, {
  refuse: ({ topics }, errorCode) => ({
    topics: mapPartitions(topics, ({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }),
})
