/**
 * EraseRecords: asks a broker to remove from its disks the records that the given topics have
 * already deleted. It is sent to every broker, because followers and former replicas have the
 * records too.
 */
import { array, field, int16, int32, int64, message, nullable, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const EraseRecordsRequest = message(
  { name: 'EraseRecordsRequest', key: 32_007, versions: [0, 0], flexibleSince: 0 },
  {
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        /** The leader's log start. A replica that starts earlier refuses, and deletes nothing. */
        start: int64,
        /** The high watermark, up to which a compacted topic is compacted. */
        end: int64,
      }),
    }),
  },
)

export const EraseRecordsResponse = message(
  { name: 'EraseRecordsResponse', key: 32_007, versions: [0, 0], flexibleSince: 0 },
  {
    /** REPLICA_NOT_AVAILABLE: ask again. POLICY_VIOLATION: an operator must help. */
    errorCode: int16,
    errorMessage: field(nullable(string), { default: null }),
  },
)

export const EraseRecordsApi = defineApi(EraseRecordsRequest, EraseRecordsResponse, {
  refuse: (_, errorCode, errorMessage) => ({ errorCode, errorMessage }),
})
