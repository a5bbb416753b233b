/** Collects the doctor's input from any Kafka cluster. A request that fails is listed in `unknown`, and the others go on. */
import { queueOfDeadLetterTopic, topicsOfQueue } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { DETECTOR_KEYS } from '#broker/liveness'
import type { Address, ClusterClient } from '#client'
import {
  brokerSettings,
  deadLetterCounts,
  describeLogDirs,
  findStalls,
  healthOf,
  lagOfAll,
  lookAtCluster,
} from '#client/admin'
import type { Broker } from '#client/admin'
import { isOutboxGroup } from '#client/groups'
import { findHttpNodes } from '#client/http'
import type { HttpNode } from '#client/http'
import { newestTimestamps } from '#client/offsets'
import { findHanging } from '#client/transactions'
import type { LogStatus } from '#libraries/replicated-log/inspect'
import { SHARED_KEYS } from '../checks/cluster-checks.ts'
import { DELETING_KEYS } from '../checks/retention-checks.ts'
import { exposureOf } from '../exposure.ts'
import { attempt } from './attempt.ts'
import { racksOf } from './cluster-facts.ts'
import type { BrokerFacts, ClusterFacts, StoreFacts } from './cluster-facts.ts'
import { readBackup } from './gather-backup.ts'
import { gatherIneffective } from './gather-ineffective.ts'
import { gatherReadings } from './gather-readings.ts'
import { gatherSecurity } from './gather-security.ts'
import { gatherTopics } from './gather-topics.ts'
import { gatherUncreatable, INTERNAL_TOPIC_KEYS } from './gather-uncreatable.ts'
import { agesOut } from './topic-facts.ts'
import type { TopicFacts } from './topic-facts.ts'

/**
 * Everything that the doctor checks. This makes the brokers open every log.
 *
 * @param http where to ask nodes over HTTP; null: where their configuration says
 * @throws UnreachableError when no broker answers at all
 */
export async function gatherCluster(
  client: ClusterClient,
  http: readonly Address[] | null,
): Promise<ClusterFacts> {
  const setup = await gatherSetup(client, http)
  const unknown = [...setup.unknown]
  const missingFrom = (what: string) => (error: Error) => unknown.push(`${what}: ${error.message}`)
  const groups = await attempt('Offsets of groups', unknown, () =>
    lagOfAll(client, missingFrom('Offsets of groups')),
  )
  for (const { failure } of groups ?? []) {
    if (failure !== undefined) unknown.push(`Offsets of groups: ${failure}`)
  }
  const stuck = new Set(setup.stalls.hangingDisks.map(({ broker }) => broker))
  for (const id of stuck) unknown.push(`Records and transactions on broker ${id}: its disk hangs`)
  const newestMs = await attempt('Times of records', unknown, () =>
    newestTimestamps(client, ledPartitions(setup.topics.filter(agesOut), stuck)),
  )
  const hanging = await attempt('Hanging transactions', unknown, () =>
    findHanging(client, ledPartitions(setup.topics, stuck), missingFrom('Hanging transactions')),
  )
  // `unknown` already names the nodes that were not found.
  const nodes = { found: setup.nodes.found, missing: new Map<number, string>() }
  const { first, second, missing } = await gatherReadings(client, nodes, null)
  for (const [id, why] of missing) unknown.push(`What is on the disk of broker ${id}: ${why}`)
  const exposure = exposureOf(first, second, racksOf(setup), null)
  const logs = await gatherLogs(client, unknown)
  return {
    ...setup,
    groups: groups?.filter((it) => !isOutboxGroup(it)) ?? [],
    deadLetters: await gatherDeadLetters(client, setup.topics, unknown),
    logs,
    stores: await gatherStores(client, logs, unknown),
    hanging: hanging ?? [],
    newestMs: newestMs ?? new Map(),
    exposure,
    security: await gatherSecurity(client, setup.brokers, unknown),
    ineffective: await gatherIneffective(client, setup, unknown),
    uncreatable: await gatherUncreatable(client, setup, unknown),
    unknown,
  }
}

/**
 * The cheap part of {@link gatherCluster}: nodes, topics and settings, but nothing about records or groups.
 *
 * @param knownTopics all topics, if the caller has just read them. Then `health` covers only those that lack a leader or a replica.
 */
