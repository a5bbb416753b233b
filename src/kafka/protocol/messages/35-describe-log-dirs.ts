/**
 * Request and response schemas of DescribeLogDirs, which returns the size and lag of the replicas
 * in each log directory.
 *
 * - Version 1 is the oldest served.
 * - Version 2 switches to the flexible encoding.
 * - Version 3 adds a top-level error code.
 * - Version 4 adds the volume's size and free space (KIP-827).
 * - Version 5 says whether the directory is cordoned, and so takes no new replicas.
 */
import { array, bool, field, int16, int32, int64, message, nullable, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DescribeLogDirsRequest = message(
  { name: 'DescribeLogDirsRequest', key: 35, versions: [1, 5], flexibleSince: 2 },
  {
    /** Null: all. */
    topics: nullable(array({ topic: string, partitions: array(int32) })),
  },
)

export const DescribeLogDirsResponse = message(
  { name: 'DescribeLogDirsResponse', key: 35, versions: [1, 5], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    errorCode: field(int16, { since: 3 }),
    results: array({
      errorCode: int16,
      logDir: string,
      topics: array({
        name: string,
        partitions: array({
          partitionIndex: int32,
          partitionSize: int64,
          offsetLag: int64,
          /** The copy that a move between log directories is building. */
          isFutureKey: bool,
        }),
      }),
      totalBytes: field(int64, { since: 4, default: -1 }),
      usableBytes: field(int64, { since: 4, default: -1 }),
      isCordoned: field(bool, { since: 5 }),
    }),
  },
)

export const DescribeLogDirsApi = defineApi(DescribeLogDirsRequest, DescribeLogDirsResponse, {
  // Before version 3, the response has no place for the code.
  refuse: (_request, errorCode) => ({ errorCode, results: [] }),
})
