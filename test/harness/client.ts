/**
 * The client of tests, soaks and benchmarks. {@link TestClient} follows leaders from node to node.
 * The functions send one request over one connection and never retry, so a test sees each answer.
 */
import { present } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { nodeFetchJson, nodeIo } from '#foundation/io'
import {
  errorCodes,
  FetchRequest,
  FetchResponse,
  ListOffsetsRequest,
  ListOffsetsResponse,
  ProduceRequest,
  ProduceResponse,
} from '#kafka/protocol'
import { buildBatch, readRecords, wholeBatches } from '#kafka/records'
import { NodeConnection } from '#kafka/rpc'
import { checkError, ClusterClient, parseBootstrap } from '#client'
import { alterConfigs, createTopic } from '#client/admin'
import type { NewTopic } from '#client/admin'
import { eventually } from './eventually.ts'

const FETCH_BYTES = 1_000_000
const LATEST = -1
/** How long a {@link TestClient} waits for a cluster that changes. */
const PATIENCE_MS = 120_000

/** Old versions of a request name a topic, and new ones give its id. */
export interface Topic {
  readonly name: string
  readonly topicId: Uuid
}

/** A connection to a node on loopback, given by its port or as `host:port`. The caller closes it. */
export function connectTo(node: number | string, timeoutMs = 30_000): Promise<NodeConnection> {
  const port = typeof node === 'number' ? node : Number(node.split(':')[1])
  return NodeConnection.connect({
    ...nodeIo(),
    host: '127.0.0.1',
    port,
    clientId: 'test',
    timeoutMs,
  })
}

/** Writes one record, and returns the error code. */
export async function produce(
  node: NodeConnection,
  { name, topicId }: Topic,
  value: string | Buffer,
  { partition = 0, acks = -1, timeoutMs = 10_000 } = {},
): Promise<number> {
  const records = buildBatch([{ key: null, value: Buffer.from(value), timestampMs: Date.now() }])
  const topicData = [{ name, topicId, partitionData: [{ index: partition, records }] }]
  const answer = await node.send(ProduceRequest, ProduceResponse, { acks, timeoutMs, topicData })
  return present(answer.responses[0]?.partitionResponses[0], 'It names the partition').errorCode
}

/** Reads up to a megabyte, and waits `maxWaitMs` for the first record. Throws KafkaError. */
export async function fetchValues(
  node: NodeConnection,
  { name, topicId }: Topic,
  { partition = 0, offset = 0, maxWaitMs = 0, currentLeaderEpoch = -1 } = {},
): Promise<{ values: string[]; highWatermark: number }> {
  const partitions = [
    { partition, currentLeaderEpoch, fetchOffset: offset, partitionMaxBytes: FETCH_BYTES },
  ]
  const request = { maxWaitMs, minBytes: 1, topics: [{ topicId, partitions }] }
  const { responses } = await node.send(FetchRequest, FetchResponse, request)
  const found = present(responses[0]?.partitions[0], 'It names the partition')
  checkError(found.errorCode, `fetch partition ${partition} of ${name}`)
  const bytes = found.records ?? Buffer.alloc(0)
  const values = [...wholeBatches(bytes)].flatMap((header) =>
    readRecords(bytes, header).map(({ value }) => String(value)),
  )
  return { values, highWatermark: found.highWatermark }
}

/** All values of a partition whose offsets begin at 0 and have no gaps. Throws KafkaError. */
export async function consume(
  node: NodeConnection,
  topic: Topic,
  { partition = 0, maxWaitMs = 0 } = {},
): Promise<string[]> {
  const all: string[] = []
  for (;;) {
    const { values } = await fetchValues(node, topic, { partition, offset: all.length, maxWaitMs })
    if (values.length === 0) return all
    all.push(...values)
  }
}