export async function gatherSetup(
  client: ClusterClient,
  http: readonly Address[] | null,
  knownTopics?: readonly TopicFacts[],
): Promise<ClusterFacts> {
  const troubled = knownTopics?.filter(({ partitions }) =>
    partitions.some(
      ({ leader, inSync, replicas }) => leader < 0 || inSync.length < replicas.length,
    ),
  )
  const view = await lookAtCluster(
    client,
    troubled?.map(({ topic }) => topic),
  )
  const { brokers, quorum, metadata } = view
  const unknown: string[] = []
  const nodes = await findHttpNodes(client, metadata.clusterId, brokers, http)
  for (const [id, why] of nodes.missing) {
    unknown.push(`Clock, open files and flushes of broker ${id} (read over HTTP): ${why}`)
  }
  if (quorum === undefined) unknown.push("The controllers' quorum: the cluster does not tell of it")
  const topics =
    knownTopics ?? (await attempt('Topics', unknown, () => gatherTopics(client, null))) ?? []
  return {
    health: healthOf(view),
    stalls: await findStalls(client, view),
    voters: quorum?.voters.map(({ id }) => id) ?? null,
    brokers: await Promise.all(
      brokers.map((broker) => brokerFacts(client, broker, nodes.found.get(broker.id), unknown)),
    ),
    nodes,
    topics,
    exposure: [],
    backup: await readBackup(client, nodes),
    groups: [],
    hanging: [],
    newestMs: new Map(),
    nowMs: client.io.clock.wallMs(),
    unknown,
  }
}

async function gatherDeadLetters(
  client: ClusterClient,
  topics: readonly TopicFacts[],
  unknown: string[],
): Promise<Map<string, number>> {
  const names = new Set(topics.map(({ topic }) => topic))
  const queues = [...names].flatMap(
    (it) => queueOfDeadLetterTopic(it, (name) => names.has(name)) ?? [],
  )
  const counts = await attempt('Dead letters', unknown, () =>
    deadLetterCounts(client, queues.flatMap(topicsOfQueue)),
  )
  const known = new Map<string, number>()
  for (const [queue, count] of counts ?? []) {
    if (count === null) unknown.push(`Dead letters of queue ${queue}: their leader does not answer`)
    else known.set(queue, count)
  }
  return known
}

async function gatherLogs(client: ClusterClient, unknown: string[]): Promise<LogStatus[]> {
  const { listLogs, statusesOf } = await import('#libraries/replicated-log/inspect')
  const found = await attempt('Replicated logs', unknown, () => listLogs(client))
  const logs = await statusesOf(client, found ?? [])
  for (const { log, state, problem } of logs)
    if (state === 'unknown') unknown.push(`Replicated log ${log}: ${problem}`)
  return logs
}

async function gatherStores(
  client: ClusterClient,
  logs: readonly LogStatus[],
  unknown: string[],
): Promise<StoreFacts[]> {
  const stores: StoreFacts[] = []
  for (const { log: store } of logs.filter(({ readers }) => readers !== null)) {
    const { readStoreStatus, waitText } = await import('#libraries/replicated-log/inspect/store')
    const status = await readStoreStatus(client, store).catch((error: Error) => {
      if (error.name !== 'LogError') throw error
      unknown.push(`What waits in ${store}, if it is a store: ${error.message}`)
    })
    if (!status) continue
    unknown.push(...status.unknown.map((reason) => `Store ${store}: ${reason}`))
    stores.push({
      ...status,
      store,
      waits: status.waits.map((it) => ({ ...it, text: waitText(it) })),
    })
  }
  return stores
}

/** Leaves out the partitions without a leader or with one of `stuck`, because a request would wait for them. */
function ledPartitions(
  topics: readonly TopicFacts[],
  stuck: ReadonlySet<number>,
): TopicPartition[] {
  return topics.flatMap(({ topic, partitions }) =>
    partitions
      .filter(({ leader }) => leader >= 0 && !stuck.has(leader))
      .map(({ partition }) => ({ topic, partition })),
  )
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
      brokerSettings(await client.node(id), id, [
        ...SHARED_KEYS,
        ...DELETING_KEYS,
        ...DETECTOR_KEYS,
        ...INTERNAL_TOPIC_KEYS,
      ]),
    ),
    logDirs: await ask('Log directories', () => describeLogDirs(client, id, [])),
    http: http ?? null,
  }
}
