/** Reads the replicas and the durability settings of topics, from any Kafka cluster. */
import { queueOfTopic, slices } from '#foundation/base'
import { within } from '#foundation/io'
import { flushPurposeOf, OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '#kafka/metadata'
import type { FlushFacts } from '#kafka/metadata'
import type { TopicLayout } from '#broker/http'
import type { ClusterClient } from '#client'
import { describeTopics, topicSettings } from '#client/admin'
import type { Setting, Settings, TopicState } from '#client/admin'
import { QUEUE_TOPICS } from './topic-facts.ts'
import type { TopicFacts } from './topic-facts.ts'

const MIN_ISR = 'min.insync.replicas'
const UNCLEAN = 'unclean.leader.election.enable'
const FLUSH_BEFORE_ACK = 'flush.before.ack'
const FLUSH_MESSAGES = 'flush.messages'
const FLUSH_MS = 'flush.ms'
const CLEANUP_POLICY = 'cleanup.policy'
const RETENTION_MS = 'retention.ms'
const DEAD_LETTERS = 'errors.deadletterqueue.group.enable'
const KEYS = [
  DEAD_LETTERS,
  MIN_ISR,
  UNCLEAN,
  FLUSH_BEFORE_ACK,
  FLUSH_MESSAGES,
  FLUSH_MS,
  CLEANUP_POLICY,
  RETENTION_MS,
]

/** A broker encodes each response in one turn of its event loop, so responses should be small. */
export const TOPICS_PER_REQUEST = 25

/** A broker that is silent for this long is about to leave the in-sync replicas. */
const BROKER_WAIT_MS = 2_000

/** Long.MAX_VALUE: never. */
const NEVER = '9223372036854775807'

/**
 * @param names null: all topics
 * @throws KafkaError, for a topic that does not exist as well
 */
export async function gatherTopics(
  client: ClusterClient,
  names: readonly string[] | null,
  { skipsDenied = false } = {},
): Promise<TopicFacts[]> {
  const topics = await readTopics(client, names, skipsDenied)
  if (names === null) return withFlushPurposes(topics, topics)
  const others = await findTopicsOfSameQueues(client, topics)
  // Whether transactions flush depends on both of their topics.
  if (names.includes(TRANSACTIONS_TOPIC)) others.push(...(await existing(client, [OFFSETS_TOPIC])))
  const read = others.length === 0 ? [] : await readTopics(client, others, true)
  return withFlushPurposes(topics, [...topics, ...read])
}

async function existing(client: ClusterClient, names: readonly string[]): Promise<string[]> {
  const { topics } = await client.metadata(names)
  return topics.flatMap(({ errorCode, name }) => (errorCode === 0 ? (name ?? []) : []))
}

/** Asks nothing about a topic with retention, which no job queue has. */
async function findTopicsOfSameQueues(
  client: ClusterClient,
  topics: readonly TopicFacts[],
): Promise<string[]> {
  const kept = topics.filter((it) => it.retentionMs.value === '-1' && it.flushBeforeAck !== null)
  if (kept.length === 0) return []
  const names = new Set((await client.metadata(null)).topics.map(({ name }) => name ?? ''))
  const queueOf = (topic: string) => queueOfTopic(topic, (it) => names.has(it))
  const queues = new Set(kept.flatMap(({ topic }) => queueOf(topic) ?? []))
  return [...names].filter((name) => queues.has(queueOf(name) ?? ''))
}

/** Like {@link gatherTopics} for all topics, from a node's own list. Throws KafkaError. */
export async function completeTopics(
  client: ClusterClient,
  all: readonly TopicLayout[],
): Promise<TopicFacts[]> {
  const sorted = all.toSorted((a, b) => (a.topic < b.topic ? -1 : 1))
  const topics = await withSettings(client, sorted, true)
  return withFlushPurposes(topics, topics)
}

/** The topics with the progress of groups, as far as they exist and the caller may see them. */
export async function gatherQueueTopics(client: ClusterClient): Promise<TopicFacts[]> {
  const names = await existing(client, QUEUE_TOPICS)
  return names.length === 0 ? [] : gatherTopics(client, names, { skipsDenied: true })
}

/**
 * DescribeConfigs does not show that a topic flushes because of others, so this derives
 * it from `all` topics. Topics that the caller may not see count as absent.
 */
function withFlushPurposes(
  topics: readonly TopicFacts[],
  all: readonly TopicFacts[],
): TopicFacts[] {
  const settings = new Map(all.map(({ topic, flushBeforeAck }) => [topic, flushBeforeAck]))
  const ofLetters = new Set(all.flatMap((it) => (it.takesDeadLetters ? it.topic : [])))
  const facts: FlushFacts = {
    exists: (topic) => settings.has(topic),
    ownSettingOf: (topic) => {
      const setting = settings.get(topic)
      return setting?.origin === 'topic' ? setting.value.trim().toLowerCase() : undefined
    },
    takesDeadLetters: (topic) => ofLetters.has(topic),
  }
  return topics.map((it) => {
    const flushPurpose = it.flushBeforeAck === null ? null : flushPurposeOf(it.topic, facts)
    return flushPurpose === null ? it : { ...it, flushPurpose }
  })
}

async function readTopics(
  client: ClusterClient,
  names: readonly string[] | null,
  skipsDenied: boolean,
): Promise<TopicFacts[]> {
  const topics = await describeTopics(client, names)
  return withSettings(client, topics.map(layoutOf), skipsDenied)
}

function layoutOf({ name, isInternal, partitions }: TopicState): TopicLayout {
  return {
    topic: name,
    isInternal,
    settingsOf: name,
    partitions: partitions.map(({ partition, leader, replicas, isr }) => ({
      partition,
      leader,
      replicas,
      inSync: isr,
    })),
  }
}

async function withSettings(
  client: ClusterClient,
  topics: readonly TopicLayout[],
  skipsDenied: boolean,
): Promise<TopicFacts[]> {
  const node = await client.any()
  const names = [...new Set(topics.map(({ settingsOf }) => settingsOf))]
  const settings: Settings[] = []
  for (const some of slices(names, TOPICS_PER_REQUEST)) {
    settings.push(...(await topicSettings(node, some, KEYS, skipsDenied)))
  }
  const byName = new Map(names.map((name, index) => [name, settings[index]]))
  const facts = topics.map((it) => factsOf(it, byName.get(it.settingsOf) ?? new Map()))
  return withLowestDefaults(client, facts)
}

/**
 * Any in-sync replica may lead, and a broker of Apache Kafka has a lower default of
 * `min.insync.replicas`. So this asks each such broker about one topic that relies on the default.
 */
async function withLowestDefaults(
  client: ClusterClient,
  topics: TopicFacts[],
): Promise<TopicFacts[]> {
  const relying = topics.filter(
    ({ minInsyncReplicas: it }) => it.origin === 'default' && it.value !== '1',
  )
  const brokersOf = ({ partitions }: TopicFacts) => partitions.flatMap(({ inSync }) => inSync)
  const asked = [...new Set(relying.flatMap(brokersOf))].map(async (id) => {
    const names = relying.slice(0, 1).map(({ topic }) => topic)
    const answer = client.node(id).then((node) => topicSettings(node, names, [MIN_ISR]))
    const [settings] = (await within(client.io.clock, BROKER_WAIT_MS, answer)) ?? []
    return settings?.get(MIN_ISR)?.value === '1' ? [id] : []
  })
  const lenient = (await Promise.all(asked)).flat()
  if (lenient.length === 0) return topics
  const affected = new Set(relying)
  return topics.map((it) => {
    const id = affected.has(it) ? brokersOf(it).find((one) => lenient.includes(one)) : undefined
    if (id === undefined) return it
    return { ...it, minInsyncReplicas: { key: MIN_ISR, value: '1', origin: `broker ${id}` } }
  })
}

function factsOf({ topic, isInternal, partitions }: TopicLayout, settings: Settings): TopicFacts {
  return {
    ...(settings.size === 0 && { areSettingsHidden: true }),
    ...(settings.get(DEAD_LETTERS)?.value.trim().toLowerCase() === 'true' && {
      takesDeadLetters: true,
    }),
    topic,
    isInternal,
    partitions,
    minInsyncReplicas: settings.get(MIN_ISR) ?? unsaid(MIN_ISR, '1'),
    uncleanElection: settings.get(UNCLEAN) ?? unsaid(UNCLEAN, 'false'),
    flushBeforeAck: settings.get(FLUSH_BEFORE_ACK) ?? null,
    flushMessages: settings.get(FLUSH_MESSAGES) ?? unsaid(FLUSH_MESSAGES, NEVER),
    flushMs: settings.get(FLUSH_MS) ?? unsaid(FLUSH_MS, NEVER),
    cleanupPolicy: settings.get(CLEANUP_POLICY) ?? unsaid(CLEANUP_POLICY, 'delete'),
    retentionMs: settings.get(RETENTION_MS) ?? unsaid(RETENTION_MS, '604800000'),
  }
}

function unsaid(key: string, value: string): Setting {
  return { key, value, origin: "Kafka's default, the cluster does not say" }
}
