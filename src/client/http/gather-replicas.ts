/** Asks the nodes how much of each replica is on its disk. */
import type { ReplicaDurability } from '#kafka/http-reports'
import type { Address } from '../address.ts'
import { listBrokers } from '../admin/brokers.ts'
import type { TopicState } from '../admin/topic-partitions.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { findHttpNodes } from './node-http.ts'
import { readReplicasOfAll } from './read-replicas.ts'

export interface ReplicaRow extends ReplicaDurability {
  readonly broker: number
}

export interface GatheredReplicas {
  /** The replicas of each topic, sorted by partition and broker. */
  readonly rows: ReadonlyMap<string, readonly ReplicaRow[]>
  /** Why a broker could not be asked, by its id. */
  readonly missing: ReadonlyMap<number, string>
}

/** @param http the nodes' HTTP addresses, or null to read them from the brokers' configuration */
export async function gatherReplicas(
  client: ClusterClient,
  topics: readonly TopicState[],
  http: readonly Address[] | null,
  findTimeoutMs = client.timeoutMs,
): Promise<GatheredReplicas> {
  const { clusterId } = await client.metadata([])
  const brokers = await listBrokers(client)
  const nodes = await findHttpNodes(client, clusterId, brokers, http, findTimeoutMs)
  const missing = new Map(nodes.missing)
  const names = topics.map(({ name }) => name)
  const answers = await readReplicasOfAll(client, nodes.found, names, missing)
  const rows = answers.flatMap(({ nodeId, replicas }) =>
    replicas.map((replica) => ({ ...replica, broker: nodeId })),
  )
  rows.sort((a, b) => a.partition - b.partition || a.broker - b.broker)
  return { rows: Map.groupBy(rows, ({ topic }) => topic), missing }
}
