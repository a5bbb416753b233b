/**
 * Creates thousands of replicated partitions on three nodes. Nothing may be refused, the partitions
 * must take a record on all three replicas, and neither the quorum nor any partition may hold an
 * election. Each step prints its time, the nodes' CPU time and memory, and their longest pause.
 *
 *     node test/soak/many-partitions.ts [--topics 120] [--partitions 50]
 *
 * `--written 5` writes to only five of the topics. With `--restart`, a node is killed at the end,
 * and must rejoin all in-sync sets. The nodes run the command as the package has it.
 */
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import type { Decoded } from '#kafka/codec'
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
} from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import type { ClusterClient } from '#client'
import { createTopics } from '#client/admin'
import { END, listOffsets } from '#client/offsets'
import { cpuSecondsOf, residentBytesOf } from '../../bench/lib/figures.ts'
import type { Settings } from '../harness/broker.ts'
import { connectTo, TestClient } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import type { ClusterNode } from '../harness/cluster.ts'
import { packagedCommand } from '../harness/command.ts'
import { eventually } from '../harness/eventually.ts'
import { countOf, numberFlag } from './flags.ts'
import type { Note } from './rounds.ts'

export interface ManyPartitionsOptions {
  readonly topics: number
  /** Of each topic. */
  readonly partitions: number
  /** So many of the topics get records. */
  readonly written: number
  readonly restarts: boolean
  /** For every node. */
  readonly settings: Settings
}

/** The topics, and the partitions of each. */
interface Plan {
  readonly names: readonly string[]
  readonly partitions: number
}

const PARTITIONS_PER_REQUEST_MAX = 10_000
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

async function createAll(node: NodeConnection, { names, partitions }: Plan): Promise<void> {
  const atOnce = Math.max(1, Math.min(10, Math.floor(PARTITIONS_PER_REQUEST_MAX / partitions)))
  for (let first = 0; first < names.length; first += atOnce) {
    const topics = names.slice(first, first + atOnce).map((name) => ({
      name,
      partitions,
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
async function awaitLeaders(client: ClusterClient, plan: Plan): Promise<void> {
  for (const topic of plan.names) {
    const partitions = Array.from({ length: plan.partitions }, (_, partition) => ({
      topic,
      partition,
    }))
    const ask = (): Promise<unknown> => listOffsets(client, partitions, END)
    await eventually(`the leaders of ${topic}`, ask, STEP_TIMEOUT_MS)
  }
}

/** Writes one record with acks=all to each partition that the node leads. */
async function produceToLed(
  node: NodeConnection,
  nodeId: number,
  names: readonly string[],
): Promise<void> {
  const records = buildBatch([{ key: null, value: Buffer.from('x') }], { timestampMs: Date.now() })
  for (const name of names) {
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

/** Runs one step, and says what it cost these nodes together. */
async function costOf(nodes: readonly ClusterNode[], run: () => Promise<unknown>): Promise<string> {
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
  return figures.join(', ')
}

async function restartLast(
  { nodes }: HighwaterCluster,
  first: NodeConnection,
  { names }: Plan,
  note: Note,
): Promise<void> {
  const last = nodes.at(-1) as ClusterNode
  const awaitInSync = async (count: number): Promise<void> => {
    for (const name of names)
      await topicOf(first, name, ({ isrNodes }) => isrNodes.length === count)
  }
  const others = nodes.slice(0, -1)
  const start = (): Promise<void> => {
    last.launch()
    return last.child.waitForOutput(/^Highwater is ready/m, STEP_TIMEOUT_MS)
  }
  await last.kill()
  note(`leaders moved: ${await costOf(others, () => awaitInSync(2))}`)
  note(`started again: ${await costOf(others, start)}`)
  note(`in sync again: ${await costOf(nodes, () => awaitInSync(3))}`)
}

async function countMoved(node: NodeConnection, { names }: Plan): Promise<number> {
  let moved = 0
  for (const name of names) {
    const { partitions } = await topicOf(node, name)
    moved += partitions.filter(({ leaderEpoch }) => leaderEpoch > 0).length
  }
  return moved
}

async function playSteps(
  cluster: HighwaterCluster,
  client: ClusterClient,
  { topics, partitions, written, restarts }: ManyPartitionsOptions,
  note: Note,
): Promise<void> {
  const { nodes } = cluster
  const plan = { names: Array.from({ length: topics }, (_, index) => `topic-${index}`), partitions }
  const connections = await Promise.all(nodes.map(({ port }) => connectTo(port, TIMEOUT_MS)))
  const [first] = connections as [NodeConnection]
  const write = (node: NodeConnection, index: number): Promise<void> =>
    produceToLed(node, index + 1, plan.names.slice(0, written))
  const epochBefore = await quorumEpoch(first)
  note(
    `${topics * partitions} partitions created: ${await costOf(nodes, () => createAll(first, plan))}`,
  )
  note(`served: ${await costOf(nodes, () => awaitLeaders(client, plan))}`)
  note(`written: ${await costOf(nodes, () => Promise.all(connections.map(write)))}`)
  note(`at rest: ${await costOf(nodes, () => sleep(REST_MS))}`)
  const moved = await countMoved(first, plan)
  const epochAfter = await quorumEpoch(first)
  const elections = `quorum epoch ${epochBefore}, then ${epochAfter}; ${moved} partitions changed leader`
  note(elections)
  if (restarts) await restartLast(cluster, first, plan, note)
  if (moved > 0 || epochAfter !== epochBefore) throw new Error(`Wanted no election: ${elections}`)
}

export async function manyPartitions(options: ManyPartitionsOptions, note: Note): Promise<void> {
  const { settings } = options
  const cluster = await HighwaterCluster.create({ settings, program: await packagedCommand() })
  const client = new TestClient(cluster.bootstrap)
  try {
    await cluster.start()
    await playSteps(cluster, client, options, note)
  } finally {
    await client.close()
    await Promise.all(cluster.nodes.map((node) => node.kill()))
    for (const { logDir } of cluster.nodes) rmSync(logDir, { recursive: true, force: true })
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      topics: numberFlag(120),
      partitions: numberFlag(50),
      written: numberFlag(Number.MAX_SAFE_INTEGER),
      restart: { type: 'boolean', default: false },
    },
  })
  const sizes = {
    topics: countOf(values, 'topics'),
    partitions: countOf(values, 'partitions'),
    written: countOf(values, 'written', 0),
  }
  await manyPartitions({ ...sizes, restarts: values.restart, settings: {} }, console.log)
}
