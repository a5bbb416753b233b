/**
 * Request and response schemas of AlterReplicaLogDirs, which moves replicas between the log
 * directories of this broker (KIP-113).
 *
 * - Version 1 is the oldest served.
 * - Version 2 switches to the flexible encoding.
 */
import { array, field, int16, int32, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const AlterReplicaLogDirsRequest = message(
  { name: 'AlterReplicaLogDirsRequest', key: 34, versions: [1, 2], flexibleSince: 2 },
  {
    dirs: array({
      path: string,
      topics: array({ name: string, partitions: array(int32) }),
    }),
  },
)

export const AlterReplicaLogDirsResponse = message(
  { name: 'AlterReplicaLogDirsResponse', key: 34, versions: [1, 2], flexibleSince: 2 },
  {
    throttleTimeMs: field(int32),
    results: array({
      topicName: string,
      partitions: array({ partitionIndex: int32, errorCode: int16 }),
    }),
  },
)

export const AlterReplicaLogDirsApi = defineApi(
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
  {
    refuse: ({ dirs }, errorCode) => ({
      results: dirs.flatMap(({ topics }) =>
        topics.map(({ name, partitions }) => ({
          topicName: name,
          partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode })),
        })),
      ),
    }),
  },
)
