/**
 * Creates thousands of replicated partitions on three nodes. Nothing may be refused, the partitions
 * must take a record on all three replicas, and neither the quorum nor any partition may hold an
 * election. Each step prints its time, the nodes' CPU time and memory, and their longest pause.
 *
 *     node test/soak/many-partitions.ts [--topics 120] [--partitions 50]
 *
 * `--written 5` writes to only five of the topics. With `--restart`, a node is killed at the end,
 * and must rejoin all in-sync sets. After `npm run build` the nodes run the built package.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { createTopics } from '../../src/client/admin/index.ts'
import { connectTo, TestClient } from '../harness/client.ts'
import { cpuSecondsOf, residentBytesOf } from '../../bench/lib/figures.ts'
import type { ClusterClient } from '../../src/client/index.ts'
import { END, listOffsets } from '../../src/client/offsets/index.ts'
import {
  ApiVersionsRequest,
  ApiVersionsResponse,
  DescribeQuorumRequest,
  DescribeQuorumResponse,
  errorName,
  MetadataRequest,
  MetadataResponse,
  ProduceRequest,
  ProduceResponse,
} from '../../src/protocol/index.ts'
import { buildBatch } from '../../src/records/index.ts'
import type { NodeConnection } from '../../src/rpc/index.ts'
import type { Decoded } from '../../src/wire/index.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import type { ClusterNode } from '../harness/cluster.ts'
import { endAllChildren, projectRoot } from '../harness/processes.ts'
import { eventually } from '../harness/eventually.ts'

const { values } = parseArgs({
  options: {
    topics: { type: 'string', default: '120' },
    partitions: { type: 'string', default: '50' },
    written: { type: 'string', default: 'Infinity' },
    restart: { type: 'boolean', default: false },
  },
})
const NAMES = Array.from({ length: Number(values.topics) }, (_, index) => `topic-${index}`)
const PARTITIONS = Number(values.partitions)
/** One request creates at most 10,000 partitions. */
const TOPICS_AT_ONCE = Math.min(10, Math.floor(10_000 / PARTITIONS))
const TIMEOUT_MS = 60_000
const STEP_TIMEOUT_MS = 900_000
const REST_MS = 20_000
const PROBE_MS = 50

type Topic = Decoded<typeof MetadataResponse>['topics'][number]
type Partition = Topic['partitions'][number]

async function quorumEpoch(node: NodeConnection): Promise<number | undefined> {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const answer = await node.send(DescribeQuorumRequest, DescribeQuorumResponse, { topics })
  return answer.topics[0]?.partitions[0]?.leaderEpoch
}

function checkCodes(what: string, answers: ReadonlyArray<{ errorCode: number }>): void {
  const refusal = answers.find(({ errorCode }) => errorCode !== 0)
  if (refusal !== undefined) throw new Error(`Cannot ${what}: ${errorName(refusal.errorCode)}`)
}

async function createAll(node: NodeConnection): Promise<void> {
  for (let first = 0; first < NAMES.length; first += TOPICS_AT_ONCE) {
    const topics = NAMES.slice(first, first + TOPICS_AT_ONCE).map((name) => ({
      name,
      partitions: PARTITIONS,
      replicationFactor: 3,
      configs: { 'min.insync.replicas': '3' },
    }))
    checkCodes('create topics', await createTopics(node, topics))
  }
}

/** Waits until all partitions of the topic are as wanted. */
function topicOf(
  node: NodeConnection,
  name: string,
  isWanted: (partition: Partition) => boolean = () => true,
): Promise<Topic> {
  const ask = async (): Promise<Topic | undefined> => {
    const { topics } = await node.send(MetadataRequest, MetadataResponse, { topics: [{ name }] })
    return topics.find(({ errorCode, partitions }) => errorCode === 0 && partitions.every(isWanted))
  }
  return eventually(`the metadata of ${name}`, ask, STEP_TIMEOUT_MS)
}

/** Waits until every leader answers, for which it must have opened its log. */
async function awaitLeaders(client: ClusterClient): Promise<void> {
  for (const topic of NAMES) {
    const partitions = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition }))
    const ask = (): Promise<unknown> => listOffsets(client, partitions, END)
    await eventually(`the leaders of ${topic}`, ask, STEP_TIMEOUT_MS)
  }
}

