/** Looks at everything that the doctor judges, in any Kafka cluster. What cannot be asked is told, and hides nothing else. */
import {
  brokerSettings,
  describeLogDirs,
  healthOf,
  lagOfAll,
  lookAtCluster,
} from '../client/admin/index.ts'
import type { Broker } from '../client/admin/index.ts'
import { findHttpNodes } from '../client/http/index.ts'
import type { HttpNode } from '../client/http/index.ts'
import { KafkaError, mayPass } from '../client/index.ts'
import type { Address, ClusterClient } from '../client/index.ts'
import { newestTimestamps } from '../client/offsets/index.ts'
import { SHARED_KEYS } from './cluster-checks.ts'
import type { BrokerFacts, ClusterFacts } from './cluster-facts.ts'
import { gatherTopics } from './gather-topics.ts'
import { agesOut } from './topic-facts.ts'
import type { TopicFacts } from './topic-facts.ts'

/**
 * @param http where to ask nodes over HTTP; null: where their configuration says
 * @throws UnreachableError when no broker answers at all
 */
export async function gatherCluster(
  client: ClusterClient,
  http: readonly Address[] | null,
): Promise<ClusterFacts> {
  const view = await lookAtCluster(client)
  const { brokers, quorum, metadata } = view
  const unknown: string[] = []
  const nodes = await findHttpNodes(client, metadata.clusterId, brokers, http)
  for (const [id, why] of nodes.missing) {
    unknown.push(`Clock, open files and flushes of broker ${id}, which only HTTP tells of: ${why}`)
  }
  if (quorum === undefined) unknown.push("The controllers' quorum: the cluster does not tell of it")
  const topics = (await attempt('Topics', unknown, () => gatherTopics(client, null))) ?? []
  const groups = await attempt('Offsets of groups', unknown, () => lagOfAll(client))
  const newestMs = await attempt('Times of records', unknown, () => newestOf(client, topics))
  return {
    health: healthOf(view),
    voters: quorum?.voters.map(({ id }) => id) ?? null,
    brokers: await Promise.all(
      brokers.map((broker) => brokerFacts(client, broker, nodes.found.get(broker.id), unknown)),
    ),
    topics,
    groups: groups ?? [],
    newestMs: newestMs ?? new Map(),
    nowMs: client.io.clock.wallMs(),
    unknown,
  }
}

/** Of what retention removes by its age. */
async function newestOf(
  client: ClusterClient,
  topics: readonly TopicFacts[],
): Promise<Map<string, number> | null> {
  const led = topics.filter(agesOut).flatMap(({ topic, partitions }) =>
    // Those without a leader would be waited for.
    partitions.filter(({ leader }) => leader >= 0).map(({ partition }) => ({ topic, partition })),
  )
  return newestTimestamps(client, led)
}

async function brokerFacts(
  client: ClusterClient,
  broker: Broker,
  http: HttpNode | undefined,
  unknown: string[],
): Promise<BrokerFacts> {
  const { id, isFenced } = broker
  const ask = <T>(what: string, question: () => Promise<T>): Promise<T | null> =>
    isFenced ? Promise.resolve(null) : attempt(`${what} of broker ${id}`, unknown, question)
  return {
    ...broker,
    settings: await ask('Configuration', async () =>
      brokerSettings(await client.node(id), id, SHARED_KEYS),
    ),
    logDirs: await ask('Log directories', () => describeLogDirs(client, id)),
    http: http ?? null,
  }
}

/** Null when it may not be asked, or cannot. */
async function attempt<T>(
  what: string,
  unknown: string[],
  question: () => Promise<T>,
): Promise<T | null> {
  try {
    return await question()
  } catch (error) {
    const isTold = error instanceof KafkaError || mayPass(error) || isUnsupported(error)
    if (!isTold) throw error
    unknown.push(`${what}: ${(error as Error).message}`)
    return null
  }
}

function isUnsupported(error: unknown): boolean {
  return error instanceof Error && error.name === 'RpcError'
}
