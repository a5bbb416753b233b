/** Elects the leaders of partitions, and deletes their oldest records. */
import { byTopic, comparePartitions, slices } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import {
  DeleteRecordsRequest,
  DeleteRecordsResponse,
  ElectLeadersRequest,
  ElectLeadersResponse,
  errorCodes,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'
import { askLeaders, PARTITIONS_PER_REQUEST_MAX } from '../partitions.ts'
import type { PartitionAnswer } from '../partitions.ts'
import type { Sender } from './topics.ts'

const ELECTION_TYPES = { preferred: 0, unclean: 1 } as const

export interface ElectionResult extends PartitionAnswer {
  readonly errorMessage: string | null
}

/**
 * Returns the results sorted by partition. Throws KafkaError if a whole request fails.
 *
 * @param partitions null: all
 */
export async function electLeaders(
  to: Sender,
  type: keyof typeof ELECTION_TYPES,
  partitions: readonly TopicPartition[] | null,
): Promise<ElectionResult[]> {
  const results: ElectionResult[][] = []
  for (const some of partitions === null ? [null] : slices(partitions, PARTITIONS_PER_REQUEST_MAX))
    results.push(await electAtOnce(to, type, some))
  return results.flat().sort(comparePartitions)
}

async function electAtOnce(
  to: Sender,
  type: keyof typeof ELECTION_TYPES,
  partitions: readonly TopicPartition[] | null,
): Promise<ElectionResult[]> {
  const answer = await to.send(ElectLeadersRequest, ElectLeadersResponse, {
    electionType: ELECTION_TYPES[type],
    topicPartitions:
      partitions &&
      byTopic(partitions).map(({ topic, items }) => ({
        topic,
        partitions: items.map(({ partition }) => partition),
      })),
    timeoutMs: to.timeoutMs,
  })
  checkError(answer.errorCode, 'elect leaders')
  return answer.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult.map(({ partitionId, ...rest }) => ({
      topic,
      partition: partitionId,
      ...rest,
    })),
  )
}

/** Moves each partition's log start to `newStart`. Returns the results in the order of `cuts`. */
export function deleteRecords(
  client: ClusterClient,
  cuts: ReadonlyArray<TopicPartition & { readonly newStart: number }>,
): Promise<PartitionAnswer[]> {
  const ask = (node: NodeConnection, led: typeof cuts) =>
    deleteRecordsAt(node, led, client.timeoutMs)
  return askLeaders(client, cuts, ask, withoutAnswer)
}

/** Sends one DeleteRecords request to the leader of these partitions, without retries. */
export async function deleteRecordsAt(
  node: NodeConnection,
  led: ReadonlyArray<TopicPartition & { readonly newStart: number }>,
  timeoutMs: number,
): Promise<PartitionAnswer[]> {
  const request = {
    timeoutMs,
    topics: byTopic(led).map(({ topic, items }) => ({
      name: topic,
      partitions: items.map(({ partition, newStart }) => ({
        partitionIndex: partition,
        offset: newStart,
      })),
    })),
  }
  // The broker waits up to `timeoutMs` for followers. Wait longer, so that its error can arrive.
  const { topics } = await node.send(DeleteRecordsRequest, DeleteRecordsResponse, request, {
    timeoutMs: timeoutMs * 2,
  })
  return topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex, errorCode }) => ({
      topic: name,
      partition: partitionIndex,
      errorCode,
    })),
  )
}

/** An exception would hide that the other leaders have deleted their records. */
function withoutAnswer({ topic, partition }: TopicPartition, failure: unknown): PartitionAnswer {
  const name = failure === null ? 'LEADER_NOT_AVAILABLE' : 'NETWORK_EXCEPTION'
  return { topic, partition, errorCode: errorCodes[name] }
}
