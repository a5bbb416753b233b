/** Where a load is put on: what it needs to know of a node, a cluster or a floor. */
import { setTimeout as sleep } from 'node:timers/promises'
import {
  ListOffsetsRequest,
  ListOffsetsResponse,
  MetadataRequest,
  MetadataResponse,
} from '#kafka/protocol'
import { connectTo, createTopic } from '../lib/servers.ts'
import type { Settings } from '../lib/servers.ts'

export interface Partition {
  readonly topic: string
  readonly index: number
  /** Of its leader. */
  readonly port: number
  logEnd(): Promise<number>
}

/** A product's topic settings that decide whether it flushes before it acknowledges. */
export interface Flushing {
  readonly always: Settings
  readonly never: Settings
  /** As a single node does when nothing is set. */
  readonly byDefault: Settings
}

export const HIGHWATER_FLUSHING: Flushing = {
  always: { 'flush.before.ack': 'true' },
  never: { 'flush.before.ack': 'false' },
  byDefault: { 'flush.before.ack': 'true' },
}

export const APACHE_FLUSHING: Flushing = {
  always: { 'flush.messages': '1' },
  never: {},
  byDefault: {},
}

export interface Stage {
  readonly nodes: number
  readonly flushing: Flushing
  /** Makes the topic, with a replica on each node, unless it is there. Waits until it is served. */
  topic(name: string, partitions: number, configs: Settings): Promise<Partition[]>
}

const ATTEMPTS = 600
const PAUSE_MS = 50

/** The node on this port, and the others of its cluster: `nodes` in all. */
export function stageAt(port: number, nodes: number, flushing = HIGHWATER_FLUSHING): Stage {
  return {
    nodes,
    flushing,
    async topic(name, count, configs) {
      for (let attempt = 1; ; attempt++) {
        try {
          const [known] = (await metadataOf(port, [name])).topics
          if (known?.errorCode !== 0) await createTopic(port, name, count, configs, nodes)
          return await servedPartitions(port, name)
        } catch (error) {
          // A broker is not registered yet, or a leader is named before it is ready.
          if (attempt === ATTEMPTS) throw error
          await sleep(PAUSE_MS)
        }
      }
    },
  }
}

async function servedPartitions(port: number, topic: string): Promise<Partition[]> {
  const { brokers, topics } = await metadataOf(port, [topic])
  const partitions = (topics[0]?.partitions ?? []).map(({ partitionIndex: index, leaderId }) => {
    const leader = brokers.find(({ nodeId }) => nodeId === leaderId)
    if (leader === undefined) throw new Error(`${topic}-${index} has no leader`)
    return { topic, index, port: leader.port, logEnd: () => logEndOf(leader.port, topic, index) }
  })
  if (partitions.length === 0) throw new Error(`The node on port ${port} does not know ${topic}`)
  await Promise.all(partitions.map((partition) => partition.logEnd()))
  return partitions.sort((a, b) => a.index - b.index)
}

async function metadataOf(port: number, names: readonly string[]) {
  const node = await connectTo(port)
  const request = { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false }
  return node.send(MetadataRequest, MetadataResponse, request).finally(() => node.close())
}

async function logEndOf(port: number, name: string, partitionIndex: number): Promise<number> {
  const node = await connectTo(port)
  const request = {
    replicaId: -1,
    topics: [{ name, partitions: [{ partitionIndex, timestamp: -1 }] }],
  }
  const { topics } = await node
    .send(ListOffsetsRequest, ListOffsetsResponse, request)
    .finally(() => node.close())
  const answer = topics[0]?.partitions[0]
  if (answer?.errorCode !== 0)
    throw new Error(`Cannot find the end of ${name}-${partitionIndex}: error ${answer?.errorCode}`)
  return answer.offset
}
