/**
 * AlterPartitionReassignments and ListPartitionReassignments (ReplicationControlManager in Apache
 * Kafka; KIP-455, KIP-860).
 */
import { partitionName } from '#foundation/base'
import type { MetadataImage, MetadataRecord, PartitionImage, TopicImage } from '#kafka/metadata'
import { errorCodes, errorMessage } from '#kafka/protocol'
import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '#kafka/protocol'
import { errorFields, noError } from '../decision.ts'
import type { ApiError, ControllerContext, Decision, RequestOf, ResponseOf } from '../decision.ts'
import { replicasProblem } from '../topics/partition-records.ts'
import { isReduction, rememberReductions } from '../topics/reduced-replicas.ts'
import { changePartition } from './partition-change.ts'
import {
  beginReassignment,
  isReassigning,
  revertedReassignment,
  targetReplicas,
} from './reassignment-progress.ts'
import { rulesByTopic } from './topic-rules.ts'

type Request = RequestOf<typeof AlterPartitionReassignmentsRequest>
type Response = ResponseOf<typeof AlterPartitionReassignmentsResponse>
type ListRequest = RequestOf<typeof ListPartitionReassignmentsRequest>
type ListResponse = ResponseOf<typeof ListPartitionReassignmentsResponse>

/** Starts and cancels reassignments. Each partition succeeds or fails on its own. */
export function alterPartitionReassignments(
  image: MetadataImage,
  request: Request,
  context: ControllerContext,
): Decision<Response> {
  const { allowReplicationFactorChange } = request
  const records: MetadataRecord[] = []
  const reduced: string[] = []
  const done = new Set<string>()
  const responses = request.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex, replicas }) => {
      const key = partitionName(name, partitionIndex)
      const altered = done.has(key)
        ? refuse(errorCodes.INVALID_REQUEST, 'The partition is named more than once')
        : alterOne(image, name, partitionIndex, replicas, allowReplicationFactorChange, context)
      done.add(key)
      if (altered.record !== null) records.push(altered.record)
      if (altered.reduces === true) reduced.push(name)
      return { partitionIndex, ...errorFields(altered.error) }
    }),
  }))
  const response = {
    allowReplicationFactorChange,
    errorCode: errorCodes.NONE,
    errorMessage: null,
    responses,
  }
  return { records: [...rememberReductions(image, reduced), ...records], response }
}

interface Altered {
  readonly error: ApiError
  readonly record: MetadataRecord | null
  /** The operator wants fewer replicas of an internal topic than the controller would give it. */
  readonly reduces?: boolean
}

function refuse(code: number, message: string = errorMessage(code)): Altered {
  return { error: { code, message }, record: null }
}

function alterOne(
  image: MetadataImage,
  name: string,
  partitionIndex: number,
  replicas: readonly number[] | null,
  mayChangeFactor: boolean,
  context: ControllerContext,
): Altered {
  const topic = image.topics.byName(name)
  const partition = topic?.partitions[partitionIndex]
  if (topic === undefined || partition === undefined) {
    return refuse(errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
  }
  if (replicas === null) return cancel(image, topic, partition, context)
  // Brokers that are down are accepted: the old replicas serve until the new ones are in sync.
  const problem = replicasProblem(image.cluster, replicas, partition.replicas)
  if (problem !== null) {
    const message = `The manual assignment of partition ${partitionIndex} ${problem}.`
    return refuse(errorCodes.INVALID_REPLICA_ASSIGNMENT, message)
  }
  const { addingReplicas } = partition
  const present = partition.replicas.filter((id) => !addingReplicas.includes(id))
  if (!mayChangeFactor && replicas.length !== present.length) {
    const message = `The replication factor is changed from ${present.length} to ${replicas.length}`
    return refuse(errorCodes.INVALID_REPLICATION_FACTOR, message)
  }
  const target = beginReassignment(partition, replicas)
  const rules = rulesByTopic(image, context.broker, { election: 'online' })(topic)
  const before = targetReplicas(partition).length
  const reduces = mayChangeFactor && isReduction(name, before, replicas.length)
  return { error: noError, record: changePartition(topic.id, partition, target, rules), reduces }
}

function cancel(
  image: MetadataImage,
  topic: TopicImage,
  partition: PartitionImage,
  { broker }: ControllerContext,
): Altered {
  if (!isReassigning(partition)) return refuse(errorCodes.NO_REASSIGNMENT_IN_PROGRESS)
  const { replicas, isr, unclean } = revertedReassignment(partition)
  const rules = rulesByTopic(image, broker)(topic)
  if (unclean && rules.election !== 'unclean') {
    const message = `Cannot cancel the reassignment of ${partitionName(topic.name, partition.index)}: it would need an unclean leader election`
    return refuse(errorCodes.INVALID_REPLICA_ASSIGNMENT, message)
  }
  const target = { replicas, isr, addingReplicas: [], removingReplicas: [] }
  const reduces = isReduction(topic.name, targetReplicas(partition).length, replicas.length)
  return { error: noError, record: changePartition(topic.id, partition, target, rules), reduces }
}

/** Lists the running reassignments of the named partitions, or of all. */
export function listPartitionReassignments(
  { topics }: MetadataImage,
  request: ListRequest,
): ListResponse {
  const answers: ListResponse['topics'][number][] = []
  const add = ({ name, partitions }: TopicImage, concerns: (index: number) => boolean): void => {
    const ongoing = partitions.filter((one) => isReassigning(one) && concerns(one.index))
    if (ongoing.length === 0) return
    answers.push({
      name,
      partitions: ongoing.map(({ index, replicas, addingReplicas, removingReplicas }) => ({
        partitionIndex: index,
        replicas: [...replicas],
        addingReplicas: [...addingReplicas],
        removingReplicas: [...removingReplicas],
      })),
    })
  }
  if (request.topics === null) {
    for (const topic of topics) add(topic, () => true)
  }
  for (const { name, partitionIndexes } of request.topics ?? []) {
    const topic = topics.byName(name)
    if (topic !== undefined) add(topic, (index) => partitionIndexes.includes(index))
  }
  return { errorCode: errorCodes.NONE, errorMessage: null, topics: answers }
}
