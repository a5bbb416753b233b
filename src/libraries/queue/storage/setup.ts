/**
 * Creates and configures a queue's topics and groups, and verifies that no setting can lose a job.
 * Kafka's defaults would: a new share group starts at the end of a topic, and retention deletes
 * unprocessed jobs. Opening a queue that is already set up needs no CREATE or ALTER_CONFIGS
 * ACL.
 *
 * A {@link QueueLayout} holds the names of the queue's topics and groups: `name` for the jobs that
 * are due, `delayed` (`NAME.delayed`) for the delayed jobs, and `dead` for the dead letters.
 */
import { NO_RETENTION } from '#foundation/base'
import { errorCodes, MetadataRequest, MetadataResponse, ShareFetchRequest } from '#kafka/protocol'
import { askAhead, checkError, KafkaError, retry, waitForCluster, wasClosedByBroker } from '#client'
import type { ClusterClient, TopicMetadata } from '#client'
import {
  alterConfigs,
  describeTopicConfigs,
  findGroupExpecting,
  FLUSH_ON_APACHE,
  inheritsRetention,
  listFeatures,
  turnOnFlushing,
} from '#client/admin'
import type { ConfigValue } from '#client/admin'
import { QueueError } from '../errors.ts'
import { asQueueError } from '../wrap-error.ts'
import { DELAY_LEVEL_COUNT } from './delay-levels.ts'
import { askGroupConfigs, enableBrokerDeadLetters, setUpGroup } from './group-setup.ts'
import type { QueueLayout } from './layout.ts'
import { settingOf, tryOptional, unsuitableClusterError } from './setup-steps.ts'
import { createIfAbsent, LOG_APPEND_TIME, planQueueTopics } from './topic-plans.ts'
import type { PlanOptions } from './topic-plans.ts'

export interface SetupOptions extends PlanOptions {
  /** An existing external topic whose records the share group also runs as jobs. */
  readonly topic?: string | undefined
  /** Accepts that `topic` has retention or compaction, which can delete unprocessed records. */
  readonly allowRetention?: boolean | undefined
  /** Accepts topics on Apache Kafka that do not flush. */
  readonly allowUnflushed?: boolean | undefined
  /** Accepts that the broker cannot write dead letters. */
  readonly allowDroppedJobs?: boolean | undefined
}

export interface QueueLimits {
  /** The `max.message.bytes` of the topics. */
  readonly jobBytesMax: number
  readonly deadLetterBytesMax: number
  /** The longest heartbeat interval that safely keeps a member in its group. */
  readonly heartbeatMsMax?: number
  /** One that the user may not write to, although it may fetch jobs. See {@link checkMayWork}. */
  readonly unwritableTopic?: string | undefined
  /** One of the queue's topics takes its retention from the brokers. */
  readonly inheritsRetention?: boolean
}

/**
 * The session timeouts, as the share group's configuration reports them. The first is used as an
 * estimate for the consumer group `NAME.delayed`, whose configuration a worker may not be allowed
 * to read.
 */
const SESSION_TIMEOUT_KEYS = ['consumer.session.timeout.ms', 'share.session.timeout.ms']
const HEARTBEATS_PER_SESSION = 5

/** The bits of READ and WRITE among a topic's authorized operations (KIP-430). */
const READ = 1 << 3
const WRITE = 1 << 4

/**
 * Throws QueueError.
 *
 * @param connectTimeoutMs how long to retry while no broker answers
 * @param warn is told of the cluster's hazards that an option or a topic's setting accepts
 */
