/** Lists the brokers of a cluster, including fenced ones, and unregisters them. */
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '#kafka/protocol'
import type { ClusterClient, ClusterMetadata } from '../cluster-client.ts'
import { ArgumentError, checkError } from '../errors.ts'

export interface Broker {
  readonly id: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
  /**
   * The broker is registered, but down or not caught up, and serves no clients (KIP-1073). Always
   * false on older clusters.
   */
  readonly isFenced: boolean
}

/** DescribeCluster reports fenced brokers from this version on. */
const FENCED_SINCE = 2

/**
 * Returns the brokers sorted by id. Older clusters do not report fenced brokers.
 *
 * @param metadata used if the cluster does not support DescribeCluster
 */
export async function listBrokers(
  client: ClusterClient,
  metadata?: ClusterMetadata,
): Promise<Broker[]> {
  const node = await client.any()
  const version = node.versionOf(DescribeClusterRequest)
  if (version === null) {
    const { brokers } = metadata ?? (await client.metadata([]))
    return sorted(brokers.map(({ nodeId: id, ...rest }) => ({ ...rest, id, isFenced: false })))
  }
  const answer = await node.send(DescribeClusterRequest, DescribeClusterResponse, {
    includeClusterAuthorizedOperations: false,
    includeFencedBrokers: version >= FENCED_SINCE,
  })
  checkError(answer.errorCode, 'describe the cluster', answer.errorMessage)
  return sorted(answer.brokers.map(({ brokerId: id, ...rest }) => ({ ...rest, id })))
}

/** The ids of those that are fenced or accept no connection. Without a controller, nobody fences a dead broker. */
export async function findDownBrokers(
  client: ClusterClient,
  brokers: ReadonlyArray<Pick<Broker, 'id' | 'isFenced'>>,
): Promise<Set<number>> {
  const down = new Set<number>()
  const tried = brokers.map(async ({ id, isFenced }) => {
    if (isFenced) down.add(id)
    else await client.node(id).catch(() => down.add(id))
  })
  await Promise.all(tried)
  return down
}

function sorted(brokers: readonly Broker[]): Broker[] {
  return brokers
    .map(({ id, host, port, rack, isFenced }) => ({ id, host, port, rack, isFenced }))
    .sort((a, b) => a.id - b.id)
}

/** The brokers with these ids, in their order. Throws ArgumentError when one is not registered. */
export function brokersWith(brokers: readonly Broker[], ids: readonly number[]): Broker[] {
  return ids.map((id) => {
    const broker = brokers.find((known) => known.id === id)
    if (broker !== undefined) return broker
    const known = brokers.map((other) => other.id).join(', ')
    throw new ArgumentError(`Cannot find broker ${id}: registered are ${known || 'none'}`)
  })
}

/** Throws KafkaError. */
export async function unregisterBroker(client: ClusterClient, brokerId: number): Promise<void> {
  const answer = await client.send(UnregisterBrokerRequest, UnregisterBrokerResponse, { brokerId })
  checkError(answer.errorCode, `unregister broker ${brokerId}`, answer.errorMessage)
}
