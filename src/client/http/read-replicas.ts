/** Reads `/api/durability` from all nodes. */
import type { BriefReplica, ReplicaDurability } from '../../http/index.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { UnreachableError } from '../errors.ts'
import { getJson } from './node-http.ts'
import type { HttpNode } from './node-http.ts'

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
  askAll(client, nodes, queryOf(topics), missing)

/** Much less to send and to parse, which counts when all topics are read again and again. */
export const readEndsOfAll: Read<ReplicaEnds> = async (client, nodes, topics, missing) => {
  const query = ['brief=true', ...queryOf(topics)]
  const answers = await askAll<BriefReplica | ReplicaDurability>(client, nodes, query, missing)
  return answers.map(({ nodeId, replicas }) => ({ nodeId, replicas: replicas.map(endsOf) }))
}

function endsOf(replica: BriefReplica | ReplicaDurability): ReplicaEnds {
  // An older node does not know `brief`.
  if ('topic' in replica) return replica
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

function queryOf(topics: readonly string[] | null): string[] {
  return (topics ?? []).map((topic) => `topic=${encodeURIComponent(topic)}`)
}

async function askAll<Replica>(
  client: ClusterClient,
  nodes: ReadonlyMap<number, HttpNode>,
  query: readonly string[],
  missing: Map<number, string>,
): Promise<NodeReplicas<Replica>[]> {
  const path = `/api/durability${query.length > 0 ? '?' : ''}${query.join('&')}`
  const answers = await Promise.all(
    Array.from(nodes, async ([nodeId, { address }]) => {
      try {
        const answer = await getJson(client.io.fetchJson, address, path, client.timeoutMs)
        return [{ nodeId, replicas: (answer as NodeReplicas<Replica>).replicas }]
      } catch (error) {
        if (!(error instanceof UnreachableError)) throw error
        missing.set(nodeId, error.message)
        return []
      }
    }),
  )
  return answers.flat()
}