export async function setUpQueue(
  client: ClusterClient,
  layout: QueueLayout,
  options: SetupOptions,
  connectTimeoutMs = 0,
  warn?: (code: string, message: string) => void,
): Promise<QueueLimits> {
  try {
    const ask = () => askAll(client, layout, options)
    let first: Answers | null = await waitForCluster(client, connectTimeoutMs, ask)
    return await retry(client, async () => {
      const answers = first ?? (await ask())
      first = null
      const { shareVersion, topics } = await answers.suitable
      // The deletion of the queue may have outdated the other answers.
      const isComplete = topics.size === topicNames(layout, options).length
      // Configure the group before creating topics. Otherwise a worker that is still running from
      // before the queue was deleted would start the group at the latest offset.
      const groupConfigs = await setUpGroup(
        client,
        layout,
        isComplete ? answers.groupConfigs : undefined,
      )
      const limits = await setUpTopics(client, layout, options, topics, answers.topicConfigs, warn)
      const remedy = await enableBrokerDeadLetters(
        client,
        layout,
        groupConfigs,
        shareVersion,
        !options.allowDroppedJobs,
      )
      if (remedy !== null) {
        const hazard = `The broker drops a job of queue '${layout.name}' that reaches its delivery limit, as when workers keep crashing, because ${remedy}`
        if (!options.allowDroppedJobs) throw hazardError(hazard, 'allowDroppedJobs')
        warn?.('JOBS_CAN_BE_DROPPED', hazard)
      }
      const sessionTimeoutMs = Math.min(
        ...SESSION_TIMEOUT_KEYS.map((key) => Number(settingOf(groupConfigs, key))),
      )
      return { ...limits, heartbeatMsMax: sessionTimeoutMs / HEARTBEATS_PER_SESSION }
    })
  } catch (cause) {
    const error = asQueueError(cause, `open queue '${layout.name}'`, layout)
    if (!wasClosedByBroker(cause)) throw error
    const advice =
      'Is it a Kafka listener? Does it require the option tls or sasl, or another client certificate?'
    throw new QueueError(error.code, `${error.message}. ${advice}`, { cause })
  }
}

function hazardError(hazard: string, option: keyof SetupOptions): QueueError {
  return new QueueError('UNSUITABLE', `${hazard}. Or accept that with ${option}: true`)
}

type Answers = Awaited<ReturnType<typeof askAll>>

/** Asks at once all that the opening of an existing queue checks. Resolves when a broker has answered. */
async function askAll(client: ClusterClient, layout: QueueLayout, options: SetupOptions) {
  const cluster = client.metadata([])
  const answers = {
    suitable: askAhead(checkSuitable(client, layout, options)),
    groupConfigs: askGroupConfigs(client, layout, cluster),
    topicConfigs: askAhead(describeTopicConfigs(client, topicNames(layout, options), null)),
  }
  await cluster
  return answers
}

/** Changes nothing. Throws if the cluster is too old, or another's topic or group is in the way. */
export async function checkSuitable(
  client: ClusterClient,
  layout: QueueLayout,
  options: SetupOptions,
) {
  const shareVersion = await checkVersions(client, layout)
  const lacksGroups = askAhead(tryOptional(() => client.lacksCoordinatorTopicFor('group')))
  const topics = await findQueueTopics(client, layout, options)
  if ((await lacksGroups) === false) await checkGroupKinds(client, layout)
  return { shareVersion, topics }
}

/** Returns the level of the feature `share.version`. */
async function checkVersions(client: ClusterClient, layout: QueueLayout): Promise<number> {
  if (((await client.any()).versionOf(ShareFetchRequest) ?? 0) < 2) {
    throw unsuitableClusterError(
      layout,
      'the broker cannot renew locks; Highwater or Apache Kafka 4.4 is required',
    )
  }
  const featureLevels = new Map(
    (await listFeatures(client)).map(({ name, level }) => [name, level]),
  )
  for (const feature of ['share.version', 'group.version']) {
    if (featureLevels.get(feature)) continue
    throw unsuitableClusterError(
      layout,
      `${feature} is 0; run 'highwater feature upgrade ${feature}=1'`,
    )
  }
  return featureLevels.get('share.version') ?? 0
}

function topicNames({ name, delayed, dead }: QueueLayout, { topic }: SetupOptions): string[] {
  return [name, delayed, dead, ...(topic === undefined ? [] : [topic])]
}

/** Returns the queue's topics that exist. Throws if an unrelated topic has the queue's name. */
async function findQueueTopics(
  client: ClusterClient,
  layout: QueueLayout,
  options: SetupOptions,
): Promise<Map<string, TopicMetadata>> {
  const { name, delayed } = layout
  const { topic: externalTopic } = options
  const topics = await findTopics(client, topicNames(layout, options))
  if (externalTopic !== undefined && !topics.has(externalTopic)) {
    throw unsuitableClusterError(layout, `there is no topic '${externalTopic}'`)
  }
  // Workers write to the queue's topic and delete from it, so never adopt an unrelated topic.
  if (topics.has(name) && !topics.has(delayed)) {
    throw unsuitableClusterError(
      layout,
      `topic '${name}' exists and belongs to no queue. To run its records as jobs, give the queue another name and the option topic: '${name}'`,
    )
  }
  return topics
}

