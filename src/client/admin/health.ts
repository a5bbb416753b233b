/** Judges a cluster's health from what its brokers and controllers report. */
import { partitionName, someOf } from '#foundation/base'
import type { ClusterClient, ClusterMetadata } from '../cluster-client.ts'
import { isRetriable } from '../errors.ts'
import { listBrokers } from './brokers.ts'
import type { Broker } from './brokers.ts'
import { minInsyncReplicas } from './configs.ts'
import { tryQuorum } from './quorum.ts'
import type { QuorumState } from './quorum.ts'

export interface Health {
  readonly isHealthy: boolean
  /** The number of brokers that serve clients. */
  readonly nodes: number
  readonly nodesWanted: number
  readonly partitions: number
  readonly hasController: boolean
  /** Brokers that are registered but do not serve. */
  readonly fenced: readonly number[]
  /** Brokers that are not fenced, but do not respond at their advertised address. */
  readonly unreachable: readonly number[]
  /** Quorum voters that have stopped fetching from the leader. */
  readonly silentVoters: readonly number[]
  /** Partitions that nobody leads: neither readable nor writable. */
  readonly leaderless: readonly string[]
  /** Partitions with fewer replicas in sync than `min.insync.replicas`: acks=all is refused. */
  readonly underMinIsr: readonly string[]
  /** Under-replicated partitions whose `min.insync.replicas` the cluster does not tell this user. */
  readonly unknownMinIsr: readonly string[]
  /** Partitions some of whose replicas are not in sync. */
  readonly underReplicated: readonly string[]
}

/** The input of {@link healthOf}. */
export interface ClusterView {
  readonly metadata: ClusterMetadata
  readonly brokers: readonly Broker[]
  /**
   * Brokers in the metadata that do not respond: dead but not yet fenced, or unreachable from here.
   */
  readonly unreachable: readonly number[]
  /**
   * Null if the quorum has no leader or is unreachable. Undefined without DescribeQuorum support.
   */
  readonly quorum: QuorumState | null | undefined
  /** By topic; null if the user may not read it. Topics that are all in sync may be missing. */
  readonly minIsr: ReadonlyMap<string, number | null>
}

/**
 * Voters fetch at least twice a second. This limit is much longer, to tolerate a paused process.
 */
const SILENT_MS = 10_000

/** @param nodesWanted the minimum number of serving brokers */
export function healthOf(view: ClusterView, nodesWanted = 1): Health {
  const { metadata, brokers, unreachable, quorum, minIsr } = view
  const leaderless: string[] = []
  const underMinIsr: string[] = []
  const unknownMinIsr: string[] = []
  const underReplicated: string[] = []
  let count = 0
  for (const { name, partitions } of metadata.topics) {
    for (const { partitionIndex, leaderId, isrNodes, replicaNodes } of partitions) {
      count += 1
      const partition = partitionName(name ?? '', partitionIndex)
      if (leaderId < 0) leaderless.push(partition)
      if (isrNodes.length >= replicaNodes.length) continue
      underReplicated.push(partition)
      const wanted = minIsr.get(name ?? '')
      if (isUnderMinIsr(isrNodes.length, replicaNodes.length, wanted ?? 1))
        underMinIsr.push(partition)
      else if (wanted === null) unknownMinIsr.push(partition)
    }
  }
  const fenced = brokers.filter(({ isFenced }) => isFenced).map(({ id }) => id)
  const silentVoters = silentVotersOf(quorum)
  const nodes = metadata.brokers.length
  const hasController = metadata.controllerId >= 0 && quorum !== null
  const lists = [fenced, unreachable, silentVoters, leaderless, underMinIsr, underReplicated]
  return {
    isHealthy: hasController && nodes >= nodesWanted && lists.every(({ length }) => length === 0),
    nodes,
    nodesWanted,
    partitions: count,
    hasController,
    fenced,
    unreachable,
    silentVoters,
    leaderless,
    underMinIsr,
    unknownMinIsr,
    underReplicated,
  }
}

/** Like Kafka's `UnderMinIsrPartitionCount`, caps the minimum at the number of replicas. */
export function isUnderMinIsr(inSync: number, replicas: number, minIsr: number): boolean {
  return inSync < Math.min(minIsr, replicas)
}

function silentVotersOf(quorum: ClusterView['quorum']): number[] {
  if (!quorum?.hasTimes) return []
  const silent = quorum.voters.filter(({ silentMs }) => silentMs === null || silentMs > SILENT_MS)
  return silent.map(({ id }) => id)
}

/**
 * Asks for everything that {@link healthOf} needs. Throws KafkaError, UnreachableError, RpcError,
 * NetworkError.
 */
export async function lookAtCluster(
  client: ClusterClient,
  topics: readonly string[] | null = null,
): Promise<ClusterView> {
  const metadata = await client.metadata(topics)
  const brokers = await listBrokers(client, metadata)
  // Only topics with an out-of-sync replica can be below `min.insync.replicas`.
  const behind = metadata.topics.filter(({ partitions }) =>
    partitions.some(({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length),
  )
  const names = behind.map(({ name }) => name ?? '')
  const known = await minInsyncReplicas(client, names, () => {})
  const minIsr = new Map(names.map((name) => [name, known.get(name) ?? null]))
  const [unreachable, quorum] = await Promise.all([
    unreachableOf(client, metadata),
    tryQuorum(client),
  ])
  return { metadata, brokers, unreachable, quorum, minIsr }
}

/**
 * Without a controller nobody fences a broker that has died, so metadata alone would call it
 * healthy.
 */
async function unreachableOf(client: ClusterClient, metadata: ClusterMetadata): Promise<number[]> {
  const ids = await Promise.all(
    metadata.brokers.map(async ({ nodeId }) => {
      try {
        await client.node(nodeId)
        return []
      } catch (error) {
        if (isRetriable(error)) return [nodeId]
        throw error
      }
    }),
  )
  return ids.flat()
}

/** Returns one sentence per problem, worst first. Empty if the cluster is healthy. */
export function problemsOf(health: Health): string[] {
  const problems: string[] = []
  const { nodes, nodesWanted } = health
  if (nodes < nodesWanted) problems.push(`Brokers that serve: ${nodes} of ${nodesWanted}.`)
  if (!health.hasController) problems.push('There is no controller.')
  const tell = (what: string, names: readonly (string | number)[]): void => {
    if (names.length > 0) problems.push(`${what}: ${someOf(names)}.`)
  }
  tell('Without a leader', health.leaderless)
  tell('Fewer in sync than min.insync.replicas', health.underMinIsr)
  tell('Not fully in sync', health.underReplicated)
  tell('Their min.insync.replicas cannot be read', health.unknownMinIsr)
  tell('Fenced brokers', health.fenced)
  tell('Brokers that do not answer', health.unreachable)
  tell('Voters of the quorum that do not fetch', health.silentVoters)
  return problems
}
