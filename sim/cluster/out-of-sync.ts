/**
 * Finds out whether a dead node has left every ISR, so that its disk may be wiped. Metadata can be
 * stale. So we first commit a config change as a mark, and trust only a node that has seen it.
 */
import type { Decoded } from '#kafka/codec'
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
  MetadataRequest,
  MetadataResponse,
} from '#kafka/protocol'
import type { SimClient } from '../client.ts'

const TOPIC = 2
const SET = 0
/** A topic config that has no effect in a run. */
const MARKED = 'file.delete.delay.ms'

/** A mark that was committed after the node's death. */
export interface Mark {
  readonly topic: string
  readonly value: string
}

/** Commits a mark through the node `witnessId`. Returns null if that fails. */
export async function leaveMark(
  client: SimClient,
  witnessId: number,
  value: number,
): Promise<Mark | null> {
  const { topics = [] } = (await metadataOf(client, witnessId)) ?? {}
  const topic = topics.find(({ name }) => name?.startsWith('__') === false)?.name ?? null
  if (topic === null) return null
  const config = { name: MARKED, configOperation: SET, value: String(value) }
  const reply = await client.send(
    witnessId,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
    {
      validateOnly: false,
      resources: [{ resourceType: TOPIC, resourceName: topic, configs: [config] }],
    },
  )
  const isDone = reply.kind === 'answer' && reply.answer.responses[0]?.errorCode === 0
  return isDone ? { topic, value: config.value } : null
}

/** True if the witness has seen the mark, and reports the node as fenced and in no ISR. */
export async function isOutOfSync(
  client: SimClient,
  witnessId: number,
  nodeId: number,
  { topic, value }: Mark,
): Promise<boolean> {
  const reply = await client.send(witnessId, DescribeConfigsRequest, DescribeConfigsResponse, {
    resources: [{ resourceType: TOPIC, resourceName: topic, configurationKeys: [MARKED] }],
  })
  if (reply.kind !== 'answer' || reply.answer.results[0]?.configs[0]?.value !== value) return false
  const metadata = await metadataOf(client, witnessId)
  if (metadata === null || metadata.brokers.some((broker) => broker.nodeId === nodeId)) return false
  return metadata.topics.every(({ errorCode, partitions }) => {
    return errorCode === 0 && partitions.every(({ isrNodes }) => !isrNodes.includes(nodeId))
  })
}

async function metadataOf(
  client: SimClient,
  witnessId: number,
): Promise<Decoded<typeof MetadataResponse> | null> {
  const draft = { topics: null, allowAutoTopicCreation: false }
  const reply = await client.send(witnessId, MetadataRequest, MetadataResponse, draft)
  return reply.kind === 'answer' ? reply.answer : null
}
