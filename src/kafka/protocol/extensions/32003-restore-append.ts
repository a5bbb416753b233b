/**
 * RestoreAppend: appends batches of a backup to a topic that is being restored. They keep their
 * offsets and leader epochs. The answer waits for the commit, as with acks=all.
 *
 * The leader skips the batches that it already has, so a request can be repeated at any leader. A
 * request without batches asks at which offset to continue. A request without partitions only
 * checks the permission on the cluster.
 */
import {
  array,
  field,
  int16,
  int32,
  int64,
  message,
  nullable,
  requiredRecords,
  struct,
  text,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

/** How a partition ends at the restored point. */
export const restoreEnding = struct({
  start: int64,
  end: int64,
  /** The producers whose open transactions commit. All others abort. */
  committing: array(int64),
  /** These two are for the batches that the leader adds. */
  timestampMs: int64,
  leaderEpoch: int32,
})

export const RestoreAppendRequest = message(
  { name: 'RestoreAppendRequest', key: 32_003, versions: [0, 0], flexibleSince: 0 },
  {
    timeoutMs: int32,
    topicId: uuid,
    partitions: array({
      partitionIndex: int32,
      /** The log must reach this offset already. It tells a hole in the archive from a lost step. */
      after: int64,
      /** Only in a partition's last step, which has no batches. */
      ending: nullable(restoreEnding),
      batches: requiredRecords,
    }),
  },
)

export const RestoreAppendResponse = message(
  { name: 'RestoreAppendResponse', key: 32_003, versions: [0, 0], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    /** Refuses the whole request. There are no partitions then. */
    errorCode: int16,
    /** In the order of the request. */
    partitions: array({
      partitionIndex: int32,
      errorCode: int16,
      errorMessage: nullable(text),
      /** All before it is committed. -1 with an error. */
      logEnd: int64,
    }),
  },
)

export const RestoreAppendApi = defineApi(RestoreAppendRequest, RestoreAppendResponse, {
  refuse: (_request, errorCode) => ({ errorCode, partitions: [] }),
})
