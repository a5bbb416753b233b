/** Looks up the offsets of partitions at their start, at their end, or at a time. */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { ListOffsetsRequest } from '#kafka/protocol'
import { offsetTimestamps, sendListOffsets } from '#kafka/rpc'
import type { ListedOffset, NodeConnection } from '#kafka/rpc'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'
import { askLeaders } from '../partitions.ts'

/** Special timestamps of ListOffsets. */
export const END: number = offsetTimestamps.LATEST
export const START: number = offsetTimestamps.EARLIEST

/** read_uncommitted includes records of open transactions; read_committed does not. */
export const isolationLevels = { read_uncommitted: 0, read_committed: 1 } as const
export type Isolation = keyof typeof isolationLevels

const MAX_TIMESTAMP_SINCE_VERSION = 7

/**
 * The offset of each partition at `timestampMs`, or at {@link START} or {@link END}. It is -1 if
 * all records are older. The end is the high watermark, or the last stable offset with
 * read_committed.
 *
 * @throws KafkaError
 */
export async function listOffsets(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  timestampMs: number,
  isolation: Isolation = 'read_uncommitted',
): Promise<Map<string, number>> {
  const answers = await askOffsets(client, partitions, timestampMs, isolation)
  for (const answer of answers) {
    checkError(answer.errorCode, `find the offsets of ${partitionName(answer)}`)
  }
  return new Map(answers.map((answer) => [partitionName(answer), answer.offset]))
}

/**
 * Returns the greatest timestamp of each partition, leaving out those with an error or no
 * timestamp. Returns null for clusters older than Kafka 3.0.
 *
 * @throws KafkaError for a topic that does not exist
 */
export async function newestTimestamps(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
): Promise<Map<string, number> | null> {
  const version = (await client.any()).versionOf(ListOffsetsRequest) ?? 0
  if (version < MAX_TIMESTAMP_SINCE_VERSION) return null
  const answers = await askOffsets(
    client,
    partitions,
    offsetTimestamps.MAX_TIMESTAMP,
    'read_uncommitted',
  )
  const known = answers.filter(({ errorCode, timestampMs }) => errorCode === 0 && timestampMs >= 0)
  return new Map(known.map((answer) => [partitionName(answer), answer.timestampMs]))
}

function askOffsets(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  timestampMs: number,
  isolation: Isolation,
): Promise<ListedOffset[]> {
  return askLeaders(client, partitions, (node, items) =>
    offsetsOnNode(client, node, items, timestampMs, isolation),
  )
}

/** Sends one ListOffsets request to one node, without retries. Each answer has its own error code. */
export function offsetsOnNode(
  client: ClusterClient,
  node: NodeConnection,
  items: readonly TopicPartition[],
  timestampMs: number,
  isolation: Isolation = 'read_uncommitted',
): Promise<ListedOffset[]> {
  return sendListOffsets(node, {
    // An item may carry a leader epoch, which must not fence this request.
    partitions: items.map(({ topic, partition }) => ({ topic, partition })),
    timestamp: timestampMs,
    isolationLevel: isolationLevels[isolation],
    timeoutMs: client.timeoutMs,
  })
}
