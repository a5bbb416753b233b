/** Sends ListOffsets, for clients and for nodes alike. */
import { byTopic } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { ListOffsetsRequest, ListOffsetsResponse } from '#kafka/protocol'
import type { NodeConnection, SendOptions } from './node-connection.ts'

/** The timestamps that name a place in the log instead of a time. */
export const offsetTimestamps = {
  /** The high watermark or the last stable offset; for a follower, the log end. */
  LATEST: -1,
  EARLIEST: -2,
  /** The record with the greatest timestamp (KIP-734). */
  MAX_TIMESTAMP: -3,
  /** The start of what is on the leader's own disks (KIP-405). */
  EARLIEST_LOCAL: -4,
  /**
   * Highwater's own: where the records end that retention may have deleted. From there to the log
   * start, clients have deleted them. Other brokers answer UNSUPPORTED_VERSION.
   */
  RETENTION_DELETED_END: -32_000,
} as const

const CONSUMER_REPLICA_ID = -1

export interface OffsetQuery {
  /** With `leaderEpoch`, only the leader of that epoch answers (KIP-320). */
  readonly partitions: readonly (TopicPartition & { readonly leaderEpoch?: number })[]
  /** Milliseconds, or one of {@link offsetTimestamps}. */
  readonly timestamp: number
  /** A follower names itself. */
  readonly replicaId?: number
  readonly isolationLevel?: number
  /** How long the leader may search remote storage (KIP-1075). */
  readonly timeoutMs?: number
}

export interface ListedOffset extends TopicPartition {
  readonly errorCode: number
  /** -1 with an error, or if all records are older than the timestamp. */
  readonly offset: number
  readonly timestampMs: number
  /** For the end of a log, that of its present leader. -1 if it is unknown. */
  readonly leaderEpoch: number
}

/** Sends one request, without retries. Each answer has its own error code. Rejects with RpcError. */
export async function sendListOffsets(
  connection: NodeConnection,
  query: OffsetQuery,
  options?: SendOptions,
): Promise<ListedOffset[]> {
  const { timestamp, replicaId = CONSUMER_REPLICA_ID, isolationLevel = 0, timeoutMs = 0 } = query
  const topics = byTopic(query.partitions).map(({ topic, items }) => ({
    name: topic,
    partitions: items.map(({ partition, leaderEpoch = -1 }) => ({
      partitionIndex: partition,
      currentLeaderEpoch: leaderEpoch,
      timestamp,
    })),
  }))
  const request = { replicaId, isolationLevel, topics, timeoutMs }
  const response = await connection.send(ListOffsetsRequest, ListOffsetsResponse, request, options)
  return response.topics.flatMap(({ name, partitions }) =>
    partitions.map((answer) => ({
      topic: name,
      partition: answer.partitionIndex,
      errorCode: answer.errorCode,
      offset: answer.offset,
      timestampMs: answer.timestamp,
      leaderEpoch: answer.leaderEpoch,
    })),
  )
}