/**
 * Throws if a group of the queue's name has the wrong type, because no worker could join it. Skips
 * a group that the user may not describe.
 */
async function checkGroupKinds(client: ClusterClient, layout: QueueLayout): Promise<void> {
  const allowed = [
    [layout.name, ['share']],
    // An admin's offset commit creates a classic group, which converts when a consumer joins.
    [layout.delayed, ['consumer', 'classic']],
  ] as const
  const groups = allowed.map(([name, kinds]) =>
    tryOptional(() => findGroupExpecting(client, name, kinds[0])),
  )
  // One that went on retrying would reconnect a client that its caller has closed.
  await Promise.allSettled(groups)
  for (const [index, [name, kinds]] of allowed.entries()) {
    const kind = (await groups[index])?.kind
    if (kind === undefined || kinds.some((it) => it === kind)) continue
    const reason = `group '${name}' exists as a ${kind} group, so no job would run. Give the queue another name, or run 'highwater group delete ${name}'`
    throw unsuitableClusterError(layout, reason)
  }
}

async function setUpTopics(
  client: ClusterClient,
  layout: QueueLayout,
  options: SetupOptions,
  existing: ReadonlyMap<string, TopicMetadata>,
  existingConfigs: Answers['topicConfigs'],
  warn?: (code: string, message: string) => void,
): Promise<QueueLimits> {
  const { topic: externalTopic, allowRetention = false } = options
  const names = topicNames(layout, options)
  let topics = existing
  if (topics.size < names.length) {
    for (const topic of await planQueueTopics(client, layout, options)) {
      if (!topics.has(topic.name)) await createIfAbsent(client, topic)
    }
    for (const topic of names) await waitForTopic(client, topic)
    topics = await findTopics(client, names)
  }
  checkDelayLevels(layout, topics)

  const configs = await (topics === existing
    ? existingConfigs
    : describeTopicConfigs(client, names, null))
  const valueOf = (topic: string, key: string): string => settingOf(configs.get(topic), key) ?? ''
  for (const topic of names) {
    if (topic === externalTopic && allowRetention) continue
    for (const [key, expected] of Object.entries(NO_RETENTION)) {
      if (valueOf(topic, key) === expected) continue
      const alternative =
        topic === externalTopic ? ', or accept that with the option allowRetention' : ''
      throw unsuitableClusterError(
        layout,
        `topic '${topic}' has ${key}=${valueOf(topic, key)}, which can delete waiting jobs. Set ${key}=${expected}${alternative}`,
      )
    }
  }
  if (valueOf(layout.delayed, LOG_APPEND_TIME.name) !== LOG_APPEND_TIME.value) {
    // The first releases created the topic without it.
    const topic = { kind: 'topic', name: layout.delayed } as const
    await tryOptional(() => alterConfigs(client, topic, [LOG_APPEND_TIME], false))
  }
  // A retry or a delay copies a job, and then gives up its original.
  for (const topic of topicNames(layout, {})) {
    const remedy = await turnOnFlushing(client, topic, configs.get(topic) ?? [])
    if (remedy === null) continue
    const hazard = `Topic '${topic}' acknowledges before it flushes, so a power cut of all brokers can lose jobs, even old ones that were just retried. Run 'highwater config set topic ${topic} ${remedy}', if the cluster's policy allows that`
    // On Highwater only the topic's own `flush.before.ack=false` leads here, which names the risk.
    if (remedy.startsWith(FLUSH_ON_APACHE.name) && !options.allowUnflushed)
      throw hazardError(hazard, 'allowUnflushed')
    warn?.('JOBS_NOT_FLUSHED', hazard)
  }
  const unwritableTopic = findUnwritableTopic(layout, topics, externalTopic)
  const inherits = topicNames(layout, {}).some((it) => inheritsRetention(configs.get(it)))
  return { ...sizeLimitsIn(configs, layout), unwritableTopic, inheritsRetention: inherits }
}

/**
 * Throws the KafkaError that a write to one of the queue's topics would get, as far as the metadata
 * shows it: for a missing topic, ACL or leader, or for too few in-sync replicas.
 */
