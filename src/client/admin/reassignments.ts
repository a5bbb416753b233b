/**
 * Lists, starts and cancels partition reassignments, which move replicas to other brokers
 * (KIP-455).
 */
import { byTopic, comparePartitions } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'
import type { PartitionAnswer } from '../partitions.ts'

/** A reassignment in progress. */
export interface Reassignment extends TopicPartition {
  /** All current replicas, including those being added and removed. */
  readonly replicas: readonly number[]
  readonly adding: readonly number[]
  readonly removing: readonly number[]
}

/** Returns the reassignments in progress, sorted by partition. Throws KafkaError. */
export async function listReassignments(client: ClusterClient): Promise<Reassignment[]> {
  const answer = await client.send(
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
    { timeoutMs: client.timeoutMs, topics: null },
  )
  checkError(answer.errorCode, 'list reassignments', answer.errorMessage)
  return answer.topics
    .flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, replicas, addingReplicas, removingReplicas }) => ({
        topic: name,
        partition: partitionIndex,
        replicas,
        adding: addingReplicas,
        removing: removingReplicas,
      })),
    )
    .sort(comparePartitions)
}

interface Change extends TopicPartition {
  /** The target replicas, or null to cancel the reassignment in progress. */
  readonly replicas: readonly number[] | null
}

export interface ReassignmentAnswer extends PartitionAnswer {
  readonly errorMessage: string | null
}

/**
 * Starts or cancels reassignments, and returns the results sorted by partition. Throws KafkaError
 * if the whole request fails.
 *
 * @param keepsFactor makes a cluster that knows KIP-860 refuse another replication factor
 */
export async function alterReassignments(
  client: ClusterClient,
  changes: readonly Change[],
  { keepsFactor = false } = {},
): Promise<ReassignmentAnswer[]> {
  const node = await client.controller()
  const canRefuse = (node.versionOf(AlterPartitionReassignmentsRequest) ?? 0) >= 1
  const answer = await node.send(
    AlterPartitionReassignmentsRequest,
    AlterPartitionReassignmentsResponse,
    {
      timeoutMs: client.timeoutMs,
      allowReplicationFactorChange: !(keepsFactor && canRefuse),
      topics: byTopic(changes).map(({ topic, items }) => ({
        name: topic,
        partitions: items.map(({ partition, replicas }) => ({
          partitionIndex: partition,
          replicas: replicas === null ? null : [...replicas],
        })),
      })),
    },
  )
  checkError(answer.errorCode, 'reassign partitions', answer.errorMessage)
  return answer.responses
    .flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, errorCode, errorMessage }) => ({
        topic: name,
        partition: partitionIndex,
        errorCode,
        errorMessage,
      })),
    )
    .sort(comparePartitions)
}
