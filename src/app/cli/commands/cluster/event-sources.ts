/** Finds the nodes' HTTP ports that `cluster events` queries if the user names none. */
import { isLoopback } from '#foundation/io'
import type { NodeReport } from '#kafka/http-reports'
import { KafkaError, parseBootstrap, UnreachableError } from '#client'
import type { Address, ClusterClient } from '#client'
import { listBrokers, tryQuorum } from '#client/admin'
import { findHttpNodes, getJson, namesCluster } from '#client/http'
import type { HttpAddress } from '#client/http'

export interface EventSources {
  readonly addresses: readonly HttpAddress[]
  /** For each broker that cannot be asked, a sentence. */
  readonly missing: readonly string[]
}

/**
 * The nodes of the client's cluster, and of no other. Rejects if the cluster does not answer.
 *
 * @param local where a node of this machine may listen. It counts if it belongs to the cluster.
 * @param isTrusted `local` may have the password before it has said which cluster it belongs to
 */
export async function sourcesOf(
  client: ClusterClient,
  local: HttpAddress | null,
  isTrusted = false,
): Promise<EventSources> {
  const { clusterId } = await client.metadata([])
  const brokers = await listBrokers(client)
  const configured = await findHttpNodes(client, clusterId, brokers, null)
  const found = new Map(Array.from(configured.found, ([id, { address }]) => [id, address]))
  const isWhole = async (): Promise<boolean> =>
    configured.missing.size === 0 && (await votersOf(client)).every((id) => found.has(id))
  if (local !== null && !(await isWhole())) {
    const here = await reportAt(client, local, (it) => isTrusted || namesCluster(it, clusterId))
    if (here?.clusterId === clusterId && !found.has(here.nodeId)) found.set(here.nodeId, local)
  }
  return {
    addresses: [...found.values()],
    missing: [...configured.missing]
      .filter(([id]) => !found.has(id))
      .map(([id, why]) => `Cannot ask node ${id}: ${why}`),
  }
}

async function votersOf(client: ClusterClient): Promise<number[]> {
  try {
    return (await tryQuorum(client))?.voters.map(({ id }) => id) ?? []
  } catch (error) {
    if (error instanceof KafkaError) return []
    throw error
  }
}

/** Null if no node of Highwater answers there. */
export async function reportAt(
  { io, timeoutMs }: ClusterClient,
  address: HttpAddress,
  mayLogIn: (answer: unknown) => boolean,
): Promise<NodeReport | null> {
  try {
    return (await getJson(
      io.fetchJson,
      address,
      '/api/node',
      timeoutMs,
      mayLogIn,
    )) as NodeReport | null
  } catch (error) {
    if (error instanceof UnreachableError) return null
    throw error
  }
}

export function isOnLoopback(bootstrap: string): boolean {
  return parseBootstrap(bootstrap).every(({ host }) => isLoopback(host))
}

/**
 * True if the node at `local` advertises one of the bootstrap servers. That tells its cluster while
 * the Kafka port does not answer, which is when events are needed most.
 */
export async function isBootstrapServer(
  client: ClusterClient,
  bootstrap: string,
  local: HttpAddress,
): Promise<boolean> {
  const { advertised = [] } = (await reportAt(client, local, () => isOnLoopback(bootstrap))) ?? {}
  const isSame = (a: Address, b: Address): boolean =>
    a.port === b.port && (a.host === b.host || (isLoopback(a.host) && isLoopback(b.host)))
  return parseBootstrap(bootstrap).some((server) => advertised.some((it) => isSame(it, server)))
}
