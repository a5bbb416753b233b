/** The requests of ordinary users, each with the permission that it needs. */
import * as m from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { GROUP, TOPIC } from './model.ts'
import type { Action } from './model.ts'

export interface Answer {
  readonly errorCode: number
  readonly records?: Buffer | null
  readonly highWatermark?: number
}

export interface Arguments {
  readonly name: string
  /** For Produce. */
  readonly value: string
  /** For Fetch. */
  readonly offset: number
}

export interface UserRequest extends Pick<Action, 'operation' | 'resourceType'> {
  /** The active controller authorizes it, not the node that receives it. */
  readonly isForwarded?: boolean
  send(node: NodeConnection, given: Arguments): Promise<Answer | undefined>
}

/** The last version of Produce and Fetch that names topics. */
const BY_NAME = { version: 12 }

export const produce: UserRequest = {
  operation: 'WRITE',
  resourceType: TOPIC,
  async send(node, { name, value }) {
    const records = buildBatch([{ key: null, value: Buffer.from(value) }], { timestampMs: -1 })
    const topicData = [{ name, partitionData: [{ index: 0, records }] }]
    const draft = { acks: -1, timeoutMs: 1_000, topicData }
    const { responses } = await node.send(m.ProduceRequest, m.ProduceResponse, draft, BY_NAME)
    return responses[0]?.partitionResponses[0]
  },
}

const fetch: UserRequest = {
  operation: 'READ',
  resourceType: TOPIC,
  async send(node, { name, offset }) {
    const partitions = [{ partition: 0, fetchOffset: offset, partitionMaxBytes: 100_000 }]
    const draft = { maxWaitMs: 1_500, minBytes: 1, topics: [{ topic: name, partitions }] }
    const { responses } = await node.send(m.FetchRequest, m.FetchResponse, draft, BY_NAME)
    return responses[0]?.partitions[0]
  },
}

const describeTopic: UserRequest = {
  operation: 'DESCRIBE',
  resourceType: TOPIC,
  async send(node, { name }) {
    const draft = { topics: [{ name }], allowAutoTopicCreation: false }
    return (await node.send(m.MetadataRequest, m.MetadataResponse, draft)).topics[0]
  },
}

const findGroup: UserRequest = {
  operation: 'DESCRIBE',
  resourceType: GROUP,
  async send(node, { name }) {
    const draft = { coordinatorKeys: [name] }
    return (await node.send(m.FindCoordinatorRequest, m.FindCoordinatorResponse, draft))
      .coordinators[0]
  },
}

const addPartition: UserRequest = {
  operation: 'ALTER',
  resourceType: TOPIC,
  isForwarded: true,
  async send(node, { name }) {
    const draft = {
      topics: [{ name, count: 2, assignments: null }],
      timeoutMs: 1_000,
      validateOnly: true,
    }
    return (await node.send(m.CreatePartitionsRequest, m.CreatePartitionsResponse, draft))
      .results[0]
  },
}

export const userRequests = [
  produce,
  produce,
  fetch,
  fetch,
  fetch,
  describeTopic,
  findGroup,
  addPartition,
]
