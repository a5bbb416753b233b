/**
 * HoldTransactions: the archiver of a backup pauses or releases a broker's transaction coordinator,
 * and learns where partitions of `__transaction_state` end. src/operations/backup/source/README.md says why.
 */
import { array, field, int16, int32, int64, message } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const HoldTransactionsRequest = message(
  { name: 'HoldTransactionsRequest', key: 32_004, versions: [0, 0], flexibleSince: 0 },
  {
    /** Above 0: holds for so long at most, before the ends are read. 0: releases after that. */
    holdMs: int32,
    partitions: array({ partitionIndex: int32, currentLeaderEpoch: int32 }),
  },
)

export const HoldTransactionsResponse = message(
  { name: 'HoldTransactionsResponse', key: 32_004, versions: [0, 0], flexibleSince: 0 },
  {
    partitions: array({
      partitionIndex: int32,
      /** As for ListOffsets. */
      errorCode: int16,
      /** The high watermark. */
      offset: field(int64, { default: -1 }),
    }),
  },
)

export const HoldTransactionsApi = defineApi(HoldTransactionsRequest, HoldTransactionsResponse, {
  refuse: ({ partitions }, errorCode) => ({
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }),
})