export async function checkWritable(client: ClusterClient, layout: QueueLayout): Promise<void> {
  const names = topicNames(layout, {})
  const topics = await findTopics(client, names)
  for (const name of names) {
    const action = `write to topic '${name}'`
    const topic = topics.get(name)
    if (topic === undefined) throw new KafkaError(errorCodes.UNKNOWN_TOPIC_OR_PARTITION, action)
    if (!allows(topic, WRITE)) throw new KafkaError(errorCodes.TOPIC_AUTHORIZATION_FAILED, action)
    if (topic.partitions.some(({ leaderId }) => leaderId < 0)) {
      throw new KafkaError(errorCodes.LEADER_NOT_AVAILABLE, action)
    }
    const underReplicated = topic.partitions.filter(
      (it) => it.isrNodes.length < it.replicaNodes.length,
    )
    if (underReplicated.length === 0) continue
    const configs = await describeTopicConfigs(client, [name], null)
    const minIsr = Number(settingOf(configs.get(name), 'min.insync.replicas'))
    if (underReplicated.some(({ isrNodes }) => isrNodes.length < minIsr)) {
      throw new KafkaError(errorCodes.NOT_ENOUGH_REPLICAS, action)
    }
  }
}

export function isTopicMissing(error: unknown): boolean {
  return error instanceof KafkaError && error.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
}

function allows(topic: TopicMetadata | undefined, operation: number): boolean {
  return ((topic?.topicAuthorizedOperations ?? 0) & operation) !== 0
}

/** Reads the size limits of a queue that is already set up. Throws the client's errors. */
export async function readSizeLimits(
  client: ClusterClient,
  layout: QueueLayout,
): Promise<QueueLimits> {
  const { name, delayed, dead } = layout
  return sizeLimitsIn(await describeTopicConfigs(client, [name, delayed, dead], null), layout)
}

function sizeLimitsIn(
  configs: ReadonlyMap<string, readonly ConfigValue[]>,
  { name, delayed, dead }: QueueLayout,
): QueueLimits {
  const bytesMaxOf = (topic: string): number =>
    Number(settingOf(configs.get(topic), 'max.message.bytes'))
  return {
    jobBytesMax: Math.min(bytesMaxOf(name), bytesMaxOf(delayed)),
    deadLetterBytesMax: bytesMaxOf(dead),
  }
}

/** Returns the metadata of those topics that exist, by name. */
async function findTopics(
  client: ClusterClient,
  names: readonly string[],
): Promise<Map<string, TopicMetadata>> {
  const { topics } = await client.send(MetadataRequest, MetadataResponse, {
    topics: names.map((name) => ({ name })),
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  })
  const existing = topics.filter((it) => it.errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
  for (const { errorCode, name } of existing) checkError(errorCode, `describe topic '${name}'`)
  return new Map(existing.map((topic) => [topic.name ?? '', topic]))
}

/** Waits until the metadata of a new topic has propagated to the broker. */
async function waitForTopic(client: ClusterClient, topic: string): Promise<void> {
  await retry(client, async () => {
    if ((await findTopics(client, [topic])).size > 0) return
    checkError(errorCodes.UNKNOWN_TOPIC_OR_PARTITION, `use topic '${topic}'`)
  })
}

function checkDelayLevels(layout: QueueLayout, topics: ReadonlyMap<string, TopicMetadata>): void {
  const partitionCount = topics.get(layout.delayed)?.partitions.length ?? 0
  if (partitionCount < DELAY_LEVEL_COUNT) {
    const reason = `topic '${layout.delayed}' has ${partitionCount} partitions, but ${DELAY_LEVEL_COUNT} are required`
    throw unsuitableClusterError(layout, reason)
  }
}

function findUnwritableTopic(
  { name, delayed, dead }: QueueLayout,
  topics: ReadonlyMap<string, TopicMetadata>,
  externalTopic = name,
): string | undefined {
  if (![name, externalTopic].some((it) => allows(topics.get(it), READ))) return undefined
  return [name, delayed, dead].find((it) => !allows(topics.get(it), WRITE))
}

/**
 * Throws QueueError if a worker could fetch jobs but not requeue them, so that they would be
 * redelivered until they reached the delivery limit. Opening allows that: counting needs only READ.
 */
export function checkMayWork(layout: QueueLayout, { unwritableTopic }: QueueLimits): void {
  if (unwritableTopic === undefined) return
  const action = `write to topic '${unwritableTopic}'`
  const cause = new KafkaError(errorCodes.TOPIC_AUTHORIZATION_FAILED, action)
  throw asQueueError(cause, `work on queue '${layout.name}'`, layout)
}
