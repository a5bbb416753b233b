/** Describes the log directories of a broker (KIP-113, KIP-827). */
import { byTopic, comparePartitions, PartitionMap } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { DescribeLogDirsRequest, DescribeLogDirsResponse, errorName } from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'

export interface LogDirReplica extends TopicPartition {
  readonly sizeBytes: number
  /** How many records the replica is behind the high watermark. */
  readonly offsetLag: number
  /** The copy that a move between log directories is building. */
  readonly isFuture: boolean
}

export interface LogDir {
  readonly path: string
  /** Kafka's error name, or null if the directory works. */
  readonly error: string | null
  /** Size of the volume; null if the broker does not report it. */
  readonly totalBytes: number | null
  readonly usableBytes: number | null
  /** The directory takes no new replicas (KIP-1066). Always false on older brokers. */
  readonly isCordoned: boolean
  readonly replicas: readonly LogDirReplica[]
}

/** A request may have 50,000 elements, and a partition of a topic of its own takes two. */
const NAMED_PARTITIONS_MAX = 20_000

/** @param partitions null: all */
export async function describeLogDirs(
  client: ClusterClient,
  brokerId: number,
  partitions: readonly TopicPartition[] | null = null,
): Promise<LogDir[]> {
  const node = await client.node(brokerId)
  // Too many to name are picked from the answer about all.
  const isMany = partitions !== null && partitions.length > NAMED_PARTITIONS_MAX
  const wanted = isMany ? PartitionMap.of(partitions) : null
  const asked =
    partitions === null || isMany
      ? null
      : byTopic(partitions).map(({ topic, items }) => ({
          topic,
          partitions: items.map(({ partition }) => partition),
        }))
  const answer = await node.send(DescribeLogDirsRequest, DescribeLogDirsResponse, { topics: asked })
  checkError(answer.errorCode, `describe the log directories of broker ${brokerId}`)
  return answer.results.map(
    ({ errorCode, logDir, topics, totalBytes, usableBytes, isCordoned }) => ({
      path: logDir,
      error: errorCode === 0 ? null : errorName(errorCode),
      totalBytes: totalBytes < 0 ? null : totalBytes,
      usableBytes: usableBytes < 0 ? null : usableBytes,
      isCordoned,
      replicas: topics
        .flatMap(({ name, partitions }) =>
          partitions.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => ({
            topic: name,
            partition: partitionIndex,
            sizeBytes: partitionSize,
            offsetLag,
            isFuture: isFutureKey,
          })),
        )
        .filter((it) => wanted === null || wanted.get(it) !== undefined)
        .sort(comparePartitions),
    }),
  )
}
