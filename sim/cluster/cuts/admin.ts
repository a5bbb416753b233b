/** The operator's requests. Each is repeated until it is answered, also across a power cut. */
import type { TopicPartition, Uuid } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { expectOneOf } from '../transactions/requests.ts'
import type { Router } from '../transactions/router.ts'

const { errorCodes } = kafka
const TOPIC = 2
const SET = 0
const PREFERRED = 0
const timeoutMs = 3_000

export async function createOn(
  router: Router,
  name: string,
  brokerIds: number[],
  settings: Readonly<Record<string, string>>,
): Promise<void> {
  const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value }))
  const assignments = [{ partitionIndex: 0, brokerIds }]
  const topic = { name, numPartitions: -1, replicationFactor: -1, assignments, configs }
  const { errorCode } = await router.send({
    to: null,
    api: [kafka.CreateTopicsRequest, kafka.CreateTopicsResponse],
    version: 7,
    request: { topics: [topic], timeoutMs },
    // The controller refuses while all of these brokers are fenced.
    pick: ({ topics }) =>
      topics.find((it) => it.errorCode !== errorCodes.INVALID_REPLICA_ASSIGNMENT),
  })
  expectOneOf('CreateTopics', errorCode, errorCodes.TOPIC_ALREADY_EXISTS)
}

export async function deleteTopic(router: Router, topicId: Uuid): Promise<void> {
  const { errorCode } = await router.send({
    to: null,
    api: [kafka.DeleteTopicsRequest, kafka.DeleteTopicsResponse],
    version: 6,
    request: { topics: [{ name: null, topicId }], timeoutMs },
    pick: ({ responses: [it] }) =>
      it?.errorCode === errorCodes.UNKNOWN_TOPIC_ID ? { errorCode: 0 } : it,
  })
  expectOneOf('DeleteTopics', errorCode)
}

/** @param replicas null cancels the move, unless it is too late for that */
export async function reassign(
  router: Router,
  { topic, partition: partitionIndex }: TopicPartition,
  replicas: number[] | null,
): Promise<void> {
  const { errorCode } = await router.send({
    to: null,
    api: [kafka.AlterPartitionReassignmentsRequest, kafka.AlterPartitionReassignmentsResponse],
    version: 0,
    request: { topics: [{ name: topic, partitions: [{ partitionIndex, replicas }] }], timeoutMs },
    pick: (answer): { errorCode: number } => answer.responses[0]?.partitions[0] ?? answer,
  })
  const tooLate = [errorCodes.NO_REASSIGNMENT_IN_PROGRESS, errorCodes.INVALID_REPLICA_ASSIGNMENT]
  expectOneOf('AlterPartitionReassignments', errorCode, ...(replicas === null ? tooLate : []))
}

export async function isAnyMoving(router: Router): Promise<boolean> {
  const { errorCode, topics } = await router.send({
    to: null,
    api: [kafka.ListPartitionReassignmentsRequest, kafka.ListPartitionReassignmentsResponse],
    version: 0,
    request: { topics: null, timeoutMs },
    pick: (answer) => answer,
  })
  expectOneOf('ListPartitionReassignments', errorCode)
  return topics.length > 0
}

export async function electPreferred(router: Router): Promise<void> {
  await router.send({
    to: null,
    api: [kafka.ElectLeadersRequest, kafka.ElectLeadersResponse],
    version: 2,
    request: { electionType: PREFERRED, topicPartitions: null, timeoutMs },
    pick: (answer) => answer,
  })
}

export async function deleteRecords(
  router: Router,
  to: TopicPartition,
  offset: number,
): Promise<void> {
  const topics = [{ name: to.topic, partitions: [{ partitionIndex: to.partition, offset }] }]
  const { errorCode } = await router.send({
    to,
    api: [kafka.DeleteRecordsRequest, kafka.DeleteRecordsResponse],
    version: 2,
    request: { topics, timeoutMs },
    // A new leader's high watermark may still be below the offset.
    pick: (answer) =>
      answer.topics[0]?.partitions.find((it) => it.errorCode !== errorCodes.OFFSET_OUT_OF_RANGE),
  })
  expectOneOf('DeleteRecords', errorCode)
}

export async function setConfig(
  router: Router,
  topic: string,
  name: string,
  value: string,
): Promise<void> {
  const configs = [{ name, configOperation: SET, value }]
  const resources = [{ resourceType: TOPIC, resourceName: topic, configs }]
  const { errorCode } = await router.send({
    to: null,
    api: [kafka.IncrementalAlterConfigsRequest, kafka.IncrementalAlterConfigsResponse],
    version: 1,
    request: { resources, validateOnly: false },
    pick: ({ responses }) => responses[0],
  })
  expectOneOf('IncrementalAlterConfigs', errorCode)
}
