import type { MetadataImage, MetadataRecord } from '#kafka/metadata'
import { errorCodes, errorMessage } from '#kafka/protocol'
import type { CreatePartitionsRequest, CreatePartitionsResponse } from '#kafka/protocol'
import { errorFields, noError, overQuota, splitRepeated } from '../decision.ts'
import type {
  ApiError,
  ControllerContext,
  Decision,
  RequestInfo,
  RequestOf,
  ResponseOf,
} from '../decision.ts'
import { targetReplicas } from '../partitions/reassignment-progress.ts'
import {
  checkAssignments,
  newPartition,
  PartitionAllowance,
  placeAssignments,
} from './partition-records.ts'

type Request = RequestOf<typeof CreatePartitionsRequest>
type Response = ResponseOf<typeof CreatePartitionsResponse>

/** Adds partitions to topics. Each topic succeeds or fails on its own. */
export function createPartitions(
  image: MetadataImage,
  request: Request,
  context: ControllerContext,
  { admit }: Pick<RequestInfo, 'admit'> = {},
): Decision<Response> {
  const { unique, repeated } = splitRepeated(request.topics, ({ name }) => name)
  const records: MetadataRecord[] = []
  const results = repeated.map(({ name }) =>
    resultOf(name, {
      code: errorCodes.INVALID_REQUEST,
      message: 'The topic is named more than once',
    }),
  )
  const allowance = new PartitionAllowance(image.topics, context.broker)
  for (const topic of unique) {
    const added = addPartitions(image, topic, allowance, context)
    const count = request.validateOnly ? 0 : added.records.length
    if (count > 0 && admit?.(count) === false) {
      results.push(resultOf(topic.name, overQuota))
      continue
    }
    allowance.take(topic.name, added.records.length)
    records.push(...added.records)
    results.push(resultOf(topic.name, added.error))
  }
  return { records: request.validateOnly ? [] : records, response: { results } }
}

function resultOf(name: string, error: ApiError): Response['results'][number] {
  return { name, ...errorFields(error) }
}

interface Added {
  readonly error: ApiError
  readonly records: readonly MetadataRecord[]
}

function refuse(code: number, message: string): Added {
  return { error: { code, message }, records: [] }
}

function addPartitions(
  image: MetadataImage,
  { name, count, assignments: manual }: Request['topics'][number],
  allowance: PartitionAllowance,
  { random }: ControllerContext,
): Added {
  const topic = image.topics.byName(name)
  if (topic === undefined) {
    const code = errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    return refuse(code, errorMessage(code))
  }
  const present = topic.partitions.length
  if (count === present) {
    return refuse(errorCodes.INVALID_PARTITIONS, `The topic has ${present} partition(s) already`)
  }
  if (count < present) {
    const message = `The topic has ${present} partition(s), so ${count} would not be an increase`
    return refuse(errorCodes.INVALID_PARTITIONS, message)
  }
  const added = count - present
  const error = allowance.refusalOf(name, added)
  if (error !== null) return { error, records: [] }
  if (manual !== null && manual.length !== added) {
    const message = `The topic would get ${added} more partition(s), but there are ${manual.length} assignment(s)`
    return refuse(errorCodes.INVALID_REPLICA_ASSIGNMENT, message)
  }
  const { cluster } = image
  const [first] = topic.partitions
  const replicationFactor = first === undefined ? 1 : targetReplicas(first).length
  const chosen =
    manual === null
      ? placeAssignments(cluster, added, replicationFactor, random)
      : checkAssignments(
          cluster,
          manual.map(({ brokerIds }) => brokerIds),
          present,
          replicationFactor,
        )
  if (!chosen.ok) return { error: chosen.error, records: [] }
  const records = chosen.assignments.map((replicas, i) =>
    newPartition(cluster, topic.id, present + i, replicas),
  )
  return { error: noError, records }
}