/** The end offset of partition 0. Throws KafkaError. */
export async function endOf(
  node: NodeConnection,
  { name }: Topic,
  isolationLevel = 0,
): Promise<number> {
  const { topics } = await node.send(ListOffsetsRequest, ListOffsetsResponse, {
    replicaId: -1,
    isolationLevel,
    topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: LATEST }] }],
  })
  const { errorCode, offset } = present(topics[0]?.partitions[0], 'It names the partition')
  checkError(errorCode, `find the end of ${name}`)
  return offset
}

/** What a node knows of partition 0 of a topic. */
interface PartitionState extends Topic {
  /** -1: none. */
  readonly leader: number
  readonly leaderEpoch: number
  readonly isr: readonly number[]
}

/**
 * Highwater's own client, so all of `src/client` takes it. Its own methods work on partition 0, and
 * wait while nodes stop and start. The caller closes it.
 */
export class TestClient extends ClusterClient {
  constructor(bootstrap: string, timeoutMs = 60_000, clientId = 'test') {
    super({ ...nodeIo(), fetchJson: nodeFetchJson }, parseBootstrap(bootstrap), timeoutMs, clientId)
  }

  /** Creates a topic and waits for a leader. With `assignments`, waits until they are in sync. */
  async createTopic(name: string, options: Omit<NewTopic, 'name'> = {}): Promise<void> {
    await createTopic(this, { name, ...options })
    const replicas = options.assignments?.[0]
    if (replicas === undefined) await eventually(`the leaders of ${name}`, () => this.topic(name))
    else await this.whenInSync(name, replicas)
  }

  async alterTopic(topic: string, name: string, value: string): Promise<void> {
    await alterConfigs(this, { kind: 'topic', name: topic }, [{ name, value }], false, {
      force: true,
    })
  }

  async state(name: string): Promise<PartitionState> {
    const [topic] = (await this.metadata([name])).topics
    const partition = topic?.partitions[0]
    if (topic === undefined || partition === undefined) throw new Error(`${name} is not known`)
    const { leaderId: leader, leaderEpoch, isrNodes: isr } = partition
    return { name, topicId: topic.topicId, leader, leaderEpoch, isr }
  }

  /** Waits until exactly these replicas are in sync, and one of them leads. */
  whenInSync(topic: string, ids: readonly number[]): Promise<PartitionState> {
    return eventually(
      `${topic} in sync on ${textOf(ids)}`,
      async () => {
        const state = await this.state(topic)
        if (textOf(state.isr) === textOf(ids) && ids.includes(state.leader)) return state
        throw new Error(`leader ${state.leader}, in sync ${textOf(state.isr)}`)
      },
      PATIENCE_MS,
    )
  }

  /** Sends one record with acks=all to the current leader, and returns the error code. */
  async write(topic: string, value: string, timeoutMs = this.timeoutMs): Promise<number> {
    const state = await this.state(topic)
    if (state.leader < 0) return errorCodes.LEADER_NOT_AVAILABLE
    return produce(await this.node(state.leader), state, value, { timeoutMs })
  }

  /** Sends one record again and again, until it is acknowledged. */
  async mustWrite(topic: string, value: string): Promise<void> {
    await eventually(
      `an acknowledgement of "${value}"`,
      async () => {
        checkError(await this.write(topic, value), `write to ${topic}`)
        return true
      },
      PATIENCE_MS,
    )
  }

  /** All values below the leader's high watermark. */
  async read(topic: string): Promise<string[]> {
    const all: string[] = []
    for (;;) {
      const offset = all.length
      const fetched = await eventually(
        `records of ${topic} from ${offset}`,
        async () => {
          const state = await this.state(topic)
          // Without the epoch, a leader that has just become a follower would answer with its own
          // high watermark, which may be lower (KIP-392). With it, that node refuses (KIP-320).
          const options = { offset, currentLeaderEpoch: state.leaderEpoch }
          return fetchValues(await this.node(state.leader), state, options)
        },
        PATIENCE_MS,
      )
      all.push(...fetched.values)
      if (all.length >= fetched.highWatermark) return all
    }
  }
}

function textOf(ids: readonly number[]): string {
  return ids.toSorted((a, b) => a - b).join()
}
