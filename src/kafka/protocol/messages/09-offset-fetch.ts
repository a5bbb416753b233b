/**
 * Request and response schemas of OffsetFetch, which reads a group's committed offsets.
 *
 * - Version 1 is the oldest served.
 * - Version 2 takes null for all topics, and adds a top-level error code.
 * - Version 5 adds the leader epoch of the committed offset.
 * - Version 6 switches to the flexible encoding.
 * - Version 7 can require stable offsets, which no open transaction can still change (KIP-447).
 * - Version 8 asks for several groups at once, each with its own error code.
 * - Version 9 adds the member id and member epoch of the consumer protocol (KIP-848).
 * - Version 10 identifies topics by id instead of name (KIP-848).
 */
import {
  array,
  bool,
  field,
  int16,
  int32,
  int64,
  message,
  nullable,
  string,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const OffsetFetchRequest = message(
  { name: 'OffsetFetchRequest', key: 9, versions: [1, 10], flexibleSince: 6 },
  {
    groupId: field(string, { until: 7 }),
    /** Null: all topics. */
    topics: field(nullable(array({ name: string, partitionIndexes: array(int32) }), 2), {
      until: 7,
    }),
    groups: field(
      array({
        groupId: string,
        memberId: field(nullable(string), { since: 9, default: null }),
        memberEpoch: field(int32, { since: 9, default: -1 }),
        /** Null: all topics. */
        topics: nullable(
          array({
            name: field(string, { until: 9 }),
            topicId: field(uuid, { since: 10 }),
            partitionIndexes: array(int32),
          }),
        ),
      }),
      { since: 8 },
    ),
    requireStable: field(bool, { since: 7 }),
  },
)

export const OffsetFetchResponse = message(
  { name: 'OffsetFetchResponse', key: 9, versions: [1, 10], flexibleSince: 6 },
  {
    throttleTimeMs: field(int32, { since: 3 }),
    topics: field(
      array({
        name: string,
        partitions: array({
          partitionIndex: int32,
          /** -1: nothing committed. */
          committedOffset: int64,
          committedLeaderEpoch: field(int32, { since: 5, default: -1 }),
          metadata: nullable(string),
          errorCode: int16,
        }),
      }),
      { until: 7 },
    ),
    errorCode: field(int16, { since: 2, until: 7 }),
    groups: field(
      array({
        groupId: string,
        topics: array({
          name: field(string, { until: 9 }),
          topicId: field(uuid, { since: 10 }),
          partitions: array({
            partitionIndex: int32,
            /** -1: nothing committed. */
            committedOffset: int64,
            committedLeaderEpoch: field(int32, { default: -1 }),
            metadata: nullable(string),
            errorCode: int16,
          }),
        }),
        errorCode: field(int16),
      }),
      { since: 8 },
    ),
  },
)

export const OffsetFetchApi = defineApi(OffsetFetchRequest, OffsetFetchResponse, {
  // Version 1 has error codes only in its partitions, and versions from 8 on only in their groups.
  refuse: ({ topics, groups }, errorCode) => ({
    errorCode,
    topics: (topics ?? []).map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        committedOffset: -1,
        metadata: '',
        errorCode,
      })),
    })),
    groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode })),
  }),
})