/** Writes one record with acks=all to each partition that the node leads. */
async function produceToLed(node: NodeConnection, nodeId: number): Promise<void> {
  const records = buildBatch([{ key: null, value: Buffer.from('x') }], { timestampMs: Date.now() })
  for (const name of NAMES.slice(0, Number(values.written))) {
    const { topicId, partitions } = await topicOf(node, name)
    const partitionData = partitions
      .filter(({ leaderId }) => leaderId === nodeId)
      .map(({ partitionIndex }) => ({ index: partitionIndex, records }))
    const topicData = [{ name, topicId, partitionData }]
    const request = { acks: -1, timeoutMs: TIMEOUT_MS, topicData }
    const { responses } = await node.send(ProduceRequest, ProduceResponse, request)
    for (const topic of responses) checkCodes(`write to ${name}`, topic.partitionResponses)
  }
}

/** The longest time that a node takes for a trivial request, until `signal` is aborted. */
async function longestPauseMs({ port }: ClusterNode, signal: AbortSignal): Promise<number> {
  const node = await connectTo(port, TIMEOUT_MS)
  const request = { clientSoftwareName: 'probe', clientSoftwareVersion: '1' }
  let longestMs = 0
  while (!signal.aborted) {
    const askedMs = performance.now()
    await node.send(ApiVersionsRequest, ApiVersionsResponse, request)
    longestMs = Math.max(longestMs, performance.now() - askedMs)
    await sleep(PROBE_MS)
  }
  node.close()
  return longestMs
}

/** Runs one step, and prints what it cost these nodes together. */
async function step(
  what: string,
  nodes: readonly ClusterNode[],
  run: () => Promise<unknown>,
): Promise<void> {
  const pids = nodes.map(({ child }) => child.pid)
  const [startedMs, cpuBefore] = [performance.now(), cpuSecondsOf(pids)]
  const done = new AbortController()
  const [, ...pausesMs] = await Promise.all([
    run().finally(() => done.abort()),
    ...nodes.map((node) => longestPauseMs(node, done.signal)),
  ])
  const figures = [
    `${((performance.now() - startedMs) / 1000).toFixed(1)} s`,
    `${(cpuSecondsOf(pids) - cpuBefore).toFixed(1)} s of CPU`,
    `${(residentBytesOf(pids) / 1e6).toFixed(0)} MB`,
    `longest pause ${Math.max(...pausesMs).toFixed(0)} ms`,
  ]
  console.log(`${what}: ${figures.join(', ')}`)
}

async function restartLast({ nodes }: HighwaterCluster, first: NodeConnection): Promise<void> {
  const last = nodes.at(-1) as ClusterNode
  const awaitInSync = async (count: number): Promise<void> => {
    for (const name of NAMES)
      await topicOf(first, name, ({ isrNodes }) => isrNodes.length === count)
  }
  await last.kill()
  await step('leaders moved', nodes.slice(0, -1), () => awaitInSync(2))
  await step('started again', nodes.slice(0, -1), () => {
    last.launch()
    return last.child.waitForOutput(/^Highwater is ready/m, STEP_TIMEOUT_MS)
  })
  await step('in sync again', nodes, () => awaitInSync(3))
}

const cluster = await HighwaterCluster.create({
  program: join(projectRoot, 'bin', 'highwater.cjs'),
})
const client = new TestClient(cluster.bootstrap)
try {
  await cluster.start()
  const { nodes } = cluster
  const connections = await Promise.all(nodes.map(({ port }) => connectTo(port, TIMEOUT_MS)))
  const [first] = connections as [NodeConnection]
  const epochBefore = await quorumEpoch(first)
  await step(`${NAMES.length * PARTITIONS} partitions created`, nodes, () => createAll(first))
  await step('served', nodes, () => awaitLeaders(client))
  await step('written', nodes, () =>
    Promise.all(connections.map((node, index) => produceToLed(node, index + 1))),
  )
  await step('at rest', nodes, () => sleep(REST_MS))
  let moved = 0
  for (const name of NAMES) {
    const { partitions } = await topicOf(first, name)
    moved += partitions.filter(({ leaderEpoch }) => leaderEpoch > 0).length
  }
  const epochAfter = await quorumEpoch(first)
  console.log(`quorum epoch ${epochBefore}, then ${epochAfter}; ${moved} partitions changed leader`)
  process.exitCode = moved === 0 && epochAfter === epochBefore ? 0 : 1
  if (values.restart) await restartLast(cluster, first)
  for (const node of connections) node.close()
} finally {
  await client.close()
  await Promise.all(cluster.nodes.map((node) => node.kill()))
  for (const { logDir } of cluster.nodes) rmSync(logDir, { recursive: true, force: true })
  await endAllChildren()
}
