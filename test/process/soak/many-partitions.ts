/**
 * Creates thousands of replicated partitions on three nodes, ten topics at a time. No creation may
 * be refused, every partition must take a record on all three replicas, and neither the quorum nor
 * any partition may hold an election.
 *
 *     node test/process/soak/many-partitions.ts [--topics 120] [--partitions 50]
 */
import { parseArgs } from 'node:util'
import {
  CreateTopicsRequest,
  CreateTopicsResponse,
  DescribeQuorumRequest,
  DescribeQuorumResponse,
  errorName,
  MetadataRequest,
  MetadataResponse,
  ProduceRequest,
  ProduceResponse,
} from '../../../src/protocol/index.ts'
import { buildBatch } from '../../../src/records/index.ts'
import type { NodeConnection } from '../../../src/rpc/index.ts'
import type { Decoded } from '../../../src/wire/index.ts'
import { connectTo } from '../../fuzz/good-client.ts'
import { HighwaterCluster } from '../../harness/cluster.ts'
import { endAllChildren } from '../../harness/processes.ts'
import { eventually } from '../../harness/suite.ts'

const { values } = parseArgs({
  options: {
    topics: { type: 'string', default: '120' },
    partitions: { type: 'string', default: '50' },
  },
})
const TOPICS = Number(values.topics)
const TOPICS_AT_ONCE = 10
const TIMEOUT_MS = 60_000

type Topics = Decoded<typeof MetadataResponse>['topics']

async function quorumEpoch(node: NodeConnection): Promise<number | undefined> {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const answer = await node.send(DescribeQuorumRequest, DescribeQuorumResponse, { topics })
  return answer.topics[0]?.partitions[0]?.leaderEpoch
}

/** Returns the error code for each topic. */
async function createTopics(node: NodeConnection): Promise<number[]> {
  const errorCodes: number[] = []
  for (let first = 0; first < TOPICS; first += TOPICS_AT_ONCE) {
    const topics = Array.from({ length: Math.min(TOPICS_AT_ONCE, TOPICS - first) }, (_, index) => ({
      name: `topic-${first + index}`,
      numPartitions: Number(values.partitions),
      replicationFactor: 3,
      assignments: [],
      configs: [{ name: 'min.insync.replicas', value: '3' }],
    }))
    const request = { topics, timeoutMs: TIMEOUT_MS }
    const answer = await node.send(CreateTopicsRequest, CreateTopicsResponse, request)
    errorCodes.push(...answer.topics.map(({ errorCode }) => errorCode))
  }
  return errorCodes
}

function allTopics(node: NodeConnection): Promise<Topics> {
  return eventually('all topics in the metadata', async () => {
    const { topics } = await node.send(MetadataRequest, MetadataResponse, { topics: null })
    return topics.length === TOPICS ? topics : undefined
  })
}

/** Writes one record with acks=all to each partition that the node leads. Returns the error codes. */
async function produceToLed(node: NodeConnection, nodeId: number): Promise<number[]> {
  const records = buildBatch([{ key: null, value: Buffer.from('x') }], { timestampMs: Date.now() })
  const topicData = (await allTopics(node)).map(({ name, topicId, partitions }) => ({
    name: name ?? '',
    topicId,
    partitionData: partitions
      .filter(({ leaderId }) => leaderId === nodeId)
      .map(({ partitionIndex }) => ({ index: partitionIndex, records })),
  }))
  const request = { acks: -1, timeoutMs: TIMEOUT_MS, topicData }
  const { responses } = await node.send(ProduceRequest, ProduceResponse, request)
  return responses.flatMap((topic) => topic.partitionResponses.map(({ errorCode }) => errorCode))
}

/** Runs one step and prints how it went. Returns the number of refusals. */
async function step(what: string, run: () => Promise<number[]>): Promise<number> {
  const startedMs = performance.now()
  const errorCodes = await run()
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1)
  const refusals = errorCodes.filter((code) => code !== 0).map(errorName)
  const reasons = [...new Set(refusals)].join(' ')
  console.log(`${errorCodes.length} ${what} in ${seconds} s, ${refusals.length} refused ${reasons}`)
  return refusals.length
}

try {
  const cluster = await HighwaterCluster.create()
  await cluster.start()
  const nodes = await Promise.all(cluster.nodes.map(({ port }) => connectTo(port, TIMEOUT_MS)))
  const [first] = nodes as [NodeConnection]
  const epochBefore = await quorumEpoch(first)
  let refused = await step('topics created', () => createTopics(first))
  refused += await step('partitions written', async () =>
    (await Promise.all(nodes.map((node, index) => produceToLed(node, index + 1)))).flat(),
  )
  const partitions = (await allTopics(first)).flatMap((topic) => topic.partitions)
  const moved = partitions.filter(({ leaderEpoch }) => leaderEpoch > 0).length
  const epochAfter = await quorumEpoch(first)
  console.log(`quorum epoch ${epochBefore}, then ${epochAfter}; ${moved} partitions changed leader`)
  for (const node of nodes) node.close()
  process.exitCode = refused === 0 && moved === 0 && epochAfter === epochBefore ? 0 : 1
} finally {
  await endAllChildren()
}
