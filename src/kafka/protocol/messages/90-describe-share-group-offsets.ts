/**
 * Request and response schemas of DescribeShareGroupOffsets, which returns the start offsets of
 * share groups (KIP-932).
 *
 * Version 1 adds each partition's lag (KIP-1226).
 */
import {
  array,
  field,
  int16,
  int32,
  int64,
  message,
  nullable,
  string,
  text,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DescribeShareGroupOffsetsRequest = message(
  { name: 'DescribeShareGroupOffsetsRequest', key: 90, versions: [0, 1], flexibleSince: 0 },
  {
    groups: array({
      groupId: string,
      topics: nullable(array({ topicName: string, partitions: array(int32) })),
    }),
  },
)

export const DescribeShareGroupOffsetsResponse = message(
  { name: 'DescribeShareGroupOffsetsResponse', key: 90, versions: [0, 1], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    groups: array({
      groupId: string,
      topics: array({
        topicName: string,
        topicId: uuid,
        partitions: array({
          partitionIndex: int32,
          startOffset: int64,
          leaderEpoch: int32,
          lag: field(int64, { since: 1, default: -1 }),
          errorCode: int16,
          errorMessage: field(nullable(text), { default: null }),
        }),
      }),
      errorCode: int16,
      errorMessage: field(nullable(text), { default: null }),
    }),
  },
)

export const DescribeShareGroupOffsetsApi = defineApi(
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
  {
    refuse: ({ groups }, errorCode, errorMessage) => ({
      groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode, errorMessage })),
    }),
  },
)
