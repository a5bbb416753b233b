/** Reads how far each replica is written and flushed, from `/api/durability` of all nodes. */
import { slices } from '#foundation/base'
import type { BriefReplica, ReplicaDurability } from '#kafka/http-reports'
import type { ClusterClient } from '../cluster-client.ts'
import { UnreachableError } from '../errors.ts'
import { getJson } from './node-http.ts'
import type { HttpNode } from './node-http.ts'

/** A name has up to 249 characters, and Node's server takes 16 KiB of URL and headers. */
const TOPICS_PER_REQUEST = 50

export type ReplicaEnds = Omit<
  ReplicaDurability,
  'logDir' | 'dirtyBytes' | 'flushedAtMs' | 'compaction'
>

/** One node's report on its replicas. */
export interface NodeReplicas<Replica = ReplicaEnds> {
  readonly nodeId: number
  readonly replicas: readonly Replica[]
}

/**
 * @param topics null for all topics
 * @param missing receives the reason for each node that could not be read
 */
type Read<Replica> = (
  client: ClusterClient,
  nodes: ReadonlyMap<number, HttpNode>,
  topics: readonly string[] | null,
  missing: Map<number, string>,
) => Promise<NodeReplicas<Replica>[]>

export const readReplicasOfAll: Read<ReplicaDurability> = (client, nodes, topics, missing) =>
  askAll(client, nodes, pathsOf(topics), missing)

/** Much less to send and to parse, which counts when all topics are read again and again. */
export const readEndsOfAll: Read<ReplicaEnds> = async (client, nodes, topics, missing) => {
  const paths = pathsOf(topics, 'brief=true')
  const answers = await askAll<BriefReplica>(client, nodes, paths, missing)
  return answers.map(({ nodeId, replicas }) => ({ nodeId, replicas: replicas.map(endsOf) }))
}

function endsOf(replica: BriefReplica): ReplicaEnds {
  return {
    topic: replica[0],
    partition: replica[1],
    leaderEpoch: replica[2],
    logStart: replica[3],
    highWatermark: replica[4],
    logEnd: replica[5],
    durableEnd: replica[6],
    flushBeforeAck: replica[7],
    leader: replica[8],
  }
}

/** Without any topic, the route answers about all. */
function pathsOf(topics: readonly string[] | null, ...parameters: string[]): string[] {
  const parts = topics?.length ? [...slices(topics, TOPICS_PER_REQUEST)] : [[]]
  return parts.map((some) => {
    const query = [...parameters, ...some.map((topic) => `topic=${encodeURIComponent(topic)}`)]
    return `/api/durability${query.length > 0 ? '?' : ''}${query.join('&')}`
  })
}

async function askAll<Replica>(
  client: ClusterClient,
  nodes: ReadonlyMap<number, HttpNode>,
  paths: readonly string[],
  missing: Map<number, string>,
): Promise<NodeReplicas<Replica>[]> {
  const answers = await Promise.all(
    Array.from(nodes, async ([nodeId, { address }]) => {
      try {
        const parts: Array<readonly Replica[]> = []
        for (const path of paths) {
          const answer = await getJson(client.io.fetchJson, address, path, client.timeoutMs)
          parts.push((answer as NodeReplicas<Replica>).replicas)
        }
        return [{ nodeId, replicas: parts.flat() }]
      } catch (error) {
        if (!(error instanceof UnreachableError)) throw error
        missing.set(nodeId, error.message)
        return []
      }
    }),
  )
  return answers.flat()
}
