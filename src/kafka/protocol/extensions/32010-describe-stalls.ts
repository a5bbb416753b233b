/**
 * DescribeStalls: asks a broker which disks hang or are slow, and which commits are stalled. The
 * broker answers from memory, also while it is fenced.
 */
import { array, int16, int32, int64, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DescribeStallsRequest = message(
  { name: 'DescribeStallsRequest', key: 32_010, versions: [0, 0], flexibleSince: 0 },
  {},
)

export const DescribeStallsResponse = message(
  { name: 'DescribeStallsResponse', key: 32_010, versions: [0, 0], flexibleSince: 0 },
  {
    errorCode: int16,
    /** Another broker may have taken the address of a fenced one. */
    brokerId: int32,
    /** This broker's log dirs that are online, with that of its metadata log. */
    dirs: array({
      path: string,
      /** `ok`, `slow` or `hanging`. */
      state: string,
      oldestWaitMs: int64,
      /** -1 if unknown. */
      recentFlushMs: int64,
    }),
    /** Of the partitions that it leads and the user may describe: the 1,000 longest stalls. */
    partitions: array({
      topic: string,
      partition: int32,
      stalledMs: int64,
      waitsFor: array(int32),
    }),
    /**
     * How many replicas of any broker have left the ISR because of their disk, by this broker's
     * metadata.
     */
    aside: array({ broker: int32, cause: string, replicas: int32 }),
  },
)

export const DescribeStallsApi = defineApi(DescribeStallsRequest, DescribeStallsResponse, {
  refuse: (_, errorCode) => ({ errorCode, brokerId: -1, dirs: [], partitions: [], aside: [] }),
})
