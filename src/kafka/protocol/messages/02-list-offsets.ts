/**
 * Request and response schemas of ListOffsets, which looks up a partition's offset by timestamp.
 * Negative timestamps stand for special positions, such as the start and the end of the log.
 *
 * - Version 1 is the oldest served. It returns one offset per partition, with its timestamp.
 * - Version 2 adds the isolation level.
 * - Version 4 adds leader epochs to the request and the response (KIP-320).
 * - Version 5 may return OFFSET_NOT_AVAILABLE.
 * - Version 6 switches to the flexible encoding.
 * - Version 7 adds timestamp -3: the record with the greatest timestamp (KIP-734).
 * - Version 8 adds timestamp -4: the first offset on local disks (KIP-405).
 * - Version 9 adds timestamp -5: the last offset in remote storage (KIP-1005).
 * - Version 10 adds a timeout, because the broker may have to ask remote storage (KIP-1075).
 * - Version 11 adds timestamp -6: the first offset that is still to be uploaded (KIP-1023).
 */
import { array, field, int16, int32, int64, int8, message, string } from '#kafka/codec'
import { defineApi, mapPartitions } from '../api.ts'

export const ListOffsetsRequest = message(
  { name: 'ListOffsetsRequest', key: 2, versions: [1, 11], flexibleSince: 6 },
  {
    /** -1: a consumer; -2: one for debugging. */
    replicaId: int32,
    /** 0: read uncommitted, 1: read committed. */
    isolationLevel: field(int8, { since: 2 }),
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        currentLeaderEpoch: field(int32, { since: 4, default: -1 }),
        /** Milliseconds, or -1 the end, -2 the start, -3 and below as listed above. */
        timestamp: int64,
      }),
    }),
    timeoutMs: field(int32, { since: 10 }),
  },
)

export const ListOffsetsResponse = message(
  { name: 'ListOffsetsResponse', key: 2, versions: [1, 11], flexibleSince: 6 },
  {
    throttleTimeMs: field(int32, { since: 2 }),
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        timestamp: field(int64, { default: -1 }),
        offset: field(int64, { default: -1 }),
        leaderEpoch: field(int32, { since: 4, default: -1 }),
      }),
    }),
  },
)

export const ListOffsetsApi = defineApi(ListOffsetsRequest, ListOffsetsResponse, {
  refuse: ({ topics }, errorCode) => ({
    topics: mapPartitions(topics, ({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }),
})
