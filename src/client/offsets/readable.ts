/**
 * Finds what can be read of some partitions during an outage. A leader that may have been replaced
 * refuses to list its end, but still serves its committed records, and each Fetch response carries
 * its high watermark.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { sendListOffsets } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'
import type { ClusterClient } from '../cluster-client.ts'
import { fetchOnce } from '../consumer/fetch.ts'
import { checkError, isRetriable, KafkaError } from '../errors.ts'
import { askLeaders } from '../partitions.ts'
import { END, offsetsOnNode, START } from './list-offsets.ts'
import type { Isolation } from './list-offsets.ts'
import type { LogEnds } from './offset-spec.ts'

/** A leader answers this replica id from its whole log, whatever it knows of its high watermark. */
const DEBUGGING_REPLICA_ID = -2

export interface ReadableLog extends TopicPartition, LogEnds {
  readonly highWatermark: number
  /** False if the leader cannot confirm its end, so that newer committed records may exist. */
  readonly isEndConfirmed: boolean
}

export interface UnreadableLog extends TopicPartition {
  readonly error: Error
}

interface Answer extends TopicPartition {
  readonly errorCode: number
  readonly log?: ReadableLog
  readonly failure?: Error
}

/**
 * Retries for `waitMs` while a partition has no leader that confirms its end, and then returns what
 * the leaders have told. Throws KafkaError for an error that will not pass.
 */
export async function findReadableLogs(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  isolation: Isolation,
  waitMs: number,
): Promise<{ readable: ReadableLog[]; unreadable: UnreadableLog[] }> {
  const answers = await askLeaders<TopicPartition, Answer>(
    client,
    partitions,
    (node, items) => askLeader(client, node, items, isolation),
    ({ topic, partition }, failure) => ({
      topic,
      partition,
      errorCode: errorCodes.LEADER_NOT_AVAILABLE,
      ...(failure instanceof Error && { failure }),
    }),
    waitMs,
  )
  const unreadable = answers
    .filter(({ log }) => log === undefined)
    .map(({ topic, partition, errorCode, failure }) => {
      const action = `find the offsets of ${partitionName(topic, partition)}`
      return { topic, partition, error: failure ?? new KafkaError(errorCode, action) }
    })
  for (const { error } of unreadable) if (!isRetriable(error)) throw error
  return { readable: answers.flatMap(({ log }) => log ?? []), unreadable }
}

async function askLeader(
  client: ClusterClient,
  node: NodeConnection,
  items: readonly TopicPartition[],
  isolation: Isolation,
): Promise<Answer[]> {
  const list = async (timestampMs: number, level: Isolation) =>
    byName(await offsetsOnNode(client, node, items, timestampMs, level))
  // Read first: a last stable offset that is lower although it is read later proves an open transaction.
  const highWatermarks = await list(END, 'read_uncommitted')
  const [starts, ends] = await Promise.all([list(START, isolation), list(END, isolation)])
  const answers: Answer[] = []
  const unconfirmed: Array<TopicPartition & { position: number }> = []
  for (const { topic, partition } of items) {
    const name = partitionName(topic, partition)
    const found = [starts, ends, highWatermarks].map((it) => it.get(name))
    const errorCode = found.map((it) => it?.errorCode ?? -1).find((it) => it !== 0) ?? 0
    const [start = 0, end = 0, highWatermark = 0] = found.map((it) => it?.offset)
    if (errorCode === 0) {
      const log = { topic, partition, start, end, highWatermark, isEndConfirmed: true }
      answers.push({ topic, partition, errorCode, log })
    } else if (errorCode === errorCodes.OFFSET_NOT_AVAILABLE && found[0]?.errorCode === 0)
      unconfirmed.push({ topic, partition, position: start })
    else answers.push({ topic, partition, errorCode })
  }
  return unconfirmed.length === 0
    ? answers
    : answers.concat(await fetchEnds(node, unconfirmed, isolation))
}

/** Each answer keeps a retriable error code, so that the caller goes on asking for a confirmed end. */
async function fetchEnds(
  node: NodeConnection,
  starts: ReadonlyArray<TopicPartition & { position: number }>,
  isolation: Isolation,
): Promise<Answer[]> {
  const { OFFSET_NOT_AVAILABLE } = errorCodes
  const { partitions } = await fetchOnce(node, starts, 'read_uncommitted', 1, 0)
  const responses = byName(partitions.map((it) => ({ ...it, partition: it.partitionIndex })))
  return starts.map(({ topic, partition, position: start }) => {
    const fetched = responses.get(partitionName(topic, partition))
    // The leader refuses a fetch at its end. Here that means that it has no committed record.
    if (fetched === undefined || ![0, OFFSET_NOT_AVAILABLE].includes(fetched.errorCode))
      return { topic, partition, errorCode: fetched?.errorCode ?? OFFSET_NOT_AVAILABLE }
    const highWatermark = Math.max(start, fetched.highWatermark)
    const end =
      isolation === 'read_committed' ? Math.max(start, fetched.lastStableOffset) : highWatermark
    const log = { topic, partition, start, end, highWatermark, isEndConfirmed: false }
    return { topic, partition, errorCode: OFFSET_NOT_AVAILABLE, log }
  })
}

/**
 * For logs whose end is not confirmed: the offset of the first record at or after `timestampMs`, by
 * {@link partitionName}, and at most the log's `end`. Throws KafkaError.
 */
export async function unconfirmedOffsetsAt(
  client: ClusterClient,
  logs: readonly ReadableLog[],
  timestampMs: number,
): Promise<Map<string, number>> {
  const answers = await askLeaders(client, logs, (node, partitions) =>
    sendListOffsets(node, { partitions, timestamp: timestampMs, replicaId: DEBUGGING_REPLICA_ID }),
  )
  return new Map(
    answers.map((answer, index) => {
      checkError(answer.errorCode, `find the offsets of ${partitionName(answer)}`)
      const end = logs[index]?.end ?? 0
      return [partitionName(answer), answer.offset < 0 ? end : Math.min(answer.offset, end)]
    }),
  )
}

function byName<T extends TopicPartition>(items: readonly T[]): Map<string, T> {
  return new Map(items.map((it) => [partitionName(it), it]))
}
