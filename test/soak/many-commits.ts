/**
 * Commits millions of offsets for one group on three nodes. Compaction must keep each replica of
 * `__consumer_offsets` near the size of one segment. Then the coordinator is killed, and the next
 * one must have the last offsets. Prints how long that took.
 *
 *     node test/soak/many-commits.ts [--commits 10000000]
 */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { createTopic } from '#client/admin'
import type { Settings } from '../harness/broker.ts'
import { connectTo } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import type { ClusterNode } from '../harness/cluster.ts'
import { countOf, numberFlag } from './flags.ts'
import type { Note } from './rounds.ts'

/** Each request commits an offset for every partition. */
const PARTITIONS = Array.from({ length: 1000 }, (_, index) => index)
/** One active segment, and the compacted rest. */
const SIZE_BYTES_MAX = 5 * 1024 * 1024
const TIMEOUT_MS = 120_000

interface Topic {
  readonly name: string
  readonly topicId: string
}

/** Asks often, because the time until the answer is a result. */
async function until<T>(what: string, ask: () => Promise<T | false>): Promise<T> {
  for (const endMs = Date.now() + TIMEOUT_MS; Date.now() < endMs; await sleep(10)) {
    const answer = await ask()
    if (answer !== false) return answer
  }
  throw new Error(`Waited in vain for ${what}`)
}

async function commit(
  node: NodeConnection,
  topic: Topic,
  committedOffset: number,
): Promise<boolean> {
  const partitions = PARTITIONS.map((partitionIndex) => ({
    partitionIndex,
    committedOffset,
    committedMetadata: '',
  }))
  const request = {
    groupId: 'g',
    generationIdOrMemberEpoch: -1,
    memberId: '',
    topics: [{ ...topic, partitions }],
  }
  const { topics } = await node.send(OffsetCommitRequest, OffsetCommitResponse, request)
  return topics[0]?.partitions.every(({ errorCode }) => errorCode === 0) ?? false
}

async function hasOffsets(node: NodeConnection, topic: Topic, offset: number): Promise<boolean> {
  const group = { groupId: 'g', topics: [{ ...topic, partitionIndexes: PARTITIONS }] }
  const { groups } = await node.send(OffsetFetchRequest, OffsetFetchResponse, {
    ...group,
    groups: [group],
  })
  const found = groups[0]?.topics[0]?.partitions ?? []
  return (
    found.filter(({ committedOffset }) => committedOffset === offset).length === PARTITIONS.length
  )
}

function sizeOn({ logDir }: ClusterNode): number {
  const dir = join(logDir, '__consumer_offsets-0')
  return readdirSync(dir)
    .filter((name) => name.endsWith('.log'))
    .reduce(
      (sum, name) => sum + (statSync(join(dir, name), { throwIfNoEntry: false })?.size ?? 0),
      0,
    )
}

/** @param settings for every node */
export async function manyCommits(
  commits: number,
  note: Note,
  settings: Settings = {},
): Promise<void> {
  const cluster = await HighwaterCluster.create({
    settings: { ...settings, 'offsets.topic.num.partitions': '1' },
  })
  try {
    await cluster.start()
    await commitAndFailOver(cluster, Math.ceil(commits / PARTITIONS.length), note)
  } finally {
    await Promise.all(cluster.nodes.map((node) => node.kill()))
  }
}

async function commitAndFailOver(
  cluster: HighwaterCluster,
  requests: number,
  note: Note,
): Promise<void> {
  const nodes = await Promise.all(cluster.nodes.map(({ port }) => connectTo(port, TIMEOUT_MS)))
  const first = nodes[0] as NodeConnection
  const wanted = { name: 't', partitions: PARTITIONS.length, replicationFactor: 1 }
  const topic = { name: 't', topicId: (await createTopic(first, wanted)).topicId }
  const id = await until('a coordinator', async () => {
    const { coordinators } = await first.send(FindCoordinatorRequest, FindCoordinatorResponse, {
      key: 'g',
      coordinatorKeys: ['g'],
    })
    return coordinators[0]?.errorCode === 0 && coordinators[0].nodeId
  })
  const [coordinator] = nodes.splice(id - 1, 1) as [NodeConnection]
  for (let offset = 1; offset <= requests; offset++)
    await until('a commit', () => commit(coordinator, topic, offset))
  await until('compaction', async () =>
    cluster.nodes.every((node) => sizeOn(node) <= SIZE_BYTES_MAX),
  )
  note(`${requests * PARTITIONS.length} commits left ${cluster.nodes.map(sizeOn).join(', ')} bytes`)

  const killedMs = Date.now()
  await cluster.node(id).kill()
  await until('the last offsets', async () =>
    (await Promise.all(nodes.map((node) => hasOffsets(node, topic, requests)))).includes(true),
  )
  note(`The next coordinator had the last offsets ${Date.now() - killedMs} ms after kill -9`)
}

if (import.meta.main) {
  const { values } = parseArgs({ options: { commits: numberFlag(10_000_000) } })
  await manyCommits(countOf(values, 'commits'), console.log)
}
