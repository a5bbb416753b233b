/** Reads the sizes of topics in bytes, with one request to each broker. */
import { partitionName } from '#foundation/base'
import { DescribeLogDirsRequest, errorCodes } from '#kafka/protocol'
import type { ClusterClient, TopicMetadata } from '../cluster-client.ts'
import { KafkaError, isRetriable, UnreachableError } from '../errors.ts'
import type { OnMissing } from '../partial.ts'
import { describeLogDirs } from './log-dirs.ts'

/** A figure is null unless all that it adds up is known. */
export interface TopicSize {
  /** One copy: that of each partition's leader. */
  readonly sizeBytes: number | null
  /** All replicas together. */
  readonly allReplicasBytes: number | null
  /** The leader's copy of each partition. */
  readonly partitionBytes: readonly number[] | null
}

/**
 * Returns the size of each topic by its name. It takes DESCRIBE on the cluster.
 *
 * @param onMissing is told of each broker that does not answer or refuses
 * @param areAll the topics are most of the cluster's, so the requests need not name them
 */
export async function topicSizes(
  client: ClusterClient,
  topics: readonly TopicMetadata[],
  onMissing: OnMissing,
  { areAll = false } = {},
): Promise<Map<string, TopicSize>> {
  const replicas = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, replicaNodes }) =>
      replicaNodes.map((broker) => ({ topic: name ?? '', partition, broker })),
    ),
  )
  const byBroker = new Map<number, ReadonlyMap<string, number>>()
  const asked = [...Map.groupBy(replicas, ({ broker }) => broker)].map(async ([broker, held]) => {
    try {
      byBroker.set(broker, await replicaSizes(client, broker, areAll ? null : held))
    } catch (error) {
      // A broker may also refuse the login that the first one took.
      const isExpected = error instanceof KafkaError || error instanceof UnreachableError
      if (!isExpected && !isRetriable(error)) throw error
      onMissing(error as Error)
    }
  })
  await Promise.all(asked)
  return new Map(topics.map((topic) => [topic.name ?? '', sizeOf(topic, byBroker)]))
}

/** By {@link partitionName}. A replica in a log dir that has failed is left out. */
async function replicaSizes(
  client: ClusterClient,
  broker: number,
  partitions: Parameters<typeof describeLogDirs>[2],
): Promise<Map<string, number>> {
  if ((await client.node(broker)).versionOf(DescribeLogDirsRequest) === null)
    throw new KafkaError(errorCodes.UNSUPPORTED_VERSION, `ask broker ${broker} for sizes`)
  const dirs = await describeLogDirs(client, broker, partitions)
  const served = dirs.flatMap(({ replicas }) => replicas).filter(({ isFuture }) => !isFuture)
  return new Map(served.map((it) => [partitionName(it), it.sizeBytes]))
}

function sizeOf(
  { name, partitions }: TopicMetadata,
  byBroker: ReadonlyMap<number, ReadonlyMap<string, number>>,
): TopicSize {
  const on = (broker: number, partition: number): number | undefined =>
    byBroker.get(broker)?.get(partitionName(name ?? '', partition))
  const led = allKnown(partitions.map((it) => on(it.leaderId, it.partitionIndex)))
  const copies = partitions.flatMap((it) => it.replicaNodes.map((id) => on(id, it.partitionIndex)))
  return { sizeBytes: sum(led), allReplicasBytes: sum(allKnown(copies)), partitionBytes: led }
}

function allKnown(sizes: ReadonlyArray<number | undefined>): readonly number[] | null {
  return sizes.every((size) => size !== undefined) ? sizes : null
}

function sum(sizes: readonly number[] | null): number | null {
  return sizes?.reduce((total, size) => total + size, 0) ?? null
}
